/** The bloom filter of logs in receipts and headers (`logsBloom`). */
import { keccakView } from "../crypto/keccak.ts";
import type { Bytes, Hash, Log } from "../types.ts";

const BLOOM_SIZE = 256;

/** An address or topic sets three bits. Each position is 11 bits from two bytes of its hash, at these offsets. */
const offsets = [0, 2, 4] as const;
const indexAt = (hash: Hash, at: number): number =>
  BLOOM_SIZE - 1 - ((((hash[at] as number) & 7) << 5) | ((hash[at + 1] as number) >> 3));
const maskAt = (hash: Hash, at: number): number => 1 << ((hash[at + 1] as number) & 7);

function add(bloom: Bytes, value: Bytes): void {
  const hash = keccakView(value);
  for (const at of offsets) bloom[indexAt(hash, at)]! |= maskAt(hash, at);
}

/** Shared by all transactions without logs, which are the majority. */
const emptyBloom: Bytes = new Uint8Array(BLOOM_SIZE);

/** Filters are cut from slabs, because a buffer for each takes longer to allocate and to collect than to fill. */
const SLAB_BYTES = 32 * BLOOM_SIZE;
let slab = new ArrayBuffer(0);
let slabUsed = 0;

function allocateBloom(): Bytes {
  if (slabUsed >= slab.byteLength) [slab, slabUsed] = [new ArrayBuffer(SLAB_BYTES), 0];
  slabUsed += BLOOM_SIZE;
  return new Uint8Array(slab, slabUsed - BLOOM_SIZE, BLOOM_SIZE);
}

/** Returns the 256-byte bloom filter of the logs. Callers must not modify it. */
export function bloomOf(logs: readonly Log[]): Bytes {
  if (logs.length === 0) return emptyBloom;
  const bloom = allocateBloom();
  for (const { address, topics } of logs) {
    add(bloom, address);
    for (const topic of topics) add(bloom, topic);
  }
  return bloom;
}

export function joinBlooms(blooms: readonly Bytes[]): Bytes {
  // Each filter is copied to where it can be read four bytes at a time.
  const [joined, words] = [new Int32Array(BLOOM_SIZE / 4), new Int32Array(BLOOM_SIZE / 4)];
  const bytes = new Uint8Array(words.buffer);
  for (const bloom of blooms) {
    if (bloom === emptyBloom) continue;
    bytes.set(bloom);
    for (let index = 0; index < joined.length; index++) joined[index]! |= words[index]!;
  }
  return new Uint8Array(joined.buffer);
}

/** False means that the logs have no such address or topic. True means that they may have it. */
export function mayContain(bloom: Bytes, value: Bytes): boolean {
  const hash = keccakView(value);
  return offsets.every((at) => ((bloom[indexAt(hash, at)] as number) & maskAt(hash, at)) !== 0);
}
