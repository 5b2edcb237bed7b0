/**
 * A writable hash whose fields may expire. An expired field is invisible to every command at once, but stays stored
 * until the background operation `reap` deletes it or a command overwrites it. So no command has to clean up, and no
 * reply depends on the progress of `reap`.
 */

import { MAX_TIME_MS } from "../../encoding/value.ts";
import type { Keyspace } from "../../keyspace.ts";
import { Members, type PackingLimits } from "../members.ts";
import { type Expiries, expiriesOf, PackedExpiries } from "./expiries.ts";

/** Redis' default `hash-max-listpack-entries` and `hash-max-listpack-value`. */
const LIMITS: PackingLimits = { members: 512, bytes: 64 };
const NO_TYPE_META = Buffer.alloc(0);

/** Nothing is stored until `save`. */
export interface Hash {
  get(field: Buffer): Buffer | undefined;
  /** Keeps the field's expiry. Returns whether the field is new. */
  set(field: Buffer, value: Buffer): boolean;
  /** Returns whether the field existed. */
  delete(field: Buffer): boolean;
  /** Removes the expiry of a field that exists. Absent if no field has one. */
  persist?(field: Buffer): void;
  save(): void;
}

export function openHash(space: Keyspace, key: Buffer): Hash {
  const fields = new Members(space, key, "hash", LIMITS);
  return fields.head.fieldTimes ? new ExpiringHash(fields, space.now) : fields;
}

export const openExpiringHash = (space: Keyspace, key: Buffer): ExpiringHash =>
  new ExpiringHash(new Members(space, key, "hash", LIMITS), space.now);

export class ExpiringHash implements Hash {
  readonly #fields: Members;
  readonly #now: number;
  #expiries: Expiries;

  constructor(fields: Members, now: number) {
    this.#fields = fields;
    this.#now = now;
    this.#expiries = expiriesOf(fields);
  }

  get(field: Buffer): Buffer | undefined {
    return this.#isExpired(field) ? undefined : this.#fields.get(field);
  }

  /** The field must exist. */
  expiryOf(field: Buffer): number | undefined {
    return this.#expiries.get(field);
  }

  set(field: Buffer, value: Buffer): boolean {
    if (this.#isExpired(field)) this.#remove(field);
    const run = this.#fields.packed;
    const isNew = this.#fields.set(field, value);
    if (run && !this.#fields.packed && this.#expiries instanceof PackedExpiries)
      this.#expiries = this.#expiries.unpacked(run);
    return isNew;
  }

  delete(field: Buffer): boolean {
    if (!this.get(field)) return false;
    this.#remove(field);
    return true;
  }

  /** The field must exist. */
  expire(field: Buffer, expiresAt: number): void {
    this.#expiries.set(field, expiresAt);
  }

  persist(field: Buffer): void {
    this.#expiries.set(field, undefined);
  }

  /** Removes up to `limit` expired fields from the rows, and returns how many. Call it before any other change. */
  reap(limit: number): number {
    return this.#expiries.deleteExpired(this.#now, limit);
  }

  save(): void {
    const summary = this.#expiries.summary();
    const last = summary?.count === this.#fields.size ? summary.latest : MAX_TIME_MS;
    this.#fields.save(summary?.typeMeta ?? NO_TYPE_META, summary && { first: summary.earliest, last });
  }

  #isExpired(field: Buffer): boolean {
    const isAnyExpired = (this.#fields.head.fieldTimes?.first ?? MAX_TIME_MS) <= this.#now;
    return isAnyExpired && (this.#expiries.get(field) ?? MAX_TIME_MS) <= this.#now;
  }

  #remove(field: Buffer): void {
    this.persist(field);
    this.#fields.delete(field, true);
  }
}
