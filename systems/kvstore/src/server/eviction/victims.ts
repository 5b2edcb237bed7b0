/**
 * Chooses the keys to evict, as Redis does: it samples a few keys for each eviction, and keeps the best candidates in a
 * pool. The keys come from the sampler in runs of neighbours, so the pool is larger than Redis' and is filled from many
 * runs at once.
 */

import { usageOf } from "../../store/collections/encodings.ts";
import { decode, isPacked, isSplitString } from "../../store/collections/head.ts";
import { expiryIn, isCollection, isExpired } from "../../store/encoding/value.ts";
import { unlessDamaged } from "../../store/lmdb/damage.ts";
import { ROW_BYTES } from "../../store/memtable/size-counter.ts";
import type { Store } from "../../store/store.ts";
import { type AccessTracker, keyHashOf } from "./access-tracker.ts";
import { ExpiringKeys } from "./expiring-keys.ts";
import { type FoundKey, type KeySampler, keyAt, type Position, positionOf } from "./sampler.ts";
import type { Policy } from "./settings.ts";

export interface Victim extends FoundKey {
  /** An estimate of the space that evicting it frees. */
  readonly sizeBytes: number;
}

type Candidate = readonly [position: Position, rank: number];

const POOL_KEYS = 1024;
/** The maximum number of rows, and of samples drawn, for one refill of the pool, which takes some milliseconds. */
const MAX_ROWS = 8192;
const MAX_DRAWS = 256;
/** If fewer than one key in this many has an expiry, candidates come from the expiry index instead of samples. */
const SPARSE_EXPIRY_RATIO = 8;
/** The maximum overhead of a collection's element. An overestimate only leads to another round of eviction. */
const MEMBER_BYTES = 2 * ROW_BYTES;

export class VictimPool {
  /** The keys that have a TTL. Only set for the `volatile-*` policies. */
  readonly expiring: ExpiringKeys | undefined;
  readonly #store: Pick<Store, "ownership" | "reader" | "written">;
  readonly #accesses: AccessTracker;
  readonly #sampler: KeySampler;
  readonly #policy: Policy;
  readonly #samples: number;
  /** The best candidate is last. */
  #pool: Candidate[] = [];
  /** Sampled keys left before the pool is refilled. Each eviction uses up `maxmemory-samples` of them. */
  #samplesLeft = 0;
  /** Victims already chosen for this batch, which are still in the data. */
  readonly #taken = new Set<Position>();

  constructor(
    store: Pick<Store, "ownership" | "reader" | "written">,
    { accesses, sampler }: { readonly accesses: AccessTracker; readonly sampler: KeySampler },
    policy: Policy,
    samples: number,
  ) {
    this.#store = store;
    this.#accesses = accesses;
    this.#sampler = sampler;
    this.#policy = policy;
    this.#samples = samples;
    const isEvictable = (found: FoundKey): boolean => this.#rankOf(found) !== undefined;
    this.expiring = policy.isVolatile ? new ExpiringKeys(store.ownership, isEvictable) : undefined;
    accesses.order = policy.order === "lfu" ? "lfu" : "lru";
  }

  /** Whether it is certain that the policy allows no key to be evicted. */
  get hasNone(): boolean {
    return this.#best() === undefined && !this.mayFindMore;
  }

  /** Whether another attempt may find keys, though the last one has not. */
  get mayFindMore(): boolean {
    return this.expiring?.isEmpty === false;
  }

  /** Yields keys until it finds no more. The data must not change meanwhile. */
  *take(): Generator<Victim> {
    try {
      for (let found = this.#best(); found; found = this.#best()) {
        this.#taken.add((this.#pool.pop() as Candidate)[0]);
        this.#samplesLeft -= this.#samples;
        yield { database: found.database, key: found.key, sizeBytes: this.#sizeOf(found) };
      }
    } finally {
      this.#taken.clear();
    }
  }

  /** The best candidate, which stays in the pool. Refills the pool if needed. */
  #best(): (FoundKey & { readonly stored: Buffer }) | undefined {
    const best = this.#samplesLeft > 0 ? this.#bestOfPool() : undefined;
    if (best) return best;
    this.#refill();
    return this.#bestOfPool();
  }

