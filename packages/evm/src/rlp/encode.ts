/** Encodes RLP, the nested byte strings and lists of everything that Ethereum hashes (yellow paper, appendix B). */
import { EvmError } from "../errors.ts";
import type { Bytes } from "../types.ts";

/** Integers are encoded as their shortest big-endian bytes. */
export type RlpInput = Bytes | bigint | number | readonly RlpInput[];

const INITIAL_BYTES = 1 << 16;
/** A buffer that has grown is kept up to this size, so that it need not grow again for each block. */
const MAX_KEPT_BYTES = 3 << 20;
/**
 * The output is written backwards, from the end of this buffer. An item's length comes before it but is known only
 * after it was written. So each value is visited only once, however deep it is nested.
 */
let output = new Uint8Array(INITIAL_BYTES);
let view = new DataView(output.buffer);
/** The position of the byte that was written last. */
let at = INITIAL_BYTES;

export function encodeRlp(input: RlpInput): Bytes {
  at = output.length;
  write(input);
  return takeResult();
}

/** Encodes a transaction or receipt (EIP-2718): the type's byte, except for legacy type 0, and then the list. */
export function encodeTyped(type: number, list: RlpInput): Bytes {
  at = output.length;
  writeTyped(type, list);
  return takeResult();
}

/** Encodes a list of strings, each as `encodeTyped` makes it, without allocating a buffer for each. */
export function encodeTypedList<T extends { readonly type: number }>(
  items: readonly T[],
  fieldsOf: (item: T) => RlpInput,
): Bytes {
  at = output.length;
  for (let index = items.length - 1; index >= 0; index--) {
    const item = items[index] as T;
    const before = written();
    writeTyped(item.type, fieldsOf(item));
    writeLength(written() - before, 0x80);
  }
  writeLength(written(), 0xc0);
  return takeResult();
}

function writeTyped(type: number, list: RlpInput): void {
  write(list);
  if (type === 0) return;
  reserve(1);
  output[--at] = type;
}

/** Encodes a list whose items are already encoded. */
export function encodeRlpList(items: readonly Bytes[]): Bytes {
  at = output.length;
  for (let index = items.length - 1; index >= 0; index--) copy(items[index] as Bytes);
  writeLength(written(), 0xc0);
  return takeResult();
}

function takeResult(): Bytes {
  const result = output.slice(at);
  if (output.length > MAX_KEPT_BYTES) useBuffer(new Uint8Array(INITIAL_BYTES));
  return result;
}

function useBuffer(next: Uint8Array<ArrayBuffer>): void {
  output = next;
  view = new DataView(next.buffer);
}

/** Makes sure that this many more bytes fit. */
function reserve(size: number): void {
  if (at >= size) return;
  const present = output.subarray(at);
  const larger = new Uint8Array(output.length * 2 + size);
  at = larger.length - present.length;
  larger.set(present, at);
  useBuffer(larger);
}

const written = (): number => output.length - at;

function write(input: RlpInput): void {
  const before = written();
  if (typeof input !== "object") writeInteger(input);
  else if (input instanceof Uint8Array) copy(input);
  else {
    for (let index = input.length - 1; index >= 0; index--) write(input[index] as RlpInput);
    writeLength(written() - before, 0xc0);
    return;
  }
  const length = written() - before;
  // A single byte below 0x80 is its own encoding.
  if (length !== 1 || (output[at] as number) >= 0x80) writeLength(length, 0x80);
}

function copy(bytes: Bytes): void {
  reserve(bytes.length);
  at -= bytes.length;
  output.set(bytes, at);
}

function writeInteger(value: bigint | number): void {
  if (value < 0) throw new EvmError("malformed", `${value} is negative; only integers from 0 have an encoding`);
  reserve(8);
  if (value <= Number.MAX_SAFE_INTEGER) {
    for (let rest = Number(value); rest > 0; rest = Math.floor(rest / 256)) output[--at] = rest % 256;
    return;
  }
  for (let rest = BigInt(value); rest > 0n; rest >>= 64n) {
    reserve(8);
    at -= 8;
    view.setBigUint64(at, BigInt.asUintN(64, rest));
  }
  while (output[at] === 0) at++;
}

/** Writes the prefix of a string (`offset` 0x80) or a list (0xc0) with this length. */
function writeLength(length: number, offset: 0x80 | 0xc0): void {
  reserve(9);
  at -= prefixSize(length);
  writePrefix(output, at, length, offset);
}

export const prefixSize = (length: number): number => (length < 56 ? 1 : 1 + bytesIn(length));

/** Writes the prefix and returns the position after it. */
export function writePrefix(target: Uint8Array, start: number, length: number, offset: 0x80 | 0xc0): number {
  if (length < 56) {
    target[start] = offset + length;
    return start + 1;
  }
  const count = bytesIn(length);
  target[start] = offset + 55 + count;
  for (let index = count, rest = length; index > 0; index--, rest = Math.floor(rest / 256))
    target[start + index] = rest;
  return start + 1 + count;
}

function bytesIn(length: number): number {
  let count = 1;
  for (let rest = length; rest > 0xff; rest = Math.floor(rest / 256)) count++;
  return count;
}
