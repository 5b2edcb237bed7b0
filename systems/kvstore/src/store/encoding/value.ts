/**
 * The stored form of a value: a tag, the expiry if there is one, then the bytes. Log entries use the same form, so that
 * applying a SET copies nothing.
 *
 *     0 | bytes                  a string that never expires
 *     1 | expiry (48 bit) | bytes
 *     2, 3                       the same for a collection or a split string; collections/head.ts describes its bytes
 *     6, 7                       the same for a hash in which fields expire; its bytes begin with `FieldTimes`
 */
import { claimHeadroom } from "@coracle/base/headroom";
import { allocate, copyInto } from "../../buffers.ts";
import { WRONG_TYPE } from "../../errors.ts";
import { uint48At } from "./bytes.ts";

const EXPIRES = 1;
const IS_COLLECTION = 2;
const HAS_FIELD_TIMES = 4;
const EXPIRY_BYTES = 6;
export const FIELD_TIMES_BYTES = 2 * EXPIRY_BYTES;

/** When the fields of a hash expire, in milliseconds since 1970 (48 bit each). */
export interface FieldTimes {
  /** The earliest expiry of a field that is stored. */
  readonly first: number;
  /** When no field is left, and so the key is gone. `MAX_TIME_MS` if a field has no expiry. */
  readonly last: number;
}

/** The maximum size of tag and expiry. */
export const MAX_HEADER_BYTES = 1 + EXPIRY_BYTES;

/** The latest expiry that 48 bits can hold (the year 10889). */
export const MAX_TIME_MS = 2 ** 48 - 1;

/** `expiresAt` is in milliseconds since 1970; undefined for never. A value with headroom is not copied. */
export const storedValue = (value: Uint8Array, expiresAt?: number): Buffer => withTag(NO_EXPIRY_TAG, value, expiresAt);

/** The stored form of a string of this length, which begins with `start`, and is followed by zeros. */
export function storedPadded(start: Uint8Array, length: number, expiresAt?: number): Buffer {
  const stored = allocateStored(NO_EXPIRY_TAG, length, expiresAt);
  stored.set(start, stored.length - length);
  return stored;
}

/** The tag of a string that never expires. Nothing else precedes the string. */
export const NO_EXPIRY_TAG = 0;

/** The stored form of a collection, whose body the caller must write into the last `length` bytes. */
export function collectionOf(length: number, expiresAt?: number, times?: FieldTimes): Buffer {
  if (!times) return allocateStored(IS_COLLECTION, length, expiresAt);
  const stored = allocateStored(IS_COLLECTION | HAS_FIELD_TIMES, FIELD_TIMES_BYTES + length, expiresAt);
  stored.writeUIntBE(times.last, stored.writeUIntBE(times.first, bodyAt(stored), EXPIRY_BYTES), EXPIRY_BYTES);
  return stored;
}

export const withExpiry = (stored: Buffer, expiresAt?: number): Buffer =>
  withTag(tagOf(stored) & ~EXPIRES, bodyOf(stored), expiresAt);

function withTag(tag: number, body: Uint8Array, expiresAt: number | undefined): Buffer {
  const inPlace = claimHeadroom(body, headerBytesOf(expiresAt));
  if (inPlace) return writeHeader(inPlace, tag, expiresAt);
  const stored = allocateStored(tag, body.length, expiresAt);
  copyInto(stored, body, stored.length - body.length);
  return stored;
}

const headerBytesOf = (expiresAt: number | undefined): number => (expiresAt === undefined ? 1 : MAX_HEADER_BYTES);

const allocateStored = (tag: number, length: number, expiresAt: number | undefined): Buffer =>
  writeHeader(allocate(headerBytesOf(expiresAt) + length), tag, expiresAt);

function writeHeader(stored: Buffer, tag: number, expiresAt: number | undefined): Buffer {
  stored[0] = expiresAt === undefined ? tag : tag | EXPIRES;
  if (expiresAt !== undefined) stored.writeUIntBE(expiresAt, 1, EXPIRY_BYTES);
  return stored;
}

/** A view of the string inside its stored form. Throws `wrong-type` for a collection. */
export function valueIn(stored: Buffer): Buffer {
  if (isCollection(stored)) throw WRONG_TYPE;
  return bodyOf(stored);
}

export function valueLengthIn(stored: Buffer): number {
  if (isCollection(stored)) throw WRONG_TYPE;
  return stored.length - bodyAt(stored);
}

/** Also true for a split string. Commands read strings through collections/strings.ts, which knows both layouts. */
export const isCollection = (stored: Buffer): boolean => tagOf(stored) >= IS_COLLECTION;

/** The offset at which a collection's own data begins. Throws `wrong-type` for a string. */
export function collectionAt(stored: Buffer): number {
  if (!isCollection(stored)) throw WRONG_TYPE;
  return bodyAt(stored) + (hasFieldTimes(stored) ? FIELD_TIMES_BYTES : 0);
}

export const expiryIn = (stored: Buffer): number | undefined =>
  hasExpiry(stored) ? stored.readUIntBE(1, EXPIRY_BYTES) : undefined;

export const hasFieldTimes = (stored: Buffer): boolean => (tagOf(stored) & HAS_FIELD_TIMES) !== 0;

export const fieldTimesIn = (stored: Buffer): FieldTimes | undefined =>
  hasFieldTimes(stored) ? { first: firstIn(stored), last: lastIn(stored) } : undefined;

/**
 * When the key, or the first of its fields, expires. The index of expiries lists the row under this time. So fields need
 * no index of their own, which RENAME, MOVE, SWAPDB and FLUSHDB would have to keep up.
 */
export const firstExpiryIn = (stored: Buffer): number | undefined =>
  hasFieldTimes(stored) ? Math.min(firstIn(stored), expiryIn(stored) ?? MAX_TIME_MS) : expiryIn(stored);

/** Like `firstExpiryIn`, for a value that begins at `start`. */
export function firstExpiryAt(bytes: Buffer, start: number): number | undefined {
  const tag = bytes[start] as number;
  if (tag & HAS_FIELD_TIMES) return firstExpiryIn(bytes.subarray(start));
  return tag & EXPIRES ? uint48At(bytes, start + 1) : undefined;
}

export const isCollectionAt = (bytes: Buffer, start: number): boolean => (bytes[start] as number) >= IS_COLLECTION;

/** Whether the value, or every one of its fields, has expired at `now`, even if it was not removed yet. */
export function isExpired(stored: Buffer, now: number): boolean {
  const expiresAt = expiryIn(stored);
  return (expiresAt !== undefined && expiresAt <= now) || (hasFieldTimes(stored) && lastIn(stored) <= now);
}

const firstIn = (stored: Buffer): number => stored.readUIntBE(bodyAt(stored), EXPIRY_BYTES);
const lastIn = (stored: Buffer): number => stored.readUIntBE(bodyAt(stored) + EXPIRY_BYTES, EXPIRY_BYTES);

const tagOf = (stored: Buffer): number => stored[0] as number;
const hasExpiry = (stored: Buffer): boolean => (tagOf(stored) & EXPIRES) !== 0;
const bodyAt = (stored: Buffer): number => (hasExpiry(stored) ? 1 + EXPIRY_BYTES : 1);
const bodyOf = (stored: Buffer): Buffer => stored.subarray(bodyAt(stored));
