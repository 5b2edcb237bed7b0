/** Tracks whether the disk is full (ENOSPC). While it is, writes wait, new proposals are refused, and reads go on. */
import { fullDiskMs } from "../core/in-sync.ts";
import { LeaseLogError } from "../errors.ts";
import type { LogClock, LogSink, LogTiming } from "../options.ts";

const RETRY_MS = 250;

export class DiskFullTracker {
  readonly #dir: string;
  readonly #clock: LogClock;
  readonly #logger: LogSink;
  #waitingWrites = 0;
  #isApplicationFull = false;
  #wasFull = false;
  #fullSince: number | undefined;
  #didLastFlushSucceed = true;
  #isStopped = false;
  readonly #fullListeners = new Set<() => void>();

  constructor(dir: string, clock: LogClock, logger: LogSink) {
    this.#dir = dir;
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Why nothing can be written now; undefined while there is room. */
  get problem(): string | undefined {
    return this.#waitingWrites === 0
      ? undefined
      : `the disk that holds ${this.#dir} is full; what was acknowledged is safe, and writes go on once there is room`;
  }

  /** Whether the log or the application has been out of disk space for so long that another node should lead. */
  isFullForLong(timing: Pick<LogTiming, "slowReplicaMs">): boolean {
    return this.#fullSince !== undefined && this.#clock.now() - this.#fullSince > fullDiskMs(timing);
  }

  /** Called when a write begins to wait for room, and when it has finally succeeded. */
  readonly setWaiting = (isWaiting: boolean): void => {
    const wasFull = this.#waitingWrites > 0;
    this.#waitingWrites += isWaiting ? 1 : -1;
    this.#updateFullSince();
    const isFull = this.#waitingWrites > 0;
    if (isFull === wasFull) return;
    if (isFull) for (const listener of this.#fullListeners) listener();
    if (isFull) this.#logger.error({ dir: this.#dir }, "the disk is full: writes wait, reads continue");
    else this.#logger.info({ dir: this.#dir }, "the disk has room again: writes continue");
  };

  /** Logs the first of a series of failed flushes. They lose nothing, because the log is not compacted then. */
  recordFlush(error?: unknown): void {
    if (error !== undefined && this.#didLastFlushSucceed)
      this.#logger.warn({ error: String(error) }, "the state was not flushed");
    this.#didLastFlushSucceed = error === undefined;
  }

  /** Whether the log or the application is out of space; undefined if that is unchanged since the last call. */
  pollChange(isApplicationFull: boolean): boolean | undefined {
    this.#isApplicationFull = isApplicationFull;
    this.#updateFullSince();
    const isFull = this.#fullSince !== undefined;
    if (isFull === this.#wasFull) return undefined;
    this.#wasFull = isFull;
    return isFull;
  }

  #updateFullSince(): void {
    const isFull = this.#waitingWrites > 0 || this.#isApplicationFull;
    this.#fullSince = isFull ? (this.#fullSince ?? this.#clock.now()) : undefined;
  }

  /** The error to refuse proposals with; undefined while there is room. */
  get refusal(): LeaseLogError | undefined {
    const { problem } = this;
    return problem === undefined ? undefined : new LeaseLogError("disk-full", `nothing was written: ${problem}`);
  }

  /** Repeats the write while it fails for lack of space, until `stop`. Rejects with any other error. */
  async retryWhileFull(write: () => Promise<void>): Promise<void> {
    for (let wasFull = false; ; wasFull = true) {
      try {
        await write();
        if (wasFull) this.setWaiting(false);
        return;
      } catch (error) {
        if (!isNoSpace(error) || this.#isStopped) throw error;
        if (!wasFull) this.setWaiting(true);
        await new Promise<void>((resolve) => void this.#clock.after(RETRY_MS, resolve));
      }
    }
  }

  /** Waits for `write` to succeed or fail, but only until writes begin to wait for room. */
  async waitUnlessFull(write: Promise<unknown>): Promise<void> {
    let onFull = (): void => {};
    await new Promise<void>((resolve) => {
      onFull = () => resolve();
      this.#fullListeners.add(onFull);
      write.then(onFull, onFull);
    });
    this.#fullListeners.delete(onFull);
  }

  stop(): void {
    this.#isStopped = true;
  }
}

export function isNoSpace(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  const code = "code" in error ? error.code : undefined;
  return code === "ENOSPC" || code === "EDQUOT" || code === "disk-full";
}
