/**
 * The storage format of hash field TTLs (HEXPIRE). The fields themselves are stored as in any hash (members.ts), so the
 * first TTL in a hash of a million fields costs no more than the next.
 *
 * A small hash is packed into its key's row (head.ts). The fields with a TTL come first, ordered by expiry as in Redis,
 * and the row's metadata lists those times (48 bit each). A large hash has two more tables (parts.ts):
 *
 *     BY_FIELD | member's id                   time (48 bit)
 *     BY_TIME  | time (48 bit) | member's id   no value
 *
 * Its metadata caches the row count, first key and last key of BY_TIME. Most changes need these, and a scan from the
 * start of the table would have to skip the tombstones of all fields that just expired.
 */

import { allocate } from "../../../buffers.ts";
import { setUint48, uint48At, uint48Bytes } from "../../encoding/bytes.ts";
import type { ReadablePartsTable } from "../../keyspace.ts";
import { type Head, isPacked } from "../head.ts";
import { indexIn, type Members, memberIdOf, pairsIn } from "../members.ts";
import { type CollectionParts, PartsReader } from "../parts.ts";
import { decodeRun, encodeRun } from "../runs.ts";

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
  /** What the key's row stores about the expiries; undefined if no field has one. */
  summary(): ExpirySummary | undefined;
}

interface ExpirySummary {
  readonly count: number;
  readonly earliest: number;
  readonly latest: number;
  readonly typeMeta: Buffer;
}

export const expiriesOf = (fields: Members): Expiries =>
  fields.parts ? new UnpackedExpiries(fields, fields.typeMeta) : new PackedExpiries(fields);

export function packedTimes(typeMeta: Buffer): number[] {
  const times: number[] = [];
  for (let at = 0; at + TIME_BYTES <= typeMeta.length; at += TIME_BYTES) times.push(uint48At(typeMeta, at));
  return times;
}

export const packedTimeAt = (typeMeta: Buffer, index: number): number | undefined =>
  index >= 0 && index * TIME_BYTES < typeMeta.length ? uint48At(typeMeta, index * TIME_BYTES) : undefined;

export const unpackedExpiry = (parts: PartsReader, field: Uint8Array): number | undefined =>
  timeOf(parts, memberIdOf(parts, field));

/** The keys in BY_TIME of the fields that expire by `now`. */
export function* expiredKeys(parts: PartsReader, typeMeta: Buffer, now: number, limit: number): Generator<Buffer> {
  const start = decodeRun(typeMeta)[1] as Buffer;
  const span = { start, end: uint48Bytes(now + 1), includeEnd: false, limit, keysOnly: true };
  for (const { key } of parts.range(BY_TIME, span)) yield key;
}

/** The earliest expiry of a field that is still to come at `now`. */
export function nextExpiry(parts: ReadablePartsTable, head: Head, now: number): number | undefined {
  if (isPacked(head)) return packedTimes(head.typeMeta as Buffer).find((time) => time > now);
  const span = { start: uint48Bytes(now + 1), limit: 1, keysOnly: true };
  const [next] = new PartsReader(parts, head.id).range(BY_TIME, span);
  return next && uint48At(next.key, 0);
}

export class PackedExpiries implements Expiries {
  readonly #fields: Members;
  readonly #times: number[];

  constructor(fields: Members) {
    this.#fields = fields;
    this.#times = packedTimes(fields.typeMeta);
  }

