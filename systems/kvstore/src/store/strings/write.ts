/**
 * Writes strings, and chooses their layout (collections/strings.ts). Members compare their rows, so the choice depends
 * only on the data and the operation, and the limits here must never change. Until the operation `split` has marked the
 * data, all strings stay whole, as earlier versions write them.
 */
import { copyInto, copyRange, EMPTY } from "../../buffers.ts";
import { encode, type UnpackedHead } from "../collections/head.ts";
import { CollectionParts, newCollection } from "../collections/parts.ts";
import {
  isWholeAbove,
  LONG_BYTES,
  lengthIn,
  PIECE_BYTES,
  PIECES_TABLE,
  pieceOf,
  splitHeadIn,
} from "../collections/strings.ts";
import { DIGESTED_PER_STEP, digestOf } from "../digest.ts";
import { viewOf } from "../encoding/bytes.ts";
import { expiryIn, storedPadded, valueIn, withExpiry } from "../encoding/value.ts";
import { hasSplitStrings, markSplitStrings } from "../format-mark.ts";
import type { Keyspace } from "../keyspace.ts";
import { chargeSteps } from "../meter.ts";

/** A longer string is split by a write that would otherwise copy it, such as APPEND. */
export const MAX_COPIED_BYTES = 4096;
/** A longer string is split even by SET. Up to here, GET is faster from one row, which fits into the row cache. */
const MAX_WHOLE_BYTES = 1000 * 1024;
/** The last piece grows by this much, so that most APPENDs change it in place. */
const GROWTH_BYTES = 1024;

export type Patch = readonly [offset: number, bytes: Buffer];

/** Gives the bytes of one piece after the other. They are copied before the next call. */
export type PieceSource = (from: number, to: number) => Uint8Array;

/** Like `space.put`, for a whole string in its stored form. */
export function putString(space: Keyspace, key: Buffer, stored: Buffer): void {
  if (!isWholeAbove(stored, LONG_BYTES)) space.put(key, stored);
  else putLong(space, key, lengthIn(stored), expiryIn(stored), sourceOf(stored), () => stored);
}

/** Like `putString`, without an expiry. `source` may read the range that it is asked for from the key's old value. */
export function putComputed(space: Keyspace, key: Buffer, length: number, source: PieceSource): void {
  const whole = (): Buffer => {
    const stored = storedPadded(EMPTY, length);
    for (let at = 0; at < length; at += PIECE_BYTES)
      stored.set(source(at, Math.min(length, at + PIECE_BYTES)), stored.length - length + at);
    return stored;
  };
  if (length > LONG_BYTES) putLong(space, key, length, undefined, source, whole);
  else space.put(key, whole());
}

/** A key that is split stays so, since it is probably used in parts again. */
function putLong(
  space: Keyspace,
  key: Buffer,
  length: number,
  expiresAt: number | undefined,
  source: PieceSource,
  whole: () => Buffer,
): void {
  const old = hasSplitStrings(space.parts) ? space.getHeader(key) : undefined;
  const head = splitHeadIn(old);
  const splits = head !== undefined || (length > MAX_WHOLE_BYTES && maySplit(space, key, length));
  // Overwriting the old pieces leaves no garbage. But removing very many is left to the garbage collection.
  const reused = head && head.size <= 2 * length ? head : undefined;
  space.put(key, splits ? encode("string", writePieces(space, length, source, reused), expiresAt) : whole(), old);
}

/** Pads the key's string `old` with zeros to `length`, which must cover it and the patches, and applies them in order. */
export function patchString(
  space: Keyspace,
  key: Buffer,
  old: Buffer | undefined,
  length: number,
  patches: readonly Patch[],
): void {
  const expiresAt = old && expiryIn(old);
  const head =
    splitHeadIn(old) ?? (length > MAX_COPIED_BYTES && maySplit(space, key, length) ? toPieces(space, old) : undefined);
  if (head) {
    const pieces = new CollectionParts(space.parts, head.id);
    if (length > head.size) grow(pieces, head.size, length);
    for (const patch of patches) patchPieces(pieces, patch);
    space.put(key, encode("string", nextHead(head, length), expiresAt), old);
  } else {
    const stored = storedPadded(old ? valueIn(old) : EMPTY, length, expiresAt);
    for (const [offset, bytes] of patches) copyInto(stored, bytes, stored.length - length + offset);
    space.put(key, stored, old);
  }
}

/** Changes the expiry of a value of any type. The first one splits no string: it usually just completes a SET. */
export function putExpiry(space: Keyspace, key: Buffer, old: Buffer, expiresAt: number | undefined): void {
  const splits = expiryIn(old) !== undefined && shouldSplit(space, key, old);
  const head = splits ? toPieces(space, old) : splitHeadIn(old);
  space.put(key, head ? encode("string", nextHead(head, head.size), expiresAt) : withExpiry(old, expiresAt));
}

