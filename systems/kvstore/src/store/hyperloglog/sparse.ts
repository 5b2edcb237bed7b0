/**
 * A HyperLogLog's sparse form: after the header, run-length encoded registers. The opcodes `00xxxxxx` and
 * `01xxxxxx xxxxxxxx` are x + 1 zeros, and `1vvvvvxx` is x + 1 registers of value v + 1.
 *
 * Every version of kvstore writes the "canonical" form, in which each opcode covers as much as it can. Redis may not.
 */
import { allocate, copyRange } from "../../buffers.ts";
import { KvStoreError } from "../../errors.ts";
import { changesMoreThan, forEachRun, HEADER_BYTES, REGISTERS, raiseRegister } from "./dense.ts";
import type { Register } from "./hash.ts";

/** The form is dense if an opcode would begin after this offset. */
const MAX_SPARSE_BYTES = 3000;
const MAX_VALUE = 32;
const MAX_VALUE_RUN = 4;
const MAX_SHORT_ZEROS = 64;

/** By an opcode's first byte. Zeros and values alternate at random, so tables are several times faster than branches. */
const VALUES = Uint8Array.from({ length: 256 }, (_, byte) => (byte < 0x80 ? 0 : ((byte >> 2) & 31) + 1));
const LENGTHS = Uint8Array.from({ length: 256 }, (_, byte) => (byte & (byte < 0x80 ? 63 : 3)) + 1);

const isWide = (byte: number): boolean => byte >> 6 === 1;
const valueAt = (sparse: Buffer, at: number): number => VALUES[sparse[at] as number] as number;
const nextAfter = (sparse: Buffer, at: number): number => at + (isWide(sparse[at] as number) ? 2 : 1);

const lengthAt = (sparse: Buffer, at: number): number => {
  const byte = sparse[at] as number;
  return isWide(byte) ? (((byte & 63) << 8) | (sparse[at + 1] ?? 0)) + 1 : (LENGTHS[byte] as number);
};

function checkTotal(registers: number): void {
  if (registers !== REGISTERS) throw new KvStoreError("bad-arguments", "INVALIDOBJ Corrupted HLL object detected");
}

/** Raises each register of `dense` to that of `sparse`. Like `countSparse`, it throws if the runs don't add up. */
export function mergeSparse(dense: Buffer, sparse: Buffer): void {
  let end = 0;
  for (let at = HEADER_BYTES; at < sparse.length && end <= REGISTERS; at = nextAfter(sparse, at)) {
    const value = valueAt(sparse, at);
    const start = end;
    end += lengthAt(sparse, at);
    if (value > 0 && end <= REGISTERS) for (let index = start; index < end; index++) raiseRegister(dense, index, value);
  }
  checkTotal(end);
}

/** Adds to `counts` how many registers have each value. */
export function countSparse(sparse: Buffer, counts: Int32Array): void {
  let end = 0;
  for (let at = HEADER_BYTES; at < sparse.length && end <= REGISTERS; at = nextAfter(sparse, at)) {
    const length = lengthAt(sparse, at);
    (counts[valueAt(sparse, at)] as number) += length;
    end += length;
  }
  checkTotal(end);
}

const OPCODES = Buffer.alloc(MAX_SPARSE_BYTES + 2);

/** Writes canonical opcodes into `OPCODES`, from offset `end` on. */
class Encoder {
  fits = true;
  end: number;
  #value = 0;
  #length = 0;

  constructor(start: number) {
    this.end = start;
  }

