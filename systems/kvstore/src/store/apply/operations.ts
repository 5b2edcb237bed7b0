/**
 * The operations that log entries consist of: one function each, listed in `OPERATIONS` and run by `runOperation`.
 * Commands on collections share the operation `edit` (edits.ts). Codes are stored in logs and must never be reused. An
 * operation must return an answer for any arguments. Answer and effect must depend only on arguments and keyspace.
 */

import { allocate, EMPTY, fromLatin1, wordOf } from "../../buffers.ts";
import { KvStoreError, newerVersion } from "../../errors.ts";
import {
  MAX_REPLY_BYTES,
  NOT_AN_INTEGER,
  OK,
  type Reply,
  ReplyError,
  replyBytes,
  TOO_LARGE_A_REPLY,
  WOULD_OVERFLOW,
} from "../../reply.ts";
import type { Args } from "../collections/arguments.ts";
import { copyValue } from "../collections/copy-value.ts";
import { byteIn, isString, lengthIn, PIECE_BYTES, peek, rangeIn, stringIn } from "../collections/strings.ts";
import { type DecodedOperation, decodeOperation, encodeOperation, type Operation } from "../encoding/entry.ts";
import { addFloats, parseInteger } from "../encoding/numbers.ts";
import { expiryIn, isCollection, storedValue, valueIn } from "../encoding/value.ts";
import { clearsOneDatabase, type Keyspace, type ReadableKeyspace } from "../keyspace.ts";
import type { SlotOwnership } from "../keyspaces/slot-ownership.ts";
import { withTemporaryMemory } from "../meter.ts";
import { changeSlots } from "../slots/change.ts";
import { putKeepingExpiry } from "../strings/conditions.ts";
import { moveValue, patchString, putExpiry, putString, splitStrings } from "../strings/write.ts";
import { REWIND_CODE, rewind } from "./clock.ts";
import { EDITS } from "./edits.ts";
import { IMPORTING, runImportStep } from "./import-steps.ts";
import { encodeGuards, GUARDS_CODE, guardsHold, type WatchGuard } from "./watch-guards.ts";

type Run = (space: Keyspace, args: Args, query: Query) => Reply;

/** Runs a read command inside a transaction, where it must see the writes before it. */
export type Query = (space: ReadableKeyspace, name: string, args: Args) => Reply;

/**
 * @limit kvstore: a string built by APPEND, SETRANGE or SETBIT, or restored from a Redis dump | the command or restore
 * is refused
 */
export const MAX_VALUE_BYTES = 64 * 1024 * 1024;

const arg = (args: Args, index: number): Buffer => args[index] ?? EMPTY;
const text = (args: Args, index: number): string => arg(args, index).toString("latin1");

/** Replaces the value and keeps the expiry. */
function replaceValue(space: Keyspace, key: Buffer, old: Buffer | undefined, value: Uint8Array): void {
  space.put(key, storedValue(value, old && expiryIn(old)), old);
}

function put(space: Keyspace, args: Args): Reply {
  for (let i = 0; i + 1 < args.length; i += 2) putString(space, arg(args, i), arg(args, i + 1));
  return OK;
}

const remove: Run = (space, args) => args.reduce((removed, key) => removed + (space.remove(key) ? 1 : 0), 0);

/** SET. Arguments: key, stored value, and flags: N for NX, X for XX, K for KEEPTTL, G for GET. */
function putIf(space: Keyspace, args: Args): Reply {
  const key = arg(args, 0);
  const flags = wordOf(arg(args, 2));
  const old = flags === "N" ? peek(space, key) : space.get(key);
  const before = old && flags.includes("G") ? stringIn(space.parts, old) : null;
  const shouldSet = !(flags.includes("N") && old) && !(flags.includes("X") && !old);
  if (shouldSet && flags.includes("K")) putKeepingExpiry(space, key, arg(args, 1), old);
  else if (shouldSet) putString(space, key, arg(args, 1));
  if (flags.includes("G")) return before;
  return shouldSet ? OK : null;
}

/** Stores all of the keys or none: answers 1 if none of them existed before. */
function putAllIfAbsent(space: Keyspace, args: Args): Reply {
  for (let i = 0; i < args.length; i += 2)
    if (withTemporaryMemory(() => peek(space, arg(args, i)) !== undefined)) return 0;
  put(space, args);
  return 1;
}

/** Of a split string, one piece is enough: no number is that long. */
const numberIn = ({ parts }: Keyspace, stored: Buffer): Buffer =>
  isCollection(stored) ? rangeIn(parts, stored, 0, PIECE_BYTES) : valueIn(stored);

