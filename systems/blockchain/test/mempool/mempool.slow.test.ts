import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { writePool } from "../../src/mempool/file.ts";
import type { AcceptResult, MempoolEvent } from "../../src/mempool/types.ts";
import { hashText } from "../../src/primitives/hash.ts";
import { decodeTransaction, encodeTransaction, type Transaction, txid } from "../../src/primitives/transaction.ts";
import { MATURITY, outputOf, type Spend, scriptOf, spend, TestNode } from "../chain/support/node.ts";

const COIN = 1e8;
const reasonOf = (result: AcceptResult): string => (result.ok ? "accepted" : result.reason);
/** Spends one coin with this fee. */
const pay = (from: Spend, value: number, fee: number, owner = 1): Transaction =>
  spend([from], [{ value: value - fee, owner }]);

/** A chain of transactions, each of which spends the one before. */
function line(from: Spend, length: number, fee: number, start = 50 * COIN): Transaction[] {
  const all: Transaction[] = [];
  for (let i = 0; i < length; i++) {
    all.push(pay(i === 0 ? from : outputOf(all[i - 1]!, 0, 1), start - i * fee, fee));
  }
  return all;
}

const blockAt = async ({ chain }: TestNode, height: number) => (await chain.block(chain.at(height)!))!;

describe("mempool acceptance", () => {
  it("gives Bitcoin Core's reject reasons", async () => {
    await using node = await TestNode.open();
    const [a, b] = await node.matureCoins(2);
    const [green] = await node.mine(1);
    const { mempool } = node;
    const good = pay(a!, 50 * COIN, 1000);
    const withWitness = (witness: readonly Buffer[]) => ({ ...good, inputs: [{ ...good.inputs[0]!, witness }] });
    const final = { ...a!, sequence: 0xffffffff };
    const cases: readonly (readonly [string, Transaction])[] = [
      ["bad-txns-vin-empty", { ...good, inputs: [] }],
      ["bad-txns-vout-empty", { ...good, outputs: [] }],
      [
        "bad-txns-vout-toolarge",
        { ...good, outputs: [{ ...good.outputs[0]!, value: 2 ** 63, wideValue: 2n ** 63n - 1n }] },
      ],
      ["bad-txns-inputs-duplicate", spend([a!, a!], [{ value: COIN, owner: 1 }])],
      ["coinbase", (await node.chain.block(node.chain.tip))!.transactions[0]!],
      ["version", { ...good, version: 4 }],
      ["scriptpubkey", { ...good, outputs: [{ value: COIN, script: Buffer.from([0x51]) }] }],
      ["dust", spend([a!], [{ value: 100, owner: 1 }])],
      ["non-final", spend([a!], [{ value: COIN, owner: 1 }], node.chain.tip.height + 2)],
      ["non-BIP68-final", spend([{ ...a!, sequence: 1000 }], [{ value: COIN, owner: 1 }])],
      ["missing-inputs", spend([{ ...a!, index: 7 }], [{ value: COIN, owner: 1 }])],
      ["bad-txns-premature-spend-of-coinbase", pay(green!, 50 * COIN, 1000)],
      ["bad-txns-in-belowout", spend([a!], [{ value: 51 * COIN, owner: 1 }])],
      ["min relay fee not met", pay(a!, 50 * COIN, 10)],
      ["mandatory-script-verify-flag-failed (Witness program hash mismatch)", withWitness([Buffer.from([0x51])])],
      ["accepted", good],
      ["txn-already-in-mempool", good],
      ["txn-same-nonwitness-data-in-mempool", withWitness([Buffer.alloc(1), Buffer.from([0x51])])],
    ];
    for (const [reason, tx] of cases) expect(reasonOf(mempool.accept(tx))).toBe(reason);
    expect(reasonOf(mempool.accept(spend([{ ...b!, sequence: 0xffffffff }], [{ value: 49 * COIN, owner: 1 }])))).toBe(
      "accepted",
    );
    expect(reasonOf(mempool.accept(pay({ ...b!, sequence: 0xffffffff }, 50 * COIN, 5 * COIN)))).toBe(
      "txn-mempool-conflict",
    );
    expect(reasonOf(mempool.test(pay(final, 50 * COIN, 9000), { maxFeeRate: 1000 }))).toBe("max-fee-exceeded");
    await node.mine(1);
    expect(reasonOf(mempool.accept(good))).toBe("txn-already-known");
  });

  it("can be tested without adding the transaction", async () => {
    await using node = await TestNode.open();
    const [a] = await node.matureCoins(1);
    expect(reasonOf(node.mempool.test(pay(a!, 50 * COIN, 1000)))).toBe("accepted");
    expect(node.mempool.size).toBe(0);
  });

  it("limits chains of unconfirmed transactions to 25", async () => {
    await using node = await TestNode.open();
    const [a] = await node.matureCoins(1);
    const txs = line(a!, 26, 1000);
    for (const tx of txs.slice(0, 25)) expect(reasonOf(node.mempool.accept(tx))).toBe("accepted");
    expect(reasonOf(node.mempool.accept(txs[25]!))).toBe("too-long-mempool-chain");
    const last = node.mempool.get(txid(txs[24]!))!;
    expect(last.ancestors).toMatchObject({ count: 25, fees: 25_000 });
    expect(node.mempool.get(txid(txs[0]!))!.descendants.count).toBe(25);
    await node.mine(1);
    expect(reasonOf(node.mempool.accept(txs[25]!))).toBe("accepted");
  });

  it("keeps a limited number of orphans until their parents arrive, in any order", async () => {
    await using node = await TestNode.open({ policy: { maxOrphans: 3 } });
    const [a] = await node.matureCoins(1);
    const txs = line(a!, 4, 1000);
    const result = node.mempool.accept(txs[3]!);
    expect(result).toMatchObject({ kind: "orphan", missing: [txid(txs[2]!)] });
    node.mempool.accept(txs[2]!);
    node.mempool.accept(txs[1]!);
    expect(node.mempool.info()).toMatchObject({ count: 0, orphanCount: 3 });
    node.mempool.accept(txs[0]!);
    expect(node.mempool.info()).toMatchObject({ count: 4, orphanCount: 0 });
    for (let i = 0; i < 10; i++) node.mempool.accept(pay({ ...a!, index: 100 + i }, COIN, 1000));
    expect(node.mempool.info().orphanCount).toBe(3);
  });
});

