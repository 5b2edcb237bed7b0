import { expect, it } from "vitest";
import { type BlockLocator, nextBlocks } from "../../src/bitcoin/follow.ts";

const locator: BlockLocator = [
  { height: 101, hash: "b" },
  { height: 100, hash: "a" },
];
const wiped = (chain: string) => ({
  tip: async () => ({ height: 0, hash: "genesis", chain }),
  hashAt: async (height: number) => (height === 0 ? "genesis" : undefined),
  block: async () => undefined,
});

it("a Bitcoin node that lost its blocks counts as a reorg on regtest, but not on signet", async () => {
  expect(await nextBlocks(wiped("signet") as never, locator)).toEqual({ blocks: [], locator });
  expect(await nextBlocks(wiped("regtest") as never, locator)).toMatchObject({ undoneAbove: -1 });
});
