/**
 * HalfSipHash-1-3 of a key (github.com/veorq/SipHash). Without the seed, nobody can choose keys that collide in a hash
 * table.
 */
import { getRandomValues } from "node:crypto";
import { getEnvironmentData, setEnvironmentData } from "node:worker_threads";

/** The threads that this one starts get the same seed, since hash tables are passed between them. */
const SEED_NAME = "kvstore key seed";
const SEED = (getEnvironmentData(SEED_NAME) ?? [...getRandomValues(new Int32Array(2))]) as [number, number];
setEnvironmentData(SEED_NAME, SEED);
const K0 = SEED[0] | 0;
const K1 = SEED[1] | 0;
const FINAL_ROUNDS = 3;

/** A signed 32-bit number, which differs from process to process. */
export function hashOf(key: Uint8Array): number {
  let v0 = K0;
  let v1 = K1;
  let v2 = K0 ^ 0x6c796765;
  let v3 = K1 ^ 0x74656462;
  const words = key.length >>> 2;
  for (let i = 0; i <= words + FINAL_ROUNDS; i++) {
    const word = i < words ? wordAt(key, 4 * i) : i === words ? lastWordOf(key) : 0;
    v3 ^= word;
    v0 = (v0 + v1) | 0;
    v1 = ((v1 << 5) | (v1 >>> 27)) ^ v0;
    v0 = (v0 << 16) | (v0 >>> 16);
    v2 = (v2 + v3) | 0;
    v3 = ((v3 << 8) | (v3 >>> 24)) ^ v2;
    v0 = (v0 + v3) | 0;
    v3 = ((v3 << 7) | (v3 >>> 25)) ^ v0;
    v2 = (v2 + v1) | 0;
    v1 = ((v1 << 13) | (v1 >>> 19)) ^ v2;
    v2 = (v2 << 16) | (v2 >>> 16);
    v0 ^= word;
    if (i === words) v2 ^= 0xff;
  }
  return v1 ^ v3;
}

const wordAt = (key: Uint8Array, at: number): number =>
  (key[at] as number) |
  ((key[at + 1] as number) << 8) |
  ((key[at + 2] as number) << 16) |
  ((key[at + 3] as number) << 24);

/** The bytes after the last whole word, and the length. */
function lastWordOf(key: Uint8Array): number {
  let word = key.length << 24;
  for (let at = key.length & ~3; at < key.length; at++) word |= (key[at] as number) << (8 * (at & 3));
  return word;
}