  add(value: number, length: number): void {
    if (length === 0) return;
    if (value !== this.#value) this.flush();
    this.#value = value;
    this.#length += length;
  }

  flush(): void {
    const value = this.#value;
    while (this.#length > 0) {
      this.fits &&= value <= MAX_VALUE && this.end <= MAX_SPARSE_BYTES;
      if (!this.fits) return;
      const length = value > 0 ? Math.min(this.#length, MAX_VALUE_RUN) : this.#length;
      if (length > MAX_SHORT_ZEROS) OPCODES[this.end++] = 0x40 | ((length - 1) >> 8);
      OPCODES[this.end++] = (value > 0 ? 0x80 | ((value - 1) << 2) : 0) | (length - 1);
      this.#length -= length;
    }
  }
}

/** The canonical form, with an empty header. Undefined if the registers need the dense one. */
export function toSparse(dense: Buffer): Buffer | undefined {
  if (changesMoreThan(dense, MAX_SPARSE_BYTES - HEADER_BYTES)) return undefined;
  const encoder = new Encoder(HEADER_BYTES);
  forEachRun(dense, (value, length) => encoder.add(value, length));
  encoder.flush();
  if (!encoder.fits) return undefined;
  const sparse = allocate(encoder.end);
  copyRange(sparse, HEADER_BYTES, OPCODES, HEADER_BYTES, encoder.end);
  return sparse;
}

/** An opcode's offset, and the first register that it covers. */
interface Cursor {
  readonly at: number;
  readonly first: number;
}

/**
 * For the search, all facts of an opcode in one lookup: its length (0 if it is wide), its value, and the value of which
 * it could have covered more registers (-1 if it is full).
 */
const FACTS = Int32Array.from(VALUES, (value, byte) => {
  const length = isWide(byte) ? 0 : (LENGTHS[byte] as number);
  return length | (value << 8) | ((value > 0 && length === MAX_VALUE_RUN ? -1 : value) << 16);
});

/** The opcode before the one with this register, or else the first. Undefined unless all are valid and canonical. */
function seekBefore(sparse: Buffer, index: number): Cursor | undefined {
  const sizeBytes = sparse.length;
  let foundAt = HEADER_BYTES | 0;
  let end = 0;
  let first = 0;
  for (let at = foundAt, openValue = -1; at < sizeBytes; at++) {
    const start = at;
    const facts = FACTS[sparse[at] as number] as number;
    let length = facts & 0xff;
    if (length === 0) {
      length = lengthAt(sparse, at++);
      if (at === sizeBytes || length <= MAX_SHORT_ZEROS) return undefined;
    }
    if (((facts >> 8) & 0xff) === openValue) return undefined;
    openValue = facts >> 16;
    if (end + length <= index) {
      foundAt = start;
      first = end;
    }
    end = (end + length) | 0;
  }
  return end === REGISTERS ? { at: foundAt, first } : undefined;
}

/**
 * Returns `sparse` itself if the register is not lower, or else a copy in which only the opcodes around it are new.
 * Undefined if that would not give what `toSparse` does, or might not.
 */
export function withRegister(sparse: Buffer, { index, value }: Register): Buffer | undefined {
  const start = sparse.length <= MAX_SPARSE_BYTES ? seekBefore(sparse, index) : undefined;
  if (!start) return undefined;
  const encoder = new Encoder(start.at);
  let { at, first } = start;
  // Go on to the end of the next register's run, which the raised one may join or leave.
  for (let old = 0; at < sparse.length && (first <= index + 1 || valueAt(sparse, at) === old);) {
    old = valueAt(sparse, at);
    const end = first + lengthAt(sparse, at);
    if (first <= index && index < end) {
      if (old >= value) return sparse;
      encoder.add(old, index - first);
      encoder.add(value, 1);
      first = index + 1;
    }
    encoder.add(old, end - first);
    first = end;
    at = nextAfter(sparse, at);
  }
  encoder.flush();
  const length = encoder.end + sparse.length - at;
  if (!encoder.fits || length > MAX_SPARSE_BYTES) return undefined;
  const changed = allocate(length);
  copyRange(changed, 0, sparse, 0, start.at);
  copyRange(changed, start.at, OPCODES, start.at, encoder.end);
  copyRange(changed, encoder.end, sparse, at, sparse.length);
  return changed;
}
