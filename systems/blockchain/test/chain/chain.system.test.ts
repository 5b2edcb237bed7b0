import { cp, readdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import type { NodeChain } from "../../src/chain/chain.ts";
import { openChain } from "../../src/chain/open-chain.ts";
import type { ChainOptions } from "../../src/chain/options.ts";
import { openDatabase } from "../../src/chain/store/database.ts";
import { blockKey, undoKey } from "../../src/chain/store/keys.ts";
import type { ChainEvent } from "../../src/chain/types.ts";
import { devnet, regtest } from "../../src/consensus/params.ts";
import { type Block, blockHash } from "../../src/primitives/block.ts";
import { txid } from "../../src/primitives/transaction.ts";
import { BAD_NONCE, genesis, makeBlock, makeLine, payment, SUBSIDY, scriptOf, simpleRules } from "./support/blocks.ts";
import { FaultyDatabase } from "./support/faulty-database.ts";
import { TestClock } from "./support/node.ts";

const GIB = 2 ** 30;
const SOON = { timeout: 10_000 };
/** Moves the clock on by 5 s before it returns the value. */
const later =
  <T>(value: () => T) =>
  (): T => {
    clock.advance(5_000);
    return value();
  };
const dir = tempDir(beforeEach, afterEach);
let chain: NodeChain;
const clock = new TestClock();
const open = (options: Partial<ChainOptions> = {}) =>
  openChain({ dir, network: regtest, rules: simpleRules, diskReserveBytes: 0, clock, ...options });
const reopen = async (options: Partial<ChainOptions> = {}) => {
  await chain.close();
  chain = await open(options);
};
const hashOf = (block: Block): Buffer => blockHash(block.header);
const tipOf = (line: readonly Block[]): Buffer => hashOf(line.at(-1)!);
const addAll = async (line: readonly Block[]) => {
  for (const block of line) await chain.addBlock(block);
};
const isTip = (line: readonly Block[]): boolean => chain.tip.hash.equals(tipOf(line));

beforeEach(async () => {
  chain = await open();
});
afterEach(() => chain.close());

describe("the chain's tip", () => {
  it("survives a crash, except while it is far behind the best header", async () => {
    // The files as the end of the process would leave them.
    const heightAfterCrash = async (): Promise<number> => {
      const copy = `${dir}-copy`;
      await cp(dir, copy, { recursive: true });
      const restarted = await open({ dir: copy });
      await restarted.close();
      await rm(copy, { recursive: true });
      return restarted.tip.height;
    };
    await chain.addHeaders(makeLine(genesis, 20).map(({ header }) => header));
    const [first, second, third] = makeLine(genesis, 3);
    await chain.addBlock(first!);
    expect(await heightAfterCrash()).toBe(0);
    await chain.addBlock(second!, { moreFollow: false });
    expect(await heightAfterCrash()).toBe(2);
    await chain.addBlock(third!, { moreFollow: true });
    await chain.makeDurable();
    expect(await heightAfterCrash()).toBe(3);
  });

  it("is on the branch with the most work, the first seen among equals, also after a restart", async () => {
    const first = makeLine(genesis, 3);
    const second = makeLine(genesis, 3);
    await addAll(first);
    await addAll(second);
    expect(isTip(first)).toBe(true);
    await reopen();
    expect(isTip(first)).toBe(true);
    // Shorter, but with more work.
    const heavy = makeLine(genesis, 2, { bits: 0x203fffff });
    await addAll(heavy);
    expect(isTip(heavy)).toBe(true);
    expect(chain.tips().map(({ height }) => height)).toEqual([2, 3, 3]);
  });

  it("follows a reorganisation of 300 blocks, and reports each block in order", async () => {
    const short = makeLine(genesis, 300);
    await addAll(short);
    const events: ChainEvent[] = [];
    const settled: boolean[] = [];
    chain.subscribe((event) => events.push(event));
    chain.onSettled((_, { reorganised }) => settled.push(reorganised));
    const long = makeLine(genesis, 301);
    await addAll(long);
    expect(isTip(long)).toBe(true);
    const told = events.map(({ kind, height }) => `${kind} ${height}`);
    expect(told).toEqual([
      ...short.map((_, i) => `disconnected ${300 - i}`),
      ...long.map((_, i) => `connected ${i + 1}`),
    ]);
    expect(settled).toEqual([true]);
    expect((await chain.coinStats()).coinCount).toBe(301);
  });

  it("advances only once all earlier blocks are there, if blocks arrive out of order", async () => {
    const line = makeLine(genesis, 20);
    expect(await chain.addHeaders(line.map(({ header }) => header))).toMatchObject({ ok: true, added: 20 });
    expect(chain.bestHeader.height).toBe(20);
    expect(chain.missing(5).map(({ height }) => height)).toEqual([1, 2, 3, 4, 5]);
    await addAll(line.slice(1, 12).reverse());
    expect(chain.missing(3).map(({ height }) => height)).toEqual([1, 13, 14]);
    await addAll(line.slice(12).reverse());
    expect(chain.tip.height).toBe(0);
    expect(chain.missing(5).map(({ height }) => height)).toEqual([1]);
    await reopen();
    await addAll(line.slice(0, 1));
    expect(isTip(line)).toBe(true);
    expect(chain.tip.chainTransactionCount).toBe(21);
  });

  it("can be invalidated and reconsidered, which survives a restart", async () => {
    const line = makeLine(genesis, 5);
    await addAll(line);
    await chain.invalidate(hashOf(line[2]!));
    expect(chain.tip.height).toBe(2);
    expect(chain.bestHeader.height).toBe(2);
    expect(await chain.addBlock(makeBlock(line[4]!))).toMatchObject({ ok: false, reason: "bad-prevblk" });
    await reopen();
    expect(chain.tip.height).toBe(2);
    await chain.reconsider(hashOf(line[4]!));
    expect(isTip(line)).toBe(true);
    await expect(chain.invalidate(chain.genesis.hash)).rejects.toMatchObject({ code: "bad-request" });
    await expect(chain.invalidate(Buffer.alloc(32))).rejects.toMatchObject({ code: "not-found" });
  });
});

describe("the chain", () => {
  it("marks an invalid block, rejects its descendants, and falls back to the next best tip", async () => {
    const good = makeLine(genesis, 2);
    await addAll(good);
    const start = makeBlock(genesis);
    const thief = payment(
      [{ hash: txid(start.transactions[0]!), index: 0 }],
      [{ value: 2 * SUBSIDY, script: scriptOf(1) }],
    );
    const bad = makeBlock(start, { transactions: [thief] });
    const after = makeLine(bad, 2);
    await addAll([start, bad]);
    const results = [];
    for (const block of after) results.push(await chain.addBlock(block));
    expect(isTip(good)).toBe(true);
    expect(results.every(({ ok }) => !ok)).toBe(true);
    expect(chain.entry(hashOf(bad))).toMatchObject({ isInvalid: true });
    expect(await chain.addBlock(bad)).toMatchObject({ ok: false, reason: "duplicate-invalid", fault: "invalid" });
    await reopen();
    expect(isTip(good)).toBe(true);
    expect(await chain.addHeaders([makeBlock(bad).header])).toMatchObject({ reason: "bad-prevblk" });
  });

  it("does not mark a block invalid because of a mutated copy", async () => {
    const block = makeBlock(genesis);
    const altered = { ...block, transactions: [...block.transactions, block.transactions[0]!] };
    expect(await chain.addBlock(altered)).toMatchObject({ ok: false, fault: "mutated" });
    expect(await chain.addBlock(block)).toMatchObject({ ok: true });
  });

  it("stores no unconnected headers, and keeps those of a batch that precede an invalid one", async () => {
    const line = makeLine(genesis, 6);
    expect(await chain.addHeaders(line.slice(1).map(({ header }) => header))).toMatchObject({
      fault: "unknown",
      reason: "prev-blk-not-found",
    });
    expect(chain.headerCount).toBe(1);
    const headers = line.map(({ header }, i) => (i === 4 ? { ...header, nonce: BAD_NONCE } : header));
    expect(await chain.addHeaders(headers)).toMatchObject({ fault: "invalid", reason: "high-hash" });
    expect(chain.bestHeader.height).toBe(4);
    expect(await chain.addBlock(makeBlock(line[0]!), { requested: false })).toMatchObject({ ok: true });
  });

  it("rejects a duplicate of an earlier coinbase that is not fully spent (BIP 30)", async () => {
    const line = makeLine(genesis, 2);
    await addAll(line);
    const { header } = makeBlock(line[1]!);
    const transactions = line[0]!.transactions;
    const again = { header: { ...header, merkleRoot: line[0]!.header.merkleRoot }, transactions };
    expect(await chain.addBlock(again)).toMatchObject({ fault: "invalid", reason: "bad-txns-BIP30" });
    expect(isTip(line)).toBe(true);
  });

  it("rejects an unrequested block with less work than the tip", async () => {
    await addAll(makeLine(genesis, 4));
    expect(await chain.addBlock(makeBlock(genesis), { requested: false })).toMatchObject({ reason: "unrequested" });
    expect(await chain.addBlock(makeBlock(genesis))).toMatchObject({ ok: true, isNew: true });
  });

  it("limits a flood of low-work headers, and still accepts a branch with more work", async () => {
    await reopen({ maxSideHeaders: 50 });
    await addAll(makeLine(genesis, 40));
    let refused = 0;
    for (let i = 0; i < 20; i++) {
      const result = await chain.addHeaders(makeLine(genesis, 10).map(({ header }) => header));
      if (!result.ok) refused++;
    }
    expect(chain.headerCount).toBeLessThanOrEqual(41 + 50);
    const better = makeLine(genesis, 60);
    expect(await chain.addHeaders(better.map(({ header }) => header))).toMatchObject({ ok: true });
    await addAll(better);
    expect(isTip(better)).toBe(true);
    expect(refused).toBeLessThan(20);
  });
});

describe("queries of the chain", () => {
  it("find transactions, pages of a script's history and coins, and a locator's fork point", async () => {
    const line = makeLine(genesis, 25, { owner: 3 });
    await addAll(line);
    const tx = line[9]!.transactions[0]!;
    expect(await chain.transaction(txid(tx))).toMatchObject({ tx, position: 0, entry: { height: 10 } });
    expect(await chain.transaction(Buffer.alloc(32))).toBeUndefined();
    const heights: number[] = [];
    for (let cursor: string | undefined, page = 0; page < 3; page++) {
      const part = await chain.scriptHistory(scriptOf(3), { limit: 10, reverse: true, ...(cursor ? { cursor } : {}) });
      heights.push(...part.items.map(({ height }) => height));
      cursor = part.cursor;
    }
    expect(heights).toEqual(Array.from({ length: 25 }, (_, i) => 25 - i));
    const coins = await chain.scriptCoins(scriptOf(3), { limit: 20 });
    expect(coins.items.length).toBe(20);
    const rest = await chain.scriptCoins(scriptOf(3), { limit: 20, cursor: coins.cursor! });
    expect(rest).toMatchObject({ items: { length: 5 }, cursor: undefined });
    await expect(chain.scriptCoins(scriptOf(3), { cursor: "../x" })).rejects.toMatchObject({ code: "bad-cursor" });
    const locator = chain.locator();
    expect(locator.length).toBeLessThan(20);
    expect(chain.findFork([Buffer.alloc(32), hashOf(line[11]!)])).toBe(chain.at(12));
    expect(chain.findFork([])).toBe(chain.genesis);
    expect(chain.ancestor(chain.tip, 7)).toBe(chain.at(7));
  });
});

describe("the chain's disk", () => {
  const faulty = async (): Promise<FaultyDatabase> => {
    const database = new FaultyDatabase(await openDatabase({ dir: join(dir, "faulty") }));
    await reopen({ dir: join(dir, "faulty"), open: async () => database });
    return database;
  };

  it.each<[string, (block: Block) => Promise<unknown>]>([
    ["a block of this node", (block) => chain.addBlock(block, { moreFollow: false })],
    ["a peer's fresh block", (block) => chain.addBlock(block)],
    ["a run of blocks", (block) => chain.addBlock(block, { moreFollow: true }).then(() => chain.makeDurable())],
  ])("is synced before %s counts as added", async (_, add) => {
    const write = vi.spyOn(await faulty(), "write");
    const [block] = makeLine(genesis, 1);
    await add(block!);
    const key = blockKey(hashOf(block!));
    const stored = write.mock.calls.findIndex(([rows]) => rows.some((row) => key.equals(row.key)));
    expect(stored).toBeGreaterThanOrEqual(0);
    expect(write.mock.calls.findLastIndex(([, { durable }]) => durable)).toBeGreaterThanOrEqual(stored);
  });

  it("when full, stops new blocks but not reads, and the chain resumes once there is space", async () => {
    const database = await faulty();
    const line = makeLine(genesis, 6);
    await addAll(line.slice(0, 3));
    const states: string[] = [];
    chain.onStateChange(({ kind }) => states.push(kind));
    database.failWrites = new RangeError("IO error: 000005.log: No space left on device");
    database.free = 0;
    expect(await chain.addBlock(line[3]!)).toMatchObject({ ok: false, fault: "refused", reason: "disk-full" });
    expect(await chain.addHeaders([line[4]!.header])).toMatchObject({ fault: "refused", reason: "disk-full" });
    expect(chain.tip.height).toBe(3);
    expect(chain.coin({ hash: txid(line[0]!.transactions[0]!), index: 0 })).toBeDefined();
    expect(await chain.coinStats()).toMatchObject({ entry: chain.tip, coinCount: 3 });
    expect((await chain.scriptCoins(line[0]!.transactions[0]!.outputs[0]!.script)).items.length).toBe(3);
    clock.advance(5_000);
    expect(chain.state.kind).toBe("disk-full");
    database.failWrites = undefined;
    database.free = GIB;
    await expect
      .poll(
        later(() => chain.state.kind),
        SOON,
      )
      .toBe("running");
    expect(database.reopened).toBe(1);
    await addAll(line.slice(3));
    expect(isTip(line)).toBe(true);
    expect(states).toEqual(["disk-full", "running"]);
  });

  it("gives callers only a temporary error while the database is reopened", async () => {
    const database = await faulty();
    const [block] = makeLine(genesis, 1);
    await addAll([block!]);
    const opening = database.reopen();
    await expect(chain.reconsider(chain.tip.hash)).rejects.toMatchObject({ code: "busy" });
    expect(() => chain.coin({ hash: Buffer.alloc(32), index: 0 })).toThrow(/try again/);
    expect(() => database.scan({ gte: Buffer.of(0), lt: Buffer.of(1) })).toThrow(/try again/);
    await opening;
    expect(chain.state.kind).toBe("running");
    await chain.reconsider(chain.tip.hash);
  });

  it("when full during a reorganisation, leaves a consistent chain, which finishes it later", async () => {
    const database = await faulty();
    await addAll(makeLine(genesis, 4));
    const better = makeLine(genesis, 6);
    await addAll(better.slice(0, 4));
    database.failWrites = new RangeError("No space left on device");
    // The block and two disconnected ones are written; the next write fails.
    database.writesBefore = 3;
    expect(await chain.addBlock(better[4]!)).toMatchObject({ reason: "disk-full" });
    expect((await chain.coinStats()).coinCount).toBe(chain.tip.height);
    database.failWrites = undefined;
    database.free = GIB;
    await expect
      .poll(
        later(() => chain.tip.height),
        SOON,
      )
      .toBe(5);
    expect((await chain.coinStats()).coinCount).toBe(5);
    await addAll(better.slice(5));
    expect(isTip(better)).toBe(true);
  });

  it("leaves the chain consistent if a write that reported a failure was stored after all", async () => {
    const database = await faulty();
    const line = makeLine(genesis, 4);
    await addAll(line.slice(0, 2));
    database.failWrites = new RangeError("No space left on device");
    database.isLate = true;
    expect(await chain.addBlock(line[2]!)).toMatchObject({ reason: "disk-full" });
    database.failWrites = undefined;
    await expect
      .poll(
        later(() => chain.state.kind),
        SOON,
      )
      .toBe("running");
    expect((await chain.coinStats()).coinCount).toBe(2);
    await addAll(line.slice(2));
    expect(isTip(line)).toBe(true);
    const { script } = line[0]!.transactions[0]!.outputs[0]!;
    expect(chain.scriptSummary(script)).toMatchObject({ balance: 4 * SUBSIDY, coinCount: 4, transactionCount: 4 });
  });

  it("stops the chain when a write fails with an I/O error, and the state names the error", async () => {
    const database = await faulty();
    database.failWrites = new RangeError("IO error: bad sector");
    await expect(chain.addBlock(makeBlock(genesis))).rejects.toMatchObject({ code: "database" });
    expect(chain.state).toMatchObject({ kind: "failed", message: expect.stringContaining("bad sector") });
    await expect(chain.addBlock(makeBlock(genesis))).rejects.toMatchObject({ code: "failed" });
  });
});

describe("the chain's database", () => {
  it("can be opened by only one process", async () => {
    await expect(open()).rejects.toMatchObject({ code: "locked" });
  });

  it("of another network or with other indexes is refused", async () => {
    await chain.close();
    await expect(open({ network: devnet })).rejects.toMatchObject({ code: "bad-config" });
    await expect(open({ indexes: { scripts: false } })).rejects.toMatchObject({ code: "bad-config" });
    chain = await open();
  });

  it.each([
    ["a block", blockKey],
    ["undo data", undoKey],
  ])("fails to open if %s is corrupted, and the error says how to recover", async (_, keyOf) => {
    const line = makeLine(genesis, 3);
    await addAll(line);
    await chain.close();
    const database = await openDatabase({ dir });
    const key = keyOf(hashOf(line[1]!));
    const value = Buffer.from((await database.get(key))!);
    value[value.length - 1]! ^= 1;
    await database.write([{ type: "put", key, value }], { durable: true });
    await database.close();
    await expect(open()).rejects.toMatchObject({
      code: "damaged",
      message: expect.stringContaining("fetches the chain"),
    });
    await rm(dir, { recursive: true });
    chain = await open();
  });

  it("fails to open if its MANIFEST is corrupted", async () => {
    await addAll(makeLine(genesis, 3));
    await chain.close();
    for (const file of await readdir(dir)) {
      if (file.startsWith("MANIFEST")) await writeFile(join(dir, file), Buffer.alloc(100, 7));
    }
    await expect(open()).rejects.toMatchObject({ code: "damaged" });
    await rm(dir, { recursive: true });
    chain = await open();
  });
});
