import { createHash } from "node:crypto";
import { cp } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { openChain } from "../../src/chain/open-chain.ts";
import { bitsOf, meetsTarget } from "../../src/consensus/target.ts";
import { createScanner } from "../../src/miner/hash/scanner.ts";
import { merkleBranch, rootOver } from "../../src/miner/template/merkle-branch.ts";
import { createTemplate } from "../../src/miner/template/template.ts";
import { HashWorkerPool } from "../../src/miner/threads/hash-pool.ts";
import { blockHash } from "../../src/primitives/block.ts";
import { hashText } from "../../src/primitives/hash.ts";
import { merkleRoot } from "../../src/primitives/merkle.ts";
import { txid } from "../../src/primitives/transaction.ts";
import { runToEnd } from "../../src/time-slices.ts";
import { genesis, simpleRules } from "../chain/support/blocks.ts";
import { network, outputOf, scriptOf, spend, TestNode } from "../chain/support/node.ts";
import { Random } from "../chain/support/random.ts";
import { shortSlices, turnsDuring } from "../rpc/support/turns.ts";

const SOON = { timeout: 20_000, interval: 20 };
const sha256 = (bytes: Buffer): Buffer => createHash("sha256").update(bytes).digest();

describe("the nonce scanner", () => {
  it("finds exactly the nonces that node:crypto finds", () => {
    const random = new Random(7);
    for (let round = 0; round < 5; round++) {
      const header = Buffer.from(Array.from({ length: 80 }, () => random.below(256)));
      const target = Buffer.alloc(32, 0xff);
      // About one hash in 256 meets this target. The random second byte makes the comparison of the highest words
      // matter.
      target[0] = 0;
      target[1] = random.below(256);
      const start = random.chance(0.5) ? 0xffff_ff00 : random.below(2 ** 32);
      const expected: number[] = [];
      for (let i = 0; i < 3000; i++) {
        header.writeUInt32LE((start + i) >>> 0, 76);
        if (sha256(sha256(header)).reverse().compare(target) <= 0) expected.push((start + i) >>> 0);
      }
      expect(expected.length).toBeGreaterThan(0);
      for (const kind of ["simd", "native"] as const) {
        const scanner = createScanner(kind);
        expect(scanner.kind).toBe(kind);
        scanner.load(header, target);
        const found: number[] = [];
        for (let done = 0; done < 3000;) {
          const nonce = scanner.scan(start + done, 3000 - done);
          if (nonce === undefined) break;
          found.push(nonce);
          done = ((nonce - start + 2 ** 32) % 2 ** 32) + 1;
        }
        expect(found).toEqual(expected);
      }
    }
  });
});

describe("a merkle branch", () => {
  it.each([1, 2, 3, 4, 5, 8, 9, 31])("leads from the first of %i leaves to the root", (count) => {
    const leaves = Array.from({ length: count }, (_, i) => sha256(Buffer.from([i])));
    expect(rootOver(leaves[0]!, runToEnd(merkleBranch(leaves.slice(1))))).toEqual(merkleRoot(leaves).root);
  });
});

describe("the miner's hashing threads", () => {
  let hashPool: HashWorkerPool;
  beforeEach(() => {
    hashPool = new HashWorkerPool(2);
  });
  afterEach(() => hashPool.stop());

  const search = (bits: number, signal: AbortSignal, cpuShare = 1) => {
    let extra = 0;
    const next = () => ({ ...genesis, header: { ...genesis.header, bits, version: ++extra } });
    return hashPool.search({ next, cpuShare, signal });
  };

  it("find a block that meets its target", async () => {
    const bits = bitsOf(2n ** 240n);
    const found = await search(bits, new AbortController().signal);
    expect(found && meetsTarget(blockHash(found.header), bits, 0x207fffff)).toBe(true);
    expect(hashPool.hashes).toBeGreaterThan(0);
  });

  it("stop on abort, also while throttled, and can search again", async () => {
    const impossible = bitsOf(1n);
    for (const cpuShare of [1, 0.01]) {
      const controller = new AbortController();
      const searching = search(impossible, controller.signal, cpuShare);
      setImmediate(() => controller.abort());
      expect(await searching).toBeUndefined();
    }
    expect(await search(0x207fffff, new AbortController().signal)).toBeDefined();
  });
});

