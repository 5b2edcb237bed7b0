import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { isChildWithParents, packageProblem } from "../../src/mempool/packages.ts";
import { hashText } from "../../src/primitives/hash.ts";
import { encodeTransaction, txid, wtxid } from "../../src/primitives/transaction.ts";
import { outputOf, spend } from "../chain/support/node.ts";
import { openRpc } from "../rpc/support/node.ts";

const hex = (tx) => encodeTransaction(tx).toString("hex");
const pay = (from, ...values) =>
  spend(
    from,
    values.map((value) => ({ value, owner: 1 })),
  );

describe("transaction packages", { timeout: 60_000 }, () => {
  const shared = {};
  beforeAll(async () => {
    shared.rpc = await openRpc();
    shared.coins = await shared.rpc.node.matureCoins(13);
  });
  afterAll(() => shared.rpc[Symbol.asyncDispose]());

  it("are refused if unsorted, too large, or with duplicates or conflicts", () => {
    const [a, b, c] = shared.coins;
    const parent = pay([a], 49e8);
    const child = pay([outputOf(parent, 0, 1)], 48e8);
    expect(packageProblem([parent, child])).toBeUndefined();
    expect(packageProblem([child, parent])).toBe("package-not-sorted");
    expect(packageProblem([parent, parent])).toBe("package-contains-duplicates");
    expect(packageProblem([parent, pay([a], 48e8)])).toBe("conflict-in-package");
    expect(packageProblem(Array(26).fill(parent))).toBe("package-too-many-transactions");
    const other = pay([b], 49e8);
    const both = pay([outputOf(parent, 0, 1), outputOf(other, 0, 1)], 97e8);
    expect(isChildWithParents([parent, other, both])).toBe(true);
    expect(isChildWithParents([parent, other, child])).toBe(false);
    const grandchild = pay([outputOf(child, 0, 1), outputOf(parent, 0, 1), c], 97e8);
    expect(isChildWithParents([parent, child, grandchild])).toBe(false);
  });

  it("are checked by testmempoolaccept without entering the mempool", async () => {
    const { rpc, coins } = shared;
    const parent = pay([coins[0]], 25e8, 24e8);
    const child = pay([outputOf(parent, 0, 1)], 24.9e8);
    const [dear, unsaid] = await rpc.call("testmempoolaccept", [parent, child].map(hex));
    expect(dear).toMatchObject({ txid: hashText(txid(parent)), allowed: false, "reject-reason": "max-fee-exceeded" });
    expect(unsaid).toEqual({ txid: hashText(txid(child)), wtxid: hashText(wtxid(child)) });
    const free = await rpc.call("testmempoolaccept", [parent, child].map(hex), 0);
    expect(free).toMatchObject([
      { allowed: true, fees: { base: 1 } },
      { allowed: true, fees: { base: 0.1 } },
    ]);
    expect(await rpc.call("testmempoolaccept", [child, parent].map(hex))).toMatchObject([
      { "package-error": "package-not-sorted" },
      { "package-error": "package-not-sorted" },
    ]);
    expect(rpc.node.mempool.size).toBe(0);
  });

  it("get results for their valid transactions if a script fails, but not if an input is missing", async () => {
    const { rpc, coins } = shared;
    const good = pay([coins[5]], 50e8 - 1000);
    const fees = { base: 0.00001 };
    const [input] = good.inputs;
    const forged = {
      ...pay([coins[6]], 50e8 - 1000),
      inputs: [{ ...pay([coins[6]], 1).inputs[0], script: Buffer.of(0) }],
    };
    const validate = (...txs) => rpc.call("testmempoolaccept", txs.map(hex));
    expect(await validate(good, forged)).toMatchObject([{ allowed: true, fees }, { allowed: false }]);
    const lost = { ...good, inputs: [{ ...input, prevout: { hash: Buffer.alloc(32, 7), index: 0 } }] };
    const [unsaid, missing] = await validate(good, lost);
    expect([Object.keys(unsaid), missing["reject-reason"]]).toEqual([["txid", "wtxid"], "missing-inputs"]);
  });

  it("are accepted by submitpackage, each transaction on its own fee rate if that suffices", async () => {
    const { rpc, coins } = shared;
    const parents = [pay([coins[1]], 50e8 - 1000), pay([coins[2]], 50e8 - 2000)];
    const child = pay(
      parents.map((tx) => outputOf(tx, 0, 1)),
      100e8 - 10_000,
    );
    const submit = (txs) => rpc.call("submitpackage", txs.map(hex));
    const result = await submit([...parents, child]);
    expect(result).toMatchObject({ package_msg: "success", "replaced-transactions": [] });
    const of = (tx) => result["tx-results"][hashText(wtxid(tx))];
    expect(of(parents[0])).toMatchObject({ txid: hashText(txid(parents[0])), fees: { base: 0.00001 } });
    expect(of(child).fees["effective-includes"]).toEqual([hashText(wtxid(child))]);
    expect(rpc.node.mempool.size).toBe(3);
    const again = await submit([...parents, child]);
    expect(again["tx-results"][hashText(wtxid(child))].fees).toEqual({ base: 0.00007 });
    await expect(submit([child])).rejects.toMatchObject({ rpcCode: -25 });
  });

  it("count as a whole towards the descendant limit of an ancestor in the mempool", async () => {
    await using other = await openRpc({ policy: { maxDescendants: 4 } });
    const { node } = other;
    const [coin] = await node.matureCoins(1);
    const first = pay([coin], 10e8, 10e8, 10e8, 10e8 - 1000);
    expect(node.mempool.accept(first).ok).toBe(true);
    const children = [0, 1, 2, 3].map((index) => pay([outputOf(first, index, 1)], 9e8));
    expect(node.mempool.testPackage(children.slice(0, 3)).message).toBe("success");
    expect(node.mempool.testPackage(children).message).toBe(
      "package-mempool-limits, possibly too many descendants [limit: 4]",
    );
  });

  it("are reported as failed if a full mempool evicts them at once", async () => {
    const maxSizeBytes = 20_000;
    await using full = await openRpc({ policy: { maxSizeBytes } });
    const { node, call } = full;
    const [coin, ...others] = await node.matureCoins(30);
    // Leave space for the parent, but not for the child too.
    for (const other of others) {
      const { usageBytes, count } = node.mempool.info();
      if (count > 0 && maxSizeBytes - usageBytes < (2 * usageBytes) / count) break;
      node.mempool.accept(pay([other], 50e8 - 50_000));
    }
    const parent = pay([coin], 50e8 - 1000);
    const result = await call("submitpackage", [parent, pay([outputOf(parent, 0, 1)], 50e8 - 2000)].map(hex));
    expect(node.mempool.has(txid(parent))).toBe(false);
    expect(result.package_msg).toBe("transaction failed");
    expect(result["tx-results"][hashText(wtxid(parent))]).toMatchObject({ error: "mempool full" });
  });

  it("let a child pay a full mempool's minimum fee for its parent, but not the minimum relay fee", async () => {
    await using full = await openRpc({ policy: { maxSizeBytes: 20_000 } });
    const { node, call } = full;
    const own = await node.matureCoins(30);
    for (const coin of own.slice(2)) node.mempool.accept(pay([coin], 50e8 - 50_000));
    expect(node.mempool.info().minFeeRate).toBeGreaterThan(100_000);
    const submit = (parentFee, childFee, coin) => {
      const parent = pay([coin], 50e8 - parentFee);
      const child = pay([outputOf(parent, 0, 1)], 50e8 - parentFee - childFee);
      return call("submitpackage", [parent, child].map(hex));
    };
    const rich = await submit(200, 900_000, own[0]);
    expect(rich.package_msg).toBe("success");
    const includes = Object.values(rich["tx-results"]).map(({ fees }) => fees["effective-includes"].length);
    expect(includes).toEqual([2, 2]);
    expect((await submit(200, 200, own[1])).package_msg).toBe("transaction failed");
    const free = await submit(0, 900_000, own[1]);
    expect(JSON.stringify(free)).toContain("min relay fee not met");
  });

  it("leave a parent that its child pays for out of fee estimates", async () => {
    await using rpc = await openRpc();
    const { node } = rpc;
    const parent = { ...pay(await node.matureCoins(1), 50e8), version: 3 };
    const child = { ...pay([outputOf(parent, 0, 1)], 50e8 - 5000), version: 3 };
    expect((await node.mempool.submitPackage([parent, child])).message).toBe("success");
    await node.mine(1);
    expect([node.mempool.size, node.mempool.explainFee(2, 0.85).fail.confirmed]).toEqual([0, 0]);
  });

  describe("with waiting orphans", () => {
    /** A parent without a fee, which is accepted only together with its child. */
    const family = (coin) => {
      const parent = { ...pay([coin], 50e8), version: 3 };
      const child = (fee) => ({ ...pay([outputOf(parent, 0, 1)], 50e8 - fee), version: 3 });
      return { parent, child };
    };

    it("do not refuse an orphan that is itself in the package", async () => {
      const { mempool } = shared.rpc.node;
      const { parent, child } = family(shared.coins[10]);
      const [orphan, refused] = [child(1000), vi.fn()];
      mempool.accept(orphan, { sender: { id: 1, refused } });
      expect(mempool.hasOrphan(wtxid(orphan))).toBe(true);
      expect((await mempool.submitPackage([parent, orphan])).message).toBe("success");
      expect(mempool.hasOrphan(wtxid(orphan))).toBe(false);
      expect(refused).not.toHaveBeenCalled();
    });

    it("succeed although a waiting orphan then replaces their child", async () => {
      const { mempool } = shared.rpc.node;
      const { parent, child } = family(shared.coins[11]);
      const [cheap, orphan] = [child(1000), child(50_000)];
      expect(mempool.accept(orphan)).toMatchObject({ kind: "orphan" });
      expect((await mempool.submitPackage([parent, cheap])).message).toBe("success");
      expect([parent, cheap, orphan].map((tx) => mempool.has(txid(tx)))).toEqual([true, false, true]);
    });

    it("succeed although an orphan conflicts with their child, if the parent pays its own fee", async () => {
      const { mempool } = shared.rpc.node;
      const parent = pay([shared.coins[12]], 50e8 - 1000);
      const [child, orphan] = [2000, 50_000].map((fee) => pay([outputOf(parent, 0, 1)], 50e8 - fee));
      expect(mempool.accept(orphan)).toMatchObject({ kind: "orphan" });
      expect((await mempool.submitPackage([parent, child])).message).toBe("success");
      expect([parent, child, orphan].map((tx) => mempool.has(txid(tx)))).toEqual([true, false, true]);
    });
  });
});
