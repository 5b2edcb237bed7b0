/**
 * Evicts keys to keep the data within `maxmemory`. It exists only while that is set.
 *
 * Every member counts the bytes and records the accesses that it sees. The primary alone decides: it starts each batch
 * of writes with plain deletes, chosen from the data as it is then. So nothing comes between the choice and
 * the removal, and the replicas need to know nothing of eviction.
 *
 * Clients' writes join a batch only if its deletes bring the data within `maxmemory`, or at least below its size when
 * writes were last admitted. So no writer can outrun eviction, and lowering `maxmemory` does not stop writes.
 * Once nothing is left to evict, the store `isFull`, and only writes that need no room join.
 */

import { cpuTime } from "../../cpu-time.ts";
import { OPERATIONS, operation, operationOn } from "../../store/apply/operations.ts";
import { inDatabase, type Operation, operationSize } from "../../store/encoding/entry.ts";
import { type CurrentOperation, MAX_KEY_BYTES } from "../../store/keyspace.ts";
import { SizeCounter } from "../../store/memtable/size-counter.ts";
import { isBookkeepingKey } from "../../store/metadata.ts";
import { checkWritable } from "../access.ts";
import type { Backend } from "../backend.ts";
import type { PriorityWrite } from "../proposal.ts";
import type { Proposer } from "../proposer.ts";
import { AccessTracker, keyHashOf } from "./access-tracker.ts";
import { deletedStringsFree } from "./deleted-strings.ts";
import { KeySampler } from "./sampler.ts";
import { type EvictionSettings, POLICIES } from "./settings.ts";
import { VictimPool } from "./victims.ts";

/** How often the primary checks the limit while nobody writes. */
const CHECK_MS = 100;
/** The initial count of the data's size reads this many rows at a time, in about a hundredth of a second. */
const COUNT_ROWS = 4096;
/** Limits per batch: the number of evicted keys, the size of their names, and the time for choosing them. */
const MAX_VICTIMS = 4096;
const MAX_KEYS_BYTES = 128 * 1024;
const CHOOSING_MS = 20;
/** Garbage collection: frees up to 2000 rows of deleted collections and flushed databases. */
const REAP = operation("reap", "2000");
/** While the data is far above the limit, it must shrink by this much before writes are admitted again. */
const PROGRESS_BYTES = 16 * 1024;
/** Evicting for one very large write may take many batches. Other writes are admitted after this many, once. */
const MAX_EVICTION_ONLY_BATCHES = 64;
/** A batch takes no more commands once it may have exceeded the limit by this much. */
const MAX_OVERSHOOT_BYTES = 1024 * 1024;

export interface EvictorOptions {
  readonly backend: Backend;
  readonly proposer: Pick<Proposer, "propose">;
  /** The memory for the table of accesses. */
  readonly maxAccessBytes: number;
  /** Whether no data may change now. */
  readonly isPaused: () => boolean;
}

interface Evictions {
  readonly operations: readonly Operation[];
  readonly freedBytes: number;
}

export class Evictor {
  readonly accesses: AccessTracker;
  readonly #options: EvictorOptions;
  readonly #store: Backend["store"];
  readonly #sampler: KeySampler;
  readonly #sizeCounters: readonly [keys: SizeCounter, parts: SizeCounter];
  #maxBytes = 0;
  #victims: VictimPool | undefined;
  #timer: NodeJS.Timeout | undefined;
  /** Above this size, writes wait. It is `maxmemory`, or higher while the data is still shrinking towards that. */
  #ceilingBytes = Number.POSITIVE_INFINITY;
  #evictionOnlyBatches = 0;
  /** Whether writes were admitted above the ceiling since the data was last within the limit. */
  #hasRaisedCeiling = false;
  #foundNoVictim = false;
  /** The data's size when the last batch was planned, if that found no victim. */
  #bytesAtLastReap = Number.POSITIVE_INFINITY;
  /** The store's version for which `isFull` was last decided, and the answer. */
  #isFullCache: readonly [version: number, isFull: boolean] | undefined;
  /** How many operations at the start of the batch under way are evictions. */
  #evictionsInFlight = 0;
  #hasRequestedBatch = false;

  constructor(options: EvictorOptions, settings: EvictionSettings) {
    const { store } = options.backend;
    const { keys, space } = store.ownership;
    this.#options = options;
    this.#store = store;
    this.accesses = new AccessTracker(options.maxAccessBytes);
    this.#sampler = new KeySampler(space);
    this.#sizeCounters = [new SizeCounter(keys), new SizeCounter(space.parts, isBookkeepingKey)];
    [keys.sizeCounter, space.parts.sizeCounter] = this.#sizeCounters;
    this.configure(settings);
    this.#check();
  }

