import { expect, it } from "vitest";
import { lostBlocks } from "../../src/backup/losses.ts";

const full = (height) => ({ height, work: BigInt(height), hasAllBlocks: true });
const pruned = (height) => ({ ...full(height), hasAllBlocks: false });

it.each([
  ["the only unpruned node", full(500), [pruned(500)]],
  ["the only node", full(500), []],
  ["the only node with the newest block", full(500), [full(499)]],
  ["a node that is down, while the other unpruned one catches up", undefined, [full(20), pruned(500)]],
])("wiping %s loses blocks", (_title, own, kept) => {
  expect(lostBlocks("miner-0", own, kept)).toMatchObject([{ kind: "data" }]);
});

it.each([full(500), pruned(500), undefined])(
  "wiping a node beside a current unpruned one loses nothing (%#)",
  (own) => {
    expect(lostBlocks("miner-0", own, [full(500), pruned(501)])).toEqual([]);
  },
);