  /** The best valid candidate. Drops those that were deleted, accessed or changed since they were sampled. */
  #bestOfPool(): (FoundKey & { readonly stored: Buffer }) | undefined {
    const { now } = this.#store.reader();
    for (let candidate = this.#pool.at(-1); candidate; candidate = this.#pool.at(-1)) {
      const { database, key } = keyAt(candidate[0]);
      const stored = this.#headerOf({ database, key });
      const rank = stored && !isExpired(stored, now) ? this.#rankOf({ database, key }, stored) : undefined;
      if (rank !== undefined && (rank <= candidate[1] || this.#policy.order === "random"))
        return { database, key, stored: stored as Buffer };
      this.#pool.pop();
    }
    return undefined;
  }

  /** Lower ranks are evicted first. Undefined if the policy spares the key, or its slot is migrating or not ours. */
  #rankOf({ database, key }: FoundKey, known?: Buffer): number | undefined {
    const { isVolatile, order } = this.#policy;
    if (!this.#store.ownership.isOpen(key)) return undefined;
    const stored = isVolatile ? (known ?? this.#headerOf({ database, key })) : undefined;
    const expiresAt = stored && expiryIn(stored);
    if (isVolatile && (!stored || expiresAt === undefined || isExpired(stored, this.#store.reader().now)))
      return undefined;
    if (order === "ttl") return expiresAt;
    return order === "random"
      ? Math.random()
      : this.#accesses.rankOf(keyHashOf(this.#store.ownership.space, database, key));
  }

  #headerOf({ database, key }: FoundKey): Buffer | undefined {
    return unlessDamaged(() => this.#store.ownership.space.rowsOf(database).getHeader(key));
  }

  #refill(): void {
    const fresh = new Map<Position, number>();
    for (const source of this.#sources()) if (fresh.size === 0) this.#addRanks(source(), fresh);
    const older = this.#pool.filter(([position]) => !fresh.has(position));
    this.#pool = [...older, ...fresh].sort((a, b) => b[1] - a[1]).slice(-POOL_KEYS);
    this.#samplesLeft = fresh.size;
  }

  /** Sources of candidates; the second is the fallback if the first has none. A small keyspace is read in full. */
  #sources(): readonly (() => Iterable<FoundKey>)[] {
    const { size, expiring } = this.#store.written;
    const first = () => this.#sampler.first(MAX_ROWS);
    const sampled = Math.max(size, this.#accesses.size) > POOL_KEYS ? () => this.#sampledKeys() : first;
    if (!this.expiring) return [sampled, first];
    if (this.expiring.isEmpty) return [];
    const soonest = () => this.expiring?.search(POOL_KEYS + this.#taken.size) ?? [];
    return this.#policy.order === "ttl" || expiring * SPARSE_EXPIRY_RATIO < size
      ? [soonest, sampled]
      : [sampled, soonest];
  }

  #addRanks(keys: Iterable<FoundKey>, ranks: Map<Position, number>): void {
    let left = POOL_KEYS;
    for (const found of keys) {
      const position = positionOf(found.database, found.key);
      const rank = this.#taken.has(position) ? undefined : this.#rankOf(found);
      if (rank === undefined) continue;
      ranks.set(position, rank);
      if (--left === 0) return;
    }
  }

  *#sampledKeys(): Generator<FoundKey> {
    for (let left = MAX_DRAWS; left > 0; left--) yield* this.#sampler.draw();
  }

  #sizeOf({ database, key, stored }: FoundKey & { readonly stored: Buffer }): number {
    const { space } = this.#store.ownership;
    const sizeBytes = space.rowsOf(database).bytesOf(key);
    const head = isCollection(stored) ? decode(stored) : undefined;
    if (!head || isPacked(head)) return sizeBytes;
    if (isSplitString(stored)) return sizeBytes + head.size;
    const partsBytes = unlessDamaged(() => usageOf(space.database(database), key, stored)) ?? 0;
    return sizeBytes + partsBytes + head.size * MEMBER_BYTES;
  }
}
