/**
 * The storage format of hash field TTLs (HEXPIRE). The fields themselves are stored as in any hash (members.ts), so the
 * first expiry in a hash of a million fields costs no more than the next.
 *
 * In a small hash, which is packed into one row (head.ts), the fields that expire come first, ordered by their time as
 * in Redis. The metadata ("facts") in its head is those times (48 bit each). A large hash has two more tables:
 *
 *     1 | member's id                    time (48 bit)
 *     2 | time (48 bit) | member's id    nothing
 *
 * Its facts are a run of the number of rows in table 2, its first key and its last key. A walk from the start of the
 * table would pass all rows that were just removed, and most changes would need one.
 */
import { setUint48, uint48At } from "../../bytes.ts";
import type { ReadableParts } from "../../keyspace.ts";
import { type Head, isPacked } from "../head.ts";
import { indexIn, type Members, memberIdOf, pairsIn } from "../members.ts";
import { itemsIn, runOf } from "../runs.ts";
import { type Spread, SpreadReader } from "../spread.ts";

const BY_FIELD = 1;
const BY_TIME = 2;
const TIME_BYTES = 6;

export interface Expiries {
  /** In milliseconds since 1970; undefined if the field has no expiry, or does not exist. */
  get(field: Buffer): number | undefined;
  /** The field must exist. Undefined removes its expiry. */
  set(field: Buffer, expiresAt: number | undefined): void;
  /** Deletes up to `limit` fields that expire by `now`, the earliest first. Returns how many. */
  deleteExpired(now: number, limit: number): number;
  /** What the head must have; undefined if no field has an expiry. */
  summary(): Summary | undefined;
}

interface Summary {
  readonly count: number;
  readonly earliest: number;
  readonly latest: number;
  readonly facts: Buffer;
}

export const expiriesOf = (fields: Members): Expiries =>
  fields.spread ? new SpreadExpiries(fields, fields.facts) : new PackedExpiries(fields);

export const packedTimes = (facts: Buffer): number[] =>
  Array.from({ length: facts.length / TIME_BYTES }, (_, i) => uint48At(facts, i * TIME_BYTES));

/** The expiry of the packed field that has `index` others before it. */
export const packedTimeAt = (facts: Buffer, index: number): number | undefined =>
  index >= 0 && index * TIME_BYTES < facts.length ? uint48At(facts, index * TIME_BYTES) : undefined;

export const spreadExpiry = (spread: SpreadReader, field: Uint8Array): number | undefined =>
  timeOf(spread, memberIdOf(spread, field));

/** The keys in table 2 of the fields that expire by `now`. */
export function* expiredKeys(spread: SpreadReader, facts: Buffer, now: number, limit: number): Generator<Buffer> {
  const start = itemsIn(facts)[1] as Buffer;
  const span = { start, end: numberBytes(now + 1), includeEnd: false, limit, keysOnly: true };
  for (const { key } of spread.range(BY_TIME, span)) yield key;
}

/** The earliest expiry of a field that is still to come at `now`. */
export function nextExpiry(parts: ReadableParts, head: Head, now: number): number | undefined {
  if (isPacked(head)) return packedTimes(head.facts as Buffer).find((time) => time > now);
  const span = { start: numberBytes(now + 1), limit: 1, keysOnly: true };
  const [next] = new SpreadReader(parts, head.id).range(BY_TIME, span);
  return next && uint48At(next.key, 0);
}

export class PackedExpiries implements Expiries {
  readonly #fields: Members;
  readonly #times: number[];

  constructor(fields: Members) {
    this.#fields = fields;
    this.#times = packedTimes(fields.facts);
  }

