import { expect, it } from "vitest";
import { MissedBlockTracker } from "../../src/node/missed-blocks.ts";

const set = (...keys) => ({
  members: keys.map((publicKey) => ({ publicKey, power: 1, priority: 0 })),
  total: keys.length,
});
const signedBy = (...keys) => keys.map((validator) => ({ validator, signature: "" }));

it("the missed-block tracker reports an absent validator once, and its return once", () => {
  const attendance = new MissedBlockTracker();
  const take = (...keys) => attendance.take(set("a", "b"), signedBy(...keys));
  // One or two missed blocks only mean that votes came late.
  expect([take("a"), take("a"), take("a", "b"), take("a"), take("a")]).toEqual([[], [], [], [], []]);
  expect(take("a")).toEqual([{ validator: "b", missed: 3, isBack: false }]);
  expect([take("a"), take("a")]).toEqual([[], []]);
  expect(take("a", "b")).toEqual([{ validator: "b", missed: 5, isBack: true }]);
});

it("the missed-block tracker forgets former validators", () => {
  const attendance = new MissedBlockTracker();
  for (let height = 0; height < 5; height++) attendance.take(set("a", "b"), signedBy("a"));
  expect(attendance.take(set("a"), signedBy("a"))).toEqual([]);
  expect(attendance.take(set("a", "b"), signedBy("a", "b"))).toEqual([]);
});
