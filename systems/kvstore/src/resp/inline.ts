/**
 * Parses lines that people type, for example into telnet. Most lines follow the Redis protocol: words, which may be
 * quoted and have escapes. The commands PUT, READ, DELETE, READRANGE and BATCHPUT follow the line protocol of an older
 * kvstore: the command, the key, then the rest of the line as the value, with the escapes \\ \n \r \t.
 *
 * Lines are read with one character per byte. The patterns list the blanks, since `\s` also matches the byte A0, which
 * is a part of letters such as "à".
 */

import { fromLatin1 } from "../buffers.ts";
import { KvStoreError } from "../errors.ts";

const LEGACY_VERBS = new Set(["put", "read", "delete", "readrange", "batchput"]);

export interface InlineRequest {
  readonly args: readonly Buffer[];
  /** Whether to reply with a plain line of text instead of RESP. */
  readonly isPlain: boolean;
}

/** Undefined for a blank line. Throws `protocol` when quotes don't match. */
export function parseInline(line: Buffer): InlineRequest | undefined {
  const text = line.toString("latin1");
  const verb = /^[ \t\r\n\v\f]*([^ \t\r\n\v\f]+)/.exec(text)?.[1];
  if (verb === undefined) return undefined;
  if (LEGACY_VERBS.has(verb.toLowerCase())) return { args: legacyWords(text).map(fromLatin1), isPlain: true };
  return { args: redisWords(text).map(fromLatin1), isPlain: false };
}

function legacyWords(line: string): string[] {
  const [, verb = "", key, rest] =
    /^[ \t\r\n]*([^ \t\r\n]+)(?:[ \t]+([^ \t\r\n]+)(?:[ \t](.*))?)?[ \t\r\n]*$/s.exec(line) ?? [];
  return [
    verb,
    ...[key, rest].filter((word) => word !== undefined && word !== "").map((word) => unescaped(word as string)),
  ];
}

const PLAIN_ESCAPES: Readonly<Record<string, string>> = { "\\": "\\", n: "\n", r: "\r", t: "\t" };

const unescaped = (word: string): string =>
  word.replaceAll(/\\(.)/gs, (all, letter: string) => PLAIN_ESCAPES[letter] ?? all);

/** Escapes a text, so that it fits into one line of a plain reply. */
export const escaped = (text: string): string =>
  text.replaceAll(
    /[\\\n\r\t]/g,
    (character) => ({ "\\": "\\\\", "\n": "\\n", "\r": "\\r", "\t": "\\t" })[character] ?? "",
  );

/** Letters without quotes, then a quoted text; each may be absent. */
const WORD = /[ \t\r\n\v\f\0]*([^ \t\r\n"'\0]*)("(?:\\.|[^"\\])*"|'(?:\\'|\\(?!')|[^'\\])*')?/sy;
const BLANKS = /[ \t\r\n\v\f\0]*$/y;

/** Splits words like Redis: a word may end with a quoted text, and a blank must follow the closing quote. */
export function redisWords(line: string): string[] {
  const words: string[] = [];
  let at = 0;
  for (;;) {
    BLANKS.lastIndex = at;
    if (BLANKS.test(line)) return words;
    WORD.lastIndex = at;
    const [, plain = "", quoted = ""] = WORD.exec(line) ?? [];
    at = WORD.lastIndex;
    if (plain + quoted === "" || !isBlank(line[at])) throw unbalanced();
    words.push(plain + unquoted(quoted));
  }
}

const isBlank = (character: string | undefined): boolean =>
  character === undefined || /[ \t\r\n\v\f\0]/.test(character);

function unquoted(word: string): string {
  if (word.startsWith("'")) return word.slice(1, -1).replaceAll("\\'", "'");
  return word.startsWith('"') ? word.slice(1, -1).replaceAll(/\\(x[0-9a-fA-F]{2}|.)/gs, unescapedQuoted) : word;
}

const QUOTED_ESCAPES: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t", b: "\b", a: "\x07" };

const unescapedQuoted = (_: string, code: string): string =>
  code.length === 3 ? String.fromCharCode(Number.parseInt(code.slice(1), 16)) : (QUOTED_ESCAPES[code] ?? code);

const unbalanced = (): KvStoreError => new KvStoreError("protocol", "Protocol error: unbalanced quotes in request");
