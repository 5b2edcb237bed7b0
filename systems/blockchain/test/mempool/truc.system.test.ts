/** Transactions of version 3 (BIP 431). The reasons and their words are those of Bitcoin Core 28. */
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { type Transaction, txid } from "../../src/primitives/transaction.ts";
import { outputOf, type Spend, spend, TestNode } from "../chain/support/node.ts";

interface Coin extends Spend {
  readonly value: number;
}

const pay = (version: number, from: readonly Coin[], fee: number, outputs = 2): Transaction => {
  const value = Math.floor((from.reduce((sum, coin) => sum + coin.value, 0) - fee) / outputs);
  const final = from.map((coin) => ({ ...coin, sequence: 0xffffffff }));
  return { ...spend(final, Array(outputs).fill({ value, owner: 1 })), version };
};
const out = (tx: Transaction, index = 0): Coin => ({ ...outputOf(tx, index, 1), value: tx.outputs[index]!.value });
const violation = (words: string) => ({ reason: "TRUC-violation", detail: expect.stringContaining(words) });

describe("TRUC transactions (version 3)", { timeout: 60_000 }, () => {
  let node: TestNode;
  let coins: Spend[];
  beforeAll(async () => {
    node = await TestNode.open();
    coins = await node.matureCoins(12);
  });
  afterEach(() => node.mine(1));
  afterAll(() => node[Symbol.asyncDispose]());

  const coin = (): Coin => ({ ...coins.pop()!, value: 50e8 });
  const taken = (tx: Transaction): Transaction => {
    expect(node.mempool.accept(tx)).toMatchObject({ ok: true });
    return tx;
  };

  it("have at most 10,000 virtual bytes, and 1,000 as a child", () => {
    const first = coin();
    expect(node.mempool.test(pay(3, [first], 20_000, 232))).toMatchObject(violation("10029 > 10000"));
    const parent = taken(pay(3, [first], 20_000, 231));
    expect(node.mempool.test(pay(3, [out(parent)], 2_000, 23))).toMatchObject(violation("1042 > 1000"));
    taken(pay(3, [out(parent)], 2_000, 22));
  });

  it("mix with other versions only once they are confirmed", async () => {
    const [three, two] = [taken(pay(3, [coin()], 1_000)), taken(pay(2, [coin()], 1_000))];
    const [ofThree, ofTwo] = [pay(2, [out(three)], 1_000), pay(3, [out(two)], 1_000)];
    expect(node.mempool.test(ofThree)).toMatchObject(violation("cannot spend from version=3"));
    expect(node.mempool.test(ofTwo)).toMatchObject(violation("cannot spend from non-version=3"));
    await node.mine(1);
    for (const tx of [ofThree, ofTwo]) taken(tx);
    // A reorganisation drops nothing for these rules.
    await node.chain.invalidate(node.chain.tip.hash);
    expect(node.mempool.size).toBe(4);
  });

  it("have at most one unconfirmed ancestor", () => {
    const [a, b] = [taken(pay(3, [coin()], 1_000)), taken(pay(3, [coin()], 1_000))];
    expect(node.mempool.test(pay(3, [out(a), out(b)], 1_000))).toMatchObject(violation("too many ancestors"));
    const child = taken(pay(3, [out(a)], 1_000));
    expect(node.mempool.test(pay(3, [out(child)], 1_000))).toMatchObject(violation("too many ancestors"));
  });

  it("are replaceable without signalling, also by a sibling that pays more", () => {
    const parent = taken(pay(3, [coin()], 1_000));
    taken(pay(3, [out(parent)], 1_000));
    const child = taken(pay(3, [out(parent)], 2_000));
    expect(node.mempool.test(pay(3, [out(parent, 1)], 2_010))).toMatchObject({
      reason: "insufficient fee (including sibling eviction)",
    });
    const sibling = pay(3, [out(parent, 1)], 3_000);
    expect([...node.mempool.testPackage([sibling, pay(3, [coin()], 1_000)]).outcomes.values()]).toMatchObject([
      violation("would exceed descendant count limit"),
    ]);
    expect(node.mempool.accept(sibling)).toMatchObject({ ok: true, replaced: [{ txid: txid(child) }] });
    expect(node.mempool.size).toBe(2);
  });

  it("are held to the same limits within a package", () => {
    const parent = pay(3, [coin()], 1_000);
    const child = pay(3, [out(parent)], 1_000);
    const message = (...more: Transaction[]) => node.mempool.testPackage([parent, ...more]).message;
    expect(message(child)).toBe("success");
    expect(message(pay(2, [out(parent)], 1_000))).toMatch(/^TRUC-violation, non-version=3/);
    expect(message(pay(3, [out(parent)], 2_000, 23))).toMatch(/^TRUC-violation, version=3 child .* is too big/);
    expect(message(child, pay(3, [out(child)], 1_000))).toMatch(/too many ancestors$/);
    expect(message(child, pay(3, [out(parent, 1)], 1_000))).toMatch(/descendant count limit$/);
  });

  it("may pay nothing if their child pays for both, unlike other versions", async () => {
    const first = coin();
    const submit = async (version: number, fee: number) => {
      const parent = pay(version, [first], 0);
      const { outcomes } = await node.mempool.submitPackage([parent, pay(version, [out(parent)], fee)]);
      return [...outcomes.values()].map((outcome) => ("reason" in outcome ? outcome.reason : outcome.kind));
    };
    expect(node.mempool.test(pay(3, [first], 0))).toMatchObject({ reason: "min relay fee not met" });
    expect((await submit(2, 1_000))[0]).toBe("min relay fee not met");
    expect((await submit(3, 200))[1]).toBe("min relay fee not met");
    expect(await submit(3, 1_000)).toEqual(["accepted", "accepted"]);
    await node.mine(1);
    expect(node.mempool.size).toBe(0);
  });
});
