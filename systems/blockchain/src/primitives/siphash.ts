/**
 * SipHash-2-4. It calculates with 32-bit halves instead of bigints, because the whole mempool is hashed for each block,
 * at a microsecond per transaction.
 */

/** Four 64-bit words. Each has its low half first, then the high one. */
type State = Uint32Array;

function add(v: State, a: number, b: number): void {
  const low = (v[a] as number) + (v[b] as number);
  v[a + 1] = (v[a + 1] as number) + (v[b + 1] as number) + (low > 0xffffffff ? 1 : 0);
  v[a] = low;
}

/** Rotates a word by less than 32 bits, then XORs it with another word. */
function rotateXor(v: State, a: number, bits: number, b: number): void {
  const [low, high] = [v[a] as number, v[a + 1] as number];
  v[a] = ((low << bits) | (high >>> (32 - bits))) ^ (v[b] as number);
  v[a + 1] = ((high << bits) | (low >>> (32 - bits))) ^ (v[b + 1] as number);
}

/** Rotates a word by 32 bits. */
function swap(v: State, a: number): void {
  const low = v[a] as number;
  v[a] = v[a + 1] as number;
  v[a + 1] = low;
}

const [v0, v1, v2, v3] = [0, 2, 4, 6] as const;

function round(v: State): void {
  add(v, v0, v1);
  rotateXor(v, v1, 13, v0);
  swap(v, v0);
  add(v, v2, v3);
  rotateXor(v, v3, 16, v2);
  add(v, v0, v3);
  rotateXor(v, v3, 21, v0);
  add(v, v2, v1);
  rotateXor(v, v1, 17, v2);
  swap(v, v2);
}

function mix(v: State, low: number, high: number): void {
  v[v3] = (v[v3] as number) ^ low;
  v[v3 + 1] = (v[v3 + 1] as number) ^ high;
  round(v);
  round(v);
  v[v0] = (v[v0] as number) ^ low;
  v[v0 + 1] = (v[v0 + 1] as number) ^ high;
}

/** "somepseudorandomlygeneratedbytes", the initial state that the SipHash paper defines. */
const START = [0x70736575, 0x736f6d65, 0x6e646f6d, 0x646f7261, 0x6e657261, 0x6c796765, 0x79746573, 0x74656462] as const;
const WORD_BYTES = 8;

/** Mixes in the last word: the bytes that fill no whole word, and the message's length in the highest byte. */
function mixLast(v: State, bytes: Buffer, from: number): void {
  let [low, high] = [0, bytes.length << 24];
  for (let at = from; at < bytes.length; at++) {
    const offset = at - from;
    if (offset < 4) low |= (bytes[at] as number) << (8 * offset);
    else high |= (bytes[at] as number) << (8 * (offset - 4));
  }
  mix(v, low, high);
}

/** Returns a function that leaves the hash in the first word of the returned state. The key has 16 bytes. */
function hasher(key: Buffer): (bytes: Buffer) => State {
  const keys = [0, 4, 8, 12].map((at) => key.readUInt32LE(at));
  const start = START.map((word, i) => (word ^ (keys[i % 4] as number)) >>> 0);
  const v = new Uint32Array(8);
  return (bytes) => {
    v.set(start);
    const whole = bytes.length - (bytes.length % WORD_BYTES);
    for (let at = 0; at < whole; at += WORD_BYTES) mix(v, bytes.readUInt32LE(at), bytes.readUInt32LE(at + 4));
    mixLast(v, bytes, whole);
    v[v2] = (v[v2] as number) ^ 0xff;
    for (let i = 0; i < 4; i++) round(v);
    for (const half of [0, 1])
      v[half] =
        (v[v0 + half] as number) ^ (v[v1 + half] as number) ^ (v[v2 + half] as number) ^ (v[v3 + half] as number);
    return v;
  };
}

/** Returns a function that computes the low 48 bits of the hash. The key has 16 bytes. */
export function siphash48(key: Buffer): (bytes: Buffer) => number {
  const hash = hasher(key);
  return (bytes) => {
    const [low, high] = hash(bytes) as unknown as readonly [number, number];
    return low + (high & 0xffff) * 0x100000000;
  };
}

/** Returns a function that computes the whole hash. The key has 16 bytes. */
export function siphash64(key: Buffer): (bytes: Buffer) => bigint {
  const hash = hasher(key);
  return (bytes) => {
    const v = hash(bytes);
    return (BigInt(v[1] as number) << 32n) | BigInt(v[0] as number);
  };
}
