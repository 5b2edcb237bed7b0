import { setImmediate } from "node:timers/promises";
import { describe, expect, it, vi } from "vitest";
import { hashText } from "../../src/primitives/hash.ts";
import { encodeTransaction, txid as hashOf } from "../../src/primitives/transaction.ts";
import type { WalletConfig } from "../../src/wallet/config.ts";
import { foreignPayment } from "./support/chain.ts";
import { type Answer, code, openRpc } from "./support/rpc.ts";
import { elsewhere, strangersAddress } from "./support/wallets.ts";

/** A wallet with coins of this value, all at one address. */
async function openWith(coins: number, options: Partial<WalletConfig> = {}) {
  const node = await openRpc({ defaultFeeRate: 20, ...options });
  await node.call("createwallet", "payer");
  const on = (name: string, ...params: unknown[]): Promise<Answer> => node.on("payer", name, ...params);
  const script = node.scriptOf(await on("getnewaddress"));
  const funding = foreignPayment(Array(coins).fill({ value: 1e8, script }), 1);
  node.chain.mine(elsewhere, [funding], node.pool);
  const sent = async (id: string) => (await on("gettransaction", id, true, true)).decoded;
  return { ...node, on, sent };
}

describe("a payment", { timeout: 60_000 }, () => {
  // The fees of Bitcoin Core's wallet_groups.py: 5520 satoshis with three coins, and 8240 with all five.
  it.each([
    [undefined, 3],
    [2719, 3],
    [2720, 5],
    [-1, 3],
  ])(
    "avoids a partial spend of an address only if the extra fee is within maxApsFee = %s",
    async (maxApsFee, inputs) => {
      const { on, sent } = await openWith(5, { maxApsFee });
      expect((await sent(await on("sendtoaddress", strangersAddress, 2.95))).vin).toHaveLength(inputs);
    },
  );

  it("spends a full group of 100 coins of an address before the remainder", async () => {
    const { on, sent } = await openWith(101, { avoidPartialSpends: true });
    expect((await sent(await on("sendtoaddress", strangersAddress, 0.5))).vin).toHaveLength(100);
  });

  it("adds the fee that its unconfirmed ancestors lack (CPFP)", async () => {
    const { on, pool } = await openWith(1);
    const fallback = await on("gettransaction", await on("sendtoaddress", strangersAddress, 0.1));
    pool.bumpFee = () => (outpoints) => outpoints.length * 1000;
    const more = await on("gettransaction", await on("sendtoaddress", strangersAddress, 0.1));
    expect(Math.round((fallback.fee - more.fee) * 1e8)).toBe(1000);
  });

  it("is bumped from its own fee rate, not counting what it paid for its ancestors", async () => {
    const { on, pool } = await openWith(1);
    // An ancestor of 1000 bytes, at 1 satoshi per byte.
    pool.bumpFee = (rate) => (outpoints) => (outpoints.length > 0 ? Math.ceil((rate - 1) * 1000) : 0);
    const id = await on("sendtoaddress", strangersAddress, 0.1);
    const { fee, origfee } = await on("bumpfee", id);
    expect(Math.round(origfee * 1e8)).toBe(20 * 144 + 19_000);
    expect(Math.abs(fee * 1e8 - (25 * 144 + 24_000))).toBeLessThan(100);
  });

  it("can't be bumped without spare coins, and reports insufficient funds", async () => {
    const { on } = await openWith(1);
    const id = await on("sendtoaddress", strangersAddress, 1, "", "", true);
    await expect(on("bumpfee", id)).rejects.toThrow("Insufficient funds");
  });

  it("is refused if it would exceed the mempool's chain limits", async () => {
    const { on, pool } = await openWith(1);
    await on("sendtoaddress", strangersAddress, 0.1);
    pool.chainLimitShare = () => 1.04;
    await expect(on("sendtoaddress", strangersAddress, 0.1)).rejects.toMatchObject({
      ...code("walletInsufficientFunds"),
      message: expect.stringContaining("creates a chain of transactions that will be rejected by the mempool"),
    });
  });

  it("does not spend unconfirmed change if that is turned off", async () => {
    const { on } = await openWith(1, { spendsUnconfirmedChange: false });
    await on("sendtoaddress", strangersAddress, 0.1);
    expect((await on("getbalances")).mine).toMatchObject({ trusted: 0, untrusted_pending: expect.closeTo(0.9, 3) });
    await expect(on("sendtoaddress", strangersAddress, 0.1)).rejects.toThrow("Insufficient funds");
  });

  it("may replace another one that spends the same coin", async () => {
    const { on, pool } = await openWith(1);
    const [coin] = await on("listunspent");
    const pay = (fee_rate: number) =>
      on("send", { [strangersAddress]: 0.1 }, null, null, fee_rate, { inputs: [{ txid: coin.txid, vout: coin.vout }] });
    await pay(20);
    const { txid } = await pay(40);
    expect([...pool.held.values()].map((one) => hashText(hashOf(one)))).toEqual([txid]);
  });

  it("is rebroadcast in preference to an earlier, conflicting one that the mempool dropped", async () => {
    const { on, pool, chain, clock } = await openWith(1);
    const [{ txid, vout }] = await on("listunspent");
    const pay = async (amount: number) => {
      clock.now += 1000;
      await on("send", { [strangersAddress]: amount }, null, null, 20, { inputs: [{ txid, vout }] });
      return [...pool.held.values()][0]!;
    };
    const submit = vi.spyOn(pool, "submit");
    const offered = async () => {
      submit.mockClear();
      clock.now += 11 * 60_000;
      chain.mine(elsewhere, [], pool);
      for (let turn = 0; turn < 20; turn++) await setImmediate();
      return submit.mock.calls.map(([one]) => hashText(hashOf(one)));
    };
    const earlier = await pay(0.1);
    pool.drop(earlier, "expired");
    const later = await pay(0.2);
    expect(await offered()).toEqual([]);
    pool.drop(later, "expired");
    pool.add(earlier);
    expect(await offered()).toEqual([hashText(hashOf(later))]);
  });

  it("fails without a fee estimate if there is no fallback fee rate", async () => {
    const { on, pool } = await openWith(1, { defaultFeeRate: undefined, fallbackFeeRate: 0 });
    pool.feeRate = () => undefined as never;
    await expect(on("sendtoaddress", strangersAddress, 0.1)).rejects.toThrow("Fee estimation failed");
  });

  it("has lock time 0 if the tip is more than eight hours old", async () => {
    const { on, sent, clock, chain } = await openWith(2);
    const lockTime = async () => (await sent(await on("sendtoaddress", strangersAddress, 0.1))).locktime;
    clock.now = chain.tip().time * 1000;
    expect(await lockTime()).toBe(chain.tip().height);
    clock.now += 8 * 3_600_000 + 1000;
    expect(await lockTime()).toBe(0);
  });
});

it("simulaterawtransaction accepts a transaction without inputs", async () => {
  const { on, scriptOf } = await openWith(1);
  const outputs = [{ value: 5e8, script: scriptOf(await on("getnewaddress")) }];
  const draft = encodeTransaction({ version: 2, inputs: [], outputs, lockTime: 0 }).toString("hex");
  expect(await on("simulaterawtransaction", [draft])).toEqual({ balance_change: 5 });
});
