import { describe, expect, it } from "vitest";
import { lagOf, networkHeight } from "../../src/node/sync-status.ts";

const NOW = 1e12;
const syncStatus = (height, ageMs, peerHeights, { isAlone = false, arePeersDown = false } = {}) =>
  lagOf({ height, time: NOW - ageMs, peerHeights, isAlone, arePeersDown }, NOW);

describe("a node counts as in sync", () => {
  it.each([
    ["with a new block", 100, 3000, [100, 100, 101, 100]],
    ["while the next block is on its way to it", 100, 60_000, [101, 101, 101, 101]],
    ["when the whole chain has halted", 100, 86_400_000, [100, 99, 100]],
    ["for a minute without peers, as after a start", 100, 59_000, []],
    ["whatever one peer in four claims", 100, 60_000, [100, 100, 1e9, 100]],
    ["when its clock is an hour fast", 100, 3_600_000, [101, 100, 100, 101]],
  ])("%s", (_, height, ageMs, peerHeights) => {
    expect(syncStatus(height, ageMs, peerHeights)).toBeUndefined();
  });

  it("when it is the only validator or the last one running, however old its block is", () => {
    expect(syncStatus(100, 86_400_000, [], { isAlone: true })).toBeUndefined();
    expect(syncStatus(100, 86_400_000, [], { arePeersDown: true })).toBeUndefined();
  });
});

describe("a node counts as out of sync", () => {
  it.each([
    [
      "others are ahead, and its block is old",
      100,
      16_000,
      [102, 102, 102],
      /^block 100 is 16 s old, and others are 2/,
    ],
    ["it is far behind, and its clock slow", 100, -3_600_000, [150], /others are 50 blocks ahead/],
    ["it is cut off from all others", 100, 61_000, [], /^block 100 is 61 s old, and no other node is connected/],
    ["there is no block", 0, NOW, [0, 0], /^there is no block yet/],
  ])("when %s", (_, height, ageMs, peerHeights, reason) => {
    expect(syncStatus(height, ageMs, peerHeights)).toMatch(reason);
  });
});

it("less than a third of the peers can't inflate the network's height", () => {
  expect(networkHeight([])).toBe(0);
  expect(networkHeight([7])).toBe(7);
  expect(networkHeight([5, 9, 5, 5])).toBe(5);
  expect(networkHeight([9, 9, 5, 5])).toBe(9);
});
