/**
 * A backtracking matcher for Lua's patterns (Lua 5.1 manual, 5.4.1). They resemble regular expressions without
 * alternatives and repeated groups, but have balanced pairs (`%b`) and frontiers (`%f`). Throughout, `s` is an index
 * into the text, `p` an index into the pattern, and an "item" is a pattern for one character, such as `%d` or `[a-z]`.
 */
import type { Machine } from "./machine.ts";
import type { Value } from "./values.ts";

const MAX_CAPTURES = 32;
/** Special lengths of a capture: one that is still open, and one that captures a position. */
const OPEN = -1;
const POSITION = -2;
/** How deep the matcher may call itself. */
const MAX_DEPTH = 200;

/** The classes `%a`, `%d` and so on, by ASCII code. `c | 32` converts a letter to lower case. */
const CLASSES: Readonly<Record<string, (code: number) => boolean>> = {
  a: (c) => isBetween(c | 32, 97, 122),
  c: (c) => c < 32 || c === 127,
  d: (c) => isBetween(c, 48, 57),
  l: (c) => isBetween(c, 97, 122),
  p: (c) => isBetween(c, 33, 126) && !isBetween(c, 48, 57) && !isBetween(c | 32, 97, 122),
  s: (c) => c === 32 || isBetween(c, 9, 13),
  u: (c) => isBetween(c, 65, 90),
  w: (c) => isBetween(c, 48, 57) || isBetween(c | 32, 97, 122),
  x: (c) => isBetween(c, 48, 57) || isBetween(c | 32, 97, 102),
  z: (c) => c === 0,
};

const isBetween = (code: number, low: number, high: number): boolean => code >= low && code <= high;

function isInClass(code: number, letter: string): boolean {
  const test = CLASSES[letter.toLowerCase()];
  if (!test) return letter.charCodeAt(0) === code;
  return test(code) === (letter === letter.toLowerCase());
}

export interface Match {
  readonly start: number;
  readonly end: number;
  /** The whole match if the pattern has no captures. */
  readonly captures: readonly Value[];
  readonly hasCaptures: boolean;
}

/** Finds the first match at or after `from`. Positions count from 0. Throws Lua's errors for an invalid pattern. */
export function find(machine: Machine, text: string, pattern: string, from: number): Match | undefined {
  const isAnchored = pattern.startsWith("^");
  for (let start = from; start <= text.length; start++) {
    const matcher = new Matcher(machine, text, pattern);
    const end = matcher.match(start, isAnchored ? 1 : 0);
    if (end !== undefined)
      return { start, end, captures: matcher.captures(start, end), hasCaptures: matcher.hasCaptures };
    if (isAnchored) return undefined;
  }
  return undefined;
}

class Matcher {
  readonly #machine: Machine;
  readonly #text: string;
  readonly #pattern: string;
  readonly #captures: { start: number; length: number }[] = [];
  #depth = 0;

  constructor(machine: Machine, text: string, pattern: string) {
    this.#machine = machine;
    this.#text = text;
    this.#pattern = pattern;
  }

  get hasCaptures(): boolean {
    return this.#captures.length > 0;
  }

