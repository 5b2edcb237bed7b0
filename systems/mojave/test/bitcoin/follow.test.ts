import { expect, it } from "vitest";
import { type BlockLocator, blockByBlock, confirmed, nextBlocks, startLocator } from "../../src/bitcoin/follow.ts";
import { checkerStoreIn } from "../../src/checks/accounting.ts";
import { readToTip } from "../../src/checks/bitcoin.ts";
import { VaultReader } from "../../src/custody/reader.ts";
import { Journal } from "../../src/records/journal.ts";
import { CommitmentReader } from "../../src/settlement/reader.ts";
import { FakeBitcoin } from "../support/bitcoin.ts";
import { memoryRecords } from "../support/records.ts";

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

async function minedChain(blocks: number) {
  const bitcoin = new FakeBitcoin();
  bitcoin.mine(blocks);
  return { bitcoin, start: await startLocator(bitcoin, 0) };
}

it("catching up on small blocks yields each confirmed one, with fewer than two RPC calls per block", async () => {
  const { bitcoin, start } = await minedChain(101);
  const before = bitcoin.asked;
  const found: number[][] = [];
  for await (const { blocks, locator } of blockByBlock(confirmed(bitcoin, 6), start))
    found.push([...blocks.map(({ height }) => height), locator[0].height]);
  expect(found).toEqual(Array.from({ length: 96 }, (_, n) => [n + 1, n + 1]));
  expect(bitcoin.asked - before).toBeLessThan(2 * 96);
});

const READERS = {
  commitments: (bitcoin, disk) =>
    new CommitmentReader(bitcoin, { chainId: 1n, sequencer: undefined }, 0, new Journal(disk)).update(),
  "the vault": (bitcoin, disk) => new VaultReader(bitcoin, Uint8Array.of(1), 0, new Journal(disk)).update(),
  deposits: (bitcoin, disk) => {
    const activation = { script: "0x01", start: 0, from: 0 } as never;
    const options = { store: checkerStoreIn(disk), activation, bitcoin, chainId: 1n, yieldNow: async () => {} };
    return readToTip(options, () => {});
  },
};

it.each(Object.entries(READERS))("the reader of %s waits for the disk while it catches up", async (_, read) => {
  const { bitcoin } = await minedChain(100);
  const records = memoryRecords();
  const unflushed = [0];
  const write = (changes) => {
    unflushed[0]++;
    records.write(changes);
  };
  await read(bitcoin, { ...records, write, flush: async () => void unflushed.unshift(0) });
  expect(Math.max(...unflushed)).toBe(16);
});

it("large blocks are fetched one at a time", async () => {
  const { bitcoin, start } = await minedChain(3);
  let fetched = 0;
  const block = async (blockRef) => {
    fetched++;
    return { ...(await bitcoin.block(blockRef)), bytes: Buffer.alloc(1_000_000) };
  };
  const counts: number[] = [];
  for await (const _ of blockByBlock({ ...confirmed(bitcoin, 1), block }, start)) counts.push(fetched);
  expect(counts).toEqual([1, 2, 3]);
});

it("blocks that a reorg removes after they were prefetched are rolled back by the next update", async () => {
  const { bitcoin, start } = await minedChain(4);
  const found: string[] = [];
  for await (const { undoneAbove, blocks } of blockByBlock(bitcoin, start)) {
    found.push(`${undoneAbove ?? ""}:${blocks.map(({ height }) => height)}`);
    if (found.length === 2) bitcoin.reorganise(2);
  }
  expect(found).toEqual([":1", ":2", ":3", ":4", "2:3", ":4", ":5"]);
});

it("an update has no blocks if a reorg happens while they are fetched", async () => {
  const { bitcoin, start } = await minedChain(4);
  const { locator } = await nextBlocks(bitcoin, start, 2);
  const hashAt = (height: number) => {
    if (height === 4) bitcoin.reorganise(3);
    return bitcoin.hashAt(height);
  };
  expect(await nextBlocks({ ...confirmed(bitcoin, 1), hashAt }, locator)).toEqual({ blocks: [], locator });
});
