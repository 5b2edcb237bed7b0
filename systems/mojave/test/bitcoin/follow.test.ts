import { expect, it } from "vitest";
import { nextBlocks, type Trail } from "../../src/bitcoin/follow.ts";

const trail: Trail = [
  { height: 101, hash: "b" },
  { height: 100, hash: "a" },
];
const wiped = (chain: string) => ({
  tip: async () => ({ height: 0, hash: "genesis", chain }),
  hashAt: async (height: number) => (height === 0 ? "genesis" : undefined),
  block: async () => undefined,
});

it("a Bitcoin node that lost its blocks counts as a reorg on regtest, but not on signet", async () => {
  expect(await nextBlocks(wiped("signet") as never, trail)).toEqual({ blocks: [], trail });
  expect(await nextBlocks(wiped("regtest") as never, trail)).toMatchObject({ undoneAbove: -1 });
});
