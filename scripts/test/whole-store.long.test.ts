/** The simulation replaces the clock and the timers of its process, so it runs as a command. */
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { root } from "@coracle/testing";
import { expect, it } from "vitest";
import { applyEdits, MUTANTS } from "../../simulation/mutants.ts";

const TIMEOUT = { timeout: 900_000 };

/** Rejects unless it exits with 0. */
const simulate = async (...args) =>
  (await promisify(execFile)(process.execPath, ["scripts/simulate.mjs", ...args], { cwd: root })).stdout;

it.each(["whitewater", "kvstore"])(
  "the same seed gives %s the same trace, also after another run",
  TIMEOUT,
  async (system) => {
    const steps = ["--system", system, "--play", "power-loss:1,all empty-all:restore!kill"];
    const [alone, second] = await Promise.all([
      simulate("--seed", "2", ...steps),
      simulate("--seed", "1", "--seeds", "2", ...steps),
    ]);
    const traces = second.match(/trace \w+/g);
    expect(new Set(traces).size).toBe(2);
    expect(alone).toContain(traces[1]);
  },
);

it.each([
  ["whitewater", "snapshot old-all:restore,0 old-all:accept,0 old-one:1,0 restore-newest"],
  ["whitewater", "snapshot swap-all:accept,0 backup swap-all:accept,0 restore-time:1"],
  ["whitewater", "snapshot move empty-all:accept disaster old-all:accept,0"],
  ["whitewater", "snapshot swap-all:restore,0 standby swap-all:accept,0 wait:60 move"],
  ["whitewater", "rehearse move!agent move empty-all:restore abandon-move disaster"],
  ["whitewater", "move agent-off empty-all:restore agent-on move empty-all:accept"],
  ["whitewater", "empty-standby:3 move agent-off empty-most:0 agent-on reinstall:1 members:4 empty-most:1!kill"],
  ["kvstore", "members:4 snapshot empty-all:restore reshard:2 old-shard:restore,0,1 old-shard:accept,0,1"],
  ["kvstore", "reshard:2 copy-one:2,0 reshard:1 move"],
  ["kvstore", "standby reshard:2 move empty-shard:restore,1 empty-shard:restore,1"],
])("%s gets through %s", TIMEOUT, async (system, steps) => {
  const printed = await simulate("--system", system, "--seed", "1", "--play", steps);
  expect(printed).toContain(`no fault in ${steps.split(" ").length} steps`);
});

it.each(["whitewater", "kvstore"])("%s gets through the steps of a fixed seed", TIMEOUT, async (system) => {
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
