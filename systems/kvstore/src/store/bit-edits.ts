/** Implements BITOP and BITFIELD, which treat strings as arrays of bits. */

import { EMPTY } from "../buffers.ts";
import { type Reply, SYNTAX_ERROR } from "../reply.ts";
import { type Args, at, keyword, refusal } from "./collections/arguments.ts";
import type { Edit } from "./edit.ts";
import type { Keyspace, ReadableKeyspace } from "./keyspace.ts";
import { chargeSteps } from "./meter.ts";
import { parseInteger } from "./numbers.ts";
import { expiryIn, storedValue, valueIn } from "./value.ts";

/** The size limit of a string, in bits. */
const MAX_BITS = 64n * 1024n * 1024n * 8n;
/** Costs for the work limit (meter.ts): bytes of BITOP per step, and steps per field of BITFIELD. */
const BITOP_BYTES_PER_STEP = 256;
const FIELD_STEPS = 4;

const stringAt = (space: ReadableKeyspace, key: Buffer): Buffer => {
  const stored = space.get(key);
  return stored ? valueIn(stored) : EMPTY;
};

const BIT_OPERATORS: Readonly<Record<string, (a: number, b: number) => number>> = {
  AND: (a, b) => a & b,
  OR: (a, b) => a | b,
  XOR: (a, b) => a ^ b,
};

/** BITOP operation destkey key [key ...] */
const bitOp: Edit = (space, [word, target, ...keys]) => {
  const name = keyword(word);
  const operator = BIT_OPERATORS[name];
  if (!operator && name !== "NOT") throw refusal(SYNTAX_ERROR);
  if (!operator && keys.length !== 1) throw refusal("BITOP NOT must be called with a single source key.");
  const [first = EMPTY, ...others] = keys.map((key) => stringAt(space, key));
  const result = Buffer.alloc(others.reduce((maxLength, { length }) => Math.max(maxLength, length), first.length));
  chargeSteps((result.length * keys.length) / BITOP_BYTES_PER_STEP);
  result.set(first);
  if (!operator) for (let i = 0; i < result.length; i++) result[i] = ~(result[i] as number);
  else
    for (const other of others)
      for (let i = 0; i < result.length; i++) result[i] = operator(result[i] as number, other[i] ?? 0);
  if (result.length > 0) space.put(target as Buffer, storedValue(result));
  else space.remove(target as Buffer);
  return result.length;
};

interface Field {
  readonly name: "GET" | "SET" | "INCRBY";
  readonly isSigned: boolean;
  readonly bits: number;
  readonly offset: number;
  readonly value: bigint;
  readonly overflow: string;
}

const VALUE_ARGUMENTS: Readonly<Record<string, number>> = { GET: 0, SET: 1, INCRBY: 1 };

/** Parses the subcommands of BITFIELD: GET, SET, INCRBY and OVERFLOW. */
function fieldsOf(words: Args): Field[] {
  const fields: Field[] = [];
  let overflow = "WRAP";
  for (let i = 0; i < words.length; ) {
    const name = keyword(words[i]);
    if (name === "OVERFLOW" && i + 1 < words.length) {
      overflow = keyword(words[i + 1]);
      if (!["WRAP", "SAT", "FAIL"].includes(overflow)) throw refusal("Invalid OVERFLOW type specified");
      i += 2;
      continue;
    }
    const values = VALUE_ARGUMENTS[name];
    if (values === undefined || i + 2 + values >= words.length) throw refusal(SYNTAX_ERROR);
    const { isSigned, bits } = typeOf(at(words, i + 1));
    const offset = offsetOf(at(words, i + 2), bits);
    const value = values === 0 ? 0n : parseInteger(at(words, i + 3));
    if (value === undefined) throw refusal("value is not an integer or out of range");
    fields.push({ name: name as Field["name"], isSigned, bits, offset, value, overflow });
    i += 3 + values;
  }
  return fields;
}