describe("replace-by-fee", () => {
  it("follows the rules of BIP 125", async () => {
    await using node = await TestNode.open();
    const [a, b, c] = await node.matureCoins(3);
    const { mempool } = node;
    const parent = pay(a!, 50 * COIN, 10_000);
    const child = pay(outputOf(parent, 0, 1), 50 * COIN - 10_000, 10_000);
    mempool.accept(parent);
    mempool.accept(child);
    const other = pay(c!, 50 * COIN, 1000);
    mempool.accept(other);
    // These replacements fail. The first pays less than parent and child together, the second too little more for its
    // own size. The third needs a new unconfirmed transaction, and the last one spends an output that it would remove.
    const detail = (text: string) => ({ reason: "insufficient fee", detail: expect.stringContaining(text) });
    expect(mempool.accept(pay(a!, 50 * COIN, 19_999))).toMatchObject(detail("less fees than conflicting txs"));
    expect(mempool.accept(pay(a!, 50 * COIN, 20_001))).toMatchObject(detail("not enough additional fees"));
    const needy = spend([a!, outputOf(other, 0, 1)], [{ value: 50 * COIN, owner: 1 }]);
    expect(reasonOf(mempool.accept(needy))).toBe("replacement-adds-unconfirmed");
    const selfish = spend([a!, outputOf(child, 0, 1)], [{ value: 50 * COIN, owner: 1 }]);
    expect(reasonOf(mempool.accept(selfish))).toBe("bad-txns-spends-conflicting-tx");
    const better = pay(a!, 50 * COIN, 40_000);
    const result = mempool.accept(better);
    expect(result.ok && result.replaced.map(({ txid: id }) => hashText(id)).sort()).toEqual(
      [parent, child].map((tx) => hashText(txid(tx))).sort(),
    );
    expect(mempool.info()).toMatchObject({ count: 2, totalFee: 41_000 });
    const stubborn = spend([{ ...b!, sequence: 0xffffffff }], [{ value: 49 * COIN, owner: 1 }]);
    mempool.accept(stubborn);
    expect(reasonOf(mempool.accept(pay(b!, 50 * COIN, 30 * COIN)))).toBe("txn-mempool-conflict");
  });

  it("can be enabled for all transactions, or for none", async () => {
    for (const [replacement, expected] of [
      ["all", "accepted"],
      ["none", "txn-mempool-conflict"],
    ] as const) {
      await using node = await TestNode.open({ policy: { replacement } });
      const [a] = await node.matureCoins(1);
      const sequence = replacement === "all" ? 0xffffffff : 0xfffffffd;
      expect(node.mempool.accept(pay({ ...a!, sequence }, 50 * COIN, 1000)).ok).toBe(true);
      expect(reasonOf(node.mempool.accept(pay(a!, 50 * COIN, 9000)))).toBe(expected);
    }
  });

  it("needs the transaction's own signal, which is not inherited from its parent", async () => {
    await using node = await TestNode.open();
    const [a] = await node.matureCoins(1);
    const parent = pay(a!, 50 * COIN, 1000);
    const child = (fee: number) =>
      pay({ ...outputOf(parent, 0, 1), sequence: 0xffffffff }, parent.outputs[0]!.value, fee);
    for (const tx of [parent, child(1000)]) expect(node.mempool.accept(tx).ok).toBe(true);
    expect(reasonOf(node.mempool.accept(child(9000)))).toBe("txn-mempool-conflict");
  });

  it("is refused if it would evict too many transactions", async () => {
    await using node = await TestNode.open({ policy: { maxReplaced: 2 } });
    const [a] = await node.matureCoins(1);
    for (const tx of line(a!, 3, 1000)) node.mempool.accept(tx);
    expect(reasonOf(node.mempool.accept(pay(a!, 50 * COIN, COIN)))).toBe("too many potential replacements");
  });
});

