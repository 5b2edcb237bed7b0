import { expect, it } from "vitest";
import { decodeText, parseJson } from "../src/text.ts";

const text = '{"peers":["ä:1"]}\r\n';

it.each([
  ["UTF-8", Buffer.from(text)],
  ["UTF-8 with a byte order mark", Buffer.from(`\ufeff${text}`)],
  ["UTF-16", Buffer.from(`\ufeff${text}`, "utf16le")],
  ["big-endian UTF-16", Buffer.from(`\ufeff${text}`, "utf16le").swap16()],
])("a text file is read in %s", (_, bytes) => expect(decodeText(bytes)).toBe(text));

it.each([
  '{"a": ["x,]", "http://x/*"],}',
  '{"a": ["x,]", "http://x/*",], // why\n}',
  '{/* "a": 1, */ "a": ["x,]", "http://x/*"], /* , */ }',
])("the JSON parser accepts comments and trailing commas: %s", (json) =>
  expect(parseJson(json)).toEqual({ a: ["x,]", "http://x/*"] }),
);

it.each([
  ['{\n  "a": 1\n  "b": 2\n}', "no valid JSON at line 3, column 3"],
  ['{"key": "secret"', "no valid JSON"],
  // JSON.parse quotes this text in its own message.
  ['{"key": secret}', "no valid JSON"],
  ["", "no valid JSON: it ends too early"],
  ["[1,,2]", "no valid JSON"],
])("the JSON parser refuses %j with a message that does not quote the content", (json, message) => {
  expect(() => parseJson(json)).toThrow(message);
  expect(() => parseJson(json)).not.toThrow("secret");
});
