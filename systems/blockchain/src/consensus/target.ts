/** Proof-of-work targets, their compact form (nBits), and the work that they require. */

const BITS256 = 1n << 256n;

/**
 * The target for a compact form. Undefined if it is zero, negative or over 256 bits: no proof of work can meet such a
 * target.
 */
export function targetOf(bits: number): bigint | undefined {
  const exponent = bits >>> 24;
  const mantissa = BigInt(bits & 0x7fffff);
  if (bits & 0x800000) return undefined;
  const target = exponent <= 3 ? mantissa >> BigInt(8 * (3 - exponent)) : mantissa << BigInt(8 * (exponent - 3));
  return target === 0n || target >= BITS256 ? undefined : target;
}

/** The compact form of a target: its length in bytes and its highest 23 bits. Lower bits are lost. */
export function bitsOf(target: bigint): number {
  let size = Math.ceil(target.toString(16).length / 2);
  let mantissa = Number(size <= 3 ? target << BigInt(8 * (3 - size)) : target >> BigInt(8 * (size - 3)));
  if (mantissa & 0x800000) {
    // The highest bit of the mantissa is its sign, so it must stay 0.
    mantissa >>>= 8;
    size += 1;
  }
  return ((size << 24) | mantissa) >>> 0;
}

/** The average number of hashes needed to meet a target; 0 if it cannot be met. */
export function workOf(bits: number): bigint {
  const target = targetOf(bits);
  return target === undefined ? 0n : BITS256 / (target + 1n);
}

/**
 * How many times harder this is than the easiest target of Bitcoin's main network. This is `difficulty` in JSON-RPC,
 * with the same digits.
 */
export const difficultyOf = (bits: number): number => (0xffff / (bits & 0xffffff)) * 2 ** (8 * (29 - (bits >>> 24)));

/** A hash in internal byte order as a number. */
export const hashNumber = (hash: Buffer): bigint => BigInt(`0x${Buffer.from(hash).reverse().toString("hex")}`);

/** Whether a block's hash meets the target that its header claims. That target must be no easier than `limitBits`. */
export function meetsTarget(hash: Buffer, bits: number, limitBits: number): boolean {
  const target = targetOf(bits);
  return target !== undefined && target <= (targetOf(limitBits) as bigint) && hashNumber(hash) <= target;
}