describe("a miner", () => {
  it("generates valid blocks that pay the given script", async () => {
    await using node = await TestNode.open();
    const hashes = await node.miner.generate(3, scriptOf(9));
    expect(hashes.map(hashText)).toEqual([1, 2, 3].map((height) => hashText(node.chain.at(height)!.hash)));
    expect(node.chain.scriptSummary(scriptOf(9)).coinCount).toBe(3);
    expect(node.miner.status.blocksFound).toBe(3);
  });

  it("gives up after maxTries hashes", async () => {
    await using node = await TestNode.open();
    expect((await node.miner.generate(500, scriptOf(9), { maxTries: 10 })).length).toBeLessThan(20);
    await expect(node.miner.generate(1_000_000, scriptOf(9))).rejects.toMatchObject({ code: "bad-request" });
  });

  it("has every block that it reports on disk, even if it stops before the requested count", async () => {
    await using node = await TestNode.open();
    const hashes = await node.miner.generate(500, scriptOf(9), { maxTries: 50 });
    // The files as the end of the process would leave them.
    const dir = join(node.dir, "copy");
    await cp(join(node.dir, "chain"), dir, { recursive: true });
    const copy = await openChain({ dir, network, rules: simpleRules, diskReserveBytes: 0 });
    expect(copy.tip.height).toBe(hashes.length);
    expect(copy.tip.height).toBeGreaterThan(2);
    await copy.close();
  });

  it.each([
    { options: {}, feeDelta: -1_000, isMined: false },
    { options: { policy: { minRelayFeeRate: 0 } }, feeDelta: -1_000, isMined: true },
    { options: { miner: { minFeeRate: 20_000 } }, feeDelta: 0, isMined: false },
  ])("applies its minimum fee rate to the modified fee: $options", async ({ options, feeDelta, isMined }) => {
    await using node = await TestNode.open(options);
    const tx = spend(await node.matureCoins(1), [{ value: 50e8 - 1_000, owner: 1 }]);
    expect(node.mempool.accept(tx).ok).toBe(true);
    node.mempool.prioritise(txid(tx), feeDelta);
    await node.mine(1);
    expect(node.mempool.has(txid(tx))).toBe(!isMined);
  });

  it("selects by ancestor fee rate, puts parents first, and collects the fees", async () => {
    await using node = await TestNode.open();
    const [a, b, c] = await node.matureCoins(3);
    const poor = spend([a!], [{ value: 50e8 - 1000, owner: 1 }]);
    const rich = spend([outputOf(poor, 0, 1)], [{ value: 50e8 - 101_000, owner: 1 }]);
    const middle = spend([b!], [{ value: 50e8 - 20_000, owner: 1 }]);
    const low = spend([c!], [{ value: 50e8 - 500, owner: 1 }]);
    for (const tx of [low, poor, middle, rich]) expect(node.mempool.accept(tx)).toMatchObject({ ok: true });
    const template = await node.miner.template();
    expect(template.entries.map(({ tx }) => tx)).toEqual([poor, rich, middle, low]);
    expect(template.fees).toBe(121_500);
    await node.mine(1, 7);
    expect(node.chain.scriptSummary(scriptOf(7)).balance).toBe(50e8 + 121_500);
    expect(node.mempool.size).toBe(0);
  });

  it("yields to the event loop while selecting, and restarts if a selected transaction is replaced", async () => {
    await using node = await TestNode.open();
    const coins = await node.matureCoins(5);
    const pay = (at: number, fee: number) => spend([coins[at]!], [{ value: 50e8 - fee, owner: 1 }]);
    for (const at of coins.keys()) node.mempool.accept(pay(at, 9_000 - at));
    shortSlices();
    const replace = (turn: number) => turn === 3 && node.mempool.accept(pay(0, 20_000));
    const { value } = await turnsDuring(() => node.miner.template(), replace);
    expect(value.entries.map(({ fee }) => fee)).toEqual([20_000, 8_999, 8_998, 8_997, 8_996]);
  });

  it("reserves as much weight for the coinbase as Bitcoin Core", async () => {
    await using node = await TestNode.open();
    const [coin] = await node.matureCoins(1);
    node.mempool.accept(spend([coin!], [{ value: 49e8, owner: 1 }]));
    const [entry] = node.mempool.entries();
    const countOf = async (weight: number): Promise<number> => {
      const heavy = { ...entry!, ancestors: entry!.ancestors, weight };
      const none = () => [];
      const pool = { byAncestorRate: () => [heavy].values(), rank: none, ancestorsOf: none, descendantsOf: none };
      return (await createTemplate({ chain: node.chain, pool: pool as never, minFeeRate: 0, nowSeconds: 0 })).entries
        .length;
    };
    expect([await countOf(3_992_000), await countOf(3_992_001)]).toEqual([1, 0]);
  });

  it("in the background waits for a transaction if its policy says so, and then mines it", async () => {
    await using node = await TestNode.open({
      miner: { script: scriptOf(3), cpuShare: 1, policy: { kind: "transactions", atLeast: 1 } },
    });
    const [coin] = await node.matureCoins(1);
    const before = node.chain.tip.height;
    node.miner.start();
    await expect.poll(() => node.miner.status.waitingFor, SOON).toBe("1 transactions");
    node.mempool.accept(spend([coin!], [{ value: 49e8, owner: 2 }]));
    // The miner checks once a second.
    await expect
      .poll(() => {
        node.clock.advance(1000);
        return node.chain.tip.height;
      }, SOON)
      .toBe(before + 1);
    await expect.poll(() => node.mempool.size, SOON).toBe(0);
    expect(node.chain.scriptSummary(scriptOf(3)).balance).toBe(51e8);
    await node.miner.stop();
    expect(node.miner.status.isRunning).toBe(false);
  });

  it("mines at an interval once the first coins can be spent", async () => {
    const policy = { kind: "interval", ms: 10_000 } as const;
    await using node = await TestNode.open({ miner: { script: scriptOf(3), cpuShare: 1, policy } });
    const first = node.chain.network.coinbaseMaturity + 1;
    node.miner.start();
    await expect.poll(() => node.chain.tip.height, SOON).toBe(first);
    await expect.poll(() => node.miner.status.waitingFor, SOON).toBe("the next block's time");
    node.clock.advance(9000);
    await expect.poll(() => node.miner.status.waitingFor, SOON).toBe("the next block's time");
    expect(node.chain.tip.height).toBe(first);
    // No round lasted a second.
    expect(node.miner.status.hashRate).toBeGreaterThan(0);
    // The miner checks once a second.
    await expect
      .poll(() => {
        node.clock.advance(1000);
        return node.chain.tip.height;
      }, SOON)
      .toBe(first + 1);
    await node.miner.stop();
  });

  it("slows down while no transaction comes, and mines the next one at once", async () => {
    const policy = { kind: "interval", ms: 1000, idleMs: 600_000 } as const;
    await using node = await TestNode.open({ miner: { script: scriptOf(3), cpuShare: 1, policy } });
    const [coin] = await node.matureCoins(1);
    const { height } = node.chain.tip;
    node.clock.advance(60_000);
    node.miner.start();
    expect(node.miner.status.waitingFor).toBe("the next block's time");
    await node.mempool.submit(spend([coin], [{ value: 49.99e8, owner: 2 }]));
    for (const blocks of [1, 2]) {
      await expect.poll(() => node.miner.status.waitingFor, SOON).toBe("the next block's time");
      node.clock.advance(1000);
      await expect.poll(() => node.chain.tip.height, SOON).toBe(height + blocks);
    }
  });

  it("makes a block of exactly the transactions given", async () => {
    await using node = await TestNode.open();
    const [coin] = await node.matureCoins(1);
    const tx = spend([coin!], [{ value: 40e8, owner: 2 }]);
    const block = await node.miner.generateBlock(scriptOf(4), [tx]);
    expect(block.transactions.slice(1)).toEqual([tx]);
    expect(node.chain.tip.hash).toEqual(blockHash(block.header));
    expect(node.chain.scriptSummary(scriptOf(4)).balance).toBe(60e8);
    await expect(node.miner.generateBlock(scriptOf(4), [tx])).rejects.toMatchObject({
      reason: "bad-txns-inputs-missingorspent",
    });
  });
});
