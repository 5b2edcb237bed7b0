/** Compiled Lua takes about a hundred times the memory of its source, so it is bounded by its syntax tree. */
import { expect, it } from "vitest";
import { payloadOfLibraries } from "../src/rdb/libraries.ts";
import { ScriptCache } from "../src/server/scripts/cache.ts";
import { Libraries } from "../src/server/scripts/libraries.ts";
import { workLimitsOf } from "../src/server/work-limits.ts";
import { METADATA_EDITS, metadataArguments } from "../src/store/metadata.ts";
import { flat, framesIn } from "./support/frames.ts";
import { MemoryParts } from "./support/parts.ts";
import { resp, talk } from "./support/raw.ts";
import { startSolo } from "./support/solo-server.ts";

/** Each assignment has three nodes. */
const dense = (nodes: number) => `local a ${"a=1 ".repeat(nodes / 3)}`;
const library = (name: string, nodes: number) =>
  `#!lua name=${name}\nredis.register_function('${name}', function() ${dense(nodes)} return 7 end)`;

async function send(port: number, ...commands: string[][]): Promise<string[]> {
  const text = await talk(port, Buffer.concat([...commands, ["quit"]].map((words) => resp(...words))));
  return framesIn(text).slice(0, -1).map(flat);
}

it("a script or library with too many syntax nodes is refused, but one with a long string literal is not", async () => {
  await using solo = await startSolo();
  const tooMany = expect.stringContaining("more than 500000 expressions and statements");
  const answers = await send(
    solo.server.port,
    ["eval", dense(9_000_000), "0"],
    ["script", "load", dense(600_000)],
    ["function", "load", library("a", 600_000)],
    ["eval", "return select(2, loadstring(string.rep('a=1 ', 200000)))", "0"],
    ["eval", `return #'${"x".repeat(4 << 20)}'`, "0"],
  );
  expect(answers).toEqual([tooMany, tooMany, tooMany, tooMany, `:${4 << 20}`]);
});

it("a script that compiles code in a loop is aborted at its memory limit", async () => {
  await using solo = await startSolo({ workLimits: workLimitsOf(256) });
  const source = "local s, t = string.rep('a=1 ', 160000), {} for i = 1, 100 do t[i] = loadstring(s) end";
  const answers = await send(solo.server.port, ["eval", source, "0"], ["ping"]);
  expect(answers).toEqual([expect.stringContaining("MiB of memory"), "+PONG"]);
});

it("a library is refused if all libraries together would have too many syntax nodes, and earlier ones stay", async () => {
  await using solo = await startSolo();
  const [a, b] = [library("a", 300_000), library("b", 300_000)];
  const payload = payloadOfLibraries([a, b].map((code) => Buffer.from(code))).toString("latin1");
  const tooMany = "-ERR all libraries together may have 500000 expressions and statements";
  const answers = await send(
    solo.server.port,
    ["function", "load", a],
    ["function", "load", b],
    ["function", "restore", payload, "flush"],
    ["fcall", "a", "0"],
  );
  expect(answers).toEqual(["$1 a", tooMany, tooMany, ":7"]);
});

it("the script cache evicts its oldest scripts when they have too many syntax nodes in total", () => {
  const [cache, parts] = [new ScriptCache(), new MemoryParts()];
  const scripts = [1, 2, 3].map((number) => cache.add(Buffer.from(`${dense(210_000)} return ${number}`)));
  expect(scripts.map(({ sha }) => cache.has(sha, parts))).toEqual([false, true, true]);
  for (let number = 0; number < 6000; number++) cache.add(Buffer.from(`return ${number}`));
  expect(cache.count).toBeLessThan(5000);
});

it("an already stored library still loads if it exceeds the limit on syntax nodes", () => {
  const parts = new MemoryParts();
  METADATA_EDITS.note(
    { parts, ownership: { endFreeze: () => {} } },
    metadataArguments("libraries", Buffer.of(1), [["a", Buffer.from(library("a", 510_000))]]),
  );
  expect(new Libraries(console).at(parts).libraryCount).toBe(1);
});
