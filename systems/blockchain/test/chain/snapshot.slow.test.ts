/** A new chain that starts from another one's UTXO snapshot, and checks the old blocks afterwards. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import type { NodeChain } from "../../src/chain/chain.ts";
import { openChain } from "../../src/chain/open-chain.ts";
import type { ChainOptions } from "../../src/chain/options.ts";
import { writeSnapshot } from "../../src/chain/snapshot/file.ts";
import { openDatabase } from "../../src/chain/store/database.ts";
import { TABLES } from "../../src/chain/store/keys.ts";
import { regtest } from "../../src/consensus/params.ts";
import { type Block, blockHash, blockTotalSize } from "../../src/primitives/block.ts";
import { txid } from "../../src/primitives/transaction.ts";
import { createBlockViews } from "../../src/web/node/blocks.ts";
import { withLimits } from "../rpc/support/turns.ts";
import { genesis, makeBlock, makeLine, payment, SUBSIDY, scriptOf, simpleRules } from "./support/blocks.ts";
import { FaultyDatabase } from "./support/faulty-database.ts";
import { TestClock } from "./support/node.ts";

const BASE = 12;
const OWNERS = [0, 1, 2, 3];
const home = tempDir(beforeEach, afterEach);
let file: string;
let old: NodeChain;
let line: Block[];
let hash: Buffer;
const running = new Set<NodeChain>();

async function open(name: string, options: Partial<ChainOptions> = {}): Promise<NodeChain> {
  const dir = join(home, name);
  const chain = await openChain({ dir, network: regtest, rules: simpleRules, diskReserveBytes: 0, ...options });
  running.add(chain);
  return chain;
}
async function close(chain: NodeChain): Promise<void> {
  running.delete(chain);
  await chain.close();
}
const headersOf = (blocks: readonly Block[]) => blocks.map(({ header }) => header);
const spend = (block: Block, owner: number) =>
  payment(
    [{ hash: txid(block.transactions[0]!), index: 0 }],
    [
      { value: SUBSIDY / 4, script: scriptOf(owner) },
      { value: (SUBSIDY * 3) / 4, script: scriptOf(owner + 1) },
    ],
  );

beforeEach(async () => {
  file = join(home, "coins.dat");
  old = await open("old");
  line = [makeBlock(genesis, { owner: 1 })];
  for (let i = 1; i < BASE; i++)
    line.push(makeBlock(line.at(-1)!, { owner: i % 2, transactions: [spend(line.at(-1)!, i % 3)] }));
  for (const block of line) await old.addBlock(block);
  ({ hash } = await writeSnapshot(file, old));
  // The chain has gone on since.
  for (let i = 0; i < 3; i++) line.push(makeBlock(line.at(-1)!, { owner: 3, transactions: [spend(line.at(-1)!, 0)] }));
  for (const block of line.slice(BASE)) await old.addBlock(block);
});
afterEach(async () => {
  for (const chain of running) await chain.close();
  running.clear();
});

async function started(name = "new"): Promise<NodeChain> {
  const chain = await open(name, { snapshotHash: hash });
  await chain.addHeaders(headersOf(line));
  await chain.snapshot.load(file);
  return chain;
}

/** All that a chain says about its coins, scripts and blocks. */
async function everything(chain: NodeChain) {
  const scripts = OWNERS.map(async (owner) => ({
    summary: chain.scriptSummary(scriptOf(owner)),
    history: (await chain.scriptHistory(scriptOf(owner))).items,
    coins: (await chain.scriptCoins(scriptOf(owner))).items,
  }));
  const blocks = line.map(async ({ header }) => {
    const entry = chain.entry(blockHash(header))!;
    return [entry.chainTransactionCount, await chain.block(entry), await chain.spent(entry)];
  });
  const { hash: coins, totalAmount } = await chain.coinStats("hash_serialized_3");
  return {
    tip: chain.tip.height,
    coins,
    totalAmount,
    scripts: await Promise.all(scripts),
    blocks: await Promise.all(blocks),
  };
}
const isChecked = (chain: NodeChain) =>
  expect.poll(() => chain.snapshot.backgroundValidation, { timeout: 20_000 }).toBeUndefined();

