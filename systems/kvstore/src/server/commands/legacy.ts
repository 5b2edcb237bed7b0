/**
 * PUT, READ, DELETE, BATCHPUT and READRANGE: the commands of an older kvstore, for people who are used to them. Over
 * RESP they take and return RESP values. Typed into telnet, they are answered with plain lines of text.
 */

import { fromLatin1, latin1 } from "../../buffers.ts";
import { NOT_AN_INTEGER, type Reply, ReplyError, SYNTAX_ERROR, wrongArity } from "../../reply.ts";
import { operation, operationOn } from "../../store/apply/operations.ts";
import { isString, lengthIn, stringIn } from "../../store/collections/strings.ts";
import type { Operation } from "../../store/encoding/entry.ts";
import { parseInteger } from "../../store/encoding/numbers.ts";
import { storedValue } from "../../store/encoding/value.ts";
import { MAX_KEY_BYTES, type RangeQuery, type ReadableKeyspace } from "../../store/keyspace.ts";
import { chargeMemory, exemptFromMemoryLimit, OBJECT_BYTES } from "../../store/meter.ts";
import { type Args, at, KEY_TOO_LONG, keyword, readCommand, writeCommand } from "../command.ts";
import type { Command } from "../session/command.ts";
import { storedPairs, valueAt } from "./strings.ts";

const SEPARATOR = "||";
/** The largest reply of READRANGE. Longer ranges are read in pages with LIMIT and AFTER. */
const MAX_RANGE_BYTES = 64 * 1024 * 1024;

/** Arguments: `k1 v1 k2 v2 ...`, or the older form with two lists, `k1||k2 v1||v2`. */
function planBatch(args: Args): Operation | ReplyError {
  if (args.length !== 2) return args.length % 2 === 0 ? planPairs(args) : wrongArity("batchput");
  const [keys, values] = args.map((list) => list.toString("latin1").split(SEPARATOR));
  if (!keys || keys.length !== values?.length)
    return new ReplyError(`ERR ${keys?.length} keys and ${values?.length} values: as many values as keys are needed`);
  const pairs = keys.flatMap((key, index) => [key, values[index] ?? ""]);
  return planPairs(pairs.map(fromLatin1));
}

function batchKeys(args: Args): Args {
  if (args.length !== 2) return args.filter((_, index) => index % 2 === 0);
  return latin1(at(args, 0)).split(SEPARATOR).map(fromLatin1);
}

/** Checks the length of the keys, which for a list are only known here. A batch is stored entirely or not at all. */
function planPairs(pairs: Args): Operation | ReplyError {
  const isTooLong = pairs.some((key, index) => index % 2 === 0 && key.length > MAX_KEY_BYTES);
  return isTooLong ? KEY_TOO_LONG : operationOn("put", storedPairs(pairs));
}

/** READRANGE start end [LIMIT n] [AFTER key]. Both ends are included. AFTER names the previous page's last key. */
function rangeQuery(args: Args): RangeQuery | ReplyError {
  let query: RangeQuery = { start: at(args, 0), end: at(args, 1) };
  for (let i = 2; i < args.length; i += 2) {
    const value = args[i + 1];
    if (!value) return SYNTAX_ERROR;
    const word = keyword(args[i]);
    const limit = word === "LIMIT" ? parseInteger(value) : undefined;
    if (word === "LIMIT" && (limit === undefined || limit < 0n)) return NOT_AN_INTEGER;
    if (word === "LIMIT") query = { ...query, limit: Number(limit) };
    else if (word !== "AFTER") return SYNTAX_ERROR;
    else if (Buffer.compare(value, at(args, 0)) >= 0) query = { ...query, start: value, afterStart: true };
  }
  return query;
}

function readRange(space: ReadableKeyspace, args: Args): Reply {
  const query = rangeQuery(args);
  if (query instanceof ReplyError) return query;
  const pairs: Buffer[] = [];
  let size = 0;
  for (const { key, stored } of exemptFromMemoryLimit(space.range(query))) {
    if (!isString(stored)) continue;
    chargeMemory(OBJECT_BYTES + key.length + lengthIn(stored));
    size += key.length + lengthIn(stored);
    if (size > MAX_RANGE_BYTES)
      return new ReplyError("ERR range too large: page through it with LIMIT n and AFTER key");
    pairs.push(key, stringIn(space.parts, stored));
  }
  return pairs;
}

export const LEGACY_COMMANDS: readonly Command[] = [
  writeCommand({
    name: "put",
    arity: 3,
    summary: "Sets a key.",
    plan: (args) => operation("put", at(args, 0), storedValue(at(args, 1))),
  }),
  readCommand({
    name: "read",
    arity: 2,
    summary: "Returns the value of a key.",
    run: (space, args) => valueAt(space, at(args, 0)),
  }),
  writeCommand({
    name: "delete",
    arity: 2,
    group: "generic",
    freesSpace: "now",
    summary: "Removes a key.",
    plan: (args) => operation("remove", at(args, 0)),
  }),
  {
    kind: "write",
    name: "batchput",
    arity: -3,
    flags: ["all-keys"],
    keysIn: batchKeys,
    summary: "Sets several keys at once.",
    plan: planBatch,
  },
  {
    kind: "read",
    name: "readrange",
    arity: -3,
    flags: ["all-keys"],
    summary: "Returns the keys and values in an inclusive range, in order.",
    run: readRange,
  },
];
