/**
 * A HyperLogLog's dense form: after the header, 6 bits for each register, the lowest bits first. The loops take a
 * "group" of three bytes, and work on its four registers at once.
 */
import { assemble, type Kernel } from "../encoding/kernel.ts";

export const INDEX_BITS = 14;
export const REGISTERS = 1 << INDEX_BITS;
export const VALUE_BITS = 64 - INDEX_BITS;
export const HEADER_BYTES = 16;
export const DENSE_BYTES = HEADER_BYTES + (REGISTERS * 6) / 8;

/** The highest bit of each register in a group, and all the others. */
const HIGH_BITS = 0x820820;
const LOW_BITS = 0x7df7df;

const wordsOf = ({ buffer, byteOffset, length }: Buffer): DataView => new DataView(buffer, byteOffset, length);

/** Reads the byte before it too, which always exists. */
const groupAt = (words: DataView, at: number): number => words.getInt32(at - 1, true) >>> 8;

/** The second of the two bytes that contain the register. */
const lastByteOf = (index: number): number => HEADER_BYTES + ((6 * index + 5) >> 3);
const shiftOf = (index: number): number => 3 + ((6 * index + 5) & 7);

export function registerAt(dense: Buffer, index: number): number {
  const at = lastByteOf(index);
  return (((dense[at - 1] as number) | ((dense[at] as number) << 8)) >> shiftOf(index)) & 63;
}

/** Returns whether the register was lower. */
export function raiseRegister(dense: Buffer, index: number, value: number): boolean {
  const old = registerAt(dense, index);
  if (old >= value) return false;
  const at = lastByteOf(index);
  const flipped = (old ^ value) << shiftOf(index);
  dense[at - 1] = (dense[at - 1] as number) ^ flipped;
  dense[at] = (dense[at] as number) ^ (flipped >> 8);
  return true;
}

const [SOURCE_AT, RESULT_AT] = [20_000, 40_000];

/**
 * The maxima of eight registers at a time. Subtracting their low bits sets the high bit where `$a` is at least `$b`.
 * That decides, unless the high bits differ. The flags are then widened to masks, which select from `$a` or `$b`.
 */
const MERGE = `
  loop
    local.get $at  i64.load offset=0  local.tee $a
    local.get $at  i64.load offset=${SOURCE_AT}  local.tee $b
    i64.xor  local.set $differing

    local.get $a  i64.const 0x820820820820  i64.or
    local.get $b  i64.const 0x7df7df7df7df  i64.and
    i64.sub  local.tee $flags
    local.get $a  i64.xor  local.get $differing  i64.and  local.get $flags  i64.xor
    i64.const 0x820820820820  i64.and  local.set $flags

    local.get $at
    local.get $flags  i64.const 1  i64.shl  local.get $flags  i64.const 5  i64.shr_u  i64.sub
    local.get $differing  i64.and  local.get $b  i64.xor
    i64.store offset=${RESULT_AT}

    local.get $at  i32.const 6  i32.add  local.tee $at  i32.const ${DENSE_BYTES}  i32.ne  br_if 0
  end
  local.get $at`;

let kernel: Kernel | undefined;

/** Raises each register of `target` to that of `source`. */
export function mergeDense(target: Buffer, source: Buffer): void {
  kernel ??= assemble({ $at: "i32", $a: "i64", $b: "i64", $differing: "i64", $flags: "i64" }, MERGE);
  kernel.memory.set(target);
  kernel.memory.set(source, SOURCE_AT);
  kernel.run(HEADER_BYTES);
  kernel.memory.copy(target, HEADER_BYTES, RESULT_AT + HEADER_BYTES, RESULT_AT + DENSE_BYTES);
}

/** Counts of two neighbouring registers, by their 12 bits. That halves the additions. */
const PAIR_COUNTS = new Int32Array(64 * 64);

/** Adds to `counts` how many registers have each value. */
export function countDense(dense: Buffer, counts: Int32Array): void {
  const words = wordsOf(dense);
  let usedBits = 0;
  let emptyGroups = 0;
  for (let at = HEADER_BYTES; at < DENSE_BYTES; at += 3) {
    const group = groupAt(words, at);
    if (group === 0) emptyGroups++;
    else {
      usedBits |= group;
      (PAIR_COUNTS[group & 0xfff] as number)++;
      (PAIR_COUNTS[group >> 12] as number)++;
    }
  }
  (counts[0] as number) += 4 * emptyGroups;
  for (let pair = (usedBits | (usedBits >> 12)) & 0xfff; pair >= 0; pair--) {
    const count = PAIR_COUNTS[pair] as number;
    if (count === 0) continue;
    (counts[pair & 63] as number) += count;
    (counts[pair >> 6] as number) += count;
    PAIR_COUNTS[pair] = 0;
  }
}

/** Whether more than `limit` registers differ from the one before. */
export function changesMoreThan(dense: Buffer, limit: number): boolean {
  const words = wordsOf(dense);
  let changes = 0;
  let previous = registerAt(dense, 0);
  for (let at = HEADER_BYTES; at < DENSE_BYTES && changes <= limit; at += 3) {
    const group = groupAt(words, at);
    const differing = group ^ ((group << 6) | previous);
    const flags = ((differing | ((differing & LOW_BITS) + LOW_BITS)) & HIGH_BITS) >> 5;
    // The product has the sum of the four flags in its fourth register.
    changes += (Math.imul(flags, HIGH_BITS >> 5) >> 18) & 63;
    previous = group >> 18;
  }
  return changes > limit;
}

/** Calls `onRun` for each stretch of equal registers. */
export function forEachRun(dense: Buffer, onRun: (value: number, length: number) => void): void {
  const words = wordsOf(dense);
  let value = registerAt(dense, 0);
  let length = 0;
  for (let at = HEADER_BYTES; at < DENSE_BYTES; at += 3) {
    const group = groupAt(words, at);
    if ((group | value) === 0) length += 4;
    else
      for (let shift = 0; shift < 24; shift += 6, length++) {
        if (((group >> shift) & 63) === value) continue;
        onRun(value, length);
        value = (group >> shift) & 63;
        length = 0;
      }
  }
  onRun(value, length);
}
