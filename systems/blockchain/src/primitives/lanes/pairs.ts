/**
 * Hashes a whole level of a merkle tree at once: SHA-256d of four pairs of hashes in the lanes of 128-bit vectors. For
 * each pair, node:crypto takes five times as long, since most of its time goes to the overhead of the native call.
 */
import { assemble, load, op } from "./assembler.ts";
import { MESSAGE, padding, push, rounds, splat, UNUSED, VARIABLES, vectorsBefore, type Word } from "./rounds.ts";
import { INITIAL_STATE } from "./sha256.ts";

const HASH_BYTES = 32;
const LANES = [0, 1, 2, 3];
const PAGES = 9;
/** More hashes than any valid block has transactions. */
export const MAX_HASHES = Math.floor((PAGES * 65_536) / HASH_BYTES / 8) * 8;

/** Indexes of the WebAssembly function's locals. */
const OUTPUT_END = 0;
const OUTPUT_OFFSET = 2;
const MIDSTATE = UNUSED;
const get = op.getLocal;
const set = op.setLocal;
const indexesFrom = (first: number, count: number): number[] => Array.from({ length: count }, (_, i) => first + i);
const locals = (first: number, count: number): Word[] => indexesFrom(first, count).map((local) => ({ local }));

/** A pair has 64 bytes, twice as many as its hash. So its offset is twice that of the result. */
const pairAddress = [...get(OUTPUT_OFFSET), ...get(OUTPUT_OFFSET), ...op.i32Add];

function loadPairs(code: number[]): void {
  for (const [i, word] of indexesFrom(MESSAGE, 16).entries()) {
    push(code, pairAddress, op.splatAt(4 * i), set(word));
    for (const lane of LANES.slice(1))
      push(code, pairAddress, get(word), op.loadLane(2 * HASH_BYTES * lane + 4 * i, lane), set(word));
    push(code, get(word), op.byteOrder, op.swapBytes, set(word));
  }
}

function storeHashes(code: number[], state: readonly number[]): void {
  for (const [i, word] of state.entries()) {
    push(code, get(word), splat(INITIAL_STATE[i]!), op.add, op.byteOrder, op.swapBytes, set(word));
    for (const lane of LANES) push(code, get(OUTPUT_OFFSET), get(word), op.storeLane(HASH_BYTES * lane + 4 * i, lane));
  }
}

const loadInitialState = (code: number[]): void => {
  for (const [i, word] of INITIAL_STATE.entries()) push(code, splat(word), set(VARIABLES + i));
};

/** Writes `run(end)`, which replaces the pairs in memory by their hashes, until these take `end` bytes. */
function pairsModule(): Uint8Array {
  const code: number[] = [];
  push(code, op.loop);
  // Three compressions: of the pair itself (one whole chunk), of its padding, and of the resulting hash.
  loadPairs(code);
  loadInitialState(code);
  for (const [i, word] of rounds(code, locals(MESSAGE, 16), 0, 64).entries())
    push(code, get(word), splat(INITIAL_STATE[i]!), op.add, set(MIDSTATE + i));
  for (let i = 0; i < 8; i++) push(code, get(MIDSTATE + i), set(VARIABLES + i));
  for (const [i, word] of rounds(code, padding(16, 512), 0, 64).entries())
    push(code, get(word), get(MIDSTATE + i), op.add, set(MESSAGE + i));
  loadInitialState(code);
  storeHashes(code, rounds(code, [...locals(MESSAGE, 8), ...padding(8, 256)], 0, 64));
  push(code, get(OUTPUT_OFFSET), op.i32(LANES.length * HASH_BYTES), op.i32Add, set(OUTPUT_OFFSET));
  push(code, get(OUTPUT_OFFSET), get(OUTPUT_END), op.i32LessUnsigned, op.branchIf(0), op.end, op.i32(0));
  return assemble(code, { i32: 1, v128: vectorsBefore(MIDSTATE + 8) }, PAGES);
}

export interface PairHasher {
  /** The caller writes the hashes of a level here, one after the other. At most `MAX_HASHES`. */
  readonly hashes: Buffer;
  /** Replaces the first `count` pairs by their hashes. What follows them is undefined. */
  hash(count: number): void;
}

function createHasher(): PairHasher | undefined {
  const program = load(pairsModule());
  return (
    program && {
      hashes: Buffer.from(program.memory.buffer),
      hash: (count) => void program.run(count * HASH_BYTES, 0),
    }
  );
}

let cached: { readonly hasher: PairHasher | undefined } | undefined;

/** Compiled when it is first needed. Undefined if this machine has no vector instructions. */
export function pairHasher(): PairHasher | undefined {
  cached ??= { hasher: createHasher() };
  return cached.hasher;
}
