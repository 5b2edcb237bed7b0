/**
 * Keeps the store within its quota and within this member's memory, by refusing writes before they reach the log.
 * Entries in the log are always applied, so members with different limits still hold the same data. A member that runs
 * short raises etcd's alarm NOSPACE through the log. All members then refuse the same writes, until an operator has
 * made room and disarms it. `memory.store` limits the stored keys; `memory.peak` is a higher limit for tombstones and
 * restores.
 */
import { WhitewaterError } from "../errors.ts";
import { rangeRequest } from "../proto/kv.ts";
import { refuse } from "../refusals.ts";
import { type Footprint, plus, VERSION_BYTES } from "../store/footprint.ts";
import { footprintWithRestore } from "../store/state.ts";
import type { Store } from "../store/types.ts";
import type { WriteCost } from "./cost.ts";
import { type MemoryLimits, shareOf } from "./memory.ts";
import { ALARMS, type Proposer } from "./proposer.ts";

export interface QuotaOptions {
  readonly store: Store;
  readonly proposer: Proposer;
  /** 0 means no limit. */
  readonly quotaBytes: number;
  readonly memory: MemoryLimits;
  readonly onFull: (reason: string) => void;
}

/** Heap per deleted key: its tombstone, and its entry in the response. */
const DELETION_BYTES = VERSION_BYTES + 8;
/** Right after a compaction this many keys may always be deleted, so that no store is too full to be emptied. */
const MIN_DELETABLE_KEYS = 10_000;
const COUNT_REQUEST = { ...rangeRequest.decode(new Uint8Array()), countOnly: true };

export class Quota {
  readonly #options: QuotaOptions;
  /** The total cost of the writes that this member has admitted, and not yet applied. */
  readonly #pending = { sizeBytes: 0, heapBytes: 0, bufferBytes: 0, deletedKeys: 0, ops: 0 };
  #hasGrown = false;
  #pendingAlarm: Promise<unknown> | undefined;

  constructor(options: QuotaOptions) {
    this.#options = options;
  }

