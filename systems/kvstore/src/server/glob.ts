/**
 * Redis' patterns: `*`, `?`, `[a-z]`, `[^a]`, and `\` before a literal character.
 *
 * Most patterns are literal text with at most one star, and are compared with the two ends of the text. The others run
 * as a bit-parallel NFA (Shift-And), with one bit for each token of the pattern: bit i is set when the text so far
 * matches the first i tokens. The cost is the length of the text times one word for every 32 tokens, whatever the
 * pattern is. So a pattern like `a*a*a*a*b` cannot block the server.
 *
 * The tables for a scan take a kilobyte or more, and users and subscribers may have very many patterns. So all patterns
 * share one set of tables, which is loaded with the pattern that was used last.
 */
import { fromLatin1, latin1 } from "../buffers.ts";
import { MAX_KEY_BYTES } from "../store/keyspace.ts";
import { chargeSteps } from "../store/meter.ts";

const CHARACTERS = 256;
const WORD_BITS = 32;
const MAX_WORDS = Math.ceil((MAX_KEY_BYTES + 1) / WORD_BITS);
/** How many characters are compared, or NFA words advanced, per step of the work meter (store/meter.ts). */
const WORDS_PER_STEP = 128;
const MATCH_STEPS = 0.1;

const SPECIAL = /[*?[\\]/;
const AT_MOST_ONE_STAR = /^[^*?[\\]*(?:\*[^*?[\\]*)?$/;

export class Glob {
  /** The literal text with which every match begins. */
  readonly prefix: string;
  /** The cost of a match in passes over the text: one per 32 characters after the prefix, or 0 without the NFA. */
  readonly scans: number;
  readonly #rest: string;

  constructor(pattern: string) {
    const isLong = pattern.length > MAX_KEY_BYTES;
    // A copy, since a slice would keep the whole pattern in memory.
    const head = isLong ? latin1(fromLatin1(pattern.slice(0, MAX_KEY_BYTES + 1))) : pattern;
    const end = head.search(SPECIAL);
    this.prefix = end < 0 ? head : head.slice(0, end);
    this.#rest = pattern.slice(this.prefix.length);
    this.scans = !isLong && AT_MOST_ONE_STAR.test(this.#rest) ? 0 : Math.ceil(this.#rest.length / WORD_BITS);
  }

  matches(text: string): boolean {
    const { prefix } = this;
    const rest = this.#rest;
    chargeSteps(MATCH_STEPS + (prefix.length + (this.scans > 0 ? 0 : rest.length)) / WORDS_PER_STEP);
    if (!text.startsWith(prefix)) return false;
    if (this.scans > 0) return SCANNER.matches(rest, text, prefix.length);
    if (rest === "") return text.length === prefix.length;
    // `rest` is a star and a literal suffix. The suffix must end the text, without overlapping the prefix.
    const offset = text.length - rest.length;
    if (offset + 1 < prefix.length) return false;
    for (let at = rest.length - 1; at > 0; at--) if (text.charCodeAt(offset + at) !== rest.charCodeAt(at)) return false;
    return true;
  }
}

/** Pattern and texts are Latin-1. A pattern that needs more than `MAX_KEY_BYTES` after its prefix matches nothing. */
export const compileGlob = (pattern: string): Glob => new Glob(pattern);

class Scanner {
  /** For each word and character, the bits that may be set after the character. */
  readonly #charMasks = new Int32Array(MAX_WORDS * CHARACTERS);
  /** The bits of `?` tokens, which may be set after any character. */
  readonly #anyMasks = new Int32Array(MAX_WORDS);
  /** Bits that stay set after any character, because a star follows. */
  readonly #starMasks = new Int32Array(MAX_WORDS);
  readonly #state = new Int32Array(MAX_WORDS);
  readonly #classMembers = new Uint8Array(CHARACTERS);
  #pattern: string | undefined;
  /** The bit of the last token: the accepting state. */
  #acceptBit = 0;

  /** Whether the text from `start` on matches. */
  matches(pattern: string, text: string, start: number): boolean {
    if (pattern !== this.#pattern) this.#load(pattern);
    const last = this.#acceptBit;
    if (last > MAX_KEY_BYTES || text.length - start < last) return false;
    const words = (last >>> 5) + 1;
    chargeSteps(((text.length - start) * words) / WORDS_PER_STEP);
    const lastWord = words === 1 ? this.#scanWord(text, start) : this.#scanWords(text, start, words);
    return ((lastWord >>> (last & 31)) & 1) === 1;
  }

  #load(pattern: string): void {
    chargeSteps(MATCH_STEPS + pattern.length / WORD_BITS);
    this.#clear(0);
    let bit = 0;
    let classes = 0;
    for (let at = 0; at < pattern.length; at++) {
      const character = pattern[at];
      if (character === "*") {
        setBit(this.#starMasks, bit >>> 5, bit);
        continue;
      }
      if (++bit > MAX_KEY_BYTES) break;
      const word = bit >>> 5;
      if ((bit & 31) === 0) this.#clear(word);
      if (character === "?") setBit(this.#anyMasks, word, bit);
      else if (character === "[") {
        at = readClass(pattern, at + 1, this.#classMembers);
        for (let i = 0; i < CHARACTERS; i++)
          if (this.#classMembers[i]) setBit(this.#charMasks, word * CHARACTERS + i, bit);
        classes++;
      } else {
        if (character === "\\" && at + 1 < pattern.length) at++;
        setBit(this.#charMasks, word * CHARACTERS + pattern.charCodeAt(at), bit);
      }
    }
    this.#pattern = pattern;
    this.#acceptBit = bit;
    chargeSteps(classes);
  }

  #clear(word: number): void {
    this.#charMasks.fill(0, word * CHARACTERS, (word + 1) * CHARACTERS);
    this.#anyMasks[word] = 0;
    this.#starMasks[word] = 0;
  }

  /** Like `#scanWords` for one word, which then stays in a register. */
  #scanWord(text: string, start: number): number {
    const charMasks = this.#charMasks;
    const anyMask = this.#anyMasks[0] as number;
    const starMask = this.#starMasks[0] as number;
    let state = 1;
    for (let at = start; at < text.length && state !== 0; at++)
      state = ((state << 1) & ((charMasks[text.charCodeAt(at)] as number) | anyMask)) | (state & starMask);
    return state;
  }

  /** Returns the last word of the state after the text. */
  #scanWords(text: string, start: number, words: number): number {
    const [charMasks, anyMasks, starMasks, state] = [this.#charMasks, this.#anyMasks, this.#starMasks, this.#state];
    state.fill(0, 1, words);
    state[0] = 1;
    for (let at = start, any = 1; at < text.length && any !== 0; at++) {
      const character = text.charCodeAt(at);
      let carry = 0;
      any = 0;
      for (let word = 0; word < words; word++) {
        const before = state[word] as number;
        const allowed = (charMasks[word * CHARACTERS + character] as number) | (anyMasks[word] as number);
        const next = (((before << 1) | carry) & allowed) | (before & (starMasks[word] as number));
        carry = before >>> 31;
        state[word] = next;
        any |= next;
      }
    }
    return state[words - 1] as number;
  }
}

const SCANNER = new Scanner();

function setBit(words: Int32Array, at: number, bit: number): void {
  words[at] = (words[at] as number) | (1 << (bit & 31));
}

/**
 * Marks the characters that the class accepts, and returns where the class ends. As in Redis, a range may end in `]`,
 * and an unclosed class ends with the pattern.
 */
function readClass(pattern: string, start: number, members: Uint8Array): number {
  const isNegated = pattern[start] === "^";
  const listedValue = isNegated ? 0 : 1;
  members.fill(1 - listedValue);
  let at = isNegated ? start + 1 : start;
  for (; at < pattern.length && pattern[at] !== "]"; at++) {
    if (pattern[at] === "\\" && at + 1 < pattern.length) members[pattern.charCodeAt(++at)] = listedValue;
    else if (pattern[at + 1] === "-" && at + 2 < pattern.length) {
      const [a, b] = [pattern.charCodeAt(at), pattern.charCodeAt(at + 2)];
      members.fill(listedValue, Math.min(a, b), Math.max(a, b) + 1);
      at += 2;
    } else members[pattern.charCodeAt(at)] = listedValue;
  }
  return at;
}
