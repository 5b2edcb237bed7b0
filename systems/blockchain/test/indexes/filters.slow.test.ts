/** The index of block filters, while the chain grows, reorganises, and is opened again. */
import { cp, mkdtemp, rm } from "node:fs/promises";
import { join } from "node:path";
import { silentLogger } from "@coracle/pod";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it } from "vitest";
import type { NodeChain } from "../../src/chain/chain.ts";
import { openChain } from "../../src/chain/open-chain.ts";
import { writeSnapshot } from "../../src/chain/snapshot/file.ts";
import { openDatabase } from "../../src/chain/store/database.ts";
import type { ChainEntry } from "../../src/chain/types.ts";
import { regtest } from "../../src/consensus/params.ts";
import { basicFilter, filterHash, filterHeader, filterMatches } from "../../src/indexes/basic-filter.ts";
import { FilterFollower } from "../../src/indexes/filter-follower.ts";
import { FilterStore } from "../../src/indexes/filter-store.ts";
import { openFilters } from "../../src/indexes/open-filters.ts";
import type { Block } from "../../src/primitives/block.ts";
import { zeroHash } from "../../src/primitives/hash.ts";
import { txid } from "../../src/primitives/transaction.ts";
import { runToEnd } from "../../src/time-slices.ts";
import { genesis, makeBlock, makeLine, payment, SUBSIDY, scriptOf, simpleRules } from "../chain/support/blocks.ts";
import { Random } from "../chain/support/random.ts";

const dir = tempDir(beforeEach, afterEach);
let chain: NodeChain;
beforeEach(async () => {
  chain = await openChain({ dir: join(dir, "chain"), network: regtest, rules: simpleRules, diskReserveBytes: 0 });
});
afterEach(() => chain.close());

async function add(blocks: readonly Block[]): Promise<void> {
  for (const block of blocks) expect(await chain.addBlock(block)).toMatchObject({ ok: true });
}

/** Waits for the index, then compares it with what the blocks of the active chain give. */
async function expectWhole(index: FilterFollower): Promise<void> {
  await expect.poll(() => index.isSynced).toBe(true);
  expect(await index.caughtUp()).toBe(true);
  expect(index.best).toBe(chain.tip);
  let header = zeroHash;
  for (let entry: ChainEntry | undefined = chain.genesis; entry; entry = chain.at(entry.height + 1)) {
    const filter = runToEnd(basicFilter((await chain.block(entry))!, entry.hash, (await chain.spent(entry)) ?? []));
    header = filterHeader(filterHash(filter), header);
    expect(await index.filters([entry])).toEqual([filter]);
    expect(await index.rows([entry])).toEqual([{ hash: filterHash(filter), header }]);
  }
}

it("the block filter index is built for an existing chain, and follows new blocks", async () => {
  const line = makeLine(genesis, 30);
  await add(line);
  const index = await openFilters(chain, dir, silentLogger);
  await expectWhole(index);
  await add([makeBlock(line.at(-1)!)]);
  await expectWhole(index);
  await index.close();
});

it("a block filter matches the scripts that its block creates and spends, and no others", async () => {
  const first = makeBlock(genesis, { owner: 7 });
  const coin = { hash: txid(first.transactions[0]!), index: 0 };
  const second = makeBlock(first, { transactions: [payment([coin], [{ value: SUBSIDY, script: scriptOf(8) }])] });
  await add([first, second]);
  const index = await openFilters(chain, dir, silentLogger);
  await expectWhole(index);
  const found = async (owner: number): Promise<boolean[]> => {
    const entries = [chain.at(1)!, chain.at(2)!];
    const filters = (await index.filters(entries))!;
    return entries.map(({ hash }, i) => filterMatches(filters[i]!, hash, [scriptOf(owner)]));
  };
  expect([await found(7), await found(8), await found(9)]).toEqual([
    [true, true],
    [false, true],
    [false, false],
  ]);
  await index.close();
});

