/**
 * The storage format of a collection's main row (its "head"). A small collection is "packed" entirely into the key's
 * row. A large one is "unpacked": that row has only a header, and the elements ("parts") have rows of their own
 * (parts.ts), so that a change costs the same at any size. "meta" is specific to the type.
 *
 *     kind (8 bit) | 0 | (length (varint) | bytes)*                                          packed
 *     kind (8 bit) | 1 | id (48 bit) | size (48 bit) | changes (48 bit) | meta               unpacked
 *     kind (8 bit) | 2 | length (varint) | meta  | (length (varint) | bytes)*                packed, with meta
 *
 * `changes` counts the changes, so that each one alters the row: WATCH compares rows.
 */
import { copyInto } from "../../buffers.ts";
import { KvStoreError, WRONG_TYPE } from "../../errors.ts";
import { setUint48, sizedLength, uint48At, writeSized } from "../encoding/bytes.ts";
import {
  collectionAt,
  collectionOf,
  expiryIn,
  type FieldTimes,
  fieldTimesIn,
  isCollection,
  isCollectionAt,
} from "../encoding/value.ts";
import type { Keyspace, ReadableKeyspace } from "../keyspace.ts";
import { itemAt, itemEnd } from "./runs.ts";

/** These numbers are stored in every row and must never change. */
const KINDS = { hash: 1, set: 2, zset: 3, list: 4, stream: 5, string: 6 } as const;
type ValueType = keyof typeof KINDS;
export type CollectionType = Exclude<ValueType, "string">;

export interface PackedHead {
  /** The items one after another (runs.ts); the kind decides what they mean. A view of the row. */
  readonly run: Buffer;
  /** This and `fieldTimes` are only set for a hash with field TTLs. */
  readonly typeMeta?: Buffer | undefined;
  readonly fieldTimes?: FieldTimes | undefined;
}

export interface UnpackedHead {
  readonly id: number;
  /** The number of members; each kind decides what it counts. */
  readonly size: number;
  readonly changes: number;
  /** Data that the kind needs without reading the parts. */
  readonly typeMeta: Buffer;
  readonly fieldTimes?: FieldTimes | undefined;
}

export type Head = PackedHead | UnpackedHead;

export const isPacked = (head: Head): head is PackedHead => "run" in head;

const PACKED = 0;
const UNPACKED = 1;
const PACKED_WITH_META = 2;
/** Where the items of a packed collection begin. */
const RUN_OFFSET = 2;
const UNPACKED_BYTES = 20;
const NO_TYPE_META = Buffer.alloc(0);

/** The collection at `key`; undefined when the key does not exist. Throws `wrong-type` for a value of another type. */
export const headAt = (space: ReadableKeyspace, key: Uint8Array, kind: CollectionType): Head | undefined =>
  headIn(space.get(key), kind);

/** Like `headAt`, for a value that was read already. */
export function headIn(stored: Buffer | undefined, kind: CollectionType): Head | undefined {
  if (!stored) return undefined;
  if (stored[collectionAt(stored)] !== KINDS[kind]) throw WRONG_TYPE;
  return decode(stored);
}

/** Whether the value is a string whose bytes are parts (collections/strings.ts). */
export const isSplitString = (stored: Buffer): boolean =>
  isCollection(stored) && stored[collectionAt(stored)] === KINDS.string;

/** The type name that TYPE returns. */
export function typeOf(stored: Buffer): ValueType {
  if (!isCollection(stored)) return "string";
  const code = stored[collectionAt(stored)];
  const kind = (Object.keys(KINDS) as ValueType[]).find((name) => KINDS[name] === code);
  if (!kind) throw unknownForm();
  return kind;
}

/**
 * Writes the head and keeps the key's expiry. Without members the collection does not exist: `undefined` removes the
 * key. `before` is the key's present value, if known, which saves reading it again.
 */
export function putHead(
  space: Keyspace,
  key: Uint8Array,
  kind: CollectionType,
  head: Head | undefined,
  before = space.get(key),
): void {
  if (head) space.put(key, encode(kind, head, before && expiryIn(before)), before);
  else space.remove(key);
}

/** The id under which the parts are stored, if the value has any. */
export function collectionIdIn(stored: Buffer): number | undefined {
  if (!isCollection(stored)) return undefined;
  const at = collectionAt(stored);
  return stored[at + 1] === UNPACKED ? uint48At(stored, at + 2) : undefined;
}

/** Like `collectionIdIn`, for a value that begins at `start`. */
export const collectionIdAt = (bytes: Buffer, start: number): number | undefined =>
  isCollectionAt(bytes, start) ? collectionIdIn(bytes.subarray(start)) : undefined;

/** The same head for parts under another id. The value must have parts. */
export const withPartsId = (stored: Buffer, id: number): Buffer =>
  encode(typeOf(stored), { ...decode(stored), id }, expiryIn(stored));

export function encode(kind: ValueType, head: Head, expiresAt: number | undefined): Buffer {
  const length = isPacked(head)
    ? RUN_OFFSET + (head.typeMeta ? sizedLength(head.typeMeta) : 0) + head.run.length
    : UNPACKED_BYTES + head.typeMeta.length;
  const stored = collectionOf(length, expiresAt, head.fieldTimes);
  const at = stored.length - length;
  stored[at] = KINDS[kind];
  stored[at + 1] = !isPacked(head) ? UNPACKED : head.typeMeta ? PACKED_WITH_META : PACKED;
  if (isPacked(head))
    stored.set(head.run, head.typeMeta ? writeSized(stored, head.typeMeta, at + RUN_OFFSET) : at + RUN_OFFSET);
  else {
    setUint48(stored, head.id, at + 2);
    setUint48(stored, head.size, at + 8);
    setUint48(stored, head.changes, at + 14);
    copyInto(stored, head.typeMeta, at + UNPACKED_BYTES);
  }
  return stored;
}

export function decode(stored: Buffer): Head {
  const at = collectionAt(stored);
  if (stored[at + 1] === PACKED) return { run: stored.subarray(at + RUN_OFFSET) };
  const fieldTimes = fieldTimesIn(stored);
  if (stored[at + 1] === PACKED_WITH_META)
    return {
      run: stored.subarray(itemEnd(stored, at + RUN_OFFSET)),
      typeMeta: itemAt(stored, at + RUN_OFFSET),
      fieldTimes,
    };
  if (stored[at + 1] !== UNPACKED || stored.length < at + UNPACKED_BYTES) throw unknownForm();
  return {
    id: uint48At(stored, at + 2),
    size: uint48At(stored, at + 8),
    changes: uint48At(stored, at + 14),
    typeMeta: stored.length === at + UNPACKED_BYTES ? NO_TYPE_META : stored.subarray(at + UNPACKED_BYTES),
    fieldTimes,
  };
}

const unknownForm = (): KvStoreError => new KvStoreError("corrupt", "A collection in the data has no form known here.");
