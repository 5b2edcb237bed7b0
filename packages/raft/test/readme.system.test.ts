/** Checks that the README's example is the one that is compiled and run here. */
import { readFile } from "node:fs/promises";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it } from "vitest";
import { example } from "./example.ts";

const dir = tempDir(beforeEach, afterEach);

const read = (path: string): Promise<string> => readFile(new URL(path, import.meta.url), "utf8");

it("the README's example is the one that is compiled", async () => {
  const [, shown] = /```ts\n([\s\S]*?)```/.exec(await read("../README.md")) ?? [];
  const [, compiled] = /\n\n([\s\S]+)$/.exec(await read("./example.ts")) ?? [];
  expect(shown).toContain("@coracle/raft");
  expect(shown).toBe(compiled?.replace("../src/index.ts", "@coracle/raft"));
});

it("the README's example runs", async () => {
  expect(await example(dir)).toBe(1);
});