describe("the mempool", () => {
  it("evicts the lowest fee rates when full, and raises a minimum fee rate that decays with time", async () => {
    await using node = await TestNode.open({ policy: { maxSizeBytes: 20_000 } });
    const coins = await node.matureCoins(12);
    const results = coins.map((coin, i) => reasonOf(node.mempool.accept(pay(coin, 50 * COIN, 1000 * (i + 1)))));
    expect(results.every((reason) => reason === "accepted")).toBe(true);
    const { count, usageBytes, minFeeRate } = node.mempool.info();
    expect(count).toBeLessThan(12);
    expect(usageBytes).toBeLessThanOrEqual(20_000);
    expect(minFeeRate).toBeGreaterThan(1000);
    // The transactions with the highest fees stay.
    expect(node.mempool.spender(coins[11]!)).toBeDefined();
    expect(node.mempool.spender(coins[0]!)).toBeUndefined();
    expect(reasonOf(node.mempool.accept(pay(coins[0]!, 50 * COIN, 1000)))).toBe("mempool min fee not met");
    await node.mine(1);
    node.clock.advance(48 * 3600 * 1000);
    node.mempool.info();
    expect(node.mempool.info().minFeeRate).toBe(1000);
  });

  it("expires transactions after two weeks, when a block arrives", async () => {
    await using node = await TestNode.open();
    const [a] = await node.matureCoins(1);
    const removed: MempoolEvent[] = [];
    node.mempool.subscribe((event) => removed.push(event));
    node.mempool.accept(pay(a!, 50 * COIN, 1000));
    node.clock.advance(336 * 3600 * 1000);
    // Mine a block that doesn't contain it.
    await node.miner.generateBlock(scriptOf(0), []);
    expect(removed.map((event) => [event.kind, event.kind === "removed" && event.reason])).toEqual([
      ["added", false],
      ["removed", "expired"],
    ]);
  });

  it("expires transactions after two weeks, when another transaction arrives", async () => {
    await using node = await TestNode.open();
    const [a, b] = await node.matureCoins(2);
    expect(node.mempool.accept(pay(a!, 50 * COIN, 1000)).ok).toBe(true);
    node.clock.advance(336 * 3600 * 1000);
    const next = pay(b!, 50 * COIN, 1000);
    node.mempool.accept(next);
    expect([...node.mempool.entries()].map((entry) => entry.tx)).toEqual([next]);
  });
});

