/**
 * A HyperLogLog's dense form: after the header, 6 bits for each register, the lowest bits first. The loops take a
 * "group" of three bytes, and work on its four registers at once.
 */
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

/** Raises each register of `target` to that of `source`. */
export function mergeDense(target: Buffer, source: Buffer): void {
  const ours = wordsOf(target);
  const theirs = wordsOf(source);
  for (let at = HEADER_BYTES; at < DENSE_BYTES; at += 12) {
    const a = maxOfGroups(groupAt(ours, at), groupAt(theirs, at));
    const b = maxOfGroups(groupAt(ours, at + 3), groupAt(theirs, at + 3));
    const c = maxOfGroups(groupAt(ours, at + 6), groupAt(theirs, at + 6));
    const d = maxOfGroups(groupAt(ours, at + 9), groupAt(theirs, at + 9));
    ours.setInt32(at, a | (b << 24), true);
    ours.setInt32(at + 4, (b >> 8) | (c << 16), true);
    ours.setInt32(at + 8, (c >> 16) | (d << 8), true);
  }
}

/** The subtraction compares the low bits of each register. That decides, unless their highest bits differ. */
const maxOfGroups = (a: number, b: number): number => {
  const differing = a ^ b;
  const isAtLeast = ((a & differing) | (~differing & ((a | HIGH_BITS) - (b & LOW_BITS)))) & HIGH_BITS;
  return b ^ (differing & ((isAtLeast << 1) - (isAtLeast >> 5)));
};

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
