/**
 * Redis' patterns: `*`, `?`, `[a-z]`, `[^a]`, and `\` before a literal character.
 *
 * All possible matches are followed at the same time, with one bit for each step of the pattern: bit i is set when the
 * text so far matches the first i steps. The cost is the length of the text times one word for every 32 steps, whatever
 * the pattern is. So a pattern like `a*a*a*a*b` cannot block the server.
 */
import { MAX_KEY_BYTES } from "../store/keyspace.ts";
import { chargeSteps } from "../store/meter.ts";

export interface Glob {
  /** The literal text with which every match begins. */
  readonly prefix: string;
  matches(text: string): boolean;
}

const CHARACTERS = 256;
const WORDS_PER_STEP = 128;
const STAR = "star";
/** A star, or the characters that the step accepts. */
type Step = typeof STAR | Uint8Array;

/**
 * Pattern and texts are Latin-1 strings of bytes. Texts are keys or shorter, so a pattern that needs a longer text
 * matches nothing.
 */
export function compileGlob(pattern: string): Glob {
  const prefix = /^[^*?[\\]*/.exec(pattern.slice(0, MAX_KEY_BYTES + 1))?.[0] ?? "";
  const steps = stepsOf(pattern);
  return { prefix, matches: steps ? matcher(steps) : () => false };
}

function stepsOf(pattern: string): Step[] | undefined {
  const steps: Step[] = [];
  let length = 0;
  for (let at = 0; at < pattern.length; at++) {
    const character = pattern[at];
    if (character === "*") {
      if (steps.at(-1) !== STAR) steps.push(STAR);
      continue;
    }
    if (++length > MAX_KEY_BYTES) return undefined;
    const taken = new Uint8Array(CHARACTERS);
    if (character === "?") taken.fill(1);
    else if (character === "[") at = readClass(pattern, at + 1, taken);
    else {
      if (character === "\\" && at + 1 < pattern.length) at++;
      taken[pattern.charCodeAt(at)] = 1;
    }
    steps.push(taken);
  }
  return steps;
}

/**
 * Marks the characters that the class accepts, and returns where the class ends. As in Redis, a range may end in `]`,
 * and an unclosed class ends with the pattern.
 */
function readClass(pattern: string, start: number, taken: Uint8Array): number {
  const isNegated = pattern[start] === "^";
  let at = isNegated ? start + 1 : start;
  for (; at < pattern.length && pattern[at] !== "]"; at++) {
    if (pattern[at] === "\\" && at + 1 < pattern.length) taken[pattern.charCodeAt(++at)] = 1;
    else if (pattern[at + 1] === "-" && at + 2 < pattern.length) {
      const [a, b] = [pattern.charCodeAt(at), pattern.charCodeAt(at + 2)];
      taken.fill(1, Math.min(a, b), Math.max(a, b) + 1);
      at += 2;
    } else taken[pattern.charCodeAt(at)] = 1;
  }
  if (isNegated) for (let i = 0; i < CHARACTERS; i++) taken[i] = taken[i] ? 0 : 1;
  return at;
}

function matcher(steps: readonly Step[]): (text: string) => boolean {
  const last = steps.filter((step) => step !== STAR).length;
  const words = (last >>> 5) + 1;
  /** For each character, the bits that may be set after it. */
  const reached = new Uint32Array(CHARACTERS * words);
  /** Bits that stay set after any character, because a star follows. */
  const stays = new Uint32Array(words);
  let bit = 0;
  for (const step of steps) {
    if (step === STAR) set(stays, 0, bit);
    else {
      bit++;
      for (let i = 0; i < CHARACTERS; i++) if (step[i]) set(reached, i * words, bit);
    }
  }
  const state = new Uint32Array(words);
  return (text) => {
    chargeSteps((text.length * words) / WORDS_PER_STEP);
    state.fill(0);
    state[0] = 1;
    for (let at = 0; at < text.length; at++)
      if (!advance(state, reached, text.charCodeAt(at) * words, stays)) return false;
    return (((state[last >>> 5] as number) >>> (last & 31)) & 1) === 1;
  };
}

function set(bits: Uint32Array, from: number, bit: number): void {
  const at = from + (bit >>> 5);
  bits[at] = (bits[at] as number) | (1 << (bit & 31));
}

/** Processes one character. Returns whether a match is still possible. */
function advance(state: Uint32Array, reached: Uint32Array, from: number, stays: Uint32Array): boolean {
  let carry = 0;
  let any = 0;
  for (let word = 0; word < state.length; word++) {
    const before = state[word] as number;
    const next = (((before << 1) | carry) & (reached[from + word] as number)) | (before & (stays[word] as number));
    carry = before >>> 31;
    state[word] = next;
    any |= next;
  }
  return any !== 0;
}
