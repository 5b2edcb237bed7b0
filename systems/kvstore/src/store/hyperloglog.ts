/**
 * HyperLogLogs estimate how many different elements were added, in 12 KiB at most. They are strings in Redis' format,
 * so that data can be moved in both directions:
 *
 *     "HYLL" | encoding (8 bit) | 0 (24 bit) | count (64 bit, little endian; highest bit: not known) | registers
 *
 * Dense registers take 6 bits each. Sparse registers are run-length encoded: `00xxxxxx` and `01xxxxxx xxxxxxxx` are x +
 * 1 zeros, and `1vvvvvxx` is x + 1 registers of value v + 1. Each command decodes them into one byte per register.
 */
import { KvStoreError } from "../errors.ts";
import type { Reply } from "../reply.ts";
import { OK } from "../reply.ts";
import type { Edit } from "./edit.ts";
import type { ReadableKeyspace } from "./keyspace.ts";
import { chargeSteps } from "./meter.ts";
import { expiryIn, storedValue, valueIn } from "./value.ts";

const INDEX_BITS = 14;
const REGISTERS = 1 << INDEX_BITS;
const VALUE_BITS = 64 - INDEX_BITS;
const HEADER_BYTES = 16;
const DENSE_BYTES = HEADER_BYTES + (REGISTERS * 6) / 8;
const [DENSE, SPARSE] = [0, 1];
/** Above this size Redis switches to the dense form. */
const MAX_SPARSE_BYTES = 3000;
const MAX_SPARSE_VALUE = 32;
const MAGIC = Buffer.from("HYLL");

const invalid = (message: string): KvStoreError => new KvStoreError("bad-arguments", message);
const BROKEN = "INVALIDOBJ Corrupted HLL object detected";

/** Undefined when the key does not exist. */
function registersAt(space: ReadableKeyspace, key: Buffer): Uint8Array | undefined {
  const stored = space.get(key);
  if (!stored) return undefined;
  const value = valueIn(stored);
  const isDense = value[4] === DENSE && value.length === DENSE_BYTES;
  if (value.length < HEADER_BYTES || !value.subarray(0, 4).equals(MAGIC) || !(isDense || value[4] === SPARSE))
    throw invalid("WRONGTYPE Key is not a valid HyperLogLog string value.");
  chargeSteps(isDense ? REGISTERS / 16 : REGISTERS / 256);
  return isDense ? fromDense(value.subarray(HEADER_BYTES)) : fromSparse(value.subarray(HEADER_BYTES));
}

function fromDense(bytes: Buffer): Uint8Array {
  return Uint8Array.from({ length: REGISTERS }, (_, i) => {
    const [at, shift] = [(i * 6) >> 3, (i * 6) & 7];
    return (((bytes[at] as number) | ((bytes[at + 1] ?? 0) << 8)) >> shift) & 63;
  });
}

function fromSparse(bytes: Buffer): Uint8Array {
  const registers = new Uint8Array(REGISTERS);
  let next = 0;
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at] as number;
    if (byte >= 0x80) {
      const end = next + (byte & 3) + 1;
      registers.fill(((byte >> 2) & 31) + 1, next, end);
      next = end;
    } else next += (byte >= 0x40 ? ((byte & 63) << 8) | (bytes[++at] ?? 0) : byte) + 1;
  }
  if (next !== REGISTERS) throw invalid(BROKEN);
  return registers;
}

function encodeRegisters(registers: Uint8Array): Buffer {
  const sparse = sparseBytes(registers);
  const header = Buffer.alloc(HEADER_BYTES);
  header.set(MAGIC);
  header[4] = sparse ? SPARSE : DENSE;
  header[HEADER_BYTES - 1] = 0x80;
  return Buffer.concat([header, sparse ?? denseBytes(registers)]);
}

function denseBytes(registers: Uint8Array): Buffer {
  const bytes = Buffer.alloc(DENSE_BYTES - HEADER_BYTES);
  for (const [i, value] of registers.entries()) {
    const [at, shift] = [(i * 6) >> 3, (i * 6) & 7];
    bytes[at] = (bytes[at] as number) | (value << shift);
    if (shift > 2) bytes[at + 1] = value >> (8 - shift);
  }
  return bytes;
}