/** Like `space.move`. `stored` is the value of `from`, of any type. */
export function moveValue(space: Keyspace, from: Buffer, stored: Buffer, to: Buffer, target = space.index): void {
  if (target === space.index && from.equals(to)) return;
  if (shouldSplit(space, from, stored))
    space.rewrite(from, encode("string", toPieces(space, stored), expiryIn(stored)));
  space.move(from, to, target);
}

/**
 * The operation `split`: allows split strings from now on, and splits those at these keys. Clients see no change, since
 * each head keeps the digest that WATCH may have taken of the whole row. Answers 0 if it can't be done yet.
 */
export function splitStrings(space: Keyspace, keys: readonly Buffer[]): number {
  // The target of a slot migration was accepted for the format that the data had at its start.
  if (space.ownership.record?.outgoing && !hasSplitStrings(space.parts)) return 0;
  markSplitStrings(space.parts);
  for (const key of keys) {
    const stored = space.ownership.isOpen(key) ? space.get(key) : undefined;
    if (!stored || !isWholeAbove(stored, MAX_COPIED_BYTES)) continue;
    chargeSteps(stored.length / DIGESTED_PER_STEP);
    space.rewrite(key, encode("string", { ...toPieces(space, stored), typeMeta: digestOf(stored) }, expiryIn(stored)));
  }
  return 1;
}

const shouldSplit = (space: Keyspace, key: Buffer, stored: Buffer): boolean =>
  isWholeAbove(stored, MAX_COPIED_BYTES) && maySplit(space, key, stored.length);

/** If not, this asks the primary to allow it. */
function maySplit(space: Keyspace, key: Buffer, sizeBytes: number): boolean {
  if (hasSplitStrings(space.parts)) return true;
  space.suggestSplit?.(key, sizeBytes, "write");
  return false;
}

function sourceOf(whole: Buffer | undefined): PieceSource {
  const value = whole ? valueIn(whole) : EMPTY;
  return (from, to) => value.subarray(from, to);
}

const toPieces = (space: Keyspace, whole: Buffer | undefined): UnpackedHead =>
  writePieces(space, lengthIn(whole), sourceOf(whole));

const nextHead = ({ id, changes }: Pick<UnpackedHead, "id" | "changes">, size: number): UnpackedHead => ({
  id,
  size,
  changes: changes + 1,
  typeMeta: EMPTY,
});

function writePieces({ parts }: Keyspace, length: number, source: PieceSource, reused?: UnpackedHead): UnpackedHead {
  const pieces = reused ? new CollectionParts(parts, reused.id) : newCollection(parts);
  for (let at = 0; at < Math.max(length, reused?.size ?? 0); at += PIECE_BYTES)
    if (at < length) putPiece(pieces, at / PIECE_BYTES, length, source(at, Math.min(length, at + PIECE_BYTES)));
    else pieces.remove(PIECES_TABLE, at / PIECE_BYTES);
  return nextHead(reused ?? { id: pieces.id, changes: 0 }, length);
}

/** The stored size of a piece, in a string of this length; 0 beyond its end. */
const capacityOf = (index: number, length: number): number =>
  Math.min(PIECE_BYTES, Math.ceil(Math.max(0, length - index * PIECE_BYTES) / GROWTH_BYTES) * GROWTH_BYTES);

function putPiece(pieces: CollectionParts, index: number, length: number, start: Uint8Array): void {
  const piece = pieces.allocate(PIECES_TABLE, index, capacityOf(index, length));
  piece.set(start);
  if (start.length < piece.length) piece.fill(0, start.length);
}

function grow(pieces: CollectionParts, oldLength: number, length: number): void {
  for (let index = Math.floor(oldLength / PIECE_BYTES); index * PIECE_BYTES < length; index++) {
    const oldBytes = capacityOf(index, oldLength);
    if (oldBytes === capacityOf(index, length)) continue;
    putPiece(
      pieces,
      index,
      length,
      oldBytes > 0 ? viewOf(pieceOf(pieces, index, oldBytes)).subarray(0, oldBytes) : EMPTY,
    );
  }
}

function patchPieces(pieces: CollectionParts, [offset, bytes]: Patch): void {
  for (let done = 0; done < bytes.length;) {
    const index = Math.floor((offset + done) / PIECE_BYTES);
    const skipped = (offset + done) % PIECE_BYTES;
    const length = Math.min(bytes.length - done, PIECE_BYTES - skipped);
    const piece = pieces.findWritable(PIECES_TABLE, index);
    if (!piece || piece.start + skipped + length > piece.end) pieces.throwMissing(PIECES_TABLE, index);
    chargeSteps(2, length);
    copyRange(piece.bytes, piece.start + skipped, bytes, done, done + length);
    done += length;
  }
}
