/** A chain that keeps only its newest blocks. */
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { silentLogger } from "@coracle/pod";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import type { NodeChain } from "../../src/chain/chain.ts";
import { openChain } from "../../src/chain/open-chain.ts";
import type { ChainOptions } from "../../src/chain/options.ts";
import { startPruning } from "../../src/chain/prune/automatic.ts";
import { BLOCKS_TO_KEEP, isPruned, pruneMode } from "../../src/chain/prune/mode.ts";
import { openDatabase } from "../../src/chain/store/database.ts";
import { regtest } from "../../src/consensus/params.ts";
import { type Block, blockHash, blockTotalSize } from "../../src/primitives/block.ts";
import { txid } from "../../src/primitives/transaction.ts";
import { genesis, makeBlock, makeLine, payment, SUBSIDY, scriptOf, simpleRules } from "./support/blocks.ts";
import { FaultyDatabase } from "./support/faulty-database.ts";

const manual = { kind: "manual" } as const;
const dir = tempDir(beforeEach, afterEach);
let chain: NodeChain;
const open = (options: Partial<ChainOptions> = {}) =>
  openChain({ dir, network: regtest, rules: simpleRules, diskReserveBytes: 0, prune: manual, ...options });
const addAll = async (line: readonly Block[]) => {
  // With the headers known first, the blocks need no fsync each.
  expect(await chain.addHeaders(line.map(({ header }) => header))).toMatchObject({ ok: true });
  for (const block of line) expect(await chain.addBlock(block)).toMatchObject({ ok: true });
};
const entryOf = (block: Block) => chain.entry(blockHash(block.header))!;
const spendFirst = (block: Block, owner: number) =>
  payment([{ hash: txid(block.transactions[0]!), index: 0 }], [{ value: SUBSIDY, script: scriptOf(owner) }]);

beforeEach(async () => {
  chain = await open();
});
afterEach(() => chain.close());

/** Owner 1 is paid in block 1 and pays owner 2 in block 2. The other blocks belong to owner 0. */
async function grow(length: number): Promise<Block[]> {
  const first = makeBlock(genesis, { owner: 1 });
  const second = makeBlock(first, { transactions: [spendFirst(first, 2)] });
  const line = [first, second, ...makeLine(second, length - 2)];
  await addAll(line);
  return line;
}

describe("pruning", () => {
  it("removes old blocks with their transactions, and keeps headers, coins, balances and the newest blocks", async () => {
    const line = await grow(BLOCKS_TO_KEEP + 10);
    const stats = await chain.coinStats("hash_serialized_3");
    await chain.prune(1000);
    const check = async () => {
      expect(chain.pruning.last).toBe(10);
      for (const [i, block] of line.entries()) {
        const entry = entryOf(block);
        expect(isPruned(entry)).toBe(i < 10);
        expect(await chain.block(entry)).toEqual(i < 10 ? undefined : block);
        expect((await chain.spent(entry)) === undefined).toBe(i < 10);
        expect(chain.header(entry)).toEqual(block.header);
        expect(await chain.blockSize(entry)).toBe(blockTotalSize(block));
        expect(entry.chainTransactionCount).toBeGreaterThan(i + 1);
      }
      expect(await chain.transaction(txid(line[1]!.transactions[1]!))).toBeUndefined();
      expect(await chain.transaction(txid(line[10]!.transactions[0]!))).toMatchObject({ position: 0 });
      expect(await chain.coinStats("hash_serialized_3")).toMatchObject({ hash: stats.hash });
      expect(chain.scriptSummary(scriptOf(1))).toMatchObject({ balance: 0, received: SUBSIDY, transactionCount: 2 });
      expect((await chain.scriptHistory(scriptOf(1))).items).toEqual([]);
      expect((await chain.scriptCoins(scriptOf(2))).items).toMatchObject([{ coin: { value: SUBSIDY } }]);
    };
    await check();
    await chain.close();
    chain = await open();
    await check();
    // What was pruned is not taken again, not even from who offers it.
    expect(await chain.addBlock(line[3]!)).toMatchObject({ ok: true, isNew: false });
    expect(chain.missing(10)).toEqual([]);
  });

  it("also removes old blocks off the active branch", async () => {
    const side = makeLine(genesis, 2);
    await addAll(side);
    await grow(BLOCKS_TO_KEEP + 3);
    await chain.prune(3);
    expect(side.map((block) => isPruned(entryOf(block)))).toEqual([true, true]);
    expect(await chain.block(entryOf(side[0]!))).toBeUndefined();
  });

  it("keeps the transactions of scripts that are registered with holdBlocks", async () => {
    const line = await grow(BLOCKS_TO_KEEP + 5);
    chain.holdBlocks({ neededFrom: () => Number.POSITIVE_INFINITY, keeps: (script) => script.equals(scriptOf(1)) });
    await chain.prune(5);
    await chain.close();
    chain = await open();
    const paid = line[1]!.transactions[1]!;
    const found = (await chain.transaction(txid(paid)))!;
    expect(found).toMatchObject({ tx: { outputs: paid.outputs }, position: 1, entry: { height: 2 } });
    expect(await chain.spentBy(found)).toMatchObject([{ value: SUBSIDY, script: scriptOf(1), height: 1 }]);
    const { items } = await chain.scriptHistory(scriptOf(1));
    expect(items.map(({ height, position }) => [height, position])).toEqual([
      [1, 0],
      [2, 1],
    ]);
    expect((await chain.scriptHistory(scriptOf(0))).items[0]).toMatchObject({ height: 6 });
  });

  it("waits for readers that still need the blocks", async () => {
    await grow(BLOCKS_TO_KEEP + 9);
    let from = 4;
    const release = chain.holdBlocks({ neededFrom: () => from });
    await chain.prune(9);
    expect(chain.pruning.last).toBe(3);
    from = 6;
    await chain.prune(9);
    expect(chain.pruning.last).toBe(5);
    release();
    await chain.prune(7);
    expect(chain.pruning.last).toBe(7);
  });

  it("is refused while it is turned off, and can't be turned off once blocks are pruned", async () => {
    await grow(BLOCKS_TO_KEEP + 3);
    await chain.close();
    chain = await open({ prune: { kind: "off" } });
    await expect(chain.prune(3)).rejects.toMatchObject({ code: "bad-request" });
    await chain.close();
    chain = await open();
    await chain.prune(3);
    await chain.close();
    await expect(open({ prune: { kind: "off" } })).rejects.toThrow(/has pruned blocks, but PRUNE=0 asks for all/);
    chain = await open();
  });

  it("changes nothing when the disk fails", async () => {
    await grow(BLOCKS_TO_KEEP + 3);
    await chain.close();
    const database = new FaultyDatabase(await openDatabase({ dir }));
    chain = await open({ open: async () => database });
    database.failWrites = new Error("IO error: No space left on device");
    await expect(chain.prune(3)).rejects.toMatchObject({ code: "disk-full" });
    expect(chain.pruning.last).toBe(0);
    expect(await chain.block(chain.at(1)!)).toBeDefined();
  });
});

