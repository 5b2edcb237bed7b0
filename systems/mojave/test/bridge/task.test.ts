import { toHex } from "@coracle/evm";
import { describe, expect } from "vitest";
import { decodePayout } from "../../src/bridge/payout.ts";
import { bridgeStatus } from "../../src/bridge/status.ts";
import { createBridge } from "../../src/bridge/task.ts";
import { sequencersKey } from "../../src/sequencer/beginning.ts";
import { FakeBitcoin } from "../support/bitcoin.ts";
import { testTerm } from "../support/term.ts";
import { withdraw } from "../support/withdraw.ts";
import { account, accountScript, CONFIRMATIONS, it, MAX_FEE_RATE, payer, someone } from "./site.js";

describe("deposits", () => {
  it("count once they are deep enough, whoever leads then", async ({ site }) => {
    site.deposit(50_000n);
    site.bitcoin.mine(CONFIRMATIONS - 1);
    await site.look();
    expect(site.credits).toEqual([]);
    site.bitcoin.mine();
    await expect.poll(() => site.credits).toEqual([[toHex(account), 500_000n, 1n]]);
    await site.succeed();
    site.bitcoin.mine(5);
    await site.look();
    expect(site.credits).toHaveLength(1);
  });

  it("are not given twice when Bitcoin undoes more than what counts as confirmed", async ({ site }) => {
    site.deposit(50_000n);
    site.bitcoin.mine(CONFIRMATIONS + 2);
    await expect.poll(() => site.amounts).toEqual([500_000n]);
    site.bitcoin.reorganise(CONFIRMATIONS + 2);
    site.deposit(60_000n);
    site.bitcoin.mine(CONFIRMATIONS);
    await expect.poll(() => site.amounts).toEqual([500_000n, 600_000n]);
  });

  it("without an account, or with two, are nobody's", async ({ site }) => {
    const { script } = site;
    const named = { satoshis: 0n, script: accountScript };
    site.bitcoin.pay([{ satoshis: 1_000n, script }]);
    site.bitcoin.pay([{ satoshis: 1_000n, script }, named, named]);
    site.deposit(2_000n);
    site.bitcoin.mine(CONFIRMATIONS);
    await expect.poll(() => site.amounts).toEqual([20_000n]);
  });
});

describe("withdrawals", () => {
  it("are paid once, whoever leads, less the fee; who names no address gets the coins back", async ({ site }) => {
    site.deposit(1_000_000n);
    site.bitcoin.mine(CONFIRMATIONS);
    await expect.poll(() => site.amounts).toHaveLength(1);
    withdraw(site.node, payer, 200_000n, someone.address);
    withdraw(site.node, payer, 100_000n, "no address");
    await expect.poll(() => site.bitcoin.waiting.length).toBe(1);
    await site.succeed();
    site.bitcoin.mine(CONFIRMATIONS);
    await site.look();
    expect(site.paid).toHaveLength(1);
    expect(site.paid[0]).toBeGreaterThan(199_000);
    expect(site.paid[0]).toBeLessThan(200_000);
    expect(site.credits.slice(1)).toEqual([[toHex(payer.address), 1_000_000n, 2n]]);
    // The first payment's change funds the next one.
    withdraw(site.node, payer, 700_000n, someone.address);
    await expect.poll(() => site.bitcoin.waiting.length).toBe(1);
    site.bitcoin.mine(CONFIRMATIONS);
    expect(site.paid).toHaveLength(2);
  });

  it("are paid behind a block that has as many as are paid at once", async ({ site }) => {
    site.deposit(50_000_000n);
    site.bitcoin.mine(CONFIRMATIONS);
    await expect.poll(() => site.amounts).toHaveLength(1);
    withdraw(site.node, payer, 20_000n, someone.address, 100);
    withdraw(site.node, payer, 30_000n, someone.address);
    for (const count of [100, 101]) {
      await expect.poll(() => site.bitcoin.waiting.length).toBe(1);
      site.bitcoin.mine(CONFIRMATIONS);
      expect(site.paid).toHaveLength(count);
    }
  });

  it("that the coins do not suffice for are returned, and hold up no other", async ({ site }) => {
    await site.credited(500_000n);
    withdraw(site.node, payer, 900_000n, someone.address);
    withdraw(site.node, payer, 300_000n, someone.address);
    await expect.poll(() => site.bitcoin.waiting.length).toBe(1);
    expect(site.credits.slice(1)).toEqual([[toHex(payer.address), 9_000_000n, 2n]]);
    expect(site.status).toMatchObject({ withdrawalsWaiting: 1, problem: expect.stringContaining("0 was returned") });
    site.bitcoin.mine(CONFIRMATIONS);
    expect(site.paid.map((satoshis) => Math.round(satoshis / 10_000))).toEqual([30]);
    await expect.poll(() => site.status.withdrawalsWaiting).toBe(0);
  });

  it("pay more only after blocks have left them out, never above the ceiling, and are paid once", async ({ site }) => {
    await site.credited(5_000_000n);
    withdraw(site.node, payer, 400_000n, someone.address);
    await expect.poll(() => site.bitcoin.waiting.length).toBe(1);
    const rates = [];
    for (const blocks of [0, 4, 1, 5, 5, 5]) {
      await site.look();
      site.bitcoin.mine(blocks, 0);
      await site.look();
      await site.look();
      rates.push(decodePayout(site.term.records.get("payout/000000000000001")).feeRate);
    }
    expect(rates).toEqual([2, 2, 3, 4.5, MAX_FEE_RATE, MAX_FEE_RATE]);
    expect(site.bitcoin.waiting).toHaveLength(1);
    site.bitcoin.mine(CONFIRMATIONS);
    await site.look();
    expect(site.paid).toEqual([400_000 - 155 * MAX_FEE_RATE]);
  });

  it("begin at the ceiling if Bitcoin's estimate is higher", async ({ site }) => {
    site.bitcoin.fee = 5_000;
    await site.credited(5_000_000n);
    withdraw(site.node, payer, 1_000_000n, someone.address);
    await expect.poll(() => site.bitcoin.waiting.length).toBe(1);
    site.bitcoin.mine();
    expect(site.paid).toEqual([1_000_000 - 155 * MAX_FEE_RATE]);
  });
});

