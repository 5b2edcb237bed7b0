/** Lua's standard library `string`. patterns.ts matches its patterns, and format.ts implements `string.format`. */
import type { Arguments, Library } from "../arguments.ts";
import { format } from "../format.ts";
import { call, index } from "../operators.ts";
import { find, type Match } from "../patterns.ts";
import { LuaTable } from "../table.ts";
import { isTrue, toText, typeOf, type Value } from "../values.ts";

/** Converts a position that is negative, and so counts from the end. */
const positionIn = (position: number, length: number): number =>
  position >= 0 ? position : Math.max(0, length + position + 1);

/** Converts two positions, which count from 1 and are both included, to arguments of `slice`. */
function bounds(args: Arguments, length: number, first: number, defaults: readonly [number, number]): [number, number] {
  const from = Math.max(1, positionIn(args.integer(first, defaults[0]), length));
  const to = Math.min(length, positionIn(args.integer(first + 1, defaults[1]), length));
  return [from - 1, Math.max(from - 1, to)];
}

const SPECIAL = /[\^$*+?.([%-]/;

function search(args: Arguments, isFind: boolean): readonly Value[] {
  const [text, pattern] = [args.text(1), args.text(2)];
  const from = Math.max(0, positionIn(args.integer(3, 1), text.length) - 1);
  if (isFind && (isTrue(args.at(4)) || !SPECIAL.test(pattern))) {
    const at = text.indexOf(pattern, from);
    return at < 0 ? [undefined] : [at + 1, at + pattern.length];
  }
  const match = find(args.machine, text, pattern, Math.min(from, text.length));
  if (!match) return [undefined];
  if (!isFind) return match.captures;
  return [match.start + 1, match.end, ...(match.hasCaptures ? match.captures : [])];
}

/** All matches from left to right. After an empty match, the search continues one character later. */
function* matches(args: Arguments, text: string, pattern: string): Generator<Match> {
  for (let at = 0; at <= text.length;) {
    const match = find(args.machine, text, pattern, at);
    if (!match) return;
    yield match;
    if (pattern.startsWith("^")) return;
    at = match.end > match.start ? match.end : match.end + 1;
  }
}

function replace(args: Arguments): readonly Value[] {
  const [text, pattern, by] = [args.text(1), args.text(2), args.at(3)];
  const limit = args.at(4) === undefined ? Number.POSITIVE_INFINITY : args.integer(4);
  const substitute = substitution(args, by);
  let result = "";
  let [kept, count] = [0, 0];
  for (const match of limit > 0 ? matches(args, text, pattern) : []) {
    const old = text.slice(match.start, match.end);
    result += text.slice(kept, match.start) + substitute(match, old);
    kept = match.end;
    args.machine.checkStringLength(result.length);
    if (++count >= limit) break;
  }
  return [result + text.slice(kept), count];
}

function substitution(args: Arguments, by: Value): (match: Match, old: string) => string {
  const asText = (value: Value, old: string): string => {
    if (!isTrue(value)) return old;
    const text = toText(value);
    if (text === undefined) throw args.machine.error(`invalid replacement value (a ${typeOf(value)})`);
    return text;
  };
  if (typeof by === "function") return ({ captures }, old) => asText(call(args.machine, by, captures)[0], old);
  if (by instanceof LuaTable) return ({ captures }, old) => asText(index(args.machine, by, captures[0]), old);
  const template = toText(by);
  if (template === undefined) throw args.error(3, "string/function/table expected");
  return ({ captures }, old) =>
    template.replace(/%([\s\S]?)/g, (_, letter: string) => {
      if (!/\d/.test(letter)) return letter;
      if (letter === "0") return old;
      const capture = toText(captures[Number(letter) - 1]);
      if (capture === undefined) throw args.machine.error("invalid capture index");
      return capture;
    });
}

const LETTERS = 26;

/** Changes case by adding `by` to the 26 codes from `first` on. A regular expression would need far more memory. */
function shiftLetters(text: string, first: number, by: number): string {
  const bytes = Buffer.from(text, "latin1");
  for (let i = 0; i < bytes.length; i++) {
    const byte = bytes[i] as number;
    if (byte >= first && byte < first + LETTERS) bytes[i] = byte + by;
  }
  return bytes.toString("latin1");
}

/** The signature of Lua bytecode, and all that `string.dump` returns: Redis refuses to load bytecode anyway. */
const COMPILED = "\x1bLua";

export const STRING_LIBRARY: Library = {
  dump: (args) => {
    args.function(1);
    return [COMPILED];
  },
  len: (args) => [args.text(1).length],
  sub: (args) => {
    const text = args.text(1);
    return [text.slice(...bounds(args, text.length, 2, [1, -1]))];
  },
  upper: (args) => [shiftLetters(args.text(1), 0x61, -0x20)],
  lower: (args) => [shiftLetters(args.text(1), 0x41, 0x20)],
  rep: (args) => {
    const [text, count] = [args.text(1), Math.max(0, args.integer(2))];
    args.machine.checkStringLength(text.length * count);
    return [text === "" ? "" : text.repeat(count)];
  },
  reverse: (args) => [Buffer.from(args.text(1), "latin1").reverse().toString("latin1")],
  byte: (args) => {
    const text = args.text(1);
    const first = args.integer(2, 1);
    const from = Math.max(1, positionIn(first, text.length));
    const to = Math.min(text.length, positionIn(args.integer(3, first), text.length));
    if (to - from >= 8000) throw args.machine.error("string slice too long");
    return Array.from({ length: Math.max(0, to - from + 1) }, (_, i) => text.charCodeAt(from - 1 + i));
  },
  char: (args) => [
    args.values
      .map((_, i) => {
        const code = args.integer(i + 1);
        if (code < 0 || code > 255) throw args.error(i + 1, "invalid value");
        return String.fromCharCode(code);
      })
      .join(""),
  ],
  format: (args) => [format(args)],
  find: (args) => search(args, true),
  match: (args) => search(args, false),
  gmatch: (args) => {
    // In gmatch, Lua takes a leading ^ as an ordinary character.
    const found = matches(args, args.text(1), args.text(2).replace(/^\^/, "%^"));
    return [() => found.next().value?.captures ?? [undefined]];
  },
  gsub: replace,
};
