/** Redis' string commands, such as GET and SET. */

import { EMPTY } from "../../buffers.ts";
import {
  MAX_REPLY_BYTES,
  NOT_AN_INTEGER,
  OK,
  type Reply,
  ReplyError,
  replyBytes,
  SYNTAX_ERROR,
  TOO_LARGE_A_REPLY,
  wrongArity,
} from "../../reply.ts";
import { operation, operationOn, transactionOf } from "../../store/apply/operations.ts";
import { isString, lengthIn, peek, rangeIn, stringIn } from "../../store/collections/strings.ts";
import type { Operation } from "../../store/encoding/entry.ts";
import { parseInteger } from "../../store/encoding/numbers.ts";
import { storedValue } from "../../store/encoding/value.ts";
import type { ReadableKeyspace } from "../../store/keyspace.ts";
import { REDIS_8_VERSION } from "../../store/versions.ts";
import { type Args, at, type ReadCommand, readCommand, type WriteCommand, writeCommand } from "../command.ts";
import type { Command } from "../session/command.ts";
import { futureTime, TIME_OPTIONS, type TimeUnit } from "./expiry.ts";
import { hasComparison, setOptions } from "./set-options.ts";

export const valueAt = (space: ReadableKeyspace, key: Buffer): Buffer | null => {
  const stored = space.get(key);
  return stored ? stringIn(space.parts, stored) : null;
};

/** Null if the key does not exist or holds a collection. */
function stringAt(space: ReadableKeyspace, key: Buffer): Buffer | null {
  const stored = space.get(key);
  return stored && isString(stored) ? stringIn(space.parts, stored) : null;
}

function valuesAt(space: ReadableKeyspace, keys: Args): Reply {
  const values: (Buffer | null)[] = [];
  let size = 0;
  for (const key of keys) {
    const value = stringAt(space, key);
    size += replyBytes(value);
    if (size > MAX_REPLY_BYTES) return TOO_LARGE_A_REPLY;
    values.push(value);
  }
  return values;
}

/** "NXCGK" are the options that SET allows: NX, XX, a comparison, GET and KEEPTTL (set-options.ts). */
function planSet(args: Args, now: number): Operation | ReplyError {
  const [key, value] = [at(args, 0), at(args, 1)];
  if (args.length === 2) return operationOn("put", [key, storedValue(value)]);
  const options = setOptions("set", "NXCGK", args.slice(2), now);
  if (options instanceof ReplyError) return options;
  const stored = storedValue(value, options.expiresAt);
  const { comparison } = options;
  if (comparison) return operation("edit", "set-if", key, stored, options.flags, comparison.option, comparison.value);
  return options.flags === "" ? operation("put", key, stored) : operation("putIf", key, stored, options.flags);
}

/** Reads the value and changes the expiry atomically. "P" allows PERSIST; "STRING" skips keys of other types. */
function planGetEx(args: Args, now: number): Operation | ReplyError {
  const key = at(args, 0);
  const options = setOptions("getex", "P", args.slice(1), now);
  if (options instanceof ReplyError) return options;
  const { flags, expiresAt } = options;
  const change = expiresAt !== undefined ? [operation("expireAt", key, String(expiresAt), "STRING")] : [];
  return transactionOf(
    [],
    [operation("query", "get", key), ...(flags === "" ? change : [operation("persist", key, "STRING")])],
  );
}

const GET = readCommand({
  name: "get",
  arity: 2,
  flags: ["fast"],
  summary: "Returns the value of a key.",
  run: (space, args) => valueAt(space, at(args, 0)),
});

/** GETEX is a read without options, or with an invalid expiry, which is an error only if the key exists. */
function getExAsRead(args: Args): ReadCommand | undefined {
  if (args.length === 1) return GET;
  const options = setOptions("getex", "P", args.slice(1), Date.now());
  if (!(options instanceof ReplyError) || options === SYNTAX_ERROR) return undefined;
  return { ...GET, run: (space, [key]) => (valueAt(space, key as Buffer) === null ? null : options) };
}

/** Keys and values in turn, with the values in stored form. */
export const storedPairs = (args: Args): readonly Buffer[] =>
  args.map((arg, index) => (index % 2 === 1 ? storedValue(arg) : arg));

const msetCommand = (name: string, operationName: "put" | "putAllIfAbsent", summary: string): WriteCommand =>
  writeCommand({
    name,
    arity: -3,
    keys: [1, -1, 2],
    summary,
    plan: (args) => (args.length % 2 === 0 ? operationOn(operationName, storedPairs(args)) : wrongArity(name)),
  });

const incrementCommand = (name: string, arity: number, sign: bigint, summary: string): WriteCommand =>
  writeCommand({ name, arity, flags: ["fast"], summary, plan: (args) => planIncrement(args, sign) });

function planIncrement(args: Args, sign: bigint): Operation | ReplyError {
  const by = args[1] ? parseInteger(args[1]) : 1n;
  if (by === undefined) return NOT_AN_INTEGER;
  const signed = by * sign;
  if (signed !== BigInt.asIntN(64, signed)) return new ReplyError("ERR decrement would overflow");
  return operation("increment", at(args, 0), String(signed));
}

