/** BITFIELD, which treats a string as an array of integers of any width. */

import { allocate } from "../../buffers.ts";
import { WRONG_TYPE } from "../../errors.ts";
import { type Reply, SYNTAX_ERROR } from "../../reply.ts";
import { type Args, at, keyword, refusal } from "../collections/arguments.ts";
import { copyString, isString, lengthIn, peek } from "../collections/strings.ts";
import { parseInteger } from "../encoding/numbers.ts";
import type { Keyspace, ReadableKeyspace, ReadablePartsTable } from "../keyspace.ts";
import { chargeSteps } from "../meter.ts";
import { type Patch, patchString } from "./write.ts";

/** The size limit of a string, in bits. */
const MAX_BITS = 64n * 1024n * 1024n * 8n;
/** The cost of a field, for the work limit (meter.ts). */
const FIELD_STEPS = 4;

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
  for (let i = 0; i < words.length;) {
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
  chargeSteps(FIELD_STEPS * fields.length);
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

const endOf = ({ offset, bits }: Field): number => (offset + bits + 7) >> 3;

/** A copy of the bytes that the field lies in. */
function bytesOf(parts: ReadablePartsTable, stored: Buffer | undefined, field: Field): Buffer {
  const bytes = allocate(endOf(field) - (field.offset >> 3));
  copyString(parts, stored, field.offset >> 3, bytes);
  return bytes;
}

/** How many bits of its last byte follow the field. */
const paddingOf = ({ offset, bits }: Field): bigint => BigInt(-(offset + bits) & 7);

function readBits(bytes: Buffer, field: Field): bigint {
  let found = 0n;
  for (const byte of bytes) found = (found << 8n) | BigInt(byte);
  found >>= paddingOf(field);
  return field.isSigned ? BigInt.asIntN(field.bits, found) : BigInt.asUintN(field.bits, found);
}

function flipBits(bytes: Buffer, field: Field, flipped: bigint): void {
  let rest = BigInt.asUintN(field.bits, flipped) << paddingOf(field);
  for (let i = bytes.length - 1; rest > 0n; i--, rest >>= 8n) bytes[i] = (bytes[i] as number) ^ Number(rest & 0xffn);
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
  const stored = peek(space, key as Buffer);
  if (stored && !isString(stored)) throw WRONG_TYPE;
  return fields.map((field) => readBits(bytesOf(space.parts, stored, field), field));
}

/** Writes at the end, and only if the fields together have changed something. */
export function changeFields(space: Keyspace, [key, ...words]: Args): Reply {
  const fields = fieldsOf(words);
  const old = peek(space, key as Buffer);
  const length = fields.reduce((end, field) => Math.max(end, field.name === "GET" ? 0 : endOf(field)), lengthIn(old));
  const patches: Patch[] = [];
  const changedBytes = new Map<number, number>();
  const replies = fields.map((field): Reply => {
    const first = field.offset >> 3;
    const original = bytesOf(space.parts, old, field);
    const bytes = allocate(original.length);
    for (let i = 0; i < bytes.length; i++) bytes[i] = changedBytes.get(first + i) ?? (original[i] as number);
    const current = readBits(bytes, field);
    if (field.name === "GET") return current;
    // SET on an unsigned field reads its value as an unsigned 64-bit number.
    const operand = field.isSigned || field.name === "INCRBY" ? field.value : BigInt.asUintN(64, field.value);
    const next = applyOverflow(field.name === "SET" ? operand : current + operand, field);
    if (next === undefined) return null;
    flipBits(bytes, field, current ^ next);
    if (next !== current) patches.push([first, bytes]);
    for (let i = 0; i < bytes.length; i++)
      if (bytes[i] === original[i]) changedBytes.delete(first + i);
      else changedBytes.set(first + i, bytes[i] as number);
    return field.name === "SET" ? current : next;
  });
  if (changedBytes.size > 0 || length > lengthIn(old)) patchString(space, key as Buffer, old, length, patches);
  return replies;
}
