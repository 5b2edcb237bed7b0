import { expect, it, onTestFinished, vi } from "vitest";
import { blockResults, commit, validators } from "../../src/comet/answers/blocks.ts";
import { status } from "../../src/comet/answers/node.ts";
import { Blocks } from "../../src/comet/blocks.ts";
import { BlockFeed } from "../../src/comet/feed.ts";

const HASHES = { appHash: "00", lastCommit: "00", payload: "00", validators: "00", evidence: "00" };

/** A chain that has block 1 already. Consensus counts it only after it was asked `lateAnswers` times. */
function feedOf(lateAnswers: number) {
  let asked = 0;
  const consensus = {
    status: async () => ({ height: ++asked > lateAnswers ? 1 : 0, firstHeight: 1, validators: { members: [] } }),
    block: async (height: number) => ({
      commit: { hash: "00", signatures: [] },
      header: { height, time: 0, ...HASHES, proposer: "00".repeat(32) },
      validators: { members: [] },
    }),
  };
  const hash = new Uint8Array(32);
  const chain = {
    heads: () => ({ latest: hash }),
    header: () => ({ number: 1n }),
    hashAt: () => hash,
    block: () => ({ header: {}, transactions: [] }),
    receipts: () => [],
  };
  const index = { last: 0, add: async () => {} };
  const blocks = new Blocks(consensus as never, chain as never);
  const feed = new BlockFeed(blocks, index as never, true);
  const announced: number[] = [];
  feed.subscribe(({ height }) => void announced.push(height));
  return { feed, blocks, consensus, chain, announced };
}

it("the feed announces a block that was not yet on disk at its event, without waiting for the next block", async () => {
  const { feed, announced } = feedOf(2);
  await feed.catchUp();
  expect(announced).toEqual([1]);
});

it("a client can ask for a block as soon as it is announced, although the status is cached", async () => {
  const { feed, blocks } = feedOf(1);
  expect(await blocks.status()).toMatchObject({ height: 0 });
  await feed.catchUp();
  expect(await blocks.status()).toMatchObject({ height: 1 });
});

it("status answers with the last block while consensus is executing a slow one", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const { feed, blocks, consensus } = feedOf(0);
  await feed.catchUp();
  consensus.status = consensus.block = () => new Promise<never>(() => {});
  await vi.advanceTimersByTimeAsync(1000);
  const answer = status({ blocks, nodeInfo: { publicKey: "00".repeat(32) } } as never);
  await vi.advanceTimersByTimeAsync(50);
  expect((await answer).sync_info).toMatchObject({ latest_block_height: "1", earliest_block_height: "1" });
});

/** Consensus has told of block 1, and answers nothing since then. */
async function duringSlowBlock() {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const { feed, blocks, consensus, chain } = feedOf(0);
  const { block } = consensus;
  await feed.catchUp();
  consensus.status = consensus.block = () => new Promise<never>(() => {});
  return { environment: { blocks, nodeInfo: { chainId: "test" } } as never, consensus, chain, block };
}

it.each([
  ["commit", commit, { canonical: false }],
  ["block_results", blockResults, { height: "1", validator_updates: [] }],
  ["validators", validators, { block_height: "2" }],
])("the latest %s is answered while consensus executes a slow block", async (_, route, expected) => {
  const { environment } = await duringSlowBlock();
  const answer = route(environment, {});
  await vi.advanceTimersByTimeAsync(50);
  expect(await answer).toMatchObject(expected);
});

it("/commit reports `canonical` once the chain has the next block, even if the cached status lacks that block", async () => {
  const { environment, consensus, chain, block } = await duringSlowBlock();
  const before = commit(environment, { height: 1 });
  await vi.advanceTimersByTimeAsync(50);
  expect(await before).toMatchObject({ canonical: false });
  chain.header = () => ({ number: 2n });
  consensus.block = block;
  expect(await commit(environment, { height: 1 })).toMatchObject({ canonical: true });
});

it("status waits for consensus if the chain has a block that the feed has not processed", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const { feed, blocks, consensus, chain } = feedOf(0);
  await feed.catchUp();
  chain.header = () => ({ number: 2n });
  const next = { height: 2, firstHeight: 1, validators: { members: [] } };
  consensus.status = () => new Promise((resolve) => setTimeout(resolve, 1000, next));
  const answer = blocks.status();
  await vi.advanceTimersByTimeAsync(1000);
  expect(await answer).toMatchObject({ height: 2 });
});

it("a late status response from before a block does not lower the reported height", async () => {
  const { feed, blocks, consensus } = feedOf(1);
  const { block } = consensus;
  let finishRead = () => {};
  await new Promise<void>((isReading) => {
    consensus.block = (height) =>
      new Promise((resolve) => {
        finishRead = () => resolve(block(height));
        isReading();
      });
    void blocks.status();
  });
  const overtaken = blocks.status();
  consensus.block = block;
  await feed.catchUp();
  finishRead();
  expect(await overtaken).toMatchObject({ height: 1 });
});

it("the block feed can be stopped while it waits for consensus", async () => {
  const { feed, announced } = feedOf(Number.POSITIVE_INFINITY);
  await Promise.all([feed.catchUp(), feed.stop()]);
  expect(announced).toEqual([]);
});