function increment(space: Keyspace, args: Args): Reply {
  const key = arg(args, 0);
  const old = space.get(key);
  const before = old ? parseInteger(numberIn(space, old)) : 0n;
  const by = parseInteger(arg(args, 1));
  if (before === undefined || by === undefined) return NOT_AN_INTEGER;
  const after = before + by;
  if (after !== BigInt.asIntN(64, after)) return WOULD_OVERFLOW;
  replaceValue(space, key, old, fromLatin1(String(after)));
  return after;
}

function incrementFloat(space: Keyspace, args: Args): Reply {
  const key = arg(args, 0);
  const old = space.get(key);
  const sum = addFloats(old ? numberIn(space, old).toString("latin1") : "0", text(args, 1));
  if (sum instanceof ReplyError) return sum;
  replaceValue(space, key, old, Buffer.from(sum));
  return sum;
}

/** Answers the new length. The gap between the old end and the offset is filled with zeros. */
function writeAt(space: Keyspace, key: Buffer, old: Buffer | undefined, offset: number, bytes: Buffer): Reply {
  const length = Math.max(lengthIn(old), offset + bytes.length);
  if (length > MAX_VALUE_BYTES) return TOO_LONG;
  patchString(space, key, old, length, [[offset, bytes]]);
  return length;
}

function append(space: Keyspace, args: Args): Reply {
  const old = space.get(arg(args, 0));
  return writeAt(space, arg(args, 0), old, lengthIn(old), arg(args, 1));
}

/** Arguments: key, offset, bytes. */
function overwrite(space: Keyspace, args: Args): Reply {
  const old = space.get(arg(args, 0));
  if (arg(args, 2).length === 0) return lengthIn(old);
  return writeAt(space, arg(args, 0), old, Number(text(args, 1)), arg(args, 2));
}

/**
 * Arguments: key, time in ms, and a condition: empty; NX, XX, GT or LT as for EXPIRE, where a key without an expiry
 * counts as expiring last; XXLT for XX and LT together; or STRING, for strings only.
 */
function expireAt(space: Keyspace, args: Args): Reply {
  const key = arg(args, 0);
  const old = peek(space, key);
  if (!old || isExcludedByType(old, text(args, 2))) return 0;
  const at = Number(text(args, 1));
  if (!mayExpireAt(expiryIn(old), at, text(args, 2))) return 0;
  if (at <= space.now) space.remove(key);
  else putExpiry(space, key, old, at);
  return 1;
}

function mayExpireAt(current: number | undefined, requested: number, condition: string): boolean {
  if (condition === "NX") return current === undefined;
  if (condition === "XX") return current !== undefined;
  if (condition === "GT") return current !== undefined && requested > current;
  if (condition === "LT") return current === undefined || requested < current;
  if (condition === "XXLT") return current !== undefined && requested < current;
  return true;
}

const isExcludedByType = (stored: Buffer, condition: string): boolean => condition === "STRING" && !isString(stored);

/** Arguments: key, condition (empty, or STRING). */
function persist(space: Keyspace, args: Args): Reply {
  const old = peek(space, arg(args, 0));
  if (!old || isExcludedByType(old, text(args, 1)) || expiryIn(old) === undefined) return 0;
  putExpiry(space, arg(args, 0), old, undefined);
  return 1;
}

/** GETDEL. */
function take(space: Keyspace, args: Args): Reply {
  const old = space.get(arg(args, 0));
  const value = old ? stringIn(space.parts, old) : null;
  space.remove(arg(args, 0));
  return value;
}

/** Arguments: from, to, and N to rename only if `to` is absent. */
function rename(space: Keyspace, args: Args): Reply {
  const [from, to] = [arg(args, 0), arg(args, 1)];
  const stored = space.get(from);
  if (!stored) return new ReplyError("ERR no such key");
  const onlyIfAbsent = text(args, 2) === "N";
  if (onlyIfAbsent && peek(space, to)) return 0;
  moveValue(space, from, stored, to);
  return onlyIfAbsent ? 1 : OK;
}

/** Arguments: from, to, and R to replace `to` if it exists. Answers 1 when copied. */
function copy(space: Keyspace, args: Args, target = space): Reply {
  const [from, to] = [arg(args, 0), arg(args, 1)];
  const value = space.get(from);
  if (!value || (target.get(to) && text(args, 2) !== "R")) return 0;
  // A large copy may be spilled to LMDB midway, and then can't be undone.
  target.checkPut(to);
  target.put(to, copyValue(space, value));
  return 1;
}

