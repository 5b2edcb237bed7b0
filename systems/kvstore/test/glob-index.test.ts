/** The index of patterns, and the patterns themselves, against versions that are too simple to be wrong. */
import { Random } from "@coracle/sim";
import { expect, it, vi } from "vitest";
import { compileGlob, type Glob } from "../src/server/glob.ts";
import { GlobIndex, LazyGlobIndex } from "../src/server/glob-index.ts";
import { metered, NO_LIMITS, WorkMeter } from "../src/store/meter.ts";

type Entry = { readonly glob: Glob };

const wordOf = (random: Random, letters: string, maxLength: number): string =>
  Array.from({ length: random.int(maxLength + 1) }, () => letters[random.int(letters.length)]).join("");

function candidatesOf(index: GlobIndex<Entry>, text: string): Entry[] {
  const found: Entry[] = [];
  index.someCandidate(text, (entry) => found.push(entry) < 0);
  return found;
}

it("after random additions and removals, the glob index finds patterns by prefix and reports its worst cost", () => {
  const random = new Random(1);
  const index = new GlobIndex<Entry>();
  const entries: Entry[] = [];
  const beginningLike = (text: string) => entries.filter(({ glob }) => text.startsWith(glob.prefix));
  for (let round = 0; round < 1500; round++) {
    if (entries.length > random.int(40)) index.delete(entries.splice(random.int(entries.length), 1)[0] as Entry);
    else {
      entries.push({ glob: compileGlob(wordOf(random, "ab", 6) + wordOf(random, "a*?", 3)) });
      index.add(entries.at(-1) as Entry);
    }
    const text = wordOf(random, "ab", 7);
    const places = (found: Entry[]) => found.map((entry) => entries.indexOf(entry)).sort();
    expect(places(candidatesOf(index, text))).toEqual(places(beginningLike(text)));
    const scans = entries.map(({ glob }) => beginningLike(glob.prefix).reduce((sum, one) => sum + one.glob.scans, 0));
    expect(index.maxScans).toBe(Math.max(0, ...scans));
  }
});

it("a lookup takes only a few steps among 5,000 patterns with different prefixes", () => {
  const index = new GlobIndex<Entry>();
  for (let i = 0; i < 5000; i++) index.add({ glob: compileGlob(`user:${i}:*:events*`) });
  const meter = new WorkMeter(NO_LIMITS);
  const text = "user:4711:mail:events";
  expect(metered(meter, () => index.someCandidate(text, ({ glob }) => glob.matches(text)))).toBe(true);
  expect(meter.steps).toBeLessThan(3);
});

it("random glob patterns of up to 100 elements, used alternately, match the same texts as a regular expression", () => {
  const random = new Random(2);
  const PARTS = { a: ["a", "?", "[ab]", "[^b]"], b: ["b", "?", "\\b", "[b-c]"] } as const;
  const texts = Array.from({ length: 300 }, () => wordOf(random, "ab", 100));
  const patterns = texts.map((text) => {
    const parts: string[] = [...text].map((letter) => PARTS[letter as "a" | "b"][random.int(4)] as string);
    for (let stars = random.int(3); stars > 0; stars--) parts.splice(random.int(parts.length + 1), random.int(9), "*");
    const source = parts.map((part) => ({ "*": ".*", "?": ".", "\\b": "b" })[part] ?? part).join("");
    return { glob: compileGlob(parts.join("")), expected: new RegExp(`^${source}$`) };
  });
  for (const [at, text] of texts.entries())
    for (const { glob, expected } of patterns.slice(at, at + 3))
      for (const one of [text, `${text}a`, text.slice(1), text.replace(/a(b*)$/, "b$1")])
        expect(glob.matches(one), `${expected} ${one}`).toBe(expected.test(one));
});

it("a lazy glob index finds the same candidates as a full one, and indexes only some patterns per lookup", () => {
  const patterns = Array.from({ length: 5000 }, (_, i) => `app:${i % 2 ? "a" : "b"}:${i}*`);
  const entries = [...patterns, "*", "app:*", "app:a", "other"].map((pattern) => ({ glob: compileGlob(pattern) }));
  const index = new LazyGlobIndex([...entries]);
  const candidatesOf = (text: string) => {
    const found = new Set<object>();
    index.someCandidate(text, (entry) => !found.add(entry));
    return found;
  };
  const add = vi.spyOn(GlobIndex.prototype, "add");
  candidatesOf("app:a:1");
  expect(add.mock.calls.length).toBeLessThan(1000);
  add.mockRestore();
  for (const text of ["", "app", "app:a", "app:a:4999x", "app:b:2468", "app:b;2468", "apx:a:1", "others"])
    expect(candidatesOf(text)).toEqual(new Set(entries.filter(({ glob }) => text.startsWith(glob.prefix))));
});