function typeOf(word: Buffer): Pick<Field, "isSigned" | "bits"> {
  const sign = String.fromCharCode(word[0] ?? 0);
  const bits = Number(parseInteger(word.subarray(1)) ?? 0);
  if (!"iu".includes(sign) || bits < 1 || bits > (sign === "i" ? 64 : 63))
    throw refusal("Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.");
  return { isSigned: sign === "i", bits };
}

/** Reads an offset; `#3` means the third field of this width. */
function offsetOf(word: Buffer, bits: number): number {
  const isFieldIndex = word[0] === 0x23;
  const number = parseInteger(isFieldIndex ? word.subarray(1) : word);
  const offset = number === undefined ? -1n : number * (isFieldIndex ? BigInt(bits) : 1n);
  if (offset < 0n || offset >= MAX_BITS) throw refusal("bit offset is not an integer or out of range");
  return Number(offset);
}

function readBits(value: Buffer, { offset, bits, isSigned }: Field): bigint {
  let found = 0n;
  const end = offset + bits;
  for (let byte = offset >> 3; byte < (end + 7) >> 3; byte++) found = (found << 8n) | BigInt(value[byte] ?? 0);
  found = BigInt.asUintN(bits, found >> BigInt((8 - (end & 7)) & 7));
  return isSigned ? BigInt.asIntN(bits, found) : found;
}

function writeBits(value: Buffer, { offset, bits }: Field, number: bigint): void {
  for (let i = 0; i < bits; i++) {
    const [byte, shift] = [(offset + i) >> 3, 7 - ((offset + i) & 7)];
    const bit = Number((number >> BigInt(bits - 1 - i)) & 1n);
    value[byte] = ((value[byte] as number) & ~(1 << shift)) | (bit << shift);
  }
}

/** The value that is stored after overflow handling; undefined when OVERFLOW FAIL forbids the change. */
function applyOverflow(number: bigint, { isSigned, bits, overflow }: Field): bigint | undefined {
  const wrapped = isSigned ? BigInt.asIntN(bits, number) : BigInt.asUintN(bits, number);
  if (wrapped === number || overflow === "WRAP") return wrapped;
  if (overflow === "FAIL") return undefined;
  const max = 2n ** BigInt(isSigned ? bits - 1 : bits);
  if (number > 0n) return max - 1n;
  return isSigned ? -max : 0n;
}

export function readFields(space: ReadableKeyspace, [key, ...words]: Args): Reply {
  const fields = fieldsOf(words);
  if (fields.some(({ name }) => name !== "GET")) throw refusal("BITFIELD_RO only supports the GET subcommand");
  const value = stringAt(space, key as Buffer);
  return fields.map((field) => readBits(value, field));
}

function changeFields(space: Keyspace, [key, ...words]: Args): Reply {
  const fields = fieldsOf(words);
  const old = space.get(key as Buffer);
  const before = old ? valueIn(old) : EMPTY;
  const ends = fields.map(({ name, offset, bits }) => (name === "GET" ? 0 : (offset + bits + 7) >> 3));
  const value = Buffer.alloc(ends.reduce((last, end) => Math.max(last, end), before.length));
  chargeSteps(FIELD_STEPS * fields.length);
  value.set(before);
  const replies = fields.map((field): Reply => {
    const current = readBits(value, field);
    if (field.name === "GET") return current;
    // SET on an unsigned field reads its value as an unsigned 64-bit number.
    const operand = field.isSigned || field.name === "INCRBY" ? field.value : BigInt.asUintN(64, field.value);
    const next = applyOverflow(field.name === "SET" ? operand : current + operand, field);
    if (next === undefined) return null;
    writeBits(value, field, next);
    return field.name === "SET" ? current : next;
  });
  if (!value.equals(before)) space.put(key as Buffer, storedValue(value, old && expiryIn(old)));
  return replies;
}

export const BIT_EDITS = { bitop: bitOp, bitfield: changeFields } as const satisfies Record<string, Edit>;