describe("reorganisations", () => {
  it("return undone transactions to the mempool, parents first, and evict those that became invalid", async () => {
    await using node = await TestNode.open();
    const { chain, mempool } = node;
    const [a, b] = await node.matureCoins(2);
    const parent = pay(a!, 50 * COIN, 1000);
    mempool.accept(parent);
    const fork = chain.tip;
    const [lost] = await node.mine(1);
    await node.mine(MATURITY, 0);
    const child = pay(outputOf(parent, 0, 1), 50 * COIN - 1000, 1000);
    const grandchild = pay(outputOf(child, 0, 1), 50 * COIN - 2000, 1000);
    const ofCoinbase = spend([lost!], [{ value: 49 * COIN, owner: 1 }]);
    const late = spend([b!], [{ value: 49 * COIN, owner: 1 }], chain.tip.height);
    for (const tx of [child, grandchild, ofCoinbase, late]) expect(reasonOf(mempool.accept(tx))).toBe("accepted");
    await chain.invalidate(chain.at(fork.height + 1)!.hash);
    expect(chain.tip).toBe(fork);
    expect([...mempool.entries()].map((entry) => hashText(entry.txid)).sort()).toEqual(
      [parent, child, grandchild].map((tx) => hashText(txid(tx))).sort(),
    );
    expect(mempool.get(txid(grandchild))!.ancestors).toMatchObject({ count: 3, fees: 3000 });
    expect(mempool.get(txid(parent))!.descendants.count).toBe(3);
    const template = await node.miner.template();
    expect(template.entries.map(({ tx }) => tx)).toEqual([parent, child, grandchild]);
  });

  it("return undone transactions to the mempool only up to its descendant limit", async () => {
    await using other = await TestNode.open();
    await using node = await TestNode.open({ policy: { maxDescendants: 2 } });
    const [coin] = await other.matureCoins(1);
    const chained = line(coin!, 3, 1000);
    for (const tx of chained) expect(reasonOf(other.mempool.accept(tx))).toBe("accepted");
    await other.mine(1);
    for (let height = 1; height <= other.chain.tip.height; height++)
      await node.chain.addBlock(await blockAt(other, height));
    await node.chain.invalidate(node.chain.tip.hash);
    expect([...node.mempool.entries()].map(({ tx }) => hashText(txid(tx)))).toEqual(
      chained.slice(0, 2).map((tx) => hashText(txid(tx))),
    );
  });

  it("remove spends of a coinbase that is no longer mature", async () => {
    await using node = await TestNode.open();
    const [young] = await node.mine(1);
    await node.mine(MATURITY - 1, 0);
    expect(reasonOf(node.mempool.accept(pay(young!, 50 * COIN, 1000)))).toBe("accepted");
    await node.chain.invalidate(node.chain.tip.hash);
    expect(node.chain.coin(young!)).toBeDefined();
    expect(node.mempool.size).toBe(0);
  });

  it("keep spends of a coinbase that is mature at the new tip, even if it was immature during the reorg", async () => {
    await using node = await TestNode.open();
    await using other = await TestNode.open();
    const coins = await node.mine(2);
    for (let height = 1; height <= 2; height++) await other.chain.addBlock(await blockAt(node, height));
    await node.mine(MATURITY, 0);
    const payments = coins.map((coin) => pay(coin, 50 * COIN, 1000));
    const child = pay(outputOf(payments[0]!, 0, 1), 50 * COIN - 1000, 1000);
    for (const tx of [...payments, child]) {
      expect(reasonOf(node.mempool.accept(tx))).toBe("accepted");
      await node.mine(1, 0);
    }
    await other.mine(node.chain.tip.height - 1, 0);
    const reorganised: boolean[] = [];
    node.chain.onSettled((_, change) => reorganised.push(change.reorganised));
    for (let height = 3; height <= other.chain.tip.height; height++)
      await node.chain.addBlock(await blockAt(other, height));
    expect(reorganised).toEqual([true]);
    expect(node.chain.tip.hash).toEqual(other.chain.tip.hash);
    for (const tx of [...payments, child]) expect(node.mempool.has(txid(tx))).toBe(true);
    await node.mine(1, 0);
    expect(node.mempool.size).toBe(0);
  });

  it("evict transactions that conflict with a newly connected block", async () => {
    await using node = await TestNode.open();
    const [a] = await node.matureCoins(1);
    const waiting = pay(a!, 50 * COIN, 1000);
    const conflict = pay(a!, 50 * COIN, 5000, 2);
    const removed: string[] = [];
    node.mempool.subscribe((event) => event.kind === "removed" && removed.push(event.reason));
    node.mempool.accept(waiting);
    await node.miner.generateBlock(scriptOf(0), [conflict]);
    expect(node.mempool.size).toBe(0);
    expect(removed).toEqual(["conflict"]);
  });
});