describe("a reorganisation of a pruned chain", () => {
  it("may disconnect all blocks that were not pruned", async () => {
    const line = await grow(BLOCKS_TO_KEEP + 10);
    await chain.prune(10);
    const other = makeLine(line[9]!, BLOCKS_TO_KEEP + 1);
    await addAll(other);
    expect(chain.tip.hash).toEqual(blockHash(other.at(-1)!.header));
  });

  it("stops the node if it would have to undo a pruned block, and leaves the chain as it was", async () => {
    const line = await grow(BLOCKS_TO_KEEP + 10);
    await chain.prune(10);
    const other = makeLine(line[8]!, BLOCKS_TO_KEEP + 2);
    await addAll(other.slice(0, -1));
    await expect(chain.addBlock(other.at(-1)!)).rejects.toThrow(
      /leaves it at block 9, and this node has pruned blocks/,
    );
    expect(chain.state).toMatchObject({ kind: "failed" });
    expect(chain.tip.hash).toEqual(blockHash(line.at(-1)!.header));
    await chain.close();
    await expect(open()).rejects.toMatchObject({ code: "pruned" });
  });

  it("is refused if invalidating a block would disconnect a pruned one", async () => {
    const line = await grow(BLOCKS_TO_KEEP + 10);
    await chain.prune(10);
    await expect(chain.invalidate(blockHash(line[9]!.header))).rejects.toThrow(/was pruned/);
    expect(chain.state).toEqual({ kind: "running" });
    await chain.invalidate(blockHash(line[10]!.header));
    expect(chain.tip.height).toBe(10);
    // The tip is now a block that was pruned.
    await chain.close();
    chain = await open();
    expect(chain.tip.height).toBe(10);
    await chain.reconsider(blockHash(line[10]!.header));
    expect(chain.tip.height).toBe(line.length);
  });
});

describe("automatic pruning", () => {
  // LevelDB removes files in the background, so one that was listed may be gone.
  const sizeOf = () =>
    readdirSync(dir).reduce((sum, file) => sum + (statSync(join(dir, file), { throwIfNoEntry: false })?.size ?? 0), 0);

  it("shrinks the database on disk to near the target size", { timeout: 60_000 }, async () => {
    // 50 kB each.
    const script = Buffer.alloc(50_000, 0x6a);
    const bulky = (parent: Block) => {
      const coins = parent === genesis ? [] : [{ hash: txid(parent.transactions[0]!), index: 0 }];
      return makeBlock(parent, { transactions: coins.map((coin) => payment([coin], [{ value: 0, script }])) });
    };
    await chain.close();
    const targetBytes = 16_000_000;
    chain = await open({ prune: { kind: "automatic", targetBytes } });
    const line: Block[] = [];
    for (let i = 0; i < 800; i++) line.push(bulky(line.at(-1) ?? genesis));
    await addAll(line);
    const before = sizeOf();
    expect(before).toBeGreaterThan(38_000_000);
    const stop = startPruning(chain, silentLogger);
    await expect.poll(() => chain.pruning.last, { timeout: 20_000 }).toBeGreaterThan(400);
    // LevelDB also has a log of its latest 8 MiB.
    await expect.poll(sizeOf, { timeout: 20_000 }).toBeLessThan(targetBytes + 9_000_000);
    // Not before: this would end the work that gives the space back.
    await stop();
    expect(chain.pruning.last).toBeLessThanOrEqual(chain.tip.height - BLOCKS_TO_KEEP);
  });
});

it("the prune setting is parsed as in Bitcoin Core: 0 is off, 1 manual, 550 or more a target in MiB", () => {
  expect(pruneMode(0)).toEqual({ kind: "off" });
  expect(pruneMode(1)).toEqual({ kind: "manual" });
  expect(pruneMode(550)).toEqual({ kind: "automatic", targetBytes: 550 * 2 ** 20 });
  expect(() => pruneMode(549)).toThrow(/at least 550 MiB/);
});
