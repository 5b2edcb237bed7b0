/**
 * A stored map from names to values: the fields of a hash, the members of a set, the scores of a sorted set. A small
 * map is "packed" into the key's row in insertion order, as in Redis. In a large one, each member has its own row (a
 * "part", see parts.ts), ordered by a checksum of its name. So a checksum serves as a scan's cursor, and a random
 * checksum selects a random member. `Members` writes both forms; `PackedMembers` and `UnpackedMembers` read them.
 * The key's own row is the "head", and a "run" is a string of length-prefixed items. A part's key and value:
 *
 *     checksum (32 bit) | 0 | member              value
 *     checksum (32 bit) | 1 | SHA-256             (length | member) | value: a name above `MAX_SHORT_NAME_BYTES`
 */
import { createHash } from "node:crypto";
import { allocate, copyInto, EMPTY, tailOf } from "../../buffers.ts";
import { ByteReader, setUint32, sizedLength, uint32At, writeSized } from "../encoding/bytes.ts";
import { checksum } from "../encoding/row-checksum.ts";
import type { FieldTimes } from "../encoding/value.ts";
import type { Keyspace, ReadableKeyspace, Row } from "../keyspace.ts";
import { ROW_STEPS } from "../layered-rows.ts";
import { chargeSteps, expectSteps } from "../meter.ts";
import { type CollectionType, type Head, headAt, headIn, isPacked, putHead } from "./head.ts";
import { CollectionParts, newCollection, PartsReader, PREFIX_BYTES, partValueIn } from "./parts.ts";
import { countItems, decodeRun, isItemAt, itemAt, itemEnd, itemOffset, spliceRun } from "./runs.ts";

/** The table of parts that holds the members. Each data type may define further tables. */
export const MEMBERS = 0;
const MAX_SHORT_NAME_BYTES = 1024;
/** Earlier versions could store a longer name under the checksum 0, so `partKeyOf` looks there first. */
const MAX_ALWAYS_CHECKSUMMED_BYTES = 200;
const SHORT_NAME = 0;
const LONG_NAME = 1;
/** Offsets in a member's key, after the checksum. */
const FORM_OFFSET = 4;
const NAME_OFFSET = 5;
const CHECKSUM_RANGE = 2 ** 32;
/** How many adjacent members `randomMember` chooses from, after it has picked a random checksum. */
const RANDOM_WINDOW = 8;
/** For the work limit (meter.ts): searching this many packed members costs one step. */
const MEMBERS_PER_STEP = 64;

/** A page of a scan ends early once its values have this size. */
export const MAX_PAGE_BYTES = 8 * 1024 * 1024;

export type Member = readonly [name: Buffer, value: Buffer];

/** Up to which size members are packed, and in which order. A "run" (runs.ts) alternates names and values. */
export interface PackingLimits {
  readonly members: number;
  /** The longest name or value. */
  readonly bytes: number;
  /** Where a new member goes in the run. Default: at the end. */
  insertionOffset?(run: Buffer, name: Buffer, value: Buffer): number;
  /** Rearranges the run after this member was removed. Default: the run stays as it is. */
  afterRemoval?(run: Buffer, name: Uint8Array): Buffer;
}

export interface ReadableMembers {
  readonly size: number;
  get(name: Uint8Array): Buffer | undefined;
  /** Finish the walk before you change anything. Its whole cost is expected (meter.ts). */
  all(): Iterable<Member>;
  /** Only for unpacked members: their rows, in an order that all collections share. */
  rows?(isOnlyCompared?: boolean): Iterable<Row>;
  /** About `count` members from a cursor on. The cursor is 0 at the start, and 0 again after the last page. */
  page(cursor: number, count: number): { readonly next: number; readonly members: readonly Member[] };
  /** A random member; `random` is at least 0 and less than 1. Undefined if there are no members. */
  randomMember(random: number): Member | undefined;
}

const NO_MEMBERS: ReadableMembers = {
  size: 0,
  get: () => undefined,
  all: () => [],
  page: () => ({ next: 0, members: [] }),
  randomMember: () => undefined,
};

/** For a hash, this includes expired fields; hash-reader.ts leaves them out. */
export const readMembers = (space: ReadableKeyspace, key: Uint8Array, kind: CollectionType): ReadableMembers =>
  membersIn(space, headAt(space, key, kind));