function planOverwrite(args: Args): Operation | ReplyError {
  const offset = parseInteger(at(args, 1));
  if (offset === undefined) return NOT_AN_INTEGER;
  if (offset < 0n) return new ReplyError("ERR offset is out of range");
  const end = offset + BigInt(at(args, 2).length);
  return operation("overwrite", at(args, 0), String(end > offset ? offset : 0n), at(args, 2));
}

/** GETRANGE: the bytes from start to end, both included. Negative numbers count from the end. */
function slice(space: ReadableKeyspace, args: Args): Reply {
  const [start, end] = [parseInteger(at(args, 1)), parseInteger(at(args, 2))];
  if (start === undefined || end === undefined) return NOT_AN_INTEGER;
  const stored = peek(space, at(args, 0));
  const length = lengthIn(stored);
  const offset = (index: bigint): number => Number(index) + (index < 0n ? length : 0);
  if (start < 0n && end < 0n && start > end) return EMPTY;
  return rangeIn(space.parts, stored, Math.max(0, offset(start)), Math.max(0, offset(end)) + 1);
}

const setexCommand = (name: string, unit: TimeUnit, summary: string): WriteCommand =>
  writeCommand({
    name,
    arity: 4,
    summary,
    plan: (args, now) => {
      const time = futureTime(at(args, 1), unit, now, name);
      return time instanceof ReplyError ? time : operation("put", at(args, 0), storedValue(at(args, 2), time));
    },
  });

const asOneOrZero = (reply: Reply): Reply => (reply === null ? 0 : reply === OK ? 1 : reply);

export const STRING_COMMANDS: readonly Command[] = [
  GET,
  {
    kind: "read",
    name: "mget",
    arity: -2,
    flags: ["fast"],
    keys: [1, -1, 1],
    summary: "Returns the values of several keys.",
    run: valuesAt,
  },
  readCommand({
    name: "strlen",
    arity: 2,
    flags: ["fast"],
    summary: "Returns the length of a value.",
    run: (space, args) => lengthIn(peek(space, at(args, 0))),
  }),
  ...["getrange", "substr"].map((name) =>
    readCommand({ name, arity: 4, summary: "Returns a part of a value.", run: slice }),
  ),
  writeCommand({
    name: "set",
    arity: -3,
    summary: "Sets a key, with conditions and an expiry if wanted.",
    minVersion: (args) => (hasComparison(args) ? REDIS_8_VERSION : undefined),
    plan: planSet,
  }),
  writeCommand({
    name: "setnx",
    arity: 3,
    flags: ["fast"],
    summary: "Sets a key that does not exist.",
    plan: (args) => operation("putIf", at(args, 0), storedValue(at(args, 1)), "N"),
    answer: asOneOrZero,
  }),
  setexCommand("setex", TIME_OPTIONS.EX as TimeUnit, "Sets a key that expires after seconds."),
  setexCommand("psetex", TIME_OPTIONS.PX as TimeUnit, "Sets a key that expires after milliseconds."),
  writeCommand({
    name: "getset",
    arity: 3,
    flags: ["fast"],
    summary: "Sets a key and returns its old value.",
    plan: (args) => operation("putIf", at(args, 0), storedValue(at(args, 1)), "G"),
  }),
  writeCommand({
    name: "getdel",
    arity: 2,
    flags: ["fast"],
    freesSpace: "now",
    summary: "Removes a key and returns its value.",
    plan: (args) => operation("take", at(args, 0)),
  }),
  writeCommand({
    name: "getex",
    arity: -2,
    flags: ["fast"],
    freesSpace: "later",
    summary: "Returns the value of a key and changes its expiry.",
    plan: planGetEx,
    asRead: getExAsRead,
    answer: (reply) => (Array.isArray(reply) ? reply[0] : reply),
  }),
  msetCommand("mset", "put", "Sets several keys at once."),
  msetCommand("msetnx", "putAllIfAbsent", "Sets several keys at once, if none of them exists."),
  incrementCommand("incr", 2, 1n, "Adds one to a number."),
  incrementCommand("decr", 2, -1n, "Subtracts one from a number."),
  incrementCommand("incrby", 3, 1n, "Adds to a number."),
  incrementCommand("decrby", 3, -1n, "Subtracts from a number."),
  writeCommand({
    name: "incrbyfloat",
    arity: 3,
    flags: ["fast"],
    summary: "Adds to a decimal number.",
    plan: (args) => operation("incrementFloat", at(args, 0), at(args, 1)),
  }),
  writeCommand({
    name: "append",
    arity: 3,
    flags: ["fast"],
    summary: "Adds bytes to the end of a value.",
    plan: (args) => operation("append", at(args, 0), at(args, 1)),
  }),
  writeCommand({
    name: "setrange",
    arity: 4,
    summary: "Overwrites a part of a value.",
    plan: planOverwrite,
  }),
];
