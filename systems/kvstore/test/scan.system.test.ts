/** A cursor of SCAN means the same on every member, and a walk skips no key that stays. */
import { describe, expect, it } from "vitest";
import { answerRead, type ReadCommand } from "../src/server/command.ts";
import { findCommand } from "../src/server/commands/commands.ts";
import { ScanCursors } from "../src/server/cursors.ts";
import { storedValue } from "../src/store/encoding/value.ts";
import type { ReadableKeyspace } from "../src/store/keyspace.ts";

const stored = storedValue(Buffer.from("v"));

/** `keys` are sorted, and may change. */
function spaceOf(keys: readonly string[]) {
  const space = {
    rowsRead: 0,
    *range({ start }: { readonly start: Buffer }) {
      const first = start.toString("latin1");
      for (const key of keys) {
        if (key < first) continue;
        space.rowsRead++;
        yield { key: Buffer.from(key, "latin1"), stored };
      }
    },
  };
  return space;
}

function page(space: object, cursors: ScanCursors, cursor: string, count: number): [string, string[]] {
  const args = [cursor, "COUNT", String(count)].map((word) => Buffer.from(word));
  const reply = answerRead(findCommand("scan") as ReadCommand, space as ReadableKeyspace, args, cursors);
  const [next, keys] = reply as [string, Buffer[]];
  return [next, keys.map((key) => key.toString("latin1"))];
}

const many = (length: number, make: (i: number) => string) => Array.from({ length }, (_, i) => make(i)).sort();

describe.each([
  ["numbered keys", many(300, (i) => `user:${i * 37}`)],
  ["keys that differ in their last bytes of 1,900", many(100, (i) => String(i).padStart(1900, "\xff"))],
  ["keys that are prefixes of each other", many(100, (i) => "\0".repeat(i))],
  ["keys with long suffixes", many(300, (i) => `${i % 20}:some:long:middle:${i}:and:an:end`)],
])("a SCAN over %s", (_, all) => {
  it.each([1, 7])(
    "returns each key once, if each page of %i comes from another server and the cursor is a double",
    (count) => {
      const seen: string[] = [];
      let cursor = "0";
      do {
        const [next, keys] = page(spaceOf(all), new ScanCursors(), cursor, count);
        seen.push(...keys);
        expect(Number.isSafeInteger(Number(next)) && seen.length <= all.length).toBe(true);
        cursor = String(Number(next));
      } while (cursor !== "0");
      expect(seen).toEqual(all);
    },
  );

  it("skips no key and terminates, even if the keys at its cursors are deleted", () => {
    const keys = [...all];
    const seen = new Set<string>();
    let [cursor, pages] = ["0", 0];
    let cursors = new ScanCursors();
    do {
      const [next, found] = page(spaceOf(keys), cursors, cursor, 7);
      for (const key of found) seen.add(key);
      keys.splice(keys.indexOf(found.at(-1) as string), 2);
      if (++pages === 3) cursors = new ScanCursors();
      cursor = next;
    } while (cursor !== "0" && pages < all.length);
    expect([cursor, keys.filter((key) => !seen.has(key))]).toEqual(["0", []]);
  });
});

it("another server resumes a SCAN cursor without reading most keys", () => {
  const keys = many(20_000, (i) => `user:${100_000 + i}`);
  const cursor = new ScanCursors().keep("user:119991");
  const space = spaceOf(keys);
  expect(page(space, new ScanCursors(), cursor, 1)[1]).toEqual(["user:119991"]);
  expect(space.rowsRead).toBeLessThan(2000);
});

it("a SCAN cursor of an earlier version restarts the scan", () => {
  expect(page(spaceOf(["a", "b"]), new ScanCursors(), "17", 10)).toEqual(["0", ["a", "b"]]);
});
