import * as fc from "fast-check";
import { expect, it } from "vitest";
import { readLines } from "../src/lines.ts";

async function* chunksOf(text: string, size: number) {
  const bytes = Buffer.from(text);
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

async function linesOf(text: string, size: number, options = {}) {
  const lines = [];
  for await (const line of readLines(chunksOf(text, size), options)) lines.push(line);
  return lines;
}

it("yields the same lines wherever the chunks end, even within a character", async () => {
  const line = fc.string({ unit: fc.constantFrom("a", "é", "€", "🛶", " ") });
  await fc.assert(
    fc.property(fc.array(line), fc.integer({ min: 1, max: 9 }), async (lines, size) => {
      expect(await linesOf(lines.map((each) => `${each}\n`).join(""), size)).toEqual(lines);
    }),
    { seed: 1 },
  );
});

it("drops the text after the last newline, unless it is asked for", async () => {
  expect(await linesOf("one\ntw", 4)).toEqual(["one"]);
  expect(await linesOf("one\ntw", 4, { includeUnfinished: true })).toEqual(["one", "tw"]);
});

it.each([1, 5, 100])("cuts a long line and goes on with the next one, in chunks of %d bytes", async (size) => {
  expect(await linesOf("abc\nabcdefgh\nx\n", size, { maxLength: 3 })).toEqual(["abc", "abc", "x"]);
});

it("yields a cut line without waiting for its end", async () => {
  async function* endless() {
    for (;;) yield Buffer.from("ab");
  }
  expect((await readLines(endless(), { maxLength: 3 }).next()).value).toBe("aba");
});
