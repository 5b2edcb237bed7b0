/**
 * The inner loop of mining, written here as WebAssembly instructions. It computes SHA-256d of four headers at once, one
 * in each lane of a 128-bit vector. The headers differ only in their nonces.
 *
 * Besides the four lanes, this makes it fast:
 * - The first chunk of a header does not contain the nonce, so the caller passes the state after it (the midstate).
 * - Nor do the first three rounds of the second chunk depend on the nonce, so they are done beforehand too.
 * - Padding words are constants and are added up in advance.
 * - Of the second hash, only the word that decides about a hit is computed, which saves the last three rounds.
 *
 * A hit is a hash whose highest 32 bits are at most those of the target. The caller must check the rest.
 */
import { assemble, op } from "../../primitives/lanes/assembler.ts";
import {
  MESSAGE,
  padding,
  push,
  rounds,
  splat,
  UNUSED,
  VARIABLES,
  vectorsBefore,
} from "../../primitives/lanes/rounds.ts";
import { INITIAL_STATE } from "../../primitives/lanes/sha256.ts";

/** Where the caller writes the inputs, as byte offsets. All inputs are 32-bit little-endian words. */
export const LAYOUT = {
  /** The state after the header's first 64 bytes, 8 words. */
  midstate: 0,
  /** The working variables after three rounds of the second chunk, 8 words. */
  advanced: 32,
  /** The first three message words of the second chunk: the rest of the merkle root, time and bits. */
  words: 64,
  /** The target's highest 32 bits. */
  targetTop: 76,
} as const;

const NONCES_PER_STEP = 4;
/** Indexes of the WebAssembly function's locals. */
const PARAMETERS = { start: 0, count: 1 } as const;
const NONCE_OFFSET = 2;

const get = op.getLocal;
const set = op.setLocal;

/** The first hash: the header's last 16 bytes and the padding. Leaves its result in the first eight message words. */
function firstHash(code: number[]): void {
  for (let i = 0; i < 8; i++) push(code, op.splatFrom(LAYOUT.advanced + 4 * i), set(VARIABLES + i));
  for (let i = 0; i < 3; i++) push(code, op.splatFrom(LAYOUT.words + 4 * i), set(MESSAGE + i));
  push(code, get(PARAMETERS.start), get(NONCE_OFFSET), op.i32Add, op.splat, op.lanes(0, 1, 2, 3), op.add);
  push(code, op.byteOrder, op.swapBytes, set(MESSAGE + 3));
  const dataWords = [0, 1, 2, 3].map((i) => ({ local: MESSAGE + i }));
  const state = rounds(code, [...dataWords, ...padding(12, 640)], 3, 64);
  for (const [i, local] of state.entries()) {
    push(code, get(local), op.splatFrom(LAYOUT.midstate + 4 * i), op.add, set(MESSAGE + i));
  }
}

/** The second hash, up to the word with the highest 32 bits of the result. Leaves that word on the stack. */
function secondHash(code: number[]): void {
  for (const [i, word] of INITIAL_STATE.entries()) push(code, splat(word), set(VARIABLES + i));
  const dataWords = [0, 1, 2, 3, 4, 5, 6, 7].map((i) => ({ local: MESSAGE + i }));
  const state = rounds(code, [...dataWords, ...padding(8, 256)], 0, 61);
  // In the last three rounds, e would only move on to h. So its value is final now.
  push(code, get(state[4]!), splat(INITIAL_STATE[7]!), op.add, op.byteOrder, op.swapBytes);
}

/**
 * Writes `run(start, count)`, which tries `count` nonces from `start`. It tries four per step, so up to three more. It
 * returns the distance from `start` to the first group of four with a hit, or -1.
 */
export function kernelModule(): Uint8Array<ArrayBuffer> {
  const code: number[] = [];
  push(code, op.loop);
  firstHash(code);
  secondHash(code);
  push(
    code,
    op.splatFrom(LAYOUT.targetTop),
    op.lessOrEqualUnsigned,
    op.anyTrue,
    op.if,
    get(NONCE_OFFSET),
    op.return,
    op.end,
  );
  push(code, get(NONCE_OFFSET), op.i32(NONCES_PER_STEP), op.i32Add, set(NONCE_OFFSET));
  push(code, get(NONCE_OFFSET), get(PARAMETERS.count), op.i32LessUnsigned, op.branchIf(0), op.end, op.i32(-1));
  return assemble(code, { i32: 1, v128: vectorsBefore(UNUSED) });
}
