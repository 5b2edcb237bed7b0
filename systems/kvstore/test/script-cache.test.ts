import { describe, expect, it } from "vitest";
import { ReplyError } from "../src/reply.ts";
import { ScriptCache } from "../src/server/scripts/cache.ts";
import type { Script } from "../src/server/scripts/script.ts";
import { MemoryParts } from "./support/parts.ts";

const parts = new MemoryParts();
const host = { respVersion: 2, call: () => 0, mayCall: () => true, log: () => {} } as const;
const add = (cache: ScriptCache, source: string) => cache.add(Buffer.from(source)) as Script;
const run = (cache: ScriptCache, source: string, ...args: string[]) =>
  add(cache, source).run({ keys: [], args: args.map((arg) => Buffer.from(arg)), host, timeMs: Infinity });

describe("the script cache", () => {
  it("keeps the newest 500 one-off scripts, and all that were loaded or called again", () => {
    const cache = new ScriptCache();
    const kept = [cache.load(Buffer.from("return 'loaded'")) as Script, add(cache, "return 'twice'")];
    kept.push(add(cache, "return 'twice'"), add(cache, "return 'by its checksum'"));
    cache.find(kept[3].sha, parts);
    const oneOffs = Array.from({ length: 6000 }, (_, number) => add(cache, `return ${number}`));
    expect(kept.filter(({ sha }) => !cache.has(sha, parts))).toEqual([]);
    expect(oneOffs.findIndex(({ sha }) => cache.has(sha, parts))).toBe(5500);
    expect(cache.count).toBe(503);
  });

  it.each(["source", "checksum"])("compiles an older one-off again if it is called by its %s, and keeps it", (by) => {
    const cache = new ScriptCache();
    const flood = (from: number) => Array.from({ length: 300 }, (_, number) => add(cache, `return ${from + number}`));
    const { sha, source } = add(cache, "return 'again'");
    flood(0);
    expect([true, false].map((isCompiledOnly) => cache.recentSources(1 << 20, isCompiledOnly).length)).toEqual([
      32, 301,
    ]);
    expect(by === "source" ? cache.add(source) : cache.find(sha, parts)).toMatchObject({ sha });
    flood(300);
    expect([cache.has(sha, parts), cache.count]).toEqual([true, 501]);
  });

  it("forgets large one-off scripts before an older one that was loaded", () => {
    const cache = new ScriptCache();
    const { sha } = cache.load(Buffer.from("return 'loaded'")) as Script;
    for (let number = 0; number < 9; number++) add(cache, `return ${number} --${"x".repeat(8 << 20)}`);
    expect([cache.has(sha, parts), cache.count]).toEqual([true, 8]);
  });

  it("has room for new scripts even if it is full of loaded ones", () => {
    const cache = new ScriptCache();
    for (let number = 0; number < 5000; number++) cache.load(Buffer.from(`return ${number}`));
    const added = ["a", "b", "c"].map((name) => add(cache, `return '${name}'`));
    expect(added.map(({ sha }) => cache.has(sha, parts))).toEqual([true, true, true]);
    expect(cache.count).toBeLessThan(5000);
  });

  it("holds no more bytes of a source than it has", () => {
    expect(add(new ScriptCache(), "return 1").source.buffer.byteLength).toBe(8);
  });
});

describe("a script leaves nothing for the next one", () => {
  /** Calls `visit` with each table that a script can reach from its globals. */
  const walk = (visit: string) => `
    local seen, found = {}, {}
    local function walk(t)
      if (type(t) ~= 'table' and t ~= cjson.null) or seen[t] then return end
      seen[t] = true
      for key, value in next, t do walk(value) found[#found + 1] = tostring(key) .. type(value) end
      walk(getmetatable(t))
      ${visit}
    end
    walk(_G) walk(getmetatable(''))
    return table.concat(found)`;

  it.each([
    "t.left = 1",
    "t[next(t)] = nil",
    "rawset(t, 'left', 1)",
    "table.insert(t, 1)",
    "table.insert(t, 1, 1)",
    "setmetatable(t, {left = 1})",
    "loadstring('left = 1')()",
  ])("by %s", (change) => {
    const cache = new ScriptCache();
    const before = run(cache, walk(""));
    expect(before).toContain("encodefunction");
    expect(run(cache, walk(`pcall(function() ${change} end)`))).not.toBeInstanceOf(ReplyError);
    expect(run(cache, walk(""))).toBe(before);
  });

  it("in its arguments, the settings of cjson or the random numbers, even if it fails", () => {
    const cache = new ScriptCache();
    const seeded = run(cache, "math.randomseed(1) return math.random()");
    run(cache, "ARGV[2] = 'left' cjson.encode_number_precision(2) math.randomseed(1) error('fails')", "first");
    expect(run(cache, "return math.random()")).not.toBe(seeded);
    expect(run(cache, "return #ARGV .. ' ' .. cjson.encode(1.2345)")).toBe("0 1.2345");
  });
});
