import { cpSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { unpaced } from "@coracle/base/integrity";
import { damageFile, dataFiles, FILE_DAMAGES } from "@coracle/testing";
import { ClassicLevel } from "classic-level";
import { beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { openChain } from "../../src/chain/open-chain.ts";
import { writeSnapshot } from "../../src/chain/snapshot/file.ts";
import { encodeCoin } from "../../src/chain/store/coins.ts";
import { openDatabase } from "../../src/chain/store/database.ts";
import { coinKey, META_KEYS } from "../../src/chain/store/keys.ts";
import { tableProblem } from "../../src/chain/store/leveldb/table.ts";
import { withChecksum } from "../../src/chain/store/row-checksums.ts";
import { regtest } from "../../src/consensus/params.ts";
import { blockHash } from "../../src/primitives/block.ts";
import { outPointKey, txid } from "../../src/primitives/transaction.ts";
import { newTempDir } from "../support/temp-dir.ts";
import { genesis, makeBlock, makeLine, payment, SUBSIDY, scriptOf, simpleRules } from "./support/blocks.ts";
import { Random } from "./support/random.ts";

const DAMAGED = { code: "damaged" };
const line = makeLine(genesis, 10);
const outpoint = { hash: txid(line[0].transactions[0]), index: 0 };
const key = coinKey(outPointKey(outpoint));
const value = encodeCoin({ value: SUBSIDY, script: scriptOf(0), height: 1, isCoinbase: true });
const spendOn = (parent, owner = 1) =>
  makeBlock(parent, { transactions: [payment([outpoint], [{ value: SUBSIDY, script: scriptOf(owner) }])] });

let dir: string;
beforeEach(async () => {
  dir = await newTempDir();
});

async function open(blocks = [], options = {}) {
  const chain = await openChain({ dir, network: regtest, rules: simpleRules, coinCacheBytes: 0, ...options });
  onTestFinished(() => chain.close());
  for (const block of blocks) expect(await chain.addBlock(block)).toMatchObject({ ok: true });
  return chain;
}

const store = async (blocks) => (await open(blocks)).close();
const fileEndingIn = (extension) => dataFiles(dir).find((path) => path.endsWith(extension));
const contentOf = (folder) =>
  dataFiles(folder).flatMap((path) =>
    /LOG/.test(path.slice(folder.length)) ? [] : [[path, readFileSync(path, "hex")]],
  );

/** In place, so that an open database sees it. */
function edit(path, change) {
  const bytes = readFileSync(path);
  change(bytes);
  writeFileSync(path, bytes, { flag: "r+" });
}

/** Leaves LevelDB's own checksums valid, as a compaction of a damaged table does. */
async function editRows(change) {
  const level = new ClassicLevel(dir, { keyEncoding: "buffer", valueEncoding: "buffer", compression: false });
  await change(level);
  await level.close();
}

async function expectNoBlame(chain, block) {
  await expect(chain.addBlock(block)).rejects.toMatchObject(DAMAGED);
  expect(chain.entry(blockHash(block.header)).isInvalid).toBe(false);
}

describe("a damaged coin", () => {
  it("with a flipped bit is not served, makes no block invalid, and the scrubber names its table", async () => {
    await store(line);
    const found = [];
    const chain = await open([], { damage: { onDamage: (damage) => found.push(damage) } });
    const file = fileEndingIn(".ldb");
    edit(file, (bytes) => (bytes[bytes.indexOf(value) + 2] ^= 2));
    expect(() => chain.coin(outpoint)).toThrow("The chain database is damaged");
    expect(found).toHaveLength(1);
    await expectNoBlame(chain, spendOn(line[9]));
    await expect(chain.integrity.scrub(unpaced)).rejects.toMatchObject({ damage: { file } });
  });

  it("that is gone makes no block invalid, and fails scrubs and dumps", async () => {
    await store(line);
    await editRows((level) => level.del(key));
    const [chain, dumps] = [await open(), await newTempDir()];
    await expect(chain.integrity.scrub(unpaced)).rejects.toMatchObject(DAMAGED);
    await expect(writeSnapshot(join(dumps, "coins.dat"), chain)).rejects.toMatchObject(DAMAGED);
    expect(readdirSync(dumps)).toEqual([]);
    await expectNoBlame(chain, spendOn(line[9]));
  });

  it("that only lookups miss, as with a damaged filter, makes no block invalid", async () => {
    const database = await openDatabase({ dir });
    const getSync = (wanted) => (wanted.equals(key) ? undefined : database.getSync(wanted));
    const filtered = { ...database, getSync, getMany: async (keys) => keys.map(getSync) };
    await expectNoBlame(await open(line, { open: async () => filtered }), spendOn(line[9]));
  });

  it("that is back after it was spent is neither served nor spent again", async () => {
    const spending = spendOn(line[9]);
    await store([...line, spending]);
    await editRows((level) => level.put(key, Buffer.from(withChecksum(key, value))));
    const chain = await open();
    expect(() => chain.coin(outpoint)).toThrow("damaged");
    await expect(chain.addBlock(spendOn(spending, 2))).rejects.toMatchObject(DAMAGED);
  });
});

describe("LevelDB's files", () => {
  it("after any damage, open whole or are refused unchanged", { timeout: 60_000 }, async () => {
    await store(line.slice(0, 5));
    await store(line.slice(5));
    const random = new Random(1);
    for (const path of dataFiles(dir))
      for (const kind of FILE_DAMAGES) {
        const copy = await newTempDir();
        cpSync(dir, copy, { recursive: true });
        damageFile(path.replace(dir, copy), kind, { int: (below) => random.below(below) });
        const before = contentOf(copy);
        const opening = open([], { dir: copy });
        if (/(LOG|LOG.old|durable-end)$/.test(path)) expect((await (await opening).coinStats()).coinCount).toBe(10);
        else {
          await expect(opening, `${kind} of ${path}`).rejects.toMatchObject(DAMAGED);
          expect(contentOf(copy)).toEqual(before);
        }
      }
  });

  it("a flipped bit is found in each byte of a table's data, filter and indexes", async () => {
    await store(line.slice(0, 1));
    await store([]);
    const table = readFileSync(fileEndingIn(".ldb"));
    expect(await tableProblem(table, unpaced)).toBeUndefined();
    for (let at = 0; at < table.length - 44; at++) {
      const flipped = Buffer.from(table);
      flipped[at] ^= 1 << (at % 8);
      expect(await tableProblem(flipped, unpaced), `byte ${at}`).toBeDefined();
    }
  });

  /** Writes the rows 0 to 3, of which only the first is durable. Each fills several blocks of the log. */
  async function writeRows() {
    const database = await openDatabase({ dir });
    const ends = [];
    for (let n = 0; n < 4; n++) {
      await database.write([{ type: "put", key: Buffer.of(1, n), value: Buffer.alloc(70_000, 1) }], {
        durable: n === 0,
      });
      ends.push(statSync(fileEndingIn(".log")).size);
    }
    await database.close();
    return ends;
  }

  async function rowsLeft(options = {}) {
    const database = await openDatabase({ dir, ...options });
    const rows = [0, 1, 2, 3, 4].filter((n) => database.getSync(Buffer.of(1, n)));
    await database.close();
    return rows;
  }

  it("a hole among unsynced writes is no damage, and nothing after it is applied", async () => {
    const ends = await writeRows();
    edit(fileEndingIn(".log"), (bytes) => bytes.fill(0, ends[1] + 100, ends[1] + 4196));
    expect(await rowsLeft()).toEqual([0, 1]);
  });

  it.each([
    [3, [0, 1, 2, 3, 4]],
    [1, [0, 1]],
  ])("a newer log is applied only if the older one is whole (up to row %i)", async (last, rows) => {
    const ends = await writeRows();
    const later = await newTempDir();
    cpSync(dir, later, { recursive: true });
    const database = await openDatabase({ dir: later });
    await database.write([{ type: "put", key: Buffer.of(1, 4), value }], { durable: false });
    await database.close();
    truncateSync(fileEndingIn(".log"), ends[last]);
    const newer = readdirSync(later).find((name) => name.endsWith(".log"));
    cpSync(join(later, newer), join(dir, newer));
    expect(await rowsLeft()).toEqual(rows);
  });

  it("a hole among synced writes is damage; if that is ignored, the state before it is served", async () => {
    await writeRows();
    const file = fileEndingIn(".log");
    edit(file, (bytes) => (bytes[1000] ^= 1));
    await expect(rowsLeft()).rejects.toMatchObject({ damage: { file } });
    expect(await rowsLeft({ startCheck: "ignore-damage" })).toEqual([]);
    expect(dataFiles(dir)).toContain(`${file}.damaged`);
  });

  it("a migration leaves no second copy of the rows, which pruning would count", async () => {
    const range = { gte: Buffer.of(1), lt: Buffer.of(2) };
    await editRows(async (level) => {
      for (let n = 0; n < 100; n++) await level.put(Buffer.of(1, n), Buffer.alloc(10_000));
      await level.compactRange(range.gte, range.lt);
    });
    await (await openDatabase({ dir })).close();
    const database = await openDatabase({ dir });
    onTestFinished(() => database.close());
    expect(await database.sizeOf(range)).toBeLessThan(1_100_000);
  });

  it("compactions during a scrub are no damage", async () => {
    await store(line);
    const database = await openDatabase({ dir });
    onTestFinished(() => database.close());
    let rounds = 12;
    await database.scrub(async () => {
      if (rounds-- <= 0) return;
      await database.write([{ type: "put", key, value }], { durable: true });
      await database.compact({ gte: Buffer.of(0), lt: Buffer.of(255) });
    });
    expect(rounds).toBeLessThan(8);
  });
});

describe("digests of the UTXO set", () => {
  async function digestsOf(chain) {
    await chain.integrity.scrub(unpaced);
    return chain.integrity.digests().map(({ entry, digest }) => [entry.height, digest]);
  }

  /** The rows after `last` become as earlier versions wrote them. */
  async function removeChecksums(last) {
    await editRows(async (level) => {
      const [[progress], ...rows] = await level.iterator().all();
      for (const [name, row] of rows) if (!last || name.compare(last) > 0) await level.put(name, row.subarray(0, -4));
      await (last ? level.put(progress, Buffer.from(withChecksum(progress, last))) : level.del(progress));
      await level.del(META_KEYS.coinSums);
    });
    rmSync(join(dir, "durable-end"));
  }

  it("are equal after a reorganisation, after a restart, and while the tips differ", async () => {
    const forked = await open([line[0], spendOn(line[0]), ...line.slice(1), makeBlock(line[9])], {
      dir: await newTempDir(),
    });
    await store([...line, spendOn(line[9])]);
    const digests = await digestsOf(await open());
    expect(digests.map(([height]) => height)).toEqual([5, 4, 3, 2, 1, 0]);
    expect(await digestsOf(forked)).toEqual(digests);
  });

  it.each([
    ["has not begun", undefined],
    ["was interrupted", key],
  ])("stay the same through a migration that %s", async (_, last) => {
    const chain = await open(line);
    const digests = await digestsOf(chain);
    await chain.close();
    await removeChecksums(last);
    expect(await digestsOf(await open())).toEqual(digests);
  });

  it("differ if a coin was lost before it had a checksum", async () => {
    const chain = await open(line);
    const [newest] = await digestsOf(chain);
    await chain.close();
    await removeChecksums();
    await editRows((level) => level.del(key));
    expect((await digestsOf(await open()))[0]).not.toEqual(newest);
  });
});
