/** Finds an element's register by MurmurHash64A, as Redis does. It works on halves of 32 bits, since BigInts are slow. */
import { INDEX_BITS, REGISTERS, VALUE_BITS } from "./dense.ts";

const FACTOR_HIGH = 0xc6a4a793 | 0;
const FACTOR_LOW = 0x5bd1e995;
const SEED = 0xadc83b19 | 0;

class Word {
  high = 0;
  low = 0;

  set(high: number, low: number): this {
    this.high = high;
    this.low = low;
    return this;
  }

  xor(high: number, low: number): this {
    return this.set(this.high ^ high, this.low ^ low);
  }

  /** `word ^= word >> 47` */
  mix(): this {
    return this.xor(0, this.high >>> 15);
  }

  /** `word *= FACTOR`. The product of the low halves is inexact, but by far less than what the rounding removes. */
  multiply(): this {
    const low = Math.imul(this.low, FACTOR_LOW);
    const carry = (((this.low >>> 0) * FACTOR_LOW - (low >>> 0)) / 2 ** 32 + 0.5) | 0;
    return this.set((carry + Math.imul(this.low, FACTOR_HIGH) + Math.imul(this.high, FACTOR_LOW)) | 0, low);
  }
}

const HASH = new Word();
const BLOCK = new Word();

/** Little endian, with zeros beyond the end. */
function halfAt(bytes: Buffer, at: number): number {
  let half = 0;
  for (let i = Math.min(at + 4, bytes.length) - 1; i >= at; i--) half = (half << 8) | (bytes[i] as number);
  return half;
}

export interface Register {
  readonly index: number;
  readonly value: number;
}

export function registerOf(element: Buffer): Register {
  HASH.set(0, element.length).multiply().xor(0, SEED);
  for (let at = 0; at < element.length; at += 8) {
    BLOCK.set(halfAt(element, at + 4), halfAt(element, at));
    if (at + 8 <= element.length) BLOCK.multiply().mix().multiply();
    HASH.xor(BLOCK.high, BLOCK.low).multiply();
  }
  const { high, low } = HASH.mix().multiply().mix();
  const rest = low >>> INDEX_BITS;
  const zeros = rest !== 0 ? trailingZeros(rest) : high !== 0 ? 32 - INDEX_BITS + trailingZeros(high) : VALUE_BITS;
  return { index: low & (REGISTERS - 1), value: zeros + 1 };
}

const trailingZeros = (half: number): number => 31 - Math.clz32(half & -half);
