/**
 * SipHash-2-4. It calculates with 32-bit halves instead of bigints, because the whole mempool is hashed for each block,
 * at a microsecond per transaction.
 */

/** Four 64-bit words. Each has its low half first, then the high one. */
type State = Uint32Array;

/** Adds one 64-bit word to another. */
function add(state: State, target: number, source: number): void {
  const low = (state[target] as number) + (state[source] as number);
  state[target + 1] = (state[target + 1] as number) + (state[source + 1] as number) + (low > 0xffffffff ? 1 : 0);
  state[target] = low;
}

/** Rotates a word by less than 32 bits, then XORs it with another word. */
function rotateXor(state: State, target: number, bits: number, source: number): void {
  const [low, high] = [state[target] as number, state[target + 1] as number];
  state[target] = ((low << bits) | (high >>> (32 - bits))) ^ (state[source] as number);
  state[target + 1] = ((high << bits) | (low >>> (32 - bits))) ^ (state[source + 1] as number);
}

/** Rotates a word by 32 bits. */
function swapHalves(state: State, word: number): void {
  const low = state[word] as number;
  state[word] = state[word + 1] as number;
  state[word + 1] = low;
}

/** The indexes in `State` of the paper's four words. */
const [v0, v1, v2, v3] = [0, 2, 4, 6] as const;

function round(state: State): void {
  add(state, v0, v1);
  rotateXor(state, v1, 13, v0);
  swapHalves(state, v0);
  add(state, v2, v3);
  rotateXor(state, v3, 16, v2);
  add(state, v0, v3);
  rotateXor(state, v3, 21, v0);
  add(state, v2, v1);
  rotateXor(state, v1, 17, v2);
  swapHalves(state, v2);
}

function mix(state: State, low: number, high: number): void {
  state[v3] = (state[v3] as number) ^ low;
  state[v3 + 1] = (state[v3 + 1] as number) ^ high;
  round(state);
  round(state);
  state[v0] = (state[v0] as number) ^ low;
  state[v0 + 1] = (state[v0 + 1] as number) ^ high;
}

/** "somepseudorandomlygeneratedbytes", the initial state that the SipHash paper defines. */
const INITIAL_STATE = [
  0x70736575, 0x736f6d65, 0x6e646f6d, 0x646f7261, 0x6e657261, 0x6c796765, 0x79746573, 0x74656462,
] as const;
const WORD_BYTES = 8;

/** Mixes in the last word: the bytes that fill no whole word, and the message's length in the highest byte. */
function mixLast(state: State, bytes: Buffer, from: number): void {
  let [low, high] = [0, bytes.length << 24];
  for (let at = from; at < bytes.length; at++) {
    const offset = at - from;
    if (offset < 4) low |= (bytes[at] as number) << (8 * offset);
    else high |= (bytes[at] as number) << (8 * (offset - 4));
  }
  mix(state, low, high);
}

/** Returns a function that leaves the hash in the first word of the returned state. The key has 16 bytes. */
function hasher(key: Buffer): (bytes: Buffer) => State {
  const keys = [0, 4, 8, 12].map((at) => key.readUInt32LE(at));
  const start = INITIAL_STATE.map((word, i) => (word ^ (keys[i % 4] as number)) >>> 0);
  const state = new Uint32Array(8);
  return (bytes) => {
    state.set(start);
    const whole = bytes.length - (bytes.length % WORD_BYTES);
    for (let at = 0; at < whole; at += WORD_BYTES) mix(state, bytes.readUInt32LE(at), bytes.readUInt32LE(at + 4));
    mixLast(state, bytes, whole);
    state[v2] = (state[v2] as number) ^ 0xff;
    for (let i = 0; i < 4; i++) round(state);
    for (const half of [0, 1])
      state[half] =
        (state[v0 + half] as number) ^
        (state[v1 + half] as number) ^
        (state[v2 + half] as number) ^
        (state[v3 + half] as number);
    return state;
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
    const state = hash(bytes);
    return (BigInt(state[1] as number) << 32n) | BigInt(state[0] as number);
  };
}