it("the block filter index follows a reorganisation, and keeps the filters of the stale branch", async () => {
  const index = await openFilters(chain, dir, silentLogger);
  const old = makeLine(genesis, 5);
  await add(old);
  await expectWhole(index);
  const left = chain.tip;
  const [before] = (await index.rows([left]))!;
  await add(makeLine(old[1]!, 5));
  await expectWhole(index);
  expect(chain.isActive(left)).toBe(false);
  expect(await index.rows([left])).toEqual([before]);
  await index.close();
});

it("the block filter index waits for the blocks before a UTXO snapshot", async () => {
  const line = makeLine(genesis, 8);
  await add(line);
  const file = join(dir, "coins.dat");
  const { hash: snapshotHash } = await writeSnapshot(file, chain);
  await chain.close();
  const options = { dir: join(dir, "new"), network: regtest, rules: simpleRules, diskReserveBytes: 0, snapshotHash };
  chain = await openChain(options);
  const index = await openFilters(chain, dir, silentLogger);
  await expectWhole(index);
  await chain.addHeaders(line.map(({ header }) => header));
  await chain.snapshot.load(file);
  expect(await index.caughtUp()).toBe(false);
  expect(index.isSynced).toBe(false);
  await add(line);
  await expect.poll(() => index.caughtUp()).toBe(true);
  await expectWhole(index);
  await index.close();
});

it("the block filter index lets blocks be pruned only once their filters are durable", async () => {
  const database = await openDatabase({ dir: join(dir, "filters") });
  let written = 0;
  let durable = 0;
  const watched = {
    ...database,
    write: async (...args: Parameters<typeof database.write>) => {
      await database.write(...args);
      written++;
      if (args[1].durable) durable = written;
    },
  };
  const index = new FilterFollower(chain, new FilterStore(watched), silentLogger);
  const line = makeLine(genesis, 250);
  await chain.addHeaders(line.map(({ header }) => header));
  await add(line);
  await expectWhole(index);
  expect(index.neededFrom).toBeGreaterThan(0);
  expect(index.neededFrom).toBeLessThanOrEqual(durable);
  await index.close();
});

it("the block filter index is not caught up while the filter of a new block can't be written", async () => {
  const database = await openDatabase({ dir: join(dir, "filters") });
  let isFailing = false;
  const failing = {
    ...database,
    write: async (...args: Parameters<typeof database.write>) => {
      if (isFailing) throw new Error("the disk failed");
      await database.write(...args);
    },
  };
  const index = new FilterFollower(chain, new FilterStore(failing), silentLogger);
  await expectWhole(index);
  isFailing = true;
  await add([makeBlock(genesis)]);
  expect(await index.caughtUp()).toBe(false);
  isFailing = false;
  await expectWhole(index);
  await index.close();
});

it("the block filter index recovers from restored backups, reorganisations and failed writes", {
  timeout: 120_000,
}, async () => {
  const random = new Random(11);
  const folder = join(dir, "filters");
  const copy = await mkdtemp(join(dir, "copy-"));
  let line: readonly Block[] = [genesis, ...makeLine(genesis, 3)];
  await add(line.slice(1));
  for (let round = 0; round < 12; round++) {
    const database = await openDatabase({ dir: folder });
    let failsAt = random.below(8);
    const failing = {
      ...database,
      write: async (...args: Parameters<typeof database.write>) => {
        if (failsAt-- === 0) throw new Error("the disk failed");
        await database.write(...args);
      },
    };
    const index = new FilterFollower(chain, new FilterStore(failing), silentLogger);
    const keep = Math.max(1, line.length - random.below(4));
    line = [...line.slice(0, keep), ...makeLine(line[keep - 1]!, 4 + random.below(4), { owner: random.below(5) })];
    await add(line.slice(keep));
    if (random.chance(0.5)) {
      // If the write fails after the last block came, only a question leads to another attempt.
      await expect.poll(() => index.caughtUp()).toBe(true);
      await expectWhole(index);
    }
    await index.close();
    // As after a power cut or a restored backup: the index is that of an earlier moment.
    const [from, to] = random.chance(0.6) ? [folder, copy] : [copy, folder];
    await rm(to, { recursive: true, force: true });
    await cp(from, to, { recursive: true });
  }
  const index = await openFilters(chain, dir, silentLogger);
  await expectWhole(index);
  await index.close();
});
