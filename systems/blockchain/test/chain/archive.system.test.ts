/** A chain whose old headers are on disk only. */
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import type { NodeChain } from "../../src/chain/chain.ts";
import { openChain } from "../../src/chain/open-chain.ts";
import { openDatabase } from "../../src/chain/store/database.ts";
import { endOf, META_KEYS, TABLES } from "../../src/chain/store/keys.ts";
import { regtest } from "../../src/consensus/params.ts";
import { type Block, blockHash } from "../../src/primitives/block.ts";
import { genesis, makeBlock, makeLine, simpleRules } from "./support/blocks.ts";

const RECENT = 4;
const dir = tempDir(beforeEach, afterEach);
let chain: NodeChain;
const open = (options = {}) =>
  openChain({ dir, network: regtest, rules: simpleRules, diskReserveBytes: 0, recentHeaders: RECENT, ...options });
const hashOf = (block: Block): Buffer => blockHash(block.header);

async function reopen(options = {}, meanwhile = async (_database) => undefined) {
  await chain.close();
  const database = await openDatabase({ dir });
  await meanwhile(database);
  await database.close();
  chain = await open(options);
}

async function add(line: readonly Block[]): Promise<readonly Block[]> {
  for (const block of line) expect(await chain.addBlock(block, { moreFollow: true })).toMatchObject({ ok: true });
  return line;
}

function expectActive(blocks: readonly Block[]): void {
  expect(chain.tip.height).toBe(blocks.length);
  for (const [height, block] of [genesis, ...blocks].entries()) {
    const entry = chain.at(height);
    expect(chain.header(entry)).toEqual(block.header);
    expect([entry.work, entry.chainTransactionCount, entry.hasBlock]).toEqual([
      2n * BigInt(height + 1),
      height + 1,
      true,
    ]);
    const same = [chain.entry(hashOf(block)), chain.ancestor(chain.tip, height), chain.at(height + 1)?.parent ?? entry];
    expect(same.every((other) => other === entry) && chain.isActive(entry)).toBe(true);
  }
}

beforeEach(async () => {
  chain = await open();
});
afterEach(() => chain.close());

describe("a chain with archived headers", () => {
  it("has few in memory, and finds all by height, by hash and as ancestors, also after a restart", async () => {
    const line = await add(makeLine(genesis, 50));
    for (const _ of ["running", "restarted"]) {
      expect(chain.headersInMemory).toBeLessThanOrEqual(2 * RECENT);
      expect(chain.headerCount).toBe(51);
      expectActive(line);
      await reopen();
    }
  });

  it("follows a branch that forks among them, although it restarts while that arrives", async () => {
    const line = await add(makeLine(genesis, 40));
    const branch = makeLine(line[4], 50);
    await add(branch.slice(0, 20));
    await reopen();
    await add(branch.slice(20));
    for (const _ of ["running", "restarted"]) {
      expectActive([...line.slice(0, 5), ...branch]);
      expect(chain.tips().map(({ hash }) => hash)).toEqual([hashOf(branch.at(-1)), hashOf(line.at(-1))]);
      expect(chain.isActive(chain.entry(hashOf(line[5])))).toBe(false);
      expect(chain.headersInMemory).toBeLessThanOrEqual(35 + 2 * RECENT);
      await reopen();
    }
  });

  it("can invalidate and reconsider one of them", async () => {
    const line = await add(makeLine(genesis, 40));
    await chain.invalidate(hashOf(line[0]));
    await reopen();
    expectActive([]);
    expect(chain.entry(hashOf(line[30])).isInvalid).toBe(true);
    await chain.reconsider(hashOf(line[0]));
    expectActive(line);
    expect(chain.headersInMemory).toBeLessThanOrEqual(2 * RECENT);
  });

  it("finds the first block since a time, although times go back", async () => {
    const start = genesis.header.time;
    let block = genesis;
    for (const seconds of [1, 50, 2, 3, 4, 5, 6, 7, 8, 9, 60, 10, 11, 12]) {
      block = makeBlock(block);
      block = { ...block, header: { ...block.header, time: start + seconds } };
      await add([block]);
    }
    await reopen();
    expect([0, 5, 51, 61].map((seconds) => chain.heightSince(start + seconds))).toEqual([0, 2, 11, 15]);
  });

  it("knows after a restart which of their blocks are pruned", async () => {
    await reopen({ prune: { kind: "manual" } });
    await add(makeLine(genesis, 300));
    await chain.prune(7);
    await reopen({ prune: { kind: "manual" } });
    expect([chain.pruning.last, chain.at(7).hasBlock, chain.at(8).hasBlock]).toEqual([7, false, true]);
  });

  it("archives those of a database that has no archive", async () => {
    await reopen({ recentHeaders: 1000 });
    const line = await add(makeLine(genesis, 30));
    await add([makeBlock(line[2])]);
    await reopen();
    await reopen();
    expectActive(line);
    expect(chain.tips().map(({ height }) => height)).toEqual([30, 4]);
    expect(chain.headersInMemory).toBeLessThanOrEqual(1 + 2 * RECENT);
  });

  it("makes the archive anew if a version that ignores it has reorganised the chain", async () => {
    const line = await add(makeLine(genesis, 30));
    const stale = [];
    await reopen({ recentHeaders: 1000 }, async (database) => {
      for (const table of [META_KEYS.archived, TABLES.archived])
        for await (const rows of database.scan({ gte: table, lt: endOf(table) }))
          stale.push(...rows.map(([key, value]) => ({ type: "put", key, value })));
    });
    const branch = await add(makeLine(line[1], 35));
    await reopen({}, async (database) => {
      for await (const rows of database.scan({ gte: TABLES.sideHeaders, lt: endOf(TABLES.sideHeaders) }))
        stale.push(...rows.map(([key]) => ({ type: "del", key })));
      await database.write(stale, { durable: true });
    });
    await reopen();
    expectActive([...line.slice(0, 2), ...branch]);
    expect(chain.tips()).toHaveLength(2);
  });
});
