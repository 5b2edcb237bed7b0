import { expect, it } from "vitest";
import { assess, decodeStepDowns, encodeStepDowns, type StepDowns, withStepDown } from "../../src/leader/health.ts";

const well = {
  id: "a",
  height: 100n,
  sinceBlockMs: 900,
  blockMs: 1000,
  failing: undefined,
  pauseReason: undefined,
  successors: ["b"],
  stepDowns: undefined,
};
const stalled = { ...well, sinceBlockMs: 11_000 };

it("a leader steps down when no block is produced, or a vital task keeps failing", () => {
  expect(assess(well)).toEqual({ isFit: true });
  expect(assess(stalled)).toEqual({ isFit: false, reason: "no block for 11 s", to: "b" });
  // With slow blocks, the leader may first miss ten of them.
  expect(assess({ ...stalled, blockMs: 5000 })).toEqual({ isFit: true });
  const failing = { reason: "blocks: no", forMs: 31_000 };
  expect(assess({ ...well, failing })).toMatchObject({ reason: "blocks: no", to: "b" });
  expect(assess({ ...well, failing: { ...failing, forMs: 1000 } })).toEqual({ isFit: true });
});

it("a leader does not step down while no block is due", () => {
  expect(assess({ ...stalled, pauseReason: "paused" })).toEqual({ isFit: true });
});

it("leadership does not flap between unhealthy sequencers", () => {
  const seen = [];
  let stepDowns: StepDowns | undefined;
  for (let leader = "a", left = 10; leader !== undefined && left > 0; left--) {
    seen.push(leader);
    const health = { ...stalled, id: leader, successors: ["a", "b", "c"].filter((id) => id !== leader), stepDowns };
    const verdict = assess(health);
    stepDowns = decodeStepDowns(encodeStepDowns(withStepDown(health)));
    leader = verdict.to;
  }
  expect(seen).toEqual(["a", "b", "c"]);
  // Later, members that were given up are considered again.
  expect(assess({ ...stalled, height: 701n, stepDowns })).toMatchObject({ to: "b" });
});
