import { expect, it } from "vitest";
import { Applier } from "../src/driver/applier.ts";

/** A primary of epoch 1, whose entries take 4 ms each to apply. */
function primary() {
  const core = { isLeading: true, leadingEpoch: 1, epochAt: () => 1, currentAt: 0, hasLeftInSyncSet: false };
  const state = { applied: 0, nowMs: 0 };
  const entries = (from, to) =>
    Array.from({ length: to - from + 1 }, (_, at) => ({ epoch: 1, index: from + at, command: Buffer.of(0) }));
  const apply = (some, mayGoOn = () => true) => {
    for (const { index } of some) {
      Object.assign(state, { applied: index, nowMs: state.nowMs + 4 });
      if (!mayGoOn()) return;
    }
  };
  const settings = {
    clock: { now: () => state.nowMs },
    limits: { cacheBytes: 1000 },
    metrics: {},
    stateMachine: { applied: () => ({ epoch: 1, index: state.applied }), apply },
  };
  const storage = { cache: { entries }, bytesAfter: () => 0 };
  const applier = new Applier(core, storage, { answer: () => ({ count: 0 }) }, settings, () => {});
  const commit = (applyTo) => applier.advance({ type: "message" }, { applyTo, install: false });
  commit(1);
  return { state, commit, resign: () => Object.assign(core, { isLeading: false, leadingEpoch: undefined }) };
}

it("a primary that hands over in the step of its last commit answers all writes, however long they take", () => {
  const { state, commit, resign } = primary();
  resign();
  commit(100);
  expect(state.applied).toBe(100);
});

it("after that step, it applies entries in slices", () => {
  const { state, commit, resign } = primary();
  resign();
  commit(2);
  commit(100);
  expect(state.applied).toBe(5);
});
