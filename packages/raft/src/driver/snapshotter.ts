/** Writes a snapshot when the log has grown enough, then compacts the log, keeping a tail for lagging followers. */
import type { Core } from "../core/core.ts";
import { sizeOf } from "../core/log.ts";
import type { LogEntry } from "../core/types.ts";
import { RaftError } from "../errors.ts";
import type { Settings } from "../options.ts";
import type { LogReader } from "./log-reader.ts";
import type { SnapshotStore } from "./snapshot-store.ts";

/**
 * A snapshot contains the whole state, so writing one for every `snapshotBytes` of log would rewrite a large state
 * again and again. Instead, the log may grow to the size of the last snapshot, but only to this many times the limits,
 * because it is held in memory and read at a start.
 */
const MAX_GROWTH = 4;
/**
 * Each snapshot is written at a random fraction of the limits (jitter), at least this one. All members apply the same
 * entries, and would otherwise write at the same moment and slow each other down.
 */
const MIN_JITTER_FACTOR = 0.6;
/** Pause after a failure, such as a full disk. */
const RETRY_MS = 5000;

export class Snapshotter {
  readonly #core: Core;
  readonly #store: SnapshotStore;
  readonly #settings: Settings;
  readonly #compact: (index: number) => Promise<void>;
  readonly #reader: Pick<LogReader, "neededAfter">;
  #bytesSinceSnapshot = 0;
  #entriesSinceSnapshot = 0;
  #jitter: number;
  #retryTimer: NodeJS.Timeout | undefined;
  #isStopped = false;
  #running: Promise<boolean> | undefined;
  #waitingCallers = 0;

  constructor(
    core: Core,
    store: SnapshotStore,
    settings: Settings,
    compact: (index: number) => Promise<void>,
    reader: Pick<LogReader, "neededAfter">,
  ) {
    this.#core = core;
    this.#store = store;
    this.#settings = settings;
    this.#compact = compact;
    this.#reader = reader;
    this.#jitter = this.#drawJitter();
  }

  #drawJitter(): number {
    return 1 - this.#settings.random() * (1 - MIN_JITTER_FACTOR);
  }

  applied(entries: readonly LogEntry[]): void {
    for (const entry of entries) this.#bytesSinceSnapshot += sizeOf(entry);
    this.#entriesSinceSnapshot += entries.length;
    this.#snapshotIfDue();
  }

  #snapshotIfDue(): void {
    const { snapshotBytes, snapshotEntries } = this.#settings.limits;
    const growth = Math.min(MAX_GROWTH, Math.max(1, (this.#store.newest?.sizeBytes ?? 0) / snapshotBytes));
    const factor = growth * this.#jitter;
    const isDue =
      this.#bytesSinceSnapshot >= snapshotBytes * factor || this.#entriesSinceSnapshot >= snapshotEntries * factor;
    if (this.#running || this.#retryTimer || this.#isStopped || !isDue) return;
    void this.#begin(this.#settings.limits.retainEntries);
  }

  /** Writes a snapshot although none is due, after the one that is under way. Rejects if it can't. */
  async writeNow(retainEntries = this.#settings.limits.retainEntries): Promise<void> {
    this.#waitingCallers++;
    while (this.#running) await this.#running;
    this.#waitingCallers--;
    if (this.#isStopped || !(await this.#begin(retainEntries)))
      throw new RaftError("failed", "no snapshot could be written");
  }

  #begin(retainEntries: number): Promise<boolean> {
    this.#running = this.#write(retainEntries).finally(() => {
      this.#running = undefined;
      if (this.#waitingCallers === 0) this.#snapshotIfDue();
    });
    return this.#running;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
    clearTimeout(this.#retryTimer);
  }

  /**
   * Writes a snapshot, and waits neither for the core nor for the log. Resolves with undefined if the leader's snapshot
   * is about to replace this state.
   */
  async writeFile(): Promise<{ readonly index: number; readonly sizeBytes: number } | undefined> {
    const { index, chunks } = this.#settings.stateMachine.snapshot();
    const term = this.#core.termAt(index);
    if (term === undefined) return undefined;
    const { sizeBytes } = await this.#store.write({ index, term, membership: this.#core.membershipAt(index) }, chunks);
    return { index, sizeBytes };
  }

  async #write(retainEntries: number): Promise<boolean> {
    const { logger, metrics } = this.#settings;
    const startedAt = performance.now();
    this.#bytesSinceSnapshot = 0;
    this.#entriesSinceSnapshot = 0;
    this.#jitter = this.#drawJitter();
    try {
      const written = await this.writeFile();
      if (!written) return false;
      const { index, sizeBytes } = written;
      await this.#compact(this.#lastDropped(index, retainEntries));
      metrics.snapshotWritten?.(index, sizeBytes, performance.now() - startedAt);
      logger.info({ index, sizeBytes }, "wrote a snapshot");
      return true;
    } catch (error) {
      if (error instanceof RaftError && error.code === "stopped") return false;
      this.#bytesSinceSnapshot = Infinity; // stays due
      // Retry without waiting for a write: on a full disk there may be none until the snapshot has made room.
      this.#retryTimer ??= setTimeout(() => {
        this.#retryTimer = undefined;
        this.#snapshotIfDue();
      }, RETRY_MS).unref();
      logger.warn({ error: String(error) }, "no snapshot could be written; the log grows until one can");
      return false;
    }
  }

  /** Without a tail, an entry must leave the log, so nothing is kept for a reader either. */
  #lastDropped(index: number, retainEntries: number): number {
    const { snapshotBytes, catchUpEntries, catchUpBytes } = this.#settings.limits;
    // The first entry is never part of the tail. So an empty member gets the snapshot, not all that went into it.
    const beforeTail = Math.max(Math.min(1, index), this.#tailBefore(index, retainEntries, snapshotBytes));
    const { neededAfter } = this.#reader;
    if (retainEntries === 0 || neededAfter >= beforeTail) return beforeTail;
    return neededAfter >= this.#tailBefore(index, catchUpEntries, catchUpBytes) ? neededAfter : beforeTail;
  }

  /** The index up to which entries may be dropped, so that the tail is kept. */
  #tailBefore(index: number, maxEntries: number, maxBytes: number): number {
    const { base } = this.#core;
    let bytes = 0;
    const oldest = Math.max(base.index, index - maxEntries);
    const tail = index > oldest ? this.#core.entries(oldest + 1, index) : [];
    for (let position = tail.length - 1; position >= 0; position--) {
      const entry = tail[position] as LogEntry;
      bytes += sizeOf(entry);
      if (bytes > maxBytes) return entry.index;
    }
    return oldest;
  }
}
