/**
 * Log compaction: drops entries that the state machine has flushed to disk. A tail is kept for lagging replicas, unless
 * disk space is low.
 *
 * @format all systems: A `log/` of kvstore or mojave that was cut on a full disk
 * Until the member next saves its state, this log begins right after the last entry in the saved state.
 * @since 0.1.0: older releases empty this log and wait for a primary, so a member without peers never leads again.
 * Before you downgrade, let the newer release accept a write, then stop the member.
 */
import type { Core } from "../core/core.ts";
import type { Input } from "../core/types.ts";
import { LeaseLogError } from "../errors.ts";
import type { LogLimits } from "../options.ts";
import type { StateMachine } from "../types.ts";
import { type DiskFullTracker, isNoSpace } from "./disk-full.ts";
import type { Settings } from "./settings.ts";
import type { Storage } from "./storage.ts";

/** Flush early once this much was written since the last flush, to bound the log replayed after a crash. */
const FLUSH_BYTES = 128 << 20;
/** While disk space is low, compact whenever the log has grown by this much. */
const LOW_SPACE_LOG_BYTES = 1 << 20;
/** While disk space is low, also compact this often if the log is larger than `LOW_SPACE_LOG_BYTES`. */
const LOW_SPACE_INTERVAL_MS = 1000;
/** While the disk is full, compact from this size on: the log can't grow, but its space may unblock writes. */
const FULL_DISK_LOG_BYTES = 64 << 10;
const EMPTY_COMMAND = new Uint8Array(0);

type CompactedStorage = Pick<
  Storage,
  "bytesAfter" | "indexOfLast" | "dropBefore" | "firstIndex" | "sizeBytes" | "roll"
>;
type RetentionState = Pick<Core, "base" | "neededAfter">;
type FlushableState = Pick<StateMachine, "applied" | "flush">;
type DiskState = Pick<DiskFullTracker, "problem" | "waitUnlessFull">;

type CompactionSettings = Pick<Settings, "isShort" | "isFull" | "clock"> & {
  readonly stateMachine: FlushableState;
  readonly limits: Pick<LogLimits, "retainBytes">;
};

export class Compaction {
  readonly #core: RetentionState;
  readonly #storage: CompactedStorage;
  readonly #settings: CompactionSettings;
  readonly #disk: DiskState;
  readonly #propose: (emptyCommand: Uint8Array) => Promise<unknown>;
  readonly #pins = new Set<{ readonly index: number }>();
  #flushedIndex = 0;
  #bytesAfterLastRun = 0;
  #lastRunAt = -Infinity;
  #running: Promise<unknown> | undefined;
  #isPaused = false;

  /** `propose` is called with an empty entry if the log needs one more entry before it can be cut. */
  constructor(
    core: RetentionState,
    storage: CompactedStorage,
    settings: CompactionSettings,
    disk: DiskState,
    propose: (emptyCommand: Uint8Array) => Promise<unknown>,
  ) {
    this.#core = core;
    this.#storage = storage;
    this.#settings = settings;
    this.#disk = disk;
    this.#propose = propose;
  }

  get isDue(): boolean {
    if (this.#running) return false;
    if (this.#storage.bytesAfter(this.#flushedIndex) > FLUSH_BYTES) return true;
    const hasGrown = this.#storage.sizeBytes > this.#bytesAfterLastRun + LOW_SPACE_LOG_BYTES;
    return this.#mustFreeSpace && (hasGrown || this.#settings.clock.now() - this.#lastRunAt > LOW_SPACE_INTERVAL_MS);
  }

  get #mustFreeSpace(): boolean {
    const { isShort: isSpaceLow, isFull } = this.#settings;
    return isSpaceLow() && this.#storage.sizeBytes > (isFull() ? FULL_DISK_LOG_BYTES : LOW_SPACE_LOG_BYTES);
  }

  /** Keeps the entries after the last applied one until the returned function is called. For sending a snapshot. */
  pin(): () => void {
    // An object, because two replicas may be sent a snapshot of the same index.
    const pin = { index: this.#settings.stateMachine.applied().index };
    this.#pins.add(pin);
    return () => this.#pins.delete(pin);
  }

  /** Runs `task` once no flush is under way, and starts none until it ends: both use the state machine. */
  async withoutFlushes(task: () => Promise<void>): Promise<void> {
    this.#isPaused = true;
    try {
      await this.#running?.catch(() => {});
      await task();
    } finally {
      this.#isPaused = false;
    }
  }

  /** Returns the index of the log's new base if something was dropped. */
  async run(): Promise<number | undefined> {
    if (this.#running || this.#isPaused) return undefined;
    const running = this.#flushAndDrop();
    this.#running = running;
    try {
      return await running;
    } finally {
      this.#running = undefined;
      this.#bytesAfterLastRun = this.#storage.sizeBytes;
      this.#lastRunAt = this.#settings.clock.now();
    }
  }

  async #flushAndDrop(): Promise<number | undefined> {
    const { stateMachine, limits, isShort: isSpaceLow } = this.#settings;
    if (this.#mustFreeSpace) await this.#beginSegment();
    const applied = stateMachine.applied().index;
    await stateMachine.flush();
    this.#flushedIndex = applied;
    const retainFrom = isSpaceLow()
      ? applied
      : Math.min(this.#storage.indexOfLast(limits.retainBytes), this.#core.neededAfter);
    const dropUpTo = Math.min(applied, retainFrom, ...Array.from(this.#pins, ({ index }) => index));
    // The base (the entry just before the retained ones) normally stays in the log. But if no newer entry fits on the
    // disk, keeping it would keep its whole segment, and the disk would stay full for good. Recovery then takes the
    // base from the state.
    const firstKept = dropUpTo === applied && this.#disk.problem !== undefined ? dropUpTo + 1 : dropUpTo;
    if (firstKept <= this.#core.base.index) return undefined;
    await this.#storage.dropBefore(firstKept);
    const base = Math.min(this.#storage.firstIndex, dropUpTo);
    return base > this.#core.base.index ? base : undefined;
  }

  /**
   * Only whole segments can be dropped, so this begins a new one. A primary also proposes an empty entry, which becomes
   * the log's base (the last entry before the retained ones) in that segment, here and on its replicas.
   */
  async #beginSegment(): Promise<void> {
    await this.#storage.roll();
    await this.#disk.waitUnlessFull(this.#propose(EMPTY_COMMAND));
  }
}

/** Runs a compaction, and tells the core of the log's new base. Rejects with `failed`, but not for a full disk. */
export const compact = (
  compaction: Compaction,
  core: Pick<Core, "epochAt">,
  disk: Pick<DiskFullTracker, "recordFlush">,
  submit: (input: Input) => void,
): Promise<void> =>
  compaction.run().then(
    (index) => {
      disk.recordFlush();
      const epoch = index === undefined ? undefined : core.epochAt(index);
      if (index !== undefined && epoch !== undefined) submit({ type: "compacted", base: { epoch, index } });
    },
    (error: unknown) => {
      if (isNoSpace(error)) disk.recordFlush(error);
      else throw new LeaseLogError("failed", `the state can't be flushed: ${String(error)}`, { cause: error });
    },
  );
