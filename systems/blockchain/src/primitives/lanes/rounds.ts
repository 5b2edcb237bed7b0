/**
 * Writes the rounds of SHA-256 as WebAssembly instructions. They work on four messages at once, one in each lane of
 * 128-bit vectors. Words that are known when the code is written, such as the padding, are added up in advance.
 */
import { op } from "./assembler.ts";
import { ROUND_CONSTANTS, smallSigma0, smallSigma1 } from "./sha256.ts";

/** A message word: either known when the code is written, or in a local of the function. */
export type Word = { readonly constant: number } | { readonly local: number };

/** The index of the first vector local. Locals 0 to 2 are the function's two parameters and a loop counter. */
const FIRST_VECTOR = 3;
/** The locals: a to h, then the sixteen message words, then scratch. */
export const VARIABLES = FIRST_VECTOR;
export const MESSAGE = VARIABLES + 8;
const T1 = MESSAGE + 16;
const PREVIOUS_XOR = T1 + 1;
const CURRENT_XOR = T1 + 2;
/** The first local that the rounds do not use. */
export const UNUSED = CURRENT_XOR + 1;

/** The number of vector locals to declare if `local` is the first unused one. */
export const vectorsBefore = (local: number): number => local - FIRST_VECTOR;

const get = op.getLocal;
const set = op.setLocal;
export const splat = (value: number): number[] => op.lanes(value, value, value, value);

const rotated = (local: number, by: number): number[] => [
  ...[...get(local), ...op.i32(by), ...op.shiftRight],
  ...[...get(local), ...op.i32(32 - by), ...op.shiftLeft, ...op.or],
];
const xored = (...parts: readonly (readonly number[])[]): number[] =>
  parts.flatMap((part, i) => (i === 0 ? [...part] : [...part, ...op.xor]));
const shifted = (local: number, by: number): number[] => [...get(local), ...op.i32(by), ...op.shiftRight];

/** Adds up the parts and a constant. Leaves out a constant of 0. */
function sum(constant: number, parts: readonly (readonly number[])[]): number[] {
  const terms = constant === 0 && parts.length > 0 ? parts : [...parts, splat(constant)];
  return terms.flatMap((part, i) => (i === 0 ? [...part] : [...part, ...op.add]));
}

/** The terms of W[t] = W[t-16] + σ0(W[t-15]) + W[t-7] + σ1(W[t-2]), for a constant word and as code for a local. */
const scheduleTerms = [
  { wordsBack: 16, ofConstant: (x: number) => x, code: (local: number) => get(local) },
  {
    wordsBack: 15,
    ofConstant: smallSigma0,
    code: (local: number) => xored(rotated(local, 7), rotated(local, 18), shifted(local, 3)),
  },
  { wordsBack: 7, ofConstant: (x: number) => x, code: (local: number) => get(local) },
  {
    wordsBack: 2,
    ofConstant: smallSigma1,
    code: (local: number) => xored(rotated(local, 17), rotated(local, 19), shifted(local, 10)),
  },
] as const;

/** Writes the code for word t >= 16 of the message schedule. The word replaces word t - 16 in its local. */
function expand(words: Word[], t: number, code: number[]): Word {
  let constant = 0;
  const parts: number[][] = [];
  for (const { wordsBack, ofConstant, code: codeOf } of scheduleTerms) {
    const word = words[t - wordsBack]!;
    if ("constant" in word) constant = (constant + ofConstant(word.constant)) | 0;
    else parts.push(codeOf(word.local));
  }
  if (parts.length === 0) return { constant };
  const local = MESSAGE + (t % 16);
  push(code, sum(constant, parts), set(local));
  return { local };
}

export function push(code: number[], ...parts: readonly (readonly number[])[]): void {
  for (const part of parts) for (const byte of part) code.push(byte);
}

/**
 * Writes the code of rounds `from` to `to`. Instead of moving values between variables, it renames the variables.
 * Returns the locals that hold a to h afterwards.
 */
export function rounds(code: number[], message: readonly Word[], from: number, to: number): number[] {
  const words = [...message];
  let [a = 0, b = 0, c = 0, d = 0, e = 0, f = 0, g = 0, h = 0] = Array.from({ length: 8 }, (_, i) => VARIABLES + i);
  let [previousXor, currentXor] = [PREVIOUS_XOR, CURRENT_XOR];
  push(code, get(b), get(c), op.xor, set(previousXor));
  for (let t = from; t < to; t++) {
    const word = t < 16 ? words[t]! : expand(words, t, code);
    words[t] = word;
    const constant = (ROUND_CONSTANTS[t]! + ("constant" in word ? word.constant : 0)) | 0;
    const parts = [
      get(h),
      xored(rotated(e, 6), rotated(e, 11), rotated(e, 25)),
      [...get(f), ...get(g), ...get(e), ...op.select],
    ];
    if ("local" in word) parts.push(get(word.local));
    push(code, sum(constant, parts), set(T1));
    push(code, get(d), get(T1), op.add, set(d));
    // maj(a, b, c) = b ^ ((a ^ b) & (b ^ c)). Here b ^ c equals the previous round's a ^ b.
    push(code, get(a), get(b), op.xor, set(currentXor));
    push(code, get(currentXor), get(previousXor), op.and, get(b), op.xor);
    push(code, xored(rotated(a, 2), rotated(a, 13), rotated(a, 22)), op.add, get(T1), op.add, set(h));
    [a, b, c, d, e, f, g, h] = [h, a, b, c, d, e, f, g];
    [previousXor, currentXor] = [currentXor, previousXor];
  }
  return [a, b, c, d, e, f, g, h];
}

const constants = (values: readonly number[]): Word[] => values.map((constant) => ({ constant }));

/** The words after a message that ends with a whole word: a set bit, zeros, and the message's length in bits. */
export const padding = (count: number, messageBits: number): Word[] =>
  constants([0x8000_0000 | 0, ...new Array<number>(count - 2).fill(0), messageBits]);