/** Arguments: key, database. Answers 1 when moved. */
function move(space: Keyspace, args: Args): Reply {
  const [key, target] = [arg(args, 0), Number(text(args, 1))];
  const stored = space.get(key);
  if (!stored || space.database(target).get(key)) return 0;
  moveValue(space, key, stored, key, target);
  return 1;
}

function swap(space: Keyspace, args: Args): Reply {
  space.swap(Number(text(args, 0)), Number(text(args, 1)));
  return OK;
}

/** Arguments: key, bit offset, 0 or 1. Answers the old bit. */
function setBit(space: Keyspace, args: Args): Reply {
  const old = peek(space, arg(args, 0));
  const length = lengthIn(old);
  const [offset, bit] = [Number(text(args, 1)), Number(text(args, 2))];
  const [byte, shift] = [Math.floor(offset / 8), 7 - (offset % 8)];
  if (byte >= MAX_VALUE_BYTES) return TOO_LONG;
  const was = byteIn(space.parts, old, byte);
  const patch = allocate(1);
  patch[0] = (was & ~(1 << shift)) | (bit << shift);
  if (byte >= length || patch[0] !== was)
    patchString(space, arg(args, 0), old, Math.max(length, byte + 1), [[byte, patch]]);
  return (was >> shift) & 1;
}

function clear(space: Keyspace, args: Args): Reply {
  space.ownership.preserveSlotsDuring(() => (clearsOneDatabase(space, args) ? space.flush() : space.clear()));
  return OK;
}

/** Changes a collection. Arguments: the command's name in lower case, then the command's arguments. */
function edit(space: Keyspace, args: Args): Reply {
  const name = wordOf(arg(args, 0));
  const run = EDITS.get(name);
  if (!run) throw newerVersion(`the command ${name}`);
  return run(space, args.slice(1));
}

/**
 * A transaction. Arguments: the WATCHed keys with their digests ("guards", watch-guards.ts), then the operations, all
 * encoded. Answers null and does nothing when a guarded value has changed.
 */
function transaction(space: Keyspace, args: Args, query: Query): Reply {
  const inner = args.map(decodeOperation);
  const guards = inner.filter(({ code }) => code === GUARDS_CODE);
  return guards.every((some) => guardsHold(space, some)) ? runAll(space, inner.slice(guards.length), query) : null;
}

/** Runs all writes, but refuses reads once the replies exceed a limit, which is the same on every replica. */
function runAll(space: Keyspace, operations: readonly DecodedOperation[], query: Query): readonly Reply[] {
  let size = 0;
  return operations.map((operation) => {
    if (size > MAX_REPLY_BYTES && operation.code === OPERATIONS.query.code) return TOO_LARGE_A_REPLY;
    const reply = runOperation(space, operation, query);
    size += replyBytes(reply);
    return reply;
  });
}

const TOO_LONG = new ReplyError("ERR string exceeds maximum allowed size (proto-max-bulk-len)");

interface OperationRow {
  readonly code: number;
  readonly run: Run;
}

/** Every operation by name. Codes must never change. */
export const OPERATIONS = {
  put: { code: 1, run: put },
  remove: { code: 2, run: remove },
  putIf: { code: 3, run: putIf },
  putAllIfAbsent: { code: 4, run: putAllIfAbsent },
  increment: { code: 5, run: increment },
  incrementFloat: { code: 6, run: incrementFloat },
  append: { code: 7, run: append },
  overwrite: { code: 8, run: overwrite },
  expireAt: { code: 9, run: expireAt },
  persist: { code: 10, run: persist },
  take: { code: 11, run: take },
  rename: { code: 12, run: rename },
  clear: { code: 13, run: clear },
  reap: { code: 14, run: (space, args) => space.reap(Number(text(args, 0))) },
  transaction: { code: 15, run: transaction },
  query: { code: 16, run: (space, args, query) => query(space, text(args, 0), args.slice(1)) },
  copy: { code: 17, run: (space, args) => copy(space, args) },
  setBit: { code: 18, run: setBit },
  edit: { code: 19, run: edit },
  // entry.ts uses code 20.
  move: { code: 21, run: move },
  swap: { code: 22, run: swap },
  /** Like `copy`, with the database of `to` as a further argument. */
  copyInto: { code: 23, run: (space, args) => copy(space, args, space.database(Number(text(args, 3)))) },
  rewind: { code: REWIND_CODE, run: rewind },
  split: { code: 49, run: splitStrings },
  import: { code: 50, run: runImportStep },
  slots: { code: 48, run: (space, args) => changeSlots(space.ownership as SlotOwnership, args) },
} as const satisfies Record<string, OperationRow>;