  get #run(): Buffer {
    return this.#fields.packed as Buffer;
  }

  get(field: Buffer): number | undefined {
    return this.#times[indexIn(this.#run, field)];
  }

  set(field: Buffer, expiresAt: number | undefined): void {
    const times = this.#times;
    const hadOne = times.splice(indexIn(this.#run, field), 1).length > 0;
    if (expiresAt !== undefined) {
      const index = times.findLastIndex((time) => time < expiresAt) + 1;
      times.splice(index, 0, expiresAt);
      this.#fields.reorder(field, index);
    } else if (hadOne) this.#fields.reorder(field, this.#fields.size - 1);
  }

  deleteExpired(now: number, limit: number): number {
    const count = Math.min(limit, this.#times.findLastIndex((time) => time <= now) + 1);
    for (const [field] of pairsIn(this.#run).slice(0, count)) this.#fields.delete(field, true);
    return this.#times.splice(0, count).length;
  }

  summary(): Summary | undefined {
    const [earliest, latest] = [this.#times[0], this.#times.at(-1)];
    if (earliest === undefined || latest === undefined) return undefined;
    const facts = Buffer.allocUnsafe(this.#times.length * TIME_BYTES);
    for (const [i, time] of this.#times.entries()) setUint48(facts, time, i * TIME_BYTES);
    return { count: this.#times.length, earliest, latest, facts };
  }

  /** The same expiries for fields that have just outgrown the row. `run` is how they were packed. */
  unpacked(run: Buffer): Expiries {
    const spread = new SpreadExpiries(this.#fields, Buffer.alloc(0));
    for (const [i, [field]] of pairsIn(run).slice(0, this.#times.length).entries()) spread.set(field, this.#times[i]);
    return spread;
  }
}

class SpreadExpiries implements Expiries {
  readonly #fields: Members;
  readonly #spread: Spread;
  #count: number;
  /** No key of table 2 is outside of these two. They are keys themselves, unless one of them was removed since. */
  #first: Buffer | undefined;
  #last: Buffer | undefined;

  constructor(fields: Members, facts: Buffer) {
    this.#fields = fields;
    this.#spread = fields.spread as Spread;
    const [count, first, last] = itemsIn(facts);
    this.#count = count ? uint48At(count, 0) : 0;
    this.#first = first;
    this.#last = last;
  }

  get(field: Buffer): number | undefined {
    return spreadExpiry(this.#spread, field);
  }

  set(field: Buffer, expiresAt: number | undefined): void {
    const id = memberIdOf(this.#spread, field);
    const before = timeOf(this.#spread, id);
    if (before !== undefined) this.#remove(Buffer.concat([numberBytes(before), id]));
    if (expiresAt === undefined) return;
    const key = Buffer.concat([numberBytes(expiresAt), id]);
    this.#spread.put(BY_FIELD, id, key.subarray(0, TIME_BYTES));
    this.#spread.put(BY_TIME, key);
    this.#count++;
    if (!this.#first || key.compare(this.#first) < 0) this.#first = key;
    if (!this.#last || key.compare(this.#last) > 0) this.#last = key;
  }

  deleteExpired(now: number, limit: number): number {
    const keys = [...expiredKeys(this.#spread, this.#fields.facts, now, limit)];
    for (const key of keys) {
      this.#remove(key);
      this.#fields.deleteById(key.subarray(TIME_BYTES));
    }
    this.#first = keys.at(-1) ?? this.#first;
    return keys.length;
  }

  summary(): Summary | undefined {
    if (this.#count === 0) return undefined;
    const [first, last] = [this.#keyAtEnd(false), this.#keyAtEnd(true)];
    const facts = runOf([numberBytes(this.#count), first, last]);
    return { count: this.#count, earliest: uint48At(first, 0), latest: uint48At(last, 0), facts };
  }

  #keyAtEnd(isReverse: boolean): Buffer {
    const [start, end] = [this.#first as Buffer, this.#last as Buffer];
    const bound = isReverse ? end : start;
    if (this.#spread.find(BY_TIME, bound)) return bound;
    const [part] = this.#spread.range(BY_TIME, { start, end, isReverse, limit: 1, keysOnly: true });
    return part?.key ?? bound;
  }

  #remove(key: Buffer): void {
    this.#spread.remove(BY_FIELD, key.subarray(TIME_BYTES));
    this.#spread.remove(BY_TIME, key);
    this.#count--;
  }
}

function timeOf(spread: SpreadReader, id: Buffer): number | undefined {
  const span = spread.find(BY_FIELD, id);
  return span && uint48At(span.bytes, span.start);
}

function numberBytes(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(TIME_BYTES);
  setUint48(bytes, value, 0);
  return bytes;
}
