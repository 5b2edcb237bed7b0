/** Checks that the README's example is the one that is compiled and run here. */
import { readFile } from "node:fs/promises";
import { expect, it } from "vitest";
import { testFolder } from "./chain/support.ts";
import { example } from "./example.ts";

const read = (path: string): Promise<string> => readFile(new URL(path, import.meta.url), "utf8");

it("the README's example is the one that is compiled", async () => {
  const [, shown] = /```ts\n([\s\S]*?)```/.exec(await read("../README.md")) ?? [];
  const [, compiled] = /\n\n([\s\S]+)$/.exec(await read("./example.ts")) ?? [];
  expect(shown).toBe(compiled?.replace("../src/index.ts", "@coracle/evm"));
});

it("the README's example runs", async () => {
  expect(await example(testFolder())).toBe(1n);
});
