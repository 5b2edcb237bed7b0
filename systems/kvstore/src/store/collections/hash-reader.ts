/** Reads a hash without its expired fields. */

import { MAX_TIME_MS } from "../encoding/value.ts";
import type { ReadableKeyspace } from "../keyspace.ts";
import { exemptFromMemoryLimit, withTemporaryMemory } from "../meter.ts";
import { expiredKeys, packedTimeAt, packedTimes, unpackedExpiry } from "./fields/expiries.ts";
import { type Head, headAt, isPacked } from "./head.ts";
import { indexIn, type Member, membersIn, type ReadableMembers } from "./members.ts";
import { PartsReader } from "./parts.ts";
import { itemOffset } from "./runs.ts";

/** The maximum number of expired fields that `length` subtracts. */
const MAX_EXPIRED_SCAN = 1000;
/** The page size with which `randomMember` scans for a field that has not expired. */
const PAGE_FIELDS = 16;
const CURSORS = 2 ** 32;

export const readHash = (space: ReadableKeyspace, key: Uint8Array): HashReader =>
  new HashReader(space, headAt(space, key, "hash"));

export class HashReader implements ReadableMembers {
  readonly #space: ReadableKeyspace;
  readonly #head: Head | undefined;
  readonly #fields: ReadableMembers;
  /** Whether `#fields` includes expired ones. */
  readonly #hasExpired: boolean;
  #size: number | undefined;

  constructor(space: ReadableKeyspace, head: Head | undefined) {
    this.#space = space;
    this.#head = head;
    const isDue = head?.fieldTimes !== undefined && head.fieldTimes.first <= space.now;
    this.#hasExpired = isDue && !isPacked(head);
    if (isDue && isPacked(head)) {
      const expired = packedTimes(head.typeMeta as Buffer).filter((time) => time <= space.now).length;
      this.#fields = membersIn(space, { run: head.run.subarray(itemOffset(head.run, 2 * expired)) });
    } else this.#fields = membersIn(space, head);
  }

  /** This walks over all expired fields that are not removed yet. */
  get size(): number {
    this.#size ??= this.#fields.size - this.#countExpired(Number.POSITIVE_INFINITY);
    return this.#size;
  }

  /** Like `size` at a bounded cost. Beyond that bound it includes expired fields, as Redis' HLEN does. */
  get length(): number {
    return this.#fields.size - this.#countExpired(MAX_EXPIRED_SCAN);
  }

  /** In milliseconds since 1970; undefined if the field has no expiry, or is not stored. */
  expiryOf(field: Uint8Array): number | undefined {
    const head = this.#head;
    if (!head?.fieldTimes) return undefined;
    if (isPacked(head)) return packedTimeAt(head.typeMeta as Buffer, indexIn(head.run, field));
    return unpackedExpiry(new PartsReader(this.#space.parts, head.id), field);
  }

  get(field: Uint8Array): Buffer | undefined {
    return this.#isLive(field) ? this.#fields.get(field) : undefined;
  }

  all(): Iterable<Member> {
    return this.#hasExpired ? this.#live() : this.#fields.all();
  }

  page(cursor: number, count: number): ReturnType<ReadableMembers["page"]> {
    const page = this.#fields.page(cursor, count);
    return this.#hasExpired ? { ...page, members: page.members.filter(([field]) => this.#isLive(field)) } : page;
  }

  randomMember(random: number): Member | undefined {
    if (!this.#hasExpired) return this.#fields.randomMember(random);
    const position = random * CURSORS;
    // A hash that can be read has a field that has not expired, so the second walk finds one.
    for (let cursor of [Math.floor(position), 0])
      do {
        const { next, members } = withTemporaryMemory(() => this.page(cursor, PAGE_FIELDS));
        if (members.length > 0) return members[Math.floor((position % 1) * members.length)];
        cursor = next;
      } while (cursor !== 0);
    return undefined;
  }

  *#live(): Generator<Member> {
    for (const member of this.#fields.all()) if (this.#isLive(member[0])) yield member;
  }

  #isLive(field: Uint8Array): boolean {
    return !this.#hasExpired || (this.expiryOf(field) ?? MAX_TIME_MS) > this.#space.now;
  }

  #countExpired(limit: number): number {
    const head = this.#head;
    if (!this.#hasExpired || !head || isPacked(head)) return 0;
    let count = 0;
    const parts = new PartsReader(this.#space.parts, head.id);
    for (const _ of exemptFromMemoryLimit(expiredKeys(parts, head.typeMeta, this.#space.now, limit))) count++;
    return count;
  }
}
