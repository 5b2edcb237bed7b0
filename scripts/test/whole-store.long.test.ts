/** Fixed seeds of the simulation of a whole store, which every run of CI includes. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "@coracle/testing";
import { expect, it } from "vitest";
import { applyEdits, MUTANTS } from "../../simulation/mutants.ts";
import { simulate, TIMEOUT } from "./simulate.ts";

it.each(["whitewater", "kvstore"])("%s gets through the steps of seed 101", TIMEOUT, async (system) => {
  expect(await simulate("--system", system, "--seed", "101", "--steps", "20")).toContain("no fault in 20 steps");
});

it("a bug that is put back is found", TIMEOUT, async () => {
  const steps = "snapshot wait:60 swap-all:accept,0 old-all:restore,0";
  await expect(simulate("--mutant", "longer-history", "--seed", "1", "--play", steps)).rejects.toMatchObject({
    code: 1,
    stdout: expect.stringContaining("After step 4, the store has lost a write"),
  });
});

it("the code has what each mutant replaces", () => {
  for (const { edits } of Object.values(MUTANTS))
    for (const [path] of edits)
      expect(() => applyEdits(edits, path, readFileSync(join(root, path), "utf8"))).not.toThrow();
});