  captures(start: number, end: number): readonly Value[] {
    if (!this.hasCaptures) return [this.#text.slice(start, end)];
    return this.#captures.map(({ start: at, length }) => {
      if (length === OPEN) throw this.#machine.error("unfinished capture");
      return length === POSITION ? at + 1 : this.#text.substr(at, length);
    });
  }

  /** Matches the pattern from `p` on with the text at `s`. Returns the end of the match. */
  match(s: number, p: number): number | undefined {
    if (++this.#depth > MAX_DEPTH) throw this.#machine.error("pattern too complex");
    try {
      return this.#matchHere(s, p);
    } finally {
      this.#depth--;
    }
  }

  #matchHere(from: number, pattern: number): number | undefined {
    let [s, p] = [from, pattern];
    for (;;) {
      this.#machine.step();
      if (p >= this.#pattern.length) return s;
      const letter = this.#pattern[p] as string;
      const next = this.#pattern[p + 1];
      if (letter === "(")
        return next === ")" ? this.#openCapture(s, p + 2, POSITION) : this.#openCapture(s, p + 1, OPEN);
      if (letter === ")") return this.#closeCapture(s, p + 1);
      if (letter === "$" && next === undefined) return s === this.#text.length ? s : undefined;
      if (letter === "%" && next === "b") return this.#matchBalance(s, p);
      if (letter === "%" && next === "f") {
        const end = this.#itemEnd(p + 2);
        if (this.#pattern[p + 2] !== "[") throw this.#machine.error("missing '[' after '%f' in pattern");
        const isEdge = !this.#isInSet(this.#codeAt(s - 1), p + 2, end) && this.#isInSet(this.#codeAt(s), p + 2, end);
        if (!isEdge) return undefined;
        p = end;
        continue;
      }
      if (letter === "%" && next !== undefined && isBetween(next.charCodeAt(0), 48, 57)) {
        const end = this.#matchBackReference(s, Number(next));
        if (end === undefined) return undefined;
        [s, p] = [end, p + 2];
        continue;
      }
      const end = this.#itemEnd(p);
      const quantifier = this.#pattern[end];
      if (quantifier === "?") {
        const taken = this.#matchesItem(s, p, end) ? this.match(s + 1, end + 1) : undefined;
        if (taken !== undefined) return taken;
        p = end + 1;
      } else if (quantifier === "+")
        return this.#matchesItem(s, p, end) ? this.#repeatGreedy(s + 1, p, end) : undefined;
      else if (quantifier === "*") return this.#repeatGreedy(s, p, end);
      else if (quantifier === "-") return this.#repeatLazy(s, p, end);
      else if (this.#matchesItem(s, p, end)) [s, p] = [s + 1, end];
      else return undefined;
    }
  }

  #matchBalance(s: number, p: number): number | undefined {
    const [open, close] = [this.#pattern[p + 2], this.#pattern[p + 3]];
    if (open === undefined || close === undefined) throw this.#machine.error("unbalanced pattern");
    if (this.#text[s] !== open) return undefined;
    let depth = 1;
    for (let at = s + 1; at < this.#text.length; at++) {
      if (this.#text[at] === close) {
        if (--depth === 0) return this.match(at + 1, p + 4);
      } else if (this.#text[at] === open) depth++;
    }
    return undefined;
  }

  #repeatGreedy(s: number, p: number, end: number): number | undefined {
    let count = 0;
    while (this.#matchesItem(s + count, p, end)) count++;
    for (; count >= 0; count--) {
      const found = this.match(s + count, end + 1);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  #repeatLazy(s: number, p: number, end: number): number | undefined {
    for (let at = s; ; at++) {
      const found = this.match(at, end + 1);
      if (found !== undefined) return found;
      if (!this.#matchesItem(at, p, end)) return undefined;
    }
  }

  #openCapture(s: number, p: number, length: number): number | undefined {
    if (this.#captures.length >= MAX_CAPTURES) throw this.#machine.error("too many captures");
    this.#captures.push({ start: s, length });
    const end = this.match(s, p);
    if (end === undefined) this.#captures.pop();
    return end;
  }

  #closeCapture(s: number, p: number): number | undefined {
    const capture = this.#captures.findLast(({ length }) => length === OPEN);
    if (!capture) throw this.#machine.error("invalid pattern capture");
    capture.length = s - capture.start;
    const end = this.match(s, p);
    if (end === undefined) capture.length = OPEN;
    return end;
  }

  #matchBackReference(s: number, number: number): number | undefined {
    const capture = this.#captures[number - 1];
    if (!capture || capture.length === OPEN) throw this.#machine.error("invalid capture index");
    const text = this.#text.substr(capture.start, capture.length);
    return this.#text.startsWith(text, s) ? s + text.length : undefined;
  }

  /** The end of the single character or set that begins at `p`. */
  #itemEnd(p: number): number {
    const letter = this.#pattern[p];
    if (letter === "%") {
      if (p + 1 >= this.#pattern.length) throw this.#machine.error("malformed pattern (ends with '%')");
      return p + 2;
    }
    if (letter !== "[") return p + 1;
    let at = p + 1;
    if (this.#pattern[at] === "^") at++;
    // A closing bracket that comes first belongs to the set.
    do {
      if (at >= this.#pattern.length) throw this.#machine.error("malformed pattern (missing ']')");
      if (this.#pattern[at++] === "%") at++;
    } while (this.#pattern[at] !== "]");
    return at + 1;
  }

  #codeAt(s: number): number {
    return s >= 0 && s < this.#text.length ? this.#text.charCodeAt(s) : 0;
  }

  #matchesItem(s: number, p: number, end: number): boolean {
    if (s >= this.#text.length) return false;
    const code = this.#text.charCodeAt(s);
    const letter = this.#pattern[p] as string;
    if (letter === ".") return true;
    if (letter === "%") return isInClass(code, this.#pattern[p + 1] as string);
    return letter === "[" ? this.#isInSet(code, p, end) : letter.charCodeAt(0) === code;
  }

  /** Whether the set that begins at `p` contains the character. `end` is the position after the closing bracket. */
  #isInSet(code: number, p: number, end: number): boolean {
    let at = p + 1;
    const isPositive = this.#pattern[at] !== "^";
    if (!isPositive) at++;
    for (; at < end - 1; at++) {
      const letter = this.#pattern[at] as string;
      if (letter === "%") {
        if (isInClass(code, this.#pattern[++at] as string)) return isPositive;
      } else if (this.#pattern[at + 1] === "-" && at + 2 < end - 1) {
        if (isBetween(code, letter.charCodeAt(0), this.#pattern.charCodeAt(at + 2))) return isPositive;
        at += 2;
      } else if (letter.charCodeAt(0) === code) return isPositive;
    }
    return !isPositive;
  }
}