export type OperationName = keyof typeof OPERATIONS;

const BY_CODE = new Map<number, Run>(Object.values(OPERATIONS).map(({ code, run }) => [code, run]));

/** Like `operation`, but takes an array, since spreading is limited to some ten thousand arguments. */
export const operationOn = (name: OperationName, args: readonly Uint8Array[]): Operation => ({
  code: OPERATIONS[name].code,
  args,
});

/** Strings are converted to UTF-8. */
export const operation = (name: OperationName, ...args: readonly (Uint8Array | string)[]): Operation => ({
  code: OPERATIONS[name].code,
  args: args.map((argument) => (typeof argument === "string" ? Buffer.from(argument) : argument)),
});

/** Combines the operations into one that happens entirely or not at all, provided that the guards still hold. */
export const transactionOf = (guards: readonly WatchGuard[], operations: readonly Operation[]): Operation =>
  transactionOfEncoded(guards, operations.map(encodeOperation));

export const transactionOfEncoded = (guards: readonly WatchGuard[], operations: readonly Buffer[]): Operation =>
  operationOn("transaction", encodeGuards(guards).concat(operations));

/**
 * Runs one operation. Throws `newer-version` for a code that this program does not know. If it went on without the
 * operation, its data would silently differ from that of members that know it.
 */
export function runOperation(space: Keyspace, operation: DecodedOperation, query: Query): Reply {
  if (!space.runner || operation.code === OPERATIONS.transaction.code) return perform(space, operation, query);
  return space.runner.run(operation, (same) => perform(space, same, query));
}

const UPKEEP_CODES = new Set<number>(
  (["import", "reap", "rewind", "split", "slots"] as const).map((name) => OPERATIONS[name].code),
);

/** Whether the operation may run between the batches of an import. */
const passesImportGate = ({ code, args }: DecodedOperation): boolean =>
  UPKEEP_CODES.has(code) || (code === OPERATIONS.edit.code && text(args, 0) === "note");

function perform(space: Keyspace, operation: DecodedOperation, query: Query): Reply {
  const { code, args, database } = operation;
  space.operation = operation;
  const run = BY_CODE.get(code);
  if (!run) throw newerVersion(`operation ${code}`);
  if (space.importGate === "closed" && !passesImportGate(operation)) return IMPORTING;
  const selected = database === undefined ? space : space.database(database);
  // As in Redis, a command that fails in a transaction does not undo the others. Each has a savepoint of its own.
  if (run === transaction) return orReplyError(() => transaction(selected, args, query));
  return atomically(selected, run, args, query);
}

/**
 * Keeps the changes of `run` only if it neither throws nor answers with an error. A refusal, which every member
 * computes alike, becomes the reply. Any other failure is this member's own, and is thrown: as a reply, it would let
 * the member go on without a write that the others have.
 */
export function atomically(space: Keyspace, run: Run, args: Args, query: Query): Reply {
  const { savepoint } = space;
  let reply: Reply;
  savepoint.begin();
  try {
    reply = run(space, args, query);
  } catch (error) {
    const refusal = refusalOf(error);
    if (!refusal) {
      savepoint.rollBack();
      throw error;
    }
    reply = refusal;
  }
  if (!(reply instanceof ReplyError)) savepoint.commit();
  else if (!savepoint.rollBack())
    throw new KvStoreError("failed", `A write was refused after a part of it was stored: ${reply.message}`);
  return reply;
}

/** The client's error for a command that is impossible on this data; undefined if `error` is a fault of the server. */
export function refusalOf(error: unknown): ReplyError | undefined {
  if (!(error instanceof KvStoreError)) return undefined;
  if (error.code === "wrong-type" || error.code === "bad-arguments" || error.code === "wrong-slot")
    return new ReplyError(error.message);
  return error.code === "corrupt" ? new ReplyError(`ERR ${error.message}`) : undefined;
}

/** The result of `run`, or the client's error if it is refused. */
export function orReplyError<T>(run: () => T): T | ReplyError {
  try {
    return run();
  } catch (error) {
    const refusal = refusalOf(error);
    if (refusal) return refusal;
    throw error;
  }
}
