/**
 * Regular expressions from users. As in Kubernetes, they have Go's syntax (RE2), and matching takes time linear in the
 * length of the text. With JavaScript's own engine, some texts would take forever and block the whole cluster.
 */
import { createRequire } from "node:module";
import type { RE2JS } from "re2js";

/** The message is Go's, such as "error parsing regexp: missing closing ): `(`". */
class PatternError extends Error {
  override readonly name = "PatternError";
}

let library: typeof import("re2js") | undefined;

/** Loads the library synchronously when the first pattern is used, since validation can't wait for a promise. */
function load(): typeof import("re2js") {
  library ??= createRequire(import.meta.url)("re2js") as typeof import("re2js");
  return library;
}

/** The most instructions in a compiled pattern; each costs memory and time. Real patterns stay below 1,000. */
const MAX_PROGRAM_SIZE = 50_000;
/** How many compiled patterns are cached. Beyond this, the oldest is dropped. */
const MAX_PROGRAMS = 1_000;
/** A pattern's DFA grows with the texts it matches. Beyond this many states, it is evicted and compiled anew. */
const MAX_STATES = 5_000;

const programs = new Map<string, RE2JS>();

/** Throws PatternError if Go refuses the pattern, or if matching it would take too long. */
export function compilePattern(pattern: string): RE2JS {
  const cached = programs.get(pattern);
  if (cached) return cached;
  if (programSizeOf(pattern) > MAX_PROGRAM_SIZE) throw new PatternError("error parsing regexp: expression too large");
  const program = parse(pattern);
  if (programs.size >= MAX_PROGRAMS) programs.delete(programs.keys().next().value as string);
  programs.set(pattern, program);
  return program;
}

function parse(pattern: string): RE2JS {
  try {
    return load().RE2JS.compile(pattern);
  } catch (error) {
    throw new PatternError((error as Error).message);
  }
}

/**
 * Whether the pattern matches any part of the text. The time is proportional to the length of the text times the size
 * of the program. Throws PatternError.
 */
export function matchesPattern(pattern: string, text: string): boolean {
  const program = compilePattern(pattern);
  const isMatch = program.test(text);
  if ((program.re2().lazyDFA?.stateCount ?? 0) > MAX_STATES) programs.delete(pattern);
  return isMatch;
}

/** The maximum cost of a match: each character of the text may be tested by each instruction of the program. */
export const stepsOfMatch = (program: RE2JS, text: string): number => program.programSize() * (text.length + 1);

/** A parenthesized group. A repetition such as `{2,5}` multiplies its last atom: a character, a class or a group. */
interface Group {
  size: number;
  lastAtomSize: number;
}

const TOKENS = /\\Q(?:[^\\]|\\(?!E))*(?:\\E)?|\\[\s\S]|\[:\^?\w+:\]|\{(\d+)(?:,(\d*))?\}|[\s\S]/g;

/**
 * Estimates how many instructions a pattern compiles to, without compiling it: one per character, multiplied by the
 * repetitions around it.
 */
function programSizeOf(pattern: string): number {
  const groups = [{ size: 0, lastAtomSize: 0 }];
  let isInClass = false;
  for (const [token, min, max] of pattern.matchAll(TOKENS)) {
    const group = groups.at(-1) as Group;
    if (isInClass) isInClass = token !== "]";
    else if (token === "(") groups.push({ size: 0, lastAtomSize: 0 });
    else if (token === ")" && groups.length > 1) {
      groups.pop();
      addAtom(groups.at(-1), group.size);
    } else if (min !== undefined) group.size += group.lastAtomSize * (Math.max(Number(min), Number(max ?? 0)) - 1);
    else {
      isInClass = token === "[";
      addAtom(group, token.length);
    }
  }
  return groups.reduce((sum, { size }) => sum + size, 0);
}

function addAtom(group: Group | undefined, size: number): void {
  if (!group) return;
  group.size += size;
  group.lastAtomSize = size;
}
