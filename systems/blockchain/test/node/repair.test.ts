import { expect, it } from "vitest";
import { repairProgress } from "../../src/node/repair/progress.ts";

const at = (height) => ({ height, work: BigInt(height + 1) });
const peer = (startHeight, bestHeight?, heightsInFlight = []) => ({
  isReady: true,
  startHeight,
  bestHeight,
  heightsInFlight,
});

it.each([
  ["there is no peer", "waiting", at(9), at(9), []],
  ["the peer is empty too", "waiting", at(0), undefined, [peer(0)]],
  ["the peer has pruned its blocks", "waiting", at(0), at(500), [peer(500, 500)]],
  ["the peer has less than was lost", "waiting", at(8), at(9), [peer(8, 8)]],
  ["more headers are to come", "waiting", at(2000), undefined, [peer(3000, 2000)]],
  ["one of two peers has more", "waiting", at(5), at(5), [peer(5, 5), peer(9, 9)]],
  ["blocks are on their way", "fetching", at(5), at(9), [peer(9, 9, [6])]],
  ["all is fetched", "complete", at(9), at(9), [peer(0), peer(7, 9)]],
])("if %s, a repair is %s", (_, progress, tip, lost, peers) => {
  expect(repairProgress(tip, lost, peers)).toBe(progress);
});
