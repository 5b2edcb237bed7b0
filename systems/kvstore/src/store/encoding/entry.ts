/**
 * Operations carry everything that decides their outcome, so every replica computes the same state and the same
 * answers.
 *
 * @format kvstore: An entry of `log/`
 * The primary's time, and one batch of clients' operations, in order.
 *
 *     version (1) | time in ms (48 bit) | operation*
 *     operation = [20 | 1 | 1 | database (8 bit)] | code (8 bit) | argument count (varint) | (length (varint) | bytes)*
 *
 * The optional prefix selects a database. It is encoded as operation 20, so releases that don't know that operation
 * stop there.
 * @since 0.1.0: an argument distinguishes FLUSHDB from FLUSHALL. Older releases ignore it, which does no harm while
 * there is only database 0.
 * @since 0.1.0: a long entry begins with a marker: an operation that removes no keys. Older releases apply such an
 * entry on the thread that serves clients.
 */

import { allocate, allocateWithHeadroom } from "../../buffers.ts";
import { KvStoreError, newerVersion } from "../../errors.ts";
import {
  ByteReader,
  sizedLength,
  uint48At,
  varintAt,
  varintEnd,
  varintSize,
  writeSized,
  writeVarint,
} from "./bytes.ts";

const VERSION = 1;
const HEADER_BYTES = 7;
const IN_DATABASE = 20;
const DATABASE_BYTES = 4;
const WORDS_PER_STEP = 1024;

export interface Operation {
  /** A row of the table in operations.ts. */
  readonly code: number;
  readonly args: readonly Uint8Array[];
  /** Default: the database of the enclosing transaction, or 0. */
  readonly database?: number;
  /** Is called with the time of its entry before it is tried or logged, and may change `args`. */
  readonly setTime?: (now: number) => void;
}

export interface DecodedOperation extends Operation {
  readonly args: readonly Buffer[];
}

export interface DecodedEntry {
  readonly timeMs: number;
  readonly operations: readonly DecodedOperation[];
}

export const inDatabase = <O extends Operation>(operation: O, database: number): O =>
  database === 0 ? operation : ({ code: operation.code, args: operation.args, database } as O);

export function operationSize({ args, database }: Operation): number {
  let size = (database === undefined ? 1 : 1 + DATABASE_BYTES) + varintSize(args.length);
  for (const arg of args) size += sizedLength(arg);
  return size;
}

export function encodeEntry(timeMs: number, operations: readonly Operation[]): Buffer {
  const entry = newEntry(timeMs, operations);
  let at = HEADER_BYTES;
  for (const operation of operations) at = writeOperation(entry, operation, at);
  return entry;
}

/** Like `encodeEntry`, for very many arguments. Yields wherever it can be interrupted. */
export function* encodeEntryInSteps(timeMs: number, operations: readonly Operation[]): Generator<void, Buffer, void> {
  const entry = newEntry(timeMs, operations);
  let at = HEADER_BYTES;
  let words = 0;
  for (const operation of operations) {
    at = writeHead(entry, operation, at);
    for (const arg of operation.args) {
      if (++words % WORDS_PER_STEP === 0) yield;
      at = writeSized(entry, arg, at);
    }
  }
  return entry;
}

/** A buffer of the entry's size, in which only the header is written. */
function newEntry(timeMs: number, operations: readonly Operation[]): Buffer {
  let size = HEADER_BYTES;
  for (const operation of operations) size += operationSize(operation);
  const entry = allocateWithHeadroom(size);
  entry[0] = VERSION;
  entry.writeUIntBE(timeMs, 1, 6);
  return entry;
}

export function encodeOperation(operation: Operation): Buffer {
  const bytes = allocate(operationSize(operation));
  writeOperation(bytes, operation, 0);
  return bytes;
}

function writeOperation(target: Buffer, operation: Operation, offset: number): number {
  let at = writeHead(target, operation, offset);
  for (const arg of operation.args) at = writeSized(target, arg, at);
  return at;
}

/** Writes what comes before the arguments. */
function writeHead(target: Buffer, { code, args, database }: Operation, offset: number): number {
  if (database !== undefined) target.set([IN_DATABASE, 1, 1, database], offset);
  const at = database === undefined ? offset : offset + DATABASE_BYTES;
  target[at] = code;
  return writeVarint(target, args.length, at + 1);
}

/** Throws `newer-version` for an entry in a newer format, `corrupt` for bytes that are not an entry. */
export function decodeEntry(bytes: Uint8Array): DecodedEntry {
  const reader = new ByteReader(bytes);
  const version = reader.byte();
  if (version > VERSION) throw newerVersion(`an entry of version ${version}`);
  if (version < VERSION)
    throw new KvStoreError("corrupt", `Log entry of version ${version}; there is none below ${VERSION}.`);
  const timeMs = reader.uint48();
  const operations: DecodedOperation[] = [];
  while (!reader.atEnd) operations.push(readOperation(reader));
  return { timeMs, operations };
}

/** Undefined for the empty entries that the log itself makes. */
export const timeOfEntry = (entry: Uint8Array): number | undefined =>
  entry.length < HEADER_BYTES ? undefined : uint48At(entry, 1);

/** Whether the code of one of the entry's operations passes the test. Far cheaper than decoding the entry. */
export function hasOperation(entry: Uint8Array, test: (code: number) => boolean): boolean {
  for (let at = HEADER_BYTES; at < entry.length;) {
    const code = entry[at] as number;
    if (code !== IN_DATABASE && test(code)) return true;
    let left = varintAt(entry, at + 1);
    for (at = varintEnd(entry, at + 1); left > 0 && at < entry.length; left--)
      at = varintEnd(entry, at) + varintAt(entry, at);
  }
  return false;
}

/** Whether the entry's first operation is this encoded one. */
export function startsWith(entry: Uint8Array, operation: Uint8Array): boolean {
  for (let i = 0; i < operation.length; i++) if (entry[HEADER_BYTES + i] !== operation[i]) return false;
  return true;
}

export const decodeOperation = (bytes: Uint8Array): DecodedOperation => readOperation(new ByteReader(bytes));

function readOperation(reader: ByteReader): DecodedOperation {
  const code = reader.byte();
  const args: Buffer[] = [];
  for (let left = reader.varint(); left > 0; left--) args.push(reader.sized());
  return code === IN_DATABASE ? inDatabase(readOperation(reader), args[0]?.[0] ?? 0) : { code, args };
}