export function membersIn(space: ReadableKeyspace, head: Head | undefined): ReadableMembers {
  if (!head) return NO_MEMBERS;
  return isPacked(head)
    ? new PackedMembers(head.run)
    : new UnpackedMembers(new PartsReader(space.parts, head.id), head.size);
}

/** The writable members of a key. Call `save` after changing them. */
export class Members implements ReadableMembers {
  /** As it was when the members were opened. */
  readonly head: Head;
  readonly #space: Keyspace;
  readonly #key: Uint8Array;
  readonly #kind: CollectionType;
  readonly #limits: PackingLimits;
  #storedRow: Buffer | undefined;
  #packed: Buffer | undefined;
  #unpacked: CollectionParts | undefined;
  #size: number;
  /** The last name that was used and its key among the parts: most changes begin with a look-up. */
  #lastLookup: readonly [name: Uint8Array, partKey: Buffer] | undefined;

  constructor(space: Keyspace, key: Uint8Array, kind: CollectionType, limits: PackingLimits) {
    this.#space = space;
    this.#key = key;
    this.#kind = kind;
    this.#limits = limits;
    this.#storedRow = space.get(key);
    const head: Head = headIn(this.#storedRow, kind) ?? { run: EMPTY };
    this.head = head;
    if (isPacked(head)) this.#packed = head.run;
    else this.#unpacked = new CollectionParts(space.parts, head.id);
    this.#size = isPacked(head) ? countItems(head.run) / 2 : head.size;
  }

  get size(): number {
    return this.#size;
  }

  /** The parts, once the members have outgrown the row. A data type may add tables of its own there. */
  get parts(): CollectionParts | undefined {
    return this.#unpacked;
  }

  /** The packed members, while there are no parts. */
  get packed(): Buffer | undefined {
    return this.#packed;
  }

  /** The type-specific metadata in the head (head.ts). */
  get typeMeta(): Buffer {
    return this.head.typeMeta ?? EMPTY;
  }

  get(name: Uint8Array): Buffer | undefined {
    if (!this.#packed) return readMember(this.#unpacked as CollectionParts, name, this.#partKeyOf(name));
    chargeSteps(this.#size / MEMBERS_PER_STEP);
    return packedValueOf(this.#packed, name);
  }

  all(): Iterable<Member> {
    return this.#reader.all();
  }

  page(cursor: number, count: number): ReturnType<ReadableMembers["page"]> {
    return this.#reader.page(cursor, count);
  }

  randomMember(random: number): Member | undefined {
    return this.#reader.randomMember(random);
  }

  /** Returns whether the member is new. Pass `isNew` if you have looked it up already. */
  set(name: Buffer, value: Buffer, isNew = this.get(name) === undefined): boolean {
    if (isNew) this.#size++;
    if (this.#packed && !this.#canStayPacked(name, value)) this.#unpack();
    if (this.#packed) this.#packed = this.#repacked(this.#packed, name, value, isNew);
    else putMember(this.#unpacked as CollectionParts, this.#partKeyOf(name), name, value);
    return isNew;
  }

  /** Returns whether the member existed. Pass `exists` if you have looked it up already. */
  delete(name: Uint8Array, exists = this.get(name) !== undefined): boolean {
    if (!exists) return false;
    this.#size--;
    if (this.#packed) {
      const run = withoutMember(this.#packed, name);
      this.#packed = this.#limits.afterRemoval?.(run, name) ?? run;
    } else this.#unpacked?.removeBy(this.#partKeyOf(name));
    return true;
  }

  /** Removes a member of an unpacked map. `id` is from `memberIdOf`. */
  deleteById(id: Buffer): void {
    this.#size--;
    this.#unpacked?.remove(MEMBERS, id);
  }

  /** Moves a packed member, so that `index` others come before it. */
  reorder(name: Buffer, index: number): void {
    const run = this.#packed as Buffer;
    const others = withoutMember(run, name);
    const at = itemOffset(others, 2 * index);
    this.#packed = spliceRun(others, at, at, [name, packedValueOf(run, name) as Buffer]);
  }

  /** Writes the key's row. A packed collection stores `typeMeta` only together with `fieldTimes`. */
  save(typeMeta: Buffer = this.typeMeta, fieldTimes?: FieldTimes): void {
    let head: Head | undefined;
    if (this.#packed) head = fieldTimes ? { run: this.#packed, typeMeta, fieldTimes } : { run: this.#packed };
    else if (this.#unpacked) {
      const changes = (isPacked(this.head) ? 0 : this.head.changes) + 1;
      head = { id: this.#unpacked.id, size: this.#size, changes, typeMeta, fieldTimes };
    }
    putHead(this.#space, this.#key, this.#kind, this.#size > 0 ? head : undefined, this.#storedRow);
    // The members may be changed and saved again.
    this.#storedRow = undefined;
  }

  get #reader(): ReadableMembers {
    return this.#packed
      ? new PackedMembers(this.#packed)
      : new UnpackedMembers(this.#unpacked as CollectionParts, this.#size);
  }

  /** A changed member keeps its place unless `insertionOffset` moves it. */
  #repacked(run: Buffer, name: Buffer, value: Buffer, isNew: boolean): Buffer {
    const { insertionOffset } = this.#limits;
    if (!isNew) {
      const at = itemEnd(run, pairOffset(run, name));
      if (isItemAt(run, at, value)) return run;
      if (!insertionOffset) return spliceRun(run, at, itemEnd(run, at), [value]);
    }
    const others = isNew ? run : withoutMember(run, name);
    const at = insertionOffset ? insertionOffset(others, name, value) : others.length;
    return spliceRun(others, at, at, [name, value]);
  }

  #canStayPacked(name: Buffer, value: Buffer): boolean {
    const { members, bytes } = this.#limits;
    return this.#size <= members && name.length <= bytes && value.length <= bytes;
  }

  #partKeyOf(name: Uint8Array): Buffer {
    if (this.#lastLookup?.[0] !== name) this.#lastLookup = [name, partKeyOf(this.#unpacked as CollectionParts, name)];
    return this.#lastLookup[1];
  }

  #unpack(): void {
    const parts = newCollection(this.#space.parts);
    for (const [name, value] of pairsIn(this.#packed ?? EMPTY)) putMember(parts, partKeyOf(parts, name), name, value);
    this.#packed = undefined;
    this.#unpacked = parts;
  }
}

class PackedMembers implements ReadableMembers {
  readonly #run: Buffer;

  constructor(run: Buffer) {
    this.#run = run;
  }

  get size(): number {
    return countItems(this.#run) / 2;
  }

  get(name: Uint8Array): Buffer | undefined {
    chargeSteps(0, this.#run.length);
    return packedValueOf(this.#run, name);
  }

  all(): Iterable<Member> {
    return pairsIn(this.#run);
  }

  page(): ReturnType<ReadableMembers["page"]> {
    return { next: 0, members: pairsIn(this.#run) };
  }

  randomMember(random: number): Member | undefined {
    const run = this.#run;
    const at = itemOffset(run, 2 * Math.floor(random * this.size));
    return at < run.length ? [itemAt(run, at), itemAt(run, itemEnd(run, at))] : undefined;
  }
}

class UnpackedMembers implements ReadableMembers {
  readonly size: number;
  readonly #unpacked: PartsReader;

  constructor(parts: PartsReader, size: number) {
    this.#unpacked = parts;
    this.size = size;
  }

  get(name: Uint8Array): Buffer | undefined {
    return readMember(this.#unpacked, name);
  }

  *all(): Generator<Member> {
    expectSteps(this.size * ROW_STEPS);
    for (const part of this.#unpacked.rows(MEMBERS)) yield memberOf(part);
  }

  rows(isOnlyCompared = false): Iterable<Row> {
    return this.#unpacked.rows(MEMBERS, { isOnlyCompared });
  }

  /** The cursor is the last checksum plus one. Members with the same checksum are returned together. */
  page(cursor: number, count: number): ReturnType<ReadableMembers["page"]> {
    const members: Member[] = [];
    let [lastChecksum, sizeBytes] = [-1, 0];
    for (const part of this.#unpacked.rows(MEMBERS, { start: checksumBytes(cursor) })) {
      const checksum = uint32At(part.key, PREFIX_BYTES);
      if ((members.length >= count || sizeBytes >= MAX_PAGE_BYTES) && checksum !== lastChecksum)
        return { next: lastChecksum + 1, members };
      members.push(memberOf(part));
      sizeBytes += part.stored.length;
      lastChecksum = checksum;
    }
    return { next: 0, members };
  }

  /**
   * The gaps between checksums differ, so always taking the member after a random checksum would favour some members.
   * Therefore a second random choice picks one of the members that follow.
   */
  randomMember(random: number): Member | undefined {
    const point = random * CHECKSUM_RANGE;
    let toSkip = Math.floor((point % 1) * Math.min(RANDOM_WINDOW, this.size));
    for (const start of [checksumBytes(Math.floor(point)), EMPTY])
      for (const part of this.#unpacked.rows(MEMBERS, { start, limit: toSkip + 1 }))
        if (toSkip-- === 0) return memberOf(part);
    return undefined;
  }
}

/** Where the member's pair begins in a run; -1 if it is not there. */
function pairOffset(run: Buffer, name: Uint8Array): number {
  for (let at = 0; at < run.length; at = itemEnd(run, itemEnd(run, at))) if (isItemAt(run, at, name)) return at;
  return -1;
}

function packedValueOf(run: Buffer, name: Uint8Array): Buffer | undefined {
  const at = pairOffset(run, name);
  return at < 0 ? undefined : itemAt(run, itemEnd(run, at));
}

function withoutMember(run: Buffer, name: Uint8Array): Buffer {
  const at = pairOffset(run, name);
  return spliceRun(run, at, itemEnd(run, itemEnd(run, at)), []);
}

export function pairsIn(run: Buffer): Member[] {
  const items = decodeRun(run);
  const pairs: Member[] = [];
  for (let i = 0; i + 1 < items.length; i += 2) pairs.push([items[i] as Buffer, items[i + 1] as Buffer]);
  return pairs;
}

function checksumBytes(value: number): Buffer {
  const bytes = allocate(4);
  setUint32(bytes, value % CHECKSUM_RANGE, 0);
  return bytes;
}

/** Whether a member of this name is certain to have the same key in every collection. */
export const hasChecksumOfName = (name: Uint8Array): boolean => name.length <= MAX_ALWAYS_CHECKSUMMED_BYTES;

function partKeyOf(parts: PartsReader, name: Uint8Array): Buffer {
  const isLong = name.length > MAX_SHORT_NAME_BYTES;
  const nameOrDigest = isLong ? createHash("sha256").update(name).digest() : name;
  const key = parts.keyFor(MEMBERS, NAME_OFFSET + nameOrDigest.length);
  const at = key.length - nameOrDigest.length;
  key[at - 1] = isLong ? LONG_NAME : SHORT_NAME;
  copyInto(key, nameOrDigest, at);
  if (!hasChecksumOfName(name)) {
    setUint32(key, 0, at - NAME_OFFSET);
    if (parts.getBy(key)) return key;
  }
  setUint32(key, checksum(name, EMPTY), at - NAME_OFFSET);
  return key;
}

/** The member's key in its table. It has a bounded length, so other tables can refer to the member by it. */
export const memberIdOf = (parts: PartsReader, name: Uint8Array): Buffer =>
  partKeyOf(parts, name).subarray(PREFIX_BYTES);

/** How many members come before this one in a run; -1 if it is not there. */
export function indexIn(run: Buffer, name: Uint8Array): number {
  const at = pairOffset(run, name);
  return at < 0 ? at : countItems(run.subarray(0, at)) / 2;
}

function readMember(parts: PartsReader, name: Uint8Array, partKey = partKeyOf(parts, name)): Buffer | undefined {
  const value = parts.getBy(partKey);
  return value && name.length > MAX_SHORT_NAME_BYTES ? value.subarray(sizedLength(name)) : value;
}

function putMember(parts: CollectionParts, key: Buffer, name: Buffer, value: Buffer): void {
  if (name.length <= MAX_SHORT_NAME_BYTES) copyInto(parts.allocateBy(key, value.length), value, 0);
  else {
    const valueBuffer = parts.allocateBy(key, sizedLength(name) + value.length);
    valueBuffer.set(value, writeSized(valueBuffer, name, 0));
  }
}

export function memberOf(row: Row): Member {
  const value = partValueIn(row);
  if (row.key[PREFIX_BYTES + FORM_OFFSET] === SHORT_NAME) return [tailOf(row.key, PREFIX_BYTES + NAME_OFFSET), value];
  const reader = new ByteReader(value);
  const name = reader.sized();
  return [name, value.subarray(sizedLength(name))];
}