describe("mempool.dat", () => {
  it("restores the mempool after a restart, with entry times and fee deltas", async () => {
    await using node = await TestNode.open();
    const [a, b] = await node.matureCoins(2);
    const txs = [...line(a!, 3, 1000), pay(b!, 50 * COIN, 7000)];
    for (const tx of txs) node.mempool.accept(tx);
    node.mempool.prioritise(txid(txs[3]!), 500);
    const { time } = node.mempool.get(txid(txs[0]!))!;
    await node.stop();
    node.clock.advance(1_000_000);
    await node.start();
    expect(node.mempool.size).toBe(4);
    expect(node.mempool.get(txid(txs[0]!))!.time).toBe(time);
    expect(node.mempool.get(txid(txs[3]!))!.modifiedFee).toBe(7500);
  });

  it.each([Number.MAX_SAFE_INTEGER, Number.MIN_SAFE_INTEGER])("keeps a sum of fee deltas within %d", async (limit) => {
    await using node = await TestNode.open();
    const [a] = await node.matureCoins(1);
    const tx = pay(a!, 50 * COIN, 1000);
    node.mempool.accept(tx);
    for (let i = 0; i < 2; i++) node.mempool.prioritise(txid(tx), limit);
    const { modifiedFee } = node.mempool.get(txid(tx))!;
    await node.stop();
    await node.start();
    expect(node.mempool.prioritised()).toMatchObject([{ feeDelta: limit }]);
    expect(modifiedFee).toBe(1000 + limit);
  });

  it("is read if an earlier version wrote a fee delta beyond 2^53", async () => {
    await using node = await TestNode.open();
    await node.stop();
    const deltas = [[Buffer.alloc(32, 1), 2 ** 54]] as const;
    await writePool(join(node.dir, "pool", "mempool.dat"), { waiting: [], deltas, estimates: null });
    await node.start();
    expect(node.mempool.prioritised()).toMatchObject([{ feeDelta: Number.MAX_SAFE_INTEGER }]);
  });

  it("is ignored if it is corrupted", async () => {
    await using node = await TestNode.open();
    const [a] = await node.matureCoins(1);
    expect(node.mempool.accept(pay(a!, 50 * COIN, 1000)).ok).toBe(true);
    await node.stop();
    const path = join(node.dir, "pool", "mempool.dat");
    const bytes = await readFile(path);
    bytes[30]! ^= 1;
    await writeFile(path, bytes);
    await node.start();
    expect(node.mempool.size).toBe(0);
  });
});

describe("fee estimates", () => {
  it("are absent with too little data, and then follow the fee rates that got confirmed", async () => {
    await using node = await TestNode.open();
    expect(node.mempool.estimateFee(6)).toMatchObject({ feeRate: undefined });
    let coins = await node.matureCoins(30);
    for (let round = 0; round < 12; round++) {
      const txs = coins.map((coin, i) => pay(coin, 50 * COIN - round * 10_000, i % 2 === 0 ? 10_000 : 200 + round, 1));
      for (const tx of txs.filter((_, i) => i % 2 === 0)) node.mempool.accept(tx);
      await node.mine(1, 0);
      coins = txs.map((tx, i) => (i % 2 === 0 ? outputOf(tx, 0, 1) : coins[i]!));
    }
    const { feeRate, blocks } = node.mempool.estimateFee(1);
    expect(blocks).toBe(2);
    // Each payment has 96 virtual bytes.
    const paid = (10_000 * 1000) / 96;
    expect(feeRate).toBeGreaterThan(paid - 1);
    expect(feeRate).toBeLessThan(paid + 1);
    const { rate, pass, fail } = node.mempool.explainFee(2, 0.85);
    expect(rate).toBe(feeRate);
    expect(pass).toMatchObject({ waiting: 0, failed: 0 });
    expect(pass?.from).toBeLessThanOrEqual(rate as number);
    expect(pass?.to).toBeGreaterThan(rate as number);
    // All 12 blocks had 15 of these payments, and the counts have hardly faded.
    expect(pass?.confirmed).toBeGreaterThan(170);
    expect(pass?.within).toBe(pass?.confirmed);
    expect(fail?.confirmed).toBe(0);
  });
});

it("the mempool does not throw on a transaction with any one byte corrupted", async () => {
  await using node = await TestNode.open();
  const [a] = await node.matureCoins(1);
  const bytes = encodeTransaction(pay(a!, 50 * COIN, 1000));
  for (let i = 0; i < bytes.length; i++) {
    const altered = Buffer.from(bytes);
    altered[i]! ^= 0x81;
    let tx: Transaction;
    try {
      tx = decodeTransaction(altered);
    } catch {
      continue;
    }
    const result = node.mempool.accept(tx);
    if (result.ok) node.mempool.remove(txid(tx));
  }
  expect(node.mempool.size).toBe(0);
});
