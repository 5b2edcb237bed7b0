/** Commands that treat strings as arrays of bits. The first bit is the highest one of the first byte. */

import { NOT_AN_INTEGER, type Reply, ReplyError, SYNTAX_ERROR } from "../../reply.ts";
import { MAX_VALUE_BYTES, operation } from "../../store/apply/operations.ts";
import { integer, refusal } from "../../store/collections/arguments.ts";
import { lengthIn, peek } from "../../store/collections/strings.ts";
import { parseInteger } from "../../store/encoding/numbers.ts";
import { pfCount } from "../../store/hyperloglog/count.ts";
import type { ReadableKeyspace } from "../../store/keyspace.ts";
import { readFields } from "../../store/strings/bitfield.ts";
import { bitIn, countOnes, firstBit, V2_OPERATORS } from "../../store/strings/bitmaps.ts";
import { type Args, at, keyword, readCommand, type WriteCommand } from "../command.ts";
import type { Command } from "../session/command.ts";
import { edit, readOnlyUnless } from "./edits.ts";

const BAD_OFFSET = new ReplyError("ERR bit offset is not an integer or out of range");
const BAD_BIT = new ReplyError("ERR bit is not an integer or out of range");

function bitOffset(arg: Buffer): number | undefined {
  const offset = parseInteger(arg);
  return offset !== undefined && offset >= 0n && offset < BigInt(MAX_VALUE_BYTES) * 8n ? Number(offset) : undefined;
}

function planSetBit(args: Args): ReturnType<WriteCommand["plan"]> {
  const offset = bitOffset(at(args, 1));
  if (offset === undefined) return BAD_OFFSET;
  const bit = at(args, 2).toString("latin1");
  return bit === "0" || bit === "1" ? operation("setBit", at(args, 0), String(offset), bit) : BAD_BIT;
}

function getBit(space: ReadableKeyspace, args: Args): Reply {
  const offset = bitOffset(at(args, 1));
  if (offset === undefined) return BAD_OFFSET;
  return bitIn(space.parts, peek(space, at(args, 0)), offset);
}

/** BITCOUNT key [start end [BYTE|BIT]] */
function countBits(space: ReadableKeyspace, args: Args): Reply {
  if (args.length === 2 || args.length > 4) return SYNTAX_ERROR;
  const [start, end] = args.length === 1 ? [0n, -1n] : [parseInteger(at(args, 1)), parseInteger(at(args, 2))];
  if (start === undefined || end === undefined) return NOT_AN_INTEGER;
  const bitsPerUnit = args[3] ? { BYTE: 8, BIT: 1 }[keyword(args[3])] : 8;
  if (bitsPerUnit === undefined) return SYNTAX_ERROR;
  const stored = peek(space, at(args, 0));
  const total = (lengthIn(stored) * 8) / bitsPerUnit;
  if (!stored || (start < 0n && end < 0n && start > end)) return 0;
  const position = (index: bigint): number => Math.max(0, Number(index < 0n ? index + BigInt(total) : index));
  return countOnes(
    space.parts,
    stored,
    position(start) * bitsPerUnit,
    Math.min(total, position(end) + 1) * bitsPerUnit,
  );
}

/** BITPOS key bit [start [end [BYTE|BIT]]] */
function findBit(space: ReadableKeyspace, [key, word, ...range]: Args): Reply {
  const bit = integer(word);
  if (bit !== 0 && bit !== 1) throw refusal("The bit argument must be 1 or 0.");
  if (range.length > 3) throw refusal(SYNTAX_ERROR);
  const start = range[0] ? integer(range[0]) : 0;
  const bitsPerUnit = range[2] ? { BYTE: 8, BIT: 1 }[keyword(range[2])] : 8;
  if (bitsPerUnit === undefined) throw refusal(SYNTAX_ERROR);
  const end = range[1] ? integer(range[1]) : -1;
  const stored = peek(space, key as Buffer);
  const total = (lengthIn(stored) * 8) / bitsPerUnit;
  if (!stored) return bit === 1 ? -1 : 0;
  const position = (index: number): number => Math.max(0, index < 0 ? index + total : index);
  const [from, to] = [position(start) * bitsPerUnit, Math.min(total, position(end) + 1) * bitsPerUnit];
  if (from >= to) return -1;
  const found = firstBit(space.parts, stored, bit, from, to);
  // Without an explicit end, the string counts as followed by zeros.
  return found < to || (bit === 0 && !range[1]) ? found : -1;
}

const BITFIELD_RO = readCommand({
  name: "bitfield_ro",
  arity: -2,
  flags: ["fast"],
  summary: "Reads integer bit fields of a string.",
  run: readFields,
});

export const BIT_COMMANDS: readonly Command[] = [
  { kind: "write", name: "setbit", arity: 4, keys: [1, 1, 1], summary: "Sets a bit of a value.", plan: planSetBit },
  readCommand({ name: "getbit", arity: 3, flags: ["fast"], summary: "Returns a bit of a value.", run: getBit }),
  {
    kind: "read",
    name: "bitcount",
    arity: -2,
    keys: [1, 1, 1],
    summary: "Counts the set bits of a value.",
    run: countBits,
  },
  readCommand({ name: "bitpos", arity: -3, summary: "Finds the first bit that is 1 or 0.", run: findBit }),
  edit({
    name: "bitop",
    arity: -4,
    flags: ["touch"],
    keys: [2, -1, 1],
    summary: "Stores the result of a bitwise operation.",
    needsV2: ([operator]) => keyword(operator) in V2_OPERATORS,
  }),
  edit({
    name: "bitfield",
    arity: -2,
    summary: "Reads and changes integer bit fields of a string.",
    asRead: readOnlyUnless(["SET", "INCRBY"], BITFIELD_RO),
  }),
  BITFIELD_RO,
  edit({
    name: "pfadd",
    arity: -2,
    group: "hyperloglog",
    flags: ["fast"],
    summary: "Adds elements to a HyperLogLog.",
  }),
  edit({
    name: "pfmerge",
    arity: -2,
    group: "hyperloglog",
    flags: ["touch"],
    keys: [1, -1, 1],
    summary: "Merges HyperLogLogs into one.",
  }),
  {
    kind: "read",
    name: "pfcount",
    arity: -2,
    group: "hyperloglog",
    flags: ["may-replicate"],
    keys: [1, -1, 1],
    summary: "Estimates the number of distinct elements.",
    run: pfCount,
  },
];
