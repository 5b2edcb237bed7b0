/** CEL's functions for text. Positions count characters, not the units of UTF-16. */
import type { Environment } from "@marcbachmann/cel-js";
import { type FunctionOverload, register } from "./functions.ts";
import { formatText, textOf } from "./string-format.ts";
import { find, findAll, matches } from "./text.ts";

/** The receiver of `strings.quote`. */
class StringLibrary {}

function charAt(text: string, index: bigint): string {
  const characters = [...text];
  if (index < 0n || index > characters.length) throw new RangeError(`index out of range: ${index}`);
  return characters[Number(index)] ?? "";
}

/** A negative limit replaces all. */
function replace(text: string, from: string, to: string, limit: bigint): string {
  let left = limit;
  return text.replaceAll(from, (found) => (limit < 0n || left-- > 0n ? to : found));
}

const escapes: Readonly<Record<string, string>> = {
  "\u0007": "\\a",
  "\b": "\\b",
  "\f": "\\f",
  "\n": "\\n",
  "\r": "\\r",
  "\t": "\\t",
  "\v": "\\v",
  "\\": "\\\\",
  '"': '\\"',
};

// biome-ignore lint/suspicious/noControlCharactersInRegex: these are the characters to escape.
const quote = (text: string): string => `"${text.replace(/[\u0007-\r\\"]/g, (found) => escapes[found] ?? found)}"`;

const functions: readonly FunctionOverload[] = [
  ["string.charAt(int): string", charAt],
  ["string.replace(string, string): string", (text: string, from: string, to: string) => replace(text, from, to, -1n)],
  ["string.replace(string, string, int): string", replace],
  ["string.format(list): string", formatText],
  ["string(google.protobuf.Duration): string", textOf],
  ["string(google.protobuf.Timestamp): string", textOf],
  ["StringLibrary.quote(string): string", (_: StringLibrary, text: string) => quote(text)],
  ["matches(string, string): bool", matches],
  ["string.find(string): string", find],
  ["string.findAll(string): list<string>", (text: string, pattern: string) => findAll(text, pattern)],
  [
    "string.findAll(string, int): list<string>",
    (text: string, pattern: string, limit: bigint) => findAll(text, pattern, Number(limit)),
  ],
  ["escapeKey(string): string", (key: string) => key.replaceAll("~", "~0").replaceAll("/", "~1")],
];

export function addStrings(environment: Environment): Environment {
  environment
    .registerType("StringLibrary", StringLibrary)
    .registerConstant("strings", "StringLibrary", new StringLibrary());
  return register(environment, functions);
}
