/**
 * Tracks when and how often keys were used, for LRU and LFU eviction. Redis has this in each key; here that would turn
 * every read into a write. So it is in memory, in a table of bounded size that holds no keys, only their hashes.
 *
 * The table is set-associative: a hash maps to a bucket of a few slots. If that is full and the table can't grow, its
 * coldest entry is dropped. An untracked key ranks as colder than all others, which is then nearly true.
 */
import { hashOf } from "../../store/encoding/key-hash.ts";
import type { LayeredKeyspace } from "../../store/keyspaces/layered-keyspace.ts";

const BUCKET_SLOTS = 8;
/** A slot has a key's hash (4 bytes), the time of its last access (8), and its counter (1). */
const SLOT_BYTES = 13;
const FIRST_SLOTS = 2 ** 16;
/** A full bucket makes the table grow only once this share of all slots is taken. */
const MIN_LOAD = 0.4;

/** Redis' LFU counter and its defaults: it starts at 5, grows logarithmically, and loses 1 per idle minute. */
const FIRST_COUNT = 5;
const MAX_COUNT = 255;
const LOG_FACTOR = 10;
const DECAY_MS = 60_000;
/** Accesses in one millisecond get times that differ by this much, so that they keep their order. */
const TICK_MS = 2 ** -12;
/** Greater than any timestamp, so that LFU ranks by count first and by time second. */
const COUNT_WEIGHT = 2 ** 43;

export interface Access {
  readonly idleMs: number;
  /** From 0 to 255, about the logarithm of the number of accesses. */
  readonly frequency: number;
}

/** A key's hash in the table. It includes the physical database, not its number, so that it survives SWAPDB. */
export const keyHashOf = (space: Pick<LayeredKeyspace, "physicalDbOf">, database: number, key: Uint8Array): number =>
  hashOf(key) ^ Math.imul(space.physicalDbOf(database), 0x9e3779b1);

export class AccessTracker {
  order: "lru" | "lfu" = "lru";
  /** The number of tracked keys. */
  size = 0;
  readonly #maxSlots: number;
  readonly #now: () => number;
  readonly #startedAt: number;
  #ids = new Int32Array(0);
  /** 0 marks a free slot. */
  #times = new Float64Array(0);
  #counts = new Uint8Array(0);
  #lastTime = 0;

  constructor(maxBytes: number, now: () => number = Date.now) {
    this.#maxSlots = Math.max(BUCKET_SLOTS, 2 ** Math.floor(Math.log2(maxBytes / SLOT_BYTES)));
    this.#now = now;
    this.#startedAt = now();
    this.#resize(Math.min(FIRST_SLOTS, this.#maxSlots));
  }

  get sizeBytes(): number {
    return this.#ids.length * SLOT_BYTES;
  }

  /** Records an access. Returns false, and does nothing, if the key is not known. */
  touch(id: number): boolean {
    const slot = this.#find(id);
    if (slot < 0) return false;
    const time = this.#tick();
    const count = this.#countAt(slot, time);
    const grows = count < MAX_COUNT && Math.random() * (Math.max(0, count - FIRST_COUNT) * LOG_FACTOR + 1) < 1;
    this.#write(slot, id, time, grows ? count + 1 : count);
    return true;
  }

  /** Makes a key known, as just used unless `access` says otherwise. */
  set(id: number, { idleMs = 0, frequency = FIRST_COUNT }: Partial<Access> = {}): void {
    const slot = this.#find(id);
    this.#write(slot < 0 ? this.#freeSlotFor(id) : slot, id, Math.max(1, this.#tick() - idleMs), frequency);
  }

  forget(id: number): void {
    const slot = this.#find(id);
    if (slot < 0) return;
    this.#times[slot] = 0;
    this.size--;
  }

  clear(): void {
    this.#times.fill(0);
    this.size = 0;
  }

  /** A key that is not known has been idle for at least as long as this table exists. */
  of(id: number): Access {
    const [slot, now] = [this.#find(id), this.#now()];
    if (slot < 0) return { idleMs: Math.max(0, now - this.#startedAt), frequency: 0 };
    return { idleMs: Math.max(0, now - (this.#times[slot] as number)), frequency: this.#countAt(slot, now) };
  }

  /** The lower it is, the sooner the key should be evicted. */
  rankOf(id: number): number {
    const slot = this.#find(id);
    return slot < 0 ? 0 : this.#rankAt(slot);
  }

  #rankAt(slot: number): number {
    const time = this.#times[slot] as number;
    return this.order === "lru" ? time : this.#countAt(slot, this.#lastTime) * COUNT_WEIGHT + time;
  }

  #countAt(slot: number, now: number): number {
    const periods = Math.floor(now / DECAY_MS) - Math.floor((this.#times[slot] as number) / DECAY_MS);
    return Math.max(0, (this.#counts[slot] as number) - Math.max(0, periods));
  }

  #tick(): number {
    this.#lastTime = Math.max(this.#now(), this.#lastTime + TICK_MS);
    return this.#lastTime;
  }

  #write(slot: number, id: number, time: number, count: number): void {
    if (this.#times[slot] === 0) this.size++;
    this.#ids[slot] = id;
    this.#times[slot] = time;
    this.#counts[slot] = count;
  }

  #bucketOf(id: number): number {
    return id & (this.#ids.length - BUCKET_SLOTS);
  }

  #find(id: number): number {
    const first = this.#bucketOf(id);
    for (let slot = first; slot < first + BUCKET_SLOTS; slot++)
      if (this.#ids[slot] === id && this.#times[slot] !== 0) return slot;
    return -1;
  }

  #freeSlotFor(id: number): number {
    const first = this.#bucketOf(id);
    for (let slot = first; slot < first + BUCKET_SLOTS; slot++) if (this.#times[slot] === 0) return slot;
    const slots = this.#ids.length;
    if (slots < this.#maxSlots && this.size >= MIN_LOAD * slots) {
      this.#resize(2 * slots);
      return this.#freeSlotFor(id);
    }
    let lowest = first;
    for (let slot = first + 1; slot < first + BUCKET_SLOTS; slot++)
      if (this.#rankAt(slot) < this.#rankAt(lowest)) lowest = slot;
    return lowest;
  }

  #resize(slots: number): void {
    const [ids, times, counts] = [this.#ids, this.#times, this.#counts];
    [this.#ids, this.#times, this.#counts] = [new Int32Array(slots), new Float64Array(slots), new Uint8Array(slots)];
    this.size = 0;
    ids.forEach((id, slot) => {
      if (times[slot] !== 0) this.#write(this.#freeSlotFor(id), id, times[slot] as number, counts[slot] as number);
    });
  }
}