  configure({ maxmemory, maxmemoryPolicy, maxmemorySamples }: EvictionSettings): void {
    const policy = POLICIES[maxmemoryPolicy];
    const sources = { accesses: this.accesses, sampler: this.#sampler };
    this.#maxBytes = maxmemory;
    this.#victims = policy && new VictimPool(this.#store, sources, policy, maxmemorySamples);
    [this.#ceilingBytes, this.#foundNoVictim, this.#isFullCache] = [Number.POSITIVE_INFINITY, false, undefined];
  }

  stop(): void {
    const { keys, space } = this.#store.ownership;
    [keys.sizeCounter, space.parts.sizeCounter] = [undefined, undefined];
    clearTimeout(this.#timer);
    // A batch may still be under way.
    this.#maxBytes = Number.POSITIVE_INFINITY;
  }

  /** The bytes that count towards the bound; only a part of them while `isCounting`. */
  get usedBytes(): number {
    const { isRestoring, ownership } = this.#store;
    return Math.max(0, this.#storedBytes - (isRestoring ? 0 : (ownership.record?.hiddenBytes ?? 0)));
  }

  /** Includes the keys of slots that are migrating in or out. */
  get #storedBytes(): number {
    return this.#sizeCounters[0].bytes + this.#sizeCounters[1].bytes;
  }

  /** Whether the data would exceed the limit with the keys that are migrating in, under `noeviction`. */
  get wouldOverflow(): boolean {
    return !this.#victims && this.#storedBytes > this.#maxBytes;
  }

  get isCounting(): boolean {
    return !this.#sizeCounters.every(({ isComplete }) => isComplete);
  }

  get maxGrowthBytes(): number {
    return Math.max(0, this.#maxBytes - this.usedBytes) + MAX_OVERSHOOT_BYTES;
  }

  get isOverLimit(): boolean {
    return this.usedBytes > this.#maxBytes;
  }

  /** Whether this is the primary, the data is above the bound, and nothing can be evicted. */
  get isFull(): boolean {
    if (!this.isOverLimit || this.#options.backend.log.refusal()) return false;
    const { version } = this.#store;
    if (this.#isFullCache?.[0] !== version)
      this.#isFullCache = [version, (this.#victims?.hasNone ?? true) && !this.#mayReapEnough];
    return this.#isFullCache[1];
  }

  get #mayReapEnough(): boolean {
    if (!this.#hasGarbage) return false;
    return (
      !this.#foundNoVictim || deletedStringsFree(this.#store.ownership.space.parts, this.usedBytes - this.#maxBytes)
    );
  }

  get #hasGarbage(): boolean {
    return (this.#store.nextReap() ?? Number.POSITIVE_INFINITY) <= this.#store.clockMs();
  }

  /** Records a client's read, for LRU and LFU. A key that is not tracked yet is added only if it exists. */
  read(database: number, key: Uint8Array): void {
    if (this.#store.isRestoring) return;
    const id = keyHashOf(this.#store.ownership.space, database, key);
    if (!this.accesses.touch(id) && this.#exists(database, key)) this.accesses.set(id);
  }

  #exists(database: number, key: Uint8Array): boolean {
    return key.length <= MAX_KEY_BYTES && this.#store.ownership.space.rowsOf(database).bytesOf(key) > 0;
  }

  written(database: number, key: Uint8Array, stored: Buffer): void {
    this.#victims?.expiring?.written(stored);
    const id = keyHashOf(this.#store.ownership.space, database, key);
    if (this.accesses.touch(id)) return;
    this.accesses.set(id);
    this.#sampler.added(database, key);
  }

  /** Records a key's removal. Returns whether it was an eviction: those are the first operations of their entry. */
  removed(database: number, key: Uint8Array, operation: CurrentOperation | undefined): boolean {
    this.accesses.forget(keyHashOf(this.#store.ownership.space, database, key));
    return operation?.code === OPERATIONS.remove.code && this.#store.operationIndex < this.#evictionsInFlight;
  }

  /** Call this when the keys of a database, or of all, were removed or replaced at once. */
  replaced(database: number | undefined): void {
    if (database === undefined) this.accesses.clear();
    this.#sampler.restart();
    this.#victims?.expiring?.restart();
  }

  /** The evictions with which the next batch starts. Call this only while no batch is in flight. */
  nextEvictions(): PriorityWrite | undefined {
    // Entries that a new primary has yet to apply may have made a key persistent, freed space or raised the limit.
    if (this.#options.backend.log.isReplaying()) return undefined;
    const excessBytes = this.usedBytes - this.#maxBytes;
    if (this.isCounting) this.#ceilingBytes = Number.POSITIVE_INFINITY;
    else if (excessBytes <= 0) this.#noteWithinLimit();
    if (excessBytes <= 0 || checkWritable(this.#options.backend, "now")) return undefined;
    const { operations, freedBytes } = this.#planEvictions(excessBytes);
    const needsOwnBatch = this.#mustBlockWriters(this.usedBytes - freedBytes);
    if (operations.length === 0) return undefined;
    this.#evictionsInFlight = operations.length;
    const onSettled = (isCommitted: boolean): void => {
      this.#evictionsInFlight = 0;
      // Deferred, since the empty proposal of `#requestBatch` is only acknowledged after this one.
      if (isCommitted && freedBytes < excessBytes && (!this.#foundNoVictim || this.#store.nextReap() === 0))
        queueMicrotask(() => this.#requestBatch());
    };
    const sizeBytes = operations.reduce((sum, eviction) => sum + operationSize(eviction), 0);
    return {
      operations,
      sizeBytes,
      needsOwnBatch,
      proposal: { acknowledged: () => onSettled(true), failed: () => onSettled(false) },
    };
  }

  #noteWithinLimit(): void {
    this.#ceilingBytes = this.#maxBytes;
    this.#hasRaisedCeiling = false;
    this.#foundNoVictim = false;
    this.#bytesAtLastReap = Number.POSITIVE_INFINITY;
  }

  #planEvictions(excessBytes: number): Evictions {
    // `nextReap() === 0`: deleted collections still take space. Evicting before they are collected would overshoot.
    const hasUncollectedRows = this.#store.nextReap() === 0;
    const evictions = hasUncollectedRows ? undefined : this.#chooseVictims(excessBytes);
    // An unfinished search for victims needs a batch too, so that writers wait and another batch follows.
    const isSearching = this.#victims?.mayFindMore ?? false;
    // Expired keys are no victims, but as long as removing them frees much, nobody is refused.
    const isReaping = !evictions && this.#hasGarbage && this.usedBytes < this.#bytesAtLastReap - PROGRESS_BYTES;
    this.#bytesAtLastReap = evictions ? Number.POSITIVE_INFINITY : this.usedBytes;
    this.#foundNoVictim = hasUncollectedRows ? this.#foundNoVictim : !evictions && !isSearching && !isReaping;
    this.#isFullCache = undefined;
    return evictions ?? { operations: isSearching || this.#hasGarbage ? [REAP] : [], freedBytes: 0 };
  }

  /** Undefined if no key was found that may be evicted. */
  #chooseVictims(excessBytes: number): Evictions | undefined {
    const keys = new Map<number, Buffer[]>();
    const deadline = cpuTime.now() + CHOOSING_MS;
    let [freedBytes, keysBytes, left] = [0, 0, Math.min(MAX_VICTIMS, this.#store.maxOperations)];
    for (const { database, key, sizeBytes } of this.#victims?.take() ?? []) {
      if (!keys.get(database)?.push(key)) keys.set(database, [key]);
      freedBytes += sizeBytes;
      keysBytes += key.length;
      if (freedBytes >= excessBytes || --left <= 0 || keysBytes > MAX_KEYS_BYTES || cpuTime.now() > deadline) break;
    }
    const operations = [...keys].map(([database, victims]) => inDatabase(operationOn("remove", victims), database));
    return operations.length === 0 ? undefined : { operations, freedBytes };
  }

  /** Whether clients' writes must stay out of this batch. `remainingBytes` is the data's size after its evictions. */
  #mustBlockWriters(remainingBytes: number): boolean {
    const isFull = this.#foundNoVictim && this.isFull;
    if (remainingBytes <= this.#maxBytes) this.#hasRaisedCeiling = false;
    else if (!isFull && remainingBytes > this.#ceilingBytes) {
      if (this.#hasRaisedCeiling || this.#evictionOnlyBatches++ < MAX_EVICTION_ONLY_BATCHES) return true;
      this.#hasRaisedCeiling = true;
    }
    this.#ceilingBytes = isFull ? this.#maxBytes : Math.max(this.#maxBytes, remainingBytes - PROGRESS_BYTES);
    this.#evictionOnlyBatches = 0;
    return false;
  }

  #check(): void {
    const store = this.#store;
    if (!store.isRestoring) {
      this.#sampler.expect(Math.max(store.written.size, this.accesses.size));
      this.#sampler.survey(COUNT_ROWS);
      for (const sizeCounter of this.#sizeCounters) sizeCounter.advance(COUNT_ROWS);
      this.#requestBatch();
    }
    const hasMore = !store.isRestoring && (this.isCounting || this.#sampler.isSurveying);
    this.#timer = setTimeout(() => this.#check(), hasMore ? 0 : CHECK_MS).unref();
  }

  /** If the data is over the limit, starts a batch with an empty proposal. `nextEvictions` then fills it. */
  #requestBatch(): void {
    const { backend, proposer, isPaused } = this.#options;
    if (!this.isOverLimit || this.#hasRequestedBatch || isPaused() || checkWritable(backend, "now")) return;
    if (this.isFull && !this.#hasGarbage) return;
    this.#hasRequestedBatch = true;
    const onSettled = (): void => {
      this.#hasRequestedBatch = false;
    };
    proposer.propose([], { acknowledged: onSettled, failed: onSettled });
  }
}
