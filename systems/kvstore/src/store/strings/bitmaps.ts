/** Counts, finds and combines the bits of strings, a piece at a time. The first bit is the highest of the first byte. */
import { SYNTAX_ERROR } from "../../reply.ts";
import { keyword, refusal } from "../collections/arguments.ts";
import { byteIn, copyString, lengthIn, PIECE_BYTES, peek, spanAt } from "../collections/strings.ts";
import type { Edit } from "../edit.ts";
import type { Span } from "../encoding/bytes.ts";
import type { ReadablePartsTable } from "../keyspace.ts";
import { chargeSteps } from "../meter.ts";
import { onesInByte, onesInSpan } from "./popcount.ts";
import { putComputed } from "./write.ts";

export const bitIn = (parts: ReadablePartsTable, stored: Buffer | undefined, offset: number): number =>
  (byteIn(parts, stored, offset >> 3) >> (7 - (offset & 7))) & 1;

/** The number of ones from bit `from` (inclusive) to `to` (exclusive), which must be within the string. */
export function countOnes(parts: ReadablePartsTable, stored: Buffer, from: number, to: number): number {
  if (from >= to) return 0;
  let ones = 0;
  for (let at = from >> 3; 8 * at < to;) {
    const span = spanAt(parts, stored, at, (to + 7) >> 3);
    ones += onesInSpan(span);
    at += span.end - span.start;
  }
  if (from & 7) ones -= onesInByte(byteIn(parts, stored, from >> 3) >> (8 - (from & 7)));
  if (to & 7) ones -= onesInByte(byteIn(parts, stored, to >> 3) & (0xff >> (to & 7)));
  return ones;
}

/** A piece that has no 0, and one that has no 1. */
const WITHOUT_BIT = [Buffer.alloc(PIECE_BYTES, 0xff), Buffer.alloc(PIECE_BYTES)] as const;

/** The first such bit in a range as for `countOnes`, which is not empty. Returns `to` if there is none. */
export function firstBit(parts: ReadablePartsTable, stored: Buffer, bit: 0 | 1, from: number, to: number): number {
  const blank = WITHOUT_BIT[bit];
  let at = from >> 3;
  let matches = (byteIn(parts, stored, at) ^ (blank[0] as number)) & (0xff >> (from & 7));
  while (matches === 0 && 8 * (at + 1) < to) {
    const span = spanAt(parts, stored, at + 1, (to + 7) >> 3);
    const found = firstDifference(span, blank);
    at += 1 + found - span.start;
    matches = (span.bytes[found] as number) ^ (blank[0] as number);
  }
  return matches === 0 ? to : Math.min(to, 8 * at + Math.clz32(matches << 24));
}

/** Up to this many bytes, a loop is faster than a call into native code. */
const SHORT_BYTES = 128;

/** The position of the first byte that `blank` does not have, or else of the last one. */
function firstDifference({ bytes, start, end }: Span, blank: Buffer): number {
  let at = start;
  for (let length = end - start; length > SHORT_BYTES && at < end; length >>= 1)
    if (at + length <= end && bytes.compare(blank, 0, length, at, at + length) === 0) at += length;
  while (at < end && bytes[at] === blank[0]) at++;
  return Math.min(at, end - 1);
}

/** Rows lie at any address, so pieces are copied here to be read as words. */
const RESULT = new BigInt64Array(PIECE_BYTES / 8);
const OPERAND = new BigInt64Array(PIECE_BYTES / 8);
const RESULT_BYTES = Buffer.from(RESULT.buffer);
const OPERAND_BYTES = Buffer.from(OPERAND.buffer);

type Operator = (words: number) => void;

/** Each has its own loop, which V8 compiles to operations on 64-bit words. */
const OPERATORS: Readonly<Record<string, Operator>> = {
  AND: (words) => {
    for (let i = 0; i < words; i++) RESULT[i] = (RESULT[i] as bigint) & (OPERAND[i] as bigint);
  },
  OR: (words) => {
    for (let i = 0; i < words; i++) RESULT[i] = (RESULT[i] as bigint) | (OPERAND[i] as bigint);
  },
  XOR: (words) => {
    for (let i = 0; i < words; i++) RESULT[i] = (RESULT[i] as bigint) ^ (OPERAND[i] as bigint);
  },
  NOT: (words) => {
    for (let i = 0; i < words; i++) RESULT[i] = (RESULT[i] as bigint) ^ -1n;
  },
};

/** For ONE: the bits that an earlier source has. */
const SEEN = new BigInt64Array(PIECE_BYTES / 8);

/** These combine the union of all other sources, in `RESULT`, with the first source. */
const AGAINST_UNION: Readonly<Record<string, Operator>> = {
  DIFF: (words) => {
    for (let i = 0; i < words; i++) RESULT[i] = ((RESULT[i] as bigint) ^ -1n) & (OPERAND[i] as bigint);
  },
  DIFF1: (words) => {
    for (let i = 0; i < words; i++) RESULT[i] = (RESULT[i] as bigint) & ((OPERAND[i] as bigint) ^ -1n);
  },
  ANDOR: OPERATORS.AND as Operator,
};

export const V2_OPERATORS: Readonly<Record<string, Operator>> = {
  ...AGAINST_UNION,
  ONE: (words) => {
    for (let i = 0; i < words; i++) {
      const seen = (SEEN[i] as bigint) | (RESULT[i] as bigint);
      const operand = OPERAND[i] as bigint;
      RESULT[i] = ((RESULT[i] as bigint) | operand) ^ (seen & operand);
      SEEN[i] = seen;
    }
  },
};

/** BITOP operation destkey key [key ...] */
export const bitOp: Edit = (space, [word, target, ...keys], isV2) => {
  const name = keyword(word);
  const operator = (isV2 ? V2_OPERATORS : OPERATORS)[name];
  if (!operator) throw refusal(SYNTAX_ERROR);
  if (name === "NOT" && keys.length !== 1) throw refusal("BITOP NOT must be called with a single source key.");
  const hasUnion = name in AGAINST_UNION;
  if (hasUnion && keys.length < 2) throw refusal(`BITOP ${name} must be called with at least two source keys.`);
  const [first, ...others] = (hasUnion ? keys.toReversed() : keys).map((key) => peek(space, key));
  const beforeLast = hasUnion ? (OPERATORS.OR as Operator) : operator;
  const length = others.reduce((maxLength, other) => Math.max(maxLength, lengthIn(other)), lengthIn(first));
  chargeSteps(keys.length, length * keys.length);
  const combine = (from: number, to: number): Buffer => {
    const words = Math.ceil((to - from) / 8);
    const result = RESULT_BYTES.subarray(0, to - from);
    copyString(space.parts, first, from, result);
    if (name === "NOT") operator(words);
    if (name === "ONE") SEEN.fill(0n, 0, words);
    for (const [i, other] of others.entries()) {
      copyString(space.parts, other, from, OPERAND_BYTES.subarray(0, to - from));
      (i < others.length - 1 ? beforeLast : operator)(words);
    }
    return result;
  };
  if (length > 0) putComputed(space, target as Buffer, length, combine);
  else space.remove(target as Buffer);
  return length;
};