describe("a chain that starts from a UTXO snapshot", { timeout: 60_000 }, () => {
  it("accepts headers up to the snapshot's height, unless they exceed the memory limit", async () => {
    const options = { snapshotHash: hash, maxHeadersAhead: 5 };
    const chain = await open("new", options);
    expect(await chain.addHeaders(headersOf(line))).toMatchObject({ ok: true });
    expect((await chain.snapshot.load(file)).base.height).toBe(BASE);

    withLimits({ headers: BASE - 1 });
    const small = await open("small", options);
    expect(await small.addHeaders(headersOf(line))).toMatchObject({ reason: "too-far-ahead" });
    await expect(small.snapshot.load(file)).rejects.toThrow("Give it more memory");
  });

  it("is usable at once, and equals a fully synced chain after background validation", async () => {
    const chain = await open("new", { snapshotHash: hash });
    expect(chain.snapshot.isAwaited).toBe(true);
    expect(await chain.addBlock(line[0]!)).toMatchObject({ ok: false, reason: "awaits-snapshot" });
    await expect(chain.snapshot.load(file)).rejects.toThrow(/header of the snapshot's block .* is not known yet/);
    await chain.addHeaders(headersOf(line));
    expect(chain.missing(10)).toEqual([]);
    const { base, coinCount } = await chain.snapshot.load(file);
    expect([base.height, chain.tip.height]).toEqual([BASE, BASE]);
    expect(coinCount).toBe((await chain.coinStats()).coinCount);
    const missing = chain.missing(100).map(({ height }) => height);
    expect(missing).toEqual([13, 14, 15, ...Array.from({ length: BASE }, (_, i) => i + 1)]);

    for (const block of line.slice(BASE)) expect(await chain.addBlock(block)).toMatchObject({ ok: true });
    expect((await chain.coinStats("hash_serialized_3")).hash).toEqual((await old.coinStats("hash_serialized_3")).hash);
    expect(chain.scriptSummary(scriptOf(1)).balance).toBe(old.scriptSummary(scriptOf(1)).balance);
    expect([0, 3].map((owner) => chain.snapshot.isAssumed(scriptOf(owner)))).toEqual([true, true]);
    expect(chain.snapshot.isAssumed(scriptOf(9))).toBe(false);

    // The blocks come in any order, and the node restarts between them.
    for (const block of line.slice(5, BASE)) await chain.addBlock(block);
    await close(chain);
    const again = await open("new");
    expect(again.snapshot.backgroundValidation?.checked.height).toBe(0);
    for (const block of line.slice(0, 5)) await again.addBlock(block);
    await isChecked(again);
    expect(await everything(again)).toEqual(await everything(old));
    await close(again);
    const last = await open("new");
    expect(last.snapshot.backgroundValidation).toBeUndefined();
    expect(await everything(last)).toEqual(await everything(old));
  });

  it("refuses a corrupt or truncated snapshot file, and then loads the right one", async () => {
    const chain = await open("new", { snapshotHash: hash });
    await chain.addHeaders(headersOf(line));
    const bytes = await readFile(file);
    const other = Buffer.from(bytes);
    other[other.length - 1]! ^= 1;
    const wrong: readonly (readonly [Buffer, RegExp])[] = [
      [other, /have the hash [0-9a-f]{64}, but SNAPSHOT_HASH trusts/],
      [bytes.subarray(0, -1), /coin \d+ of \d+ can't be read/],
      [Buffer.concat([bytes, Buffer.alloc(1)]), /something follows the last/],
      [bytes.subarray(0, 39), /too short/],
    ];
    for (const [content, reason] of wrong) {
      await writeFile(join(home, "wrong.dat"), content);
      await expect(chain.snapshot.load(join(home, "wrong.dat"))).rejects.toThrow(reason);
    }
    await expect(chain.snapshot.load(join(home, "none.dat"))).rejects.toThrow(/Couldn't open file/);
    expect([chain.state.kind, chain.tip.height, (await chain.coinStats()).coinCount]).toEqual(["running", 0, 0]);
    await chain.snapshot.load(file);
    await expect(chain.snapshot.load(file)).rejects.toThrow(/already has blocks/);
    await expect(old.snapshot.load(file)).rejects.toThrow(/No snapshot is trusted here/);
  });

  it("fails if background validation yields another UTXO set, and again after a restart", async () => {
    // Somebody made the node trust a file that gives a coin to another owner.
    const scan = await old.scanCoins();
    const forged = { entry: old.at(BASE)!, batches: forge(scan.batches) };
    const path = join(home, "forged.dat");
    ({ hash } = await writeSnapshot(path, { scanCoins: async () => forged }));
    file = path;
    const chain = await started();
    for (const block of line.slice(0, BASE)) await chain.addBlock(block);
    const says =
      /snapshot that this node started from is wrong: the blocks before it lead to other coins.*Stop the node/;
    await expect.poll(() => chain.state, { timeout: 20_000 }).toMatchObject({ kind: "failed" });
    expect(chain.state).toMatchObject({ message: expect.stringMatching(says) });
    await close(chain);
    const again = await open("new");
    await expect.poll(() => again.state, { timeout: 20_000 }).toMatchObject({ message: expect.stringMatching(says) });
  });

  it("continues after a kill at any write", { timeout: 240_000 }, async () => {
    const wanted = await everything(old);
    await close(old);
    const here = fileURLToPath(new URL(".", import.meta.url));
    const moments = ["before", "during", "after"];
    for (let write = 2; write < 24; write += 3) {
      const dir = join(home, `killed-${write}`);
      const args = [join(here, "support/snapshot-writer.mjs"), join(here, "../../dist"), dir, String(write)];
      const more = [moments[write % 3]!, join(home, "old"), file, hash.toString("hex")];
      const child = spawn(process.execPath, [...args, ...more], { stdio: "inherit" });
      expect((await once(child, "close"))[1]).toBe("SIGKILL");
      const chain = await open(`killed-${write}`, { snapshotHash: hash });
      await chain.addHeaders(headersOf(line));
      if (chain.snapshot.isAwaited) await chain.snapshot.load(file);
      expect(chain.tip.height).toBeGreaterThanOrEqual(BASE);
      for (const { key } of chain.missing(100))
        await chain.addBlock(line.find((block) => blockHash(block.header).equals(Buffer.from(key, "latin1")))!);
      await isChecked(chain);
      expect(await everything(chain)).toEqual(wanted);
      await close(chain);
    }
  });
});

describe("a chain that has loaded a UTXO snapshot", { timeout: 60_000 }, () => {
  it("refuses to invalidate a block older than the snapshot", async () => {
    const chain = await started();
    await chain.addBlock(line[BASE]!);
    await expect(chain.invalidate(blockHash(line[5]!.header))).rejects.toThrow(/older than the snapshot/);
    expect(chain.state).toEqual({ kind: "running" });
    await chain.invalidate(blockHash(line[BASE]!.header));
    expect(chain.tip.height).toBe(BASE);
    await close(chain);
    expect((await open("new")).tip.height).toBe(BASE);
  });

  it("reorganises to a better branch that forks before the snapshot, after background validation", async () => {
    const chain = await started();
    const branch = makeLine(line[4]!, 20);
    for (const block of [line[BASE]!, ...line.slice(0, 5), ...branch.slice(0, 18)]) await chain.addBlock(block);
    expect([chain.state.kind, chain.tip.height]).toEqual(["running", BASE + 1]);
    await close(chain);
    const again = await open("new");
    // Until then, it goes on where it is.
    for (const block of [line[BASE + 1]!, ...branch.slice(18)]) await again.addBlock(block);
    expect([again.state.kind, again.tip.height]).toEqual(["running", BASE + 2]);
    for (const block of line.slice(5, BASE)) await again.addBlock(block);
    await expect.poll(() => again.tip.height, { timeout: 20_000 }).toBe(25);
    for (const block of branch) await old.addBlock(block);
    expect((await everything(again)).scripts).toEqual((await everything(old)).scripts);
    expect((await again.coinStats("muhash")).hash).toEqual((await old.coinStats("muhash")).hash);
  });

  it("never forgets the snapshot's block, even if other headers have more work", async () => {
    const chain = await open("new", { snapshotHash: hash, maxSideHeaders: 3 });
    await chain.addHeaders(headersOf(line.slice(0, BASE)));
    await chain.snapshot.load(file);
    await chain.addHeaders(headersOf(makeLine(line[BASE - 2]!, 3)));
    expect(await chain.addHeaders(headersOf(makeLine(line[3]!, 4)))).toMatchObject({ reason: "too-many-side-headers" });
    await close(chain);
    expect((await open("new")).tip.hash).toEqual(blockHash(line[BASE - 1]!.header));
  });

  it("reports the size of a block before the snapshot as soon as it is downloaded", async () => {
    const chain = await started();
    const views = createBlockViews(chain);
    expect(await views.view(chain.at(1)!)).toMatchObject({ size_bytes: 0 });
    await chain.addBlock(line[0]!);
    expect(await views.view(chain.at(1)!)).toMatchObject({ size_bytes: blockTotalSize(line[0]!) });
  });

  it("keeps running if background validation finds the queue of chain operations full", async () => {
    const chain = await started();
    // Lets the first look end.
    await chain.prefer(chain.tip.hash);
    await setImmediate();
    const crowd = Array.from({ length: 1024 }, () => chain.prefer(chain.tip.hash));
    chain.snapshot.resumeValidation();
    await Promise.all(crowd);
    expect(chain.state).toEqual({ kind: "running" });
  });

  it("has the right balances if a full disk ended the first attempt to load it", async () => {
    const clock = new TestClock();
    const database = new FaultyDatabase(await openDatabase({ dir: join(home, "new") }));
    const chain = await open("new", { snapshotHash: hash, clock, open: async () => database });
    await chain.addHeaders(headersOf(line));
    database.failWrites = new Error("IO error: No space left on device");
    // The coins are written, but the tip is not.
    database.writesBefore = 2;
    await expect(chain.snapshot.load(file)).rejects.toMatchObject({ code: "disk-full" });
    database.failWrites = undefined;
    clock.advance(2_000);
    await expect.poll(() => chain.state.kind).toBe("running");
    await chain.snapshot.load(file);
    for (const block of line.slice(BASE)) await chain.addBlock(block);
    for (const owner of OWNERS)
      expect(chain.scriptSummary(scriptOf(owner)).balance).toBe(old.scriptSummary(scriptOf(owner)).balance);
  });

  it("pauses background validation while the disk is full, and resumes by itself", async () => {
    const clock = new TestClock();
    const database = new FaultyDatabase(await openDatabase({ dir: join(home, "new") }));
    const chain = await open("new", { snapshotHash: hash, clock, open: async () => database });
    await chain.addHeaders(headersOf(line));
    await chain.snapshot.load(file);
    for (const block of line.slice(1, BASE)) await chain.addBlock(block);
    // Enough for the last old block itself, but not for what its check and that of the others write.
    database.free = 2 ** 20;
    await chain.addBlock(line[0]!);
    await expect.poll(() => chain.state.kind).toBe("disk-full");
    expect(chain.snapshot.backgroundValidation?.checked.height).toBe(0);
    database.free = undefined;
    clock.advance(2_000);
    await isChecked(chain);
    expect(chain.state.kind).toBe("running");
  });
});

describe("the end of a snapshot's background validation", { timeout: 60_000 }, () => {
  const clock = new TestClock();
  let database: FaultyDatabase;
  let chain: NodeChain;
  beforeEach(async () => {
    database = new FaultyDatabase(await openDatabase({ dir: join(home, "new") }));
    chain = await open("new", { snapshotHash: hash, clock, open: async () => database });
    await chain.addHeaders(headersOf(line));
    await chain.snapshot.load(file);
  });
  const isCheckedInTheEnd = async () => {
    const kind = () => {
      clock.advance(2_000);
      return [chain.state.kind, chain.snapshot.backgroundValidation];
    };
    await expect.poll(kind, { timeout: 20_000 }).toEqual(["running", undefined]);
  };

  it("succeeds although a full disk interrupted the removal of temporary rows", async () => {
    const write = database.write.bind(database);
    let isFull = true;
    database.write = async (operations, options) => {
      const isRemoval = operations.every(({ type, key }) => type === "del" && key[0] === TABLES.assumedScripts[0]);
      if (isRemoval && isFull) {
        isFull = false;
        throw new Error("IO error: No space left on device");
      }
      await write(operations, options);
    };
    for (const block of line.slice(0, BASE)) await chain.addBlock(block);
    await isCheckedInTheEnd();
    expect(isFull).toBe(false);
  });

  it("succeeds although the database is reopened while the UTXO sets are compared", async () => {
    const scan = database.scan.bind(database);
    let isFirst = true;
    database.scan = (range) => {
      const rows = scan(range);
      if (!isFirst || !range.gte.equals(TABLES.checkedCoins)) return rows;
      isFirst = false;
      return (async function* () {
        await database.reopen();
        void chain.resume();
        yield* rows;
      })();
    };
    for (const block of line.slice(0, BASE)) await chain.addBlock(block);
    await isCheckedInTheEnd();
    expect(isFirst).toBe(false);
  });
});

async function* forge(batches: Awaited<ReturnType<NodeChain["scanCoins"]>>["batches"]) {
  for await (const batch of batches)
    yield batch.map((item, i) => (i === 0 ? { ...item, coin: { ...item.coin, script: scriptOf(9) } } : item));
}

it("writing a snapshot refuses to overwrite an existing file", async () => {
  const scanCoins = vi.fn();
  await expect(writeSnapshot(file, { scanCoins })).rejects.toMatchObject({ code: "exists" });
  // A scan that nobody reads would keep deleted data on the disk.
  expect(scanCoins).not.toHaveBeenCalled();
});

it("writing a snapshot leaves no truncated file after a short write", async () => {
  const here = fileURLToPath(new URL(".", import.meta.url));
  const path = join(home, "short.dat");
  const args = [join(here, "support/limited-writer.mjs"), join(here, "../../dist"), path];
  // The system then takes only the first part of a write, as on a full disk.
  const limited = ["-c", 'ulimit -f 2 && exec "$0" "$@"', process.execPath, ...args];
  const child = spawn("bash", limited, { stdio: ["ignore", "ignore", "pipe"] });
  const errors = child.stderr.toArray();
  expect((await once(child, "close"))[0]).toBe(1);
  expect((await errors).join("")).toContain("EFBIG");
  expect((await readdir(home)).filter((name) => name.startsWith("short"))).toEqual([]);
});