describe("after Bitcoin has undone the deposit from which a withdrawal was paid", () => {
  it.for([
    ["it is paid from other coins if the deposit is gone", true],
    ["it is paid only once if the deposit returns", false],
  ])("%s", async ([, isGone], { site }) => {
    await site.credited(500_000n);
    await site.credited(700_000n);
    const deposit = await site.credited(900_000n);
    withdraw(site.node, payer, 600_000n, someone.address);
    await expect.poll(() => site.bitcoin.waiting.length).toBe(1);
    site.bitcoin.mine(CONFIRMATIONS);
    await expect.poll(() => site.status.withdrawalsWaiting).toBe(0);
    site.bitcoin.reorganise(2 * CONFIRMATIONS, isGone ? [deposit] : [], 0);
    await expect.poll(() => site.status.withdrawalsWaiting).toBe(1);
    await site.look();
    expect(site.status.problem).toEqual(isGone ? expect.stringContaining("Bitcoin refuses") : undefined);
    // The deposit that returns takes its time.
    for (let block = 0; block < 18; block++) {
      site.bitcoin.mine(1, isGone || block > 10 ? 10 : 0);
      await site.look();
    }
    expect(site.paid.map((satoshis) => Math.round(satoshis / 10_000))).toEqual([60]);
    expect([site.status.withdrawalsWaiting, site.status.problem]).toEqual([0, undefined]);
  });
});

describe("the bridge refuses", () => {
  const named = (chain) =>
    new (class extends FakeBitcoin {
      async tip() {
        return { ...(await super.tip()), chain };
      }
    })();

  it.for(["signet", "regtest"])("a node of another chain that calls itself %s", async (chain, { site }) => {
    const other = named(chain);
    other.mine(30);
    other.pay([
      { satoshis: 50_000n, script: site.script },
      { satoshis: 0n, script: accountScript },
    ]);
    other.mine(10);
    const before = [...site.term.records.copy()];
    await expect(createBridge({ bitcoin: other }).run(site.term.next())).rejects.toThrow("this rollup is on regtest");
    expect([...site.term.records.copy()]).toEqual(before);
  });

  it.for([
    ["test coins", { testCoins: 1n }],
    ["coins from its genesis", { hasGenesisCoins: true }],
  ])("the main network if the rollup has %s, unless the operator answers for them", async ([, given], { site }) => {
    const term = testTerm(site.node.chain);
    await sequencersKey({ ...term, configuredKey: term.key, testCoins: given.testCoins ?? 0n });
    const options = { bitcoin: named("main"), ...given };
    await expect(createBridge(options).run(term)).rejects.toThrow("real bitcoin");
    expect(bridgeStatus(term.records, term.chain).address).toBeUndefined();
    const running = createBridge({ ...options, allowsUnbacked: true }).run(term);
    await expect.poll(() => bridgeStatus(term.records, term.chain).address).toMatch(/^bc1p/);
    term.end();
    await running.catch(() => undefined);
  });
});

