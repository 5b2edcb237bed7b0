/**
 * Golomb-coded sets (BIP 158): a set of byte strings in about 22 bits each. A lookup has no false negatives, and a
 * false positive rate of 1 in 784,931.
 *
 * Each member is hashed to a number below `count * 784,931`. The sorted numbers are stored as differences, which are
 * small on average: the quotient by 2^19 in unary, then the remainder in 19 bits.
 */
import { ByteReader, ByteWriter, compactSizeLength } from "../primitives/bytes.ts";
import { siphash64 } from "../primitives/siphash.ts";
import { eachSteps, runToEnd, type Steps } from "../time-slices.ts";

const REMAINDER_BITS = 19;
const DIVISOR = 2 ** REMAINDER_BITS;
const RANGE_PER_MEMBER = 784_931;

/** The numbers of the members in ascending order. `count` is the size of the whole set. */
function* numbersOf(members: readonly Buffer[], key: Buffer, count: number): Steps<Float64Array> {
  const hash = siphash64(key);
  const range = BigInt(count) * BigInt(RANGE_PER_MEMBER);
  const numbers = new Float64Array(members.length);
  yield* eachSteps(members, (member, i) => {
    // The product's upper half is the hash scaled to the range, without a division.
    numbers[i] = Number((hash(member) * range) >> 64n);
  });
  return numbers.sort();
}

/** The members must differ from each other. The key has 16 bytes. */
export function* encodeSet(members: readonly Buffer[], key: Buffer): Steps<Buffer> {
  const numbers = yield* numbersOf(members, key, members.length);
  const differences = numbers.map((number, i) => number - (numbers[i - 1] ?? 0));
  const totalBits = differences.reduce(
    (sum, difference) => sum + Math.floor(difference / DIVISOR) + 1 + REMAINDER_BITS,
    0,
  );
  const writer = new ByteWriter(compactSizeLength(members.length) + Math.ceil(totalBits / 8));
  writer.compactSize(members.length);
  let pendingBits = 0;
  let pendingCount = 0;
  const writeBits = (value: number, size: number): void => {
    pendingBits = (pendingBits << size) | value;
    for (pendingCount += size; pendingCount >= 8; pendingCount -= 8)
      writer.u8((pendingBits >>> (pendingCount - 8)) & 0xff);
  };
  yield* eachSteps(differences, (difference) => {
    for (let ones = Math.floor(difference / DIVISOR); ones > 0; ones--) writeBits(1, 1);
    writeBits(0, 1);
    writeBits(difference % DIVISOR, REMAINDER_BITS);
  });
  if (pendingCount > 0) writeBits(0, 8 - pendingCount);
  return writer.take();
}

/** The numbers in an encoded set, in ascending order. */
function* decodeNumbers(reader: ByteReader, count: number): Generator<number> {
  let [byte, bitsLeft, number] = [0, 0, 0];
  const readBit = (): number => {
    if (bitsLeft === 0) [byte, bitsLeft] = [reader.u8(), 8];
    return (byte >>> --bitsLeft) & 1;
  };
  for (let i = 0; i < count; i++) {
    while (readBit() === 1) number += DIVISOR;
    let remainder = 0;
    for (let at = 0; at < REMAINDER_BITS; at++) remainder = (remainder << 1) | readBit();
    number += remainder;
    yield number;
  }
}

/** Whether the set probably has any of the candidates. Throws `malformed` if the set ends too early. */
export function hasAny(set: Buffer, key: Buffer, candidates: readonly Buffer[]): boolean {
  const reader = new ByteReader(set);
  const count = reader.compactSize();
  if (count === 0 || candidates.length === 0) return false;
  const wanted = runToEnd(numbersOf(candidates, key, count));
  let at = 0;
  for (const number of decodeNumbers(reader, count)) {
    while ((wanted[at] as number) < number) if (++at === wanted.length) return false;
    if (wanted[at] === number) return true;
  }
  return false;
}