  get memoryShare(): number {
    return shareOf(this.#chargedFootprint(), this.#options.memory.store);
  }

  /** How many more keys can be deleted before the next compaction, given that each tombstone takes memory. */
  get deletableKeys(): number {
    const { store, memory } = this.#options;
    const { peak } = memory;
    const { heapBytes, bufferBytes } = plus(this.#withStagedRestore(), this.#pending);
    const room = Math.min(peak.heapBytes, peak.totalBytes - bufferBytes) - heapBytes;
    const min = store.compactRevision === store.revision ? MIN_DELETABLE_KEYS : 0;
    return Math.max(0, Math.max(min, Math.floor(room / DELETION_BYTES)) - this.#pending.deletedKeys);
  }

  /** Calls `write` if there is room. Rejects with `no-space`, `deletion-too-large` or `too-many-requests`. */
  async admit<T>(cost: WriteCost, write: () => Promise<T>): Promise<T> {
    if (cost.heapBytes > 0 && this.#shortage(cost) !== undefined) await this.#refuseIfStillShort(cost);
    let { deletedKeys } = cost;
    if (cost.deletedRanges.length > 0) deletedKeys += await this.#keysIn(cost);
    if (deletedKeys > 0 && deletedKeys > this.deletableKeys) await this.#refuseIfStillTooMany(deletedKeys);
    const pendingBytes = inFlightHeapBytes(this.#pending);
    const addedBytes = inFlightHeapBytes(cost);
    if (pendingBytes > 0 && addedBytes > 0 && pendingBytes + addedBytes > this.#options.memory.pendingHeapBytes)
      throw refuse("too-many-requests");
    // Pending deletions may overlap, but together they can't delete more keys than exist.
    if (deletedKeys > 0)
      deletedKeys = Math.max(0, Math.min(deletedKeys, this.#options.store.liveKeys - this.#pending.deletedKeys));
    this.#adjustPending(cost, deletedKeys, 1);
    try {
      return await write();
    } finally {
      this.#adjustPending(cost, deletedKeys, -1);
    }
  }

  /** Throws WhitewaterError `no-space` if the backup that is being restored may not grow any more. */
  checkRestore(): void {
    const { store, memory } = this.#options;
    const staged = store.stagedRestore;
    if (staged && shareOf(plus(staged.keys, staged.deferred.size), memory.store) > 1)
      throw new WhitewaterError("no-space", "The copy needs more memory than a member has. Raise the memory limit.");
    if (shareOf(this.#withStagedRestore(), memory.peak) > 1)
      throw new WhitewaterError(
        "no-space",
        "The copy does not fit into memory beside the present keys. Delete those and compact, or raise the memory limit.",
      );
  }

  /** Call this when a put or a lease grant was applied, whichever member proposed it. */
  noteGrowth(): void {
    this.#hasGrown = true;
  }

  /** Raises NOSPACE if writes accepted by other members filled this one. They may have more memory, or be older. */
  tick(): void {
    const { store, proposer, onFull } = this.#options;
    if (!this.#hasGrown || store.isReclaiming || this.#pendingAlarm !== undefined) return;
    this.#hasGrown = false;
    if (this.memoryShare <= 1 || this.#isAlarmed()) return;
    // A member that replays its log may be full only at a point that is long past.
    const raise = async (): Promise<void> => {
      await proposer.barrier();
      await store.waitForReclaim();
      if (this.memoryShare <= 1 || this.#isAlarmed()) return;
      onFull(this.#memoryShortage());
      await this.#proposeAlarm();
    };
    // If the proposal fails or times out, the next tick tries again.
    this.#raiseOnce(raise).catch(() => this.noteGrowth());
  }

  #adjustPending({ sizeBytes, heapBytes, bufferBytes, ops }: WriteCost, deletedKeys: number, sign: 1 | -1): void {
    const pending = this.#pending;
    pending.sizeBytes += sign * sizeBytes;
    pending.heapBytes += sign * heapBytes;
    pending.bufferBytes += sign * bufferBytes;
    pending.ops += sign * ops;
    pending.deletedKeys += sign * deletedKeys;
  }

  /**
   * What counts against the store's limit. Some tombstones are free: a compaction keeps those of its own revision, so
   * an emptied store could otherwise never take the write that makes the next revision.
   */
  #chargedFootprint(): Footprint {
    const { store, memory } = this.#options;
    const { heapBytes, bufferBytes } = store.footprint;
    const freeBytes = Math.min(store.tombstones * VERSION_BYTES, memory.store.heapBytes / 4);
    return { heapBytes: heapBytes - freeBytes, bufferBytes };
  }

  #withStagedRestore(): Footprint {
    return footprintWithRestore(this.#options.store);
  }

  /** Says which limit the write would exceed; undefined if none. */
  #shortage(cost: WriteCost): string | undefined {
    const { store, quotaBytes, memory } = this.#options;
    if (quotaBytes > 0 && store.sizeBytes + this.#pending.sizeBytes + cost.sizeBytes > quotaBytes)
      return `the store has reached its quota of ${mib(quotaBytes)} MiB (QUOTA_MIB)`;
    const added = plus(this.#pending, cost);
    const fits =
      shareOf(plus(this.#chargedFootprint(), added), memory.store) <= 1 &&
      (store.stagedRestore === undefined || shareOf(plus(this.#withStagedRestore(), added), memory.peak) <= 1);
    return fits ? undefined : this.#memoryShortage();
  }

  #memoryShortage(): string {
    const { heapBytes, bufferBytes } = this.#withStagedRestore();
    const limit = this.#options.memory.store;
    return (
      `the store takes ${mib(heapBytes)} of ${mib(limit.heapBytes)} MiB of heap, and ${mib(heapBytes + bufferBytes)} ` +
      `of ${mib(limit.totalBytes)} MiB in all, that the memory limit allows it`
    );
  }

  /** Waits until a running compaction has freed its memory. If room is still short, raises NOSPACE and throws. */
  async #refuseIfStillShort(cost: WriteCost): Promise<void> {
    await this.#options.store.waitForReclaim();
    const reason = this.#shortage(cost);
    if (reason === undefined) return;
    if (!this.#isAlarmed())
      await this.#raiseOnce(() => {
        this.#options.onFull(reason);
        return this.#proposeAlarm();
      });
    throw refuse("no-space");
  }

  async #refuseIfStillTooMany(keys: number): Promise<void> {
    const { store } = this.#options;
    await store.waitForReclaim();
    if (Math.min(keys, store.liveKeys - this.#pending.deletedKeys) > this.deletableKeys)
      throw refuse("deletion-too-large", {}, `at most ${this.deletableKeys} now`);
  }

  /** Upper bound on the keys in the deleted ranges. Counts them only if deleting all keys would not fit. */
  async #keysIn({ deletedRanges, deletedKeys }: WriteCost): Promise<number> {
    const { store } = this.#options;
    if (store.liveKeys + deletedKeys <= this.deletableKeys + this.#pending.deletedKeys) return store.liveKeys;
    await this.#options.proposer.barrier();
    let keys = 0;
    for (const { key, rangeEnd } of deletedRanges)
      keys += (await store.range({ ...COUNT_REQUEST, key, rangeEnd })).count;
    return keys;
  }

  #isAlarmed(): boolean {
    return this.#options.store.alarms().some(({ alarm }) => alarm === ALARMS.noSpace);
  }

  /** Runs `raise` unless it is already running, so that concurrent refusals propose only one alarm. */
  #raiseOnce(raise: () => Promise<unknown>): Promise<unknown> {
    this.#pendingAlarm ??= raise().finally(() => {
      this.#pendingAlarm = undefined;
    });
    return this.#pendingAlarm;
  }

  #proposeAlarm(): Promise<unknown> {
    const { proposer } = this.#options;
    return proposer.propose("alarm", { action: ALARMS.activate, memberId: proposer.memberId, alarm: ALARMS.noSpace });
  }
}

/** Heap for one decoded operation and its result. */
const OP_BYTES = 256;
const inFlightHeapBytes = ({ heapBytes, ops }: Pick<WriteCost, "heapBytes" | "ops">): number =>
  heapBytes + ops * OP_BYTES;

const mib = (bytes: number): number => Math.round(bytes / 1024 / 1024);
