/**
 * Patterns of KEYS, SCAN and CONFIG GET. They match what Redis matches, at a cost that grows only with the length of
 * the text.
 */
import { Random } from "@coracle/sim";
import { program } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import { Client } from "../src/client/client.ts";
import { compileGlob } from "../src/server/glob.ts";
import { startRedis } from "./support/redis-server.ts";

const matches = (pattern: string, text: string): boolean => compileGlob(pattern).matches(text);

it.each([
  ["a*a*b", "aaab", true],
  ["a*a*b", "aaa", false],
  ["*", "", true],
  ["a?c", "abc", true],
  ["[^a-c]x", "dx", true],
  ["[^a-c]x", "bx", false],
  ["[a-]]x", "]x", true],
  [String.raw`[\a-z]`, "b", false],
  [String.raw`\*`, "*", true],
  ["a".repeat(40), "a".repeat(40), true],
  [`*${"a".repeat(40)}`, "a".repeat(39), false],
  [`*${"?".repeat(64)}b`, `${"a".repeat(70)}b`, true],
])("the glob pattern %s matches %s: %s", (pattern, text, expected) => expect(matches(pattern, text)).toBe(expected));

it("glob patterns with many stars or long near-matches finish without exponential backtracking", () => {
  const text = "a".repeat(1900);
  for (const pattern of [
    `${"a*".repeat(50)}b`,
    `*${"?a".repeat(450)}b*`,
    `*b${"a".repeat(900)}*`,
    `${"[a-z]*".repeat(100)}b`,
  ]) {
    const glob = compileGlob(pattern);
    for (let i = 0; i < 100; i++) expect(glob.matches(text)).toBe(false);
  }
});

it("a pattern of 15 million `?` does not match a short key, and one of as many `*` does", () => {
  expect(matches("?".repeat(15_000_000), "a")).toBe(false);
  expect(matches("*".repeat(15_000_000), "a")).toBe(true);
});

describe.skipIf(!program("redis-server"))("compared with a real Redis", () => {
  it("random glob patterns match the same keys", async () => {
    await using redis = await startRedis();
    await using client = await Client.open({ host: "127.0.0.1", port: redis.port, timeoutMs: 20_000 });
    const random = new Random(1);
    const word = (letters: string, max: number) =>
      Array.from({ length: 1 + random.int(max) }, () => letters[random.int(letters.length)]).join("");
    const keys = [...new Set(Array.from({ length: 300 }, () => word("abc]-^\\*", 6)))].sort();
    await client.callAll(keys.map((key) => ["SET", key, "1"]));
    const patterns = Array.from({ length: 2000 }, () => word("aabc[]-^\\*?", 9));
    const found = await client.callAll(patterns.map((pattern) => ["KEYS", pattern]));
    for (const [at, pattern] of patterns.entries()) {
      const glob = compileGlob(pattern);
      const theirs = (found[at] as Buffer[]).map(String).sort();
      expect(
        keys.filter((key) => glob.matches(key)),
        pattern,
      ).toEqual(theirs);
    }
  });
});
