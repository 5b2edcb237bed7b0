/** The bloom filter of logs in receipts and headers (`logsBloom`). */
import { keccak256 } from "../crypto/keccak.ts";
import type { Bytes, Log } from "../types.ts";

const BLOOM_SIZE = 256;

/** Returns the three bits that an address or topic sets. Each position is 11 bits from two bytes of its hash. */
function bitsOf(value: Bytes): readonly { readonly index: number; readonly mask: number }[] {
  const hash = keccak256(value);
  return [0, 2, 4].map((at) => {
    const bit = (((hash[at] as number) << 8) | (hash[at + 1] as number)) & 2047;
    return { index: BLOOM_SIZE - 1 - (bit >> 3), mask: 1 << (bit & 7) };
  });
}

/** Shared by all transactions without logs, which are the majority. */
const emptyBloom: Bytes = new Uint8Array(BLOOM_SIZE);

/** Returns the 256-byte bloom filter of the logs. Callers must not modify it. */
export function bloomOf(logs: readonly Log[]): Bytes {
  if (logs.length === 0) return emptyBloom;
  const bloom = new Uint8Array(BLOOM_SIZE);
  for (const { address, topics } of logs)
    for (const value of [address, ...topics])
      for (const { index, mask } of bitsOf(value)) bloom[index] = (bloom[index] as number) | mask;
  return bloom;
}

export function joinBlooms(blooms: readonly Bytes[]): Bytes {
  const joined = new Uint8Array(BLOOM_SIZE);
  for (const bloom of blooms) {
    if (bloom === emptyBloom) continue;
    for (let index = 0; index < BLOOM_SIZE; index++)
      joined[index] = (joined[index] as number) | (bloom[index] as number);
  }
  return joined;
}

/** False means that the logs have no such address or topic. True means that they may have it. */
export const mayContain = (bloom: Bytes, value: Bytes): boolean =>
  bitsOf(value).every(({ index, mask }) => ((bloom[index] as number) & mask) !== 0);