  get #run(): Buffer {
    return this.#fields.packed as Buffer;
  }

  get(field: Buffer): number | undefined {
    return this.#times[indexIn(this.#run, field)];
  }

  set(field: Buffer, expiresAt: number | undefined): void {
    const times = this.#times;
    const hadExpiry = times.splice(indexIn(this.#run, field), 1).length > 0;
    if (expiresAt !== undefined) {
      const index = times.findLastIndex((time) => time < expiresAt) + 1;
      times.splice(index, 0, expiresAt);
      this.#fields.reorder(field, index);
    } else if (hadExpiry) this.#fields.reorder(field, this.#fields.size - 1);
  }

  deleteExpired(now: number, limit: number): number {
    const count = Math.min(limit, this.#times.findLastIndex((time) => time <= now) + 1);
    for (const [field] of pairsIn(this.#run).slice(0, count)) this.#fields.delete(field, true);
    return this.#times.splice(0, count).length;
  }

  summary(): ExpirySummary | undefined {
    const [earliest, latest] = [this.#times[0], this.#times.at(-1)];
    if (earliest === undefined || latest === undefined) return undefined;
    const typeMeta = allocate(this.#times.length * TIME_BYTES);
    for (let i = 0; i < this.#times.length; i++) setUint48(typeMeta, this.#times[i] as number, i * TIME_BYTES);
    return { count: this.#times.length, earliest, latest, typeMeta };
  }

  /** Moves the expiries into the two tables, after the hash has outgrown its row. `run` holds the old packed fields. */
  unpacked(run: Buffer): Expiries {
    const parts = new UnpackedExpiries(this.#fields, Buffer.alloc(0));
    for (const [i, [field]] of pairsIn(run).slice(0, this.#times.length).entries()) parts.set(field, this.#times[i]);
    return parts;
  }
}

class UnpackedExpiries implements Expiries {
  readonly #fields: Members;
  readonly #parts: CollectionParts;
  #count: number;
  /** Bounds on the keys of BY_TIME. They are its first and last key, unless that key was removed since. */
  #first: Buffer | undefined;
  #last: Buffer | undefined;

  constructor(fields: Members, typeMeta: Buffer) {
    this.#fields = fields;
    this.#parts = fields.parts as CollectionParts;
    const [count, first, last] = decodeRun(typeMeta);
    this.#count = count ? uint48At(count, 0) : 0;
    this.#first = first;
    this.#last = last;
  }

  get(field: Buffer): number | undefined {
    return unpackedExpiry(this.#parts, field);
  }

  set(field: Buffer, expiresAt: number | undefined): void {
    const id = memberIdOf(this.#parts, field);
    const before = timeOf(this.#parts, id);
    if (before !== undefined) this.#remove(Buffer.concat([uint48Bytes(before), id]));
    if (expiresAt === undefined) return;
    const key = Buffer.concat([uint48Bytes(expiresAt), id]);
    this.#parts.put(BY_FIELD, id, key.subarray(0, TIME_BYTES));
    this.#parts.put(BY_TIME, key);
    this.#count++;
    if (!this.#first || key.compare(this.#first) < 0) this.#first = key;
    if (!this.#last || key.compare(this.#last) > 0) this.#last = key;
  }

  deleteExpired(now: number, limit: number): number {
    const keys = [...expiredKeys(this.#parts, this.#fields.typeMeta, now, limit)];
    for (const key of keys) {
      this.#remove(key);
      this.#fields.deleteById(key.subarray(TIME_BYTES));
    }
    this.#first = keys.at(-1) ?? this.#first;
    return keys.length;
  }

  summary(): ExpirySummary | undefined {
    if (this.#count === 0) return undefined;
    const [first, last] = [this.#keyAtEnd(false), this.#keyAtEnd(true)];
    const typeMeta = encodeRun([uint48Bytes(this.#count), first, last]);
    return { count: this.#count, earliest: uint48At(first, 0), latest: uint48At(last, 0), typeMeta };
  }

  #keyAtEnd(isReverse: boolean): Buffer {
    const [start, end] = [this.#first as Buffer, this.#last as Buffer];
    const bound = isReverse ? end : start;
    if (this.#parts.find(BY_TIME, bound)) return bound;
    const [part] = this.#parts.range(BY_TIME, { start, end, isReverse, limit: 1, keysOnly: true });
    return part?.key ?? bound;
  }

  #remove(key: Buffer): void {
    this.#parts.remove(BY_FIELD, key.subarray(TIME_BYTES));
    this.#parts.remove(BY_TIME, key);
    this.#count--;
  }
}

function timeOf(parts: PartsReader, id: Buffer): number | undefined {
  const span = parts.find(BY_FIELD, id);
  return span && uint48At(span.bytes, span.start);
}