/** Undefined if the registers need the dense form. */
function sparseBytes(registers: Uint8Array): Buffer | undefined {
  const bytes: number[] = [];
  for (let start = 0; start < REGISTERS; ) {
    const value = registers[start] as number;
    if (value > MAX_SPARSE_VALUE || bytes.length > MAX_SPARSE_BYTES - HEADER_BYTES) return undefined;
    const maxRun = value > 0 ? 4 : REGISTERS;
    let end = start + 1;
    while (end < REGISTERS && end - start < maxRun && registers[end] === value) end++;
    const length = end - start - 1;
    if (value > 0) bytes.push(0x80 | ((value - 1) << 2) | length);
    else if (length < 64) bytes.push(length);
    else bytes.push(0x40 | (length >> 8), length & 0xff);
    start = end;
  }
  return Buffer.from(bytes);
}

const FACTOR = 0xc6a4a7935bd1e995n;
const SEED = 0xadc83b19n;
const multiply = (value: bigint): bigint => BigInt.asUintN(64, value * FACTOR);
const mix = (value: bigint): bigint => value ^ (value >> 47n);

/** MurmurHash64A. */
function hashOf(bytes: Buffer): bigint {
  const whole = bytes.length & ~7;
  let hash = SEED ^ multiply(BigInt(bytes.length));
  for (let at = 0; at < whole; at += 8) hash = multiply(hash ^ multiply(mix(multiply(bytes.readBigUInt64LE(at)))));
  if (whole < bytes.length) {
    let rest = 0n;
    for (let at = bytes.length - 1; at >= whole; at--) rest = (rest << 8n) | BigInt(bytes[at] as number);
    hash = multiply(hash ^ rest);
  }
  return mix(multiply(mix(hash)));
}

/** Adds an element. Returns whether its register grew. */
function addElement(registers: Uint8Array, element: Buffer): boolean {
  const hash = hashOf(element);
  const index = Number(hash & BigInt(REGISTERS - 1));
  let rest = hash >> BigInt(INDEX_BITS);
  let zeros = 1;
  for (; zeros <= VALUE_BITS && (rest & 1n) === 0n; rest >>= 1n) zeros++;
  if ((registers[index] as number) >= zeros) return false;
  registers[index] = zeros;
  return true;
}

function mergeRegisters(space: ReadableKeyspace, keys: readonly Buffer[]): Uint8Array {
  const maxima = new Uint8Array(REGISTERS);
  for (const key of keys)
    for (const [i, value] of (registersAt(space, key) ?? []).entries())
      if (value > (maxima[i] as number)) maxima[i] = value;
  return maxima;
}

/** Otmar Ertl, "New cardinality estimation algorithms for HyperLogLog sketches", arXiv:1702.01284. */
function estimate(registers: Uint8Array): number {
  const counts = new Array<number>(64).fill(0);
  for (const value of registers) counts[value] = (counts[value] as number) + 1;
  let sum = REGISTERS * tau((REGISTERS - (counts[VALUE_BITS + 1] as number)) / REGISTERS);
  for (let i = VALUE_BITS; i >= 1; i--) sum = (sum + (counts[i] as number)) / 2;
  sum += REGISTERS * sigma((counts[0] as number) / REGISTERS);
  return Math.round((REGISTERS * REGISTERS) / (2 * Math.LN2 * sum));
}

/** `sigma` and `tau` are the paper's series, summed until the result stops changing. */
function sigma(start: number): number {
  if (start === 1) return Number.POSITIVE_INFINITY;
  let [x, y, sum, before] = [start, 1, start, Number.NaN];
  while (sum !== before) {
    x *= x;
    before = sum;
    sum += x * y;
    y += y;
  }
  return sum;
}

function tau(start: number): number {
  if (start === 0 || start === 1) return 0;
  let [x, y, sum, before] = [start, 1, 1 - start, Number.NaN];
  while (sum !== before) {
    x = Math.sqrt(x);
    before = sum;
    y /= 2;
    sum -= (1 - x) ** 2 * y;
  }
  return sum / 3;
}

export const pfCount = (space: ReadableKeyspace, keys: readonly Buffer[]): Reply =>
  estimate(mergeRegisters(space, keys));

const add: Edit = (space, [key, ...elements]) => {
  const old = space.get(key as Buffer);
  const registers = registersAt(space, key as Buffer) ?? new Uint8Array(REGISTERS);
  const grown = elements.filter((element) => addElement(registers, element)).length;
  if (old && grown === 0) return 0;
  space.put(key as Buffer, storedValue(encodeRegisters(registers), old && expiryIn(old)));
  return 1;
};

const merge: Edit = (space, keys) => {
  const old = space.get(keys[0] as Buffer);
  space.put(keys[0] as Buffer, storedValue(encodeRegisters(mergeRegisters(space, keys)), old && expiryIn(old)));
  return OK;
};

export const HYPERLOGLOG_EDITS = { pfadd: add, pfmerge: merge } as const satisfies Record<string, Edit>;