describe("after Bitcoin has undone several payouts", () => {
  it.for([
    ["still has them", false],
    ["has forgotten them", true],
  ])("every withdrawal is paid once if Bitcoin %s", async ([, isForgotten], { site }) => {
    site.deposit(5_000_000n);
    site.bitcoin.mine(CONFIRMATIONS);
    await expect.poll(() => site.amounts).toHaveLength(1);
    const payouts = [];
    for (const satoshis of [100_000n, 200_000n]) {
      withdraw(site.node, payer, satoshis, someone.address);
      await expect.poll(() => site.bitcoin.waiting.length).toBe(1);
      payouts.push(...site.bitcoin.waiting);
      site.bitcoin.mine(CONFIRMATIONS);
    }
    await site.look();
    site.bitcoin.reorganise(2 * CONFIRMATIONS, isForgotten ? payouts : [], 0);
    expect(site.paid).toEqual([]);
    withdraw(site.node, payer, 400_000n, someone.address);
    const mineUntilPaid = () => {
      site.bitcoin.mine();
      return site.paid.length;
    };
    await expect.poll(mineUntilPaid, { interval: 10 }).toBe(3);
    site.bitcoin.mine(CONFIRMATIONS);
    await site.look();
    expect(site.bitcoin.waiting).toEqual([]);
    expect(site.paid.map((satoshis) => Math.round(satoshis / 100_000))).toEqual([1, 2, 4]);
  });
});

describe("after a backup was restored", () => {
  /** Makes a withdrawal and waits for its payout. Returns the records from before. */
  async function payAfterBackup(site) {
    site.deposit(900_000n);
    site.deposit(800_000n);
    site.bitcoin.mine(CONFIRMATIONS);
    await expect.poll(() => site.amounts).toHaveLength(2);
    const backup = [...site.term.records.copy()];
    withdraw(site.node, payer, 200_000n, someone.address);
    await expect.poll(() => site.bitcoin.waiting.length).toBe(1);
    return backup;
  }

  it("that is older than the bridge, all deposits since the rollup began are credited", async ({ site }) => {
    site.node.mine({});
    site.deposit(10_000n);
    site.bitcoin.mine(20);
    site.bitcoin.time = Number(site.node.chain.head.timestamp) - 7_200;
    site.deposit(20_000n);
    site.bitcoin.mine(20);
    await site.restore([]);
    expect(site.amounts).toEqual([200_000n]);
    await site.restore([], { startHeight: 11 });
    expect(site.amounts).toEqual([100_000n, 200_000n]);
  });

  const payoutIn = ({ term }) => decodePayout(term.records.get("payout/000000000000001")).transaction;

  it.for([
    ["waits for a block", 0],
    ["has too few confirmations", CONFIRMATIONS - 1],
    ["is confirmed", CONFIRMATIONS + 1],
  ])("a withdrawal is not paid again if its payout %s", async ([, blocks], { site }) => {
    const backup = await payAfterBackup(site);
    site.bitcoin.mine(blocks);
    await site.restore(backup);
    withdraw(site.node, payer, 300_000n, someone.address);
    site.bitcoin.mine(CONFIRMATIONS);
    await expect.poll(() => site.bitcoin.waiting.length).toBe(1);
    site.bitcoin.mine(CONFIRMATIONS);
    await site.look();
    expect(site.paid.map((satoshis) => Math.round(satoshis / 10_000))).toEqual([20, 30]);
  });

  it("nothing is paid from other coins while an earlier payout waits for a block", async ({ site }) => {
    const backup = await payAfterBackup(site);
    const transaction = payoutIn(site);
    site.bitcoin.forget();
    site.term.end();
    site.deposit(5_000_000n);
    site.bitcoin.mine(CONFIRMATIONS);
    await site.bitcoin.send(transaction);
    await site.restore(backup);
    await site.look();
    expect(site.bitcoin.waiting).toHaveLength(1);
    site.bitcoin.mine(CONFIRMATIONS);
    await site.look();
    expect(site.bitcoin.waiting).toEqual([]);
    expect(site.paid).toHaveLength(1);
  });

  it("a payout that Bitcoin had forgotten may still replace a new one: everybody is paid once", async ({ site }) => {
    site.bitcoin.fee = 20;
    const backup = await payAfterBackup(site);
    const transaction = payoutIn(site);
    site.bitcoin.forget();
    site.bitcoin.fee = 2;
    withdraw(site.node, payer, 300_000n, someone.address);
    await site.restore(backup);
    await expect.poll(() => site.bitcoin.waiting.length).toBe(1);
    expect(await site.bitcoin.send(transaction)).toBeUndefined();
    site.bitcoin.mine(CONFIRMATIONS);
    await expect.poll(() => site.bitcoin.waiting.length).toBe(1);
    site.bitcoin.mine(CONFIRMATIONS);
    await site.look();
    expect(site.bitcoin.waiting).toEqual([]);
    expect(site.paid.map((satoshis) => Math.round(satoshis / 10_000))).toEqual([20, 30]);
  });
});
