import { setImmediate as turn } from "node:timers/promises";
import { toHex } from "@coracle/evm";
import { describe, expect } from "vitest";
import { decodePayout } from "../../src/bridge/ledger/payout.ts";
import { bridgeStatus } from "../../src/bridge/status/status.ts";
import { createBridge } from "../../src/bridge/task.ts";
import { WITHDRAWALS_ADDRESS } from "../../src/bridge/withdrawals/withdrawals.ts";
import { recordNames } from "../../src/records/names.ts";
import { DEFAULT_POLICY, policyChange } from "../../src/records/policy.ts";
import { sequencersKey } from "../../src/sequencer/bootstrap.ts";
import { FakeBitcoin } from "../support/bitcoin.ts";
import { testTerm } from "../support/term.ts";
import { account, accountScript, CONFIRMATIONS, it, MAX_FEE_RATE, payer, someone } from "./fixture.js";

describe("deposits", () => {
  it("are credited once they have enough confirmations, even if the leader changes", async ({ fixture }) => {
    fixture.deposit(50_000n);
    await fixture.mine(CONFIRMATIONS - 1);
    expect(fixture.mints).toEqual([]);
    fixture.bitcoin.mine();
    await expect.poll(() => fixture.mints).toEqual([[toHex(account), 500_000n, 1n]]);
    await fixture.succeed();
    await fixture.mine(5);
    expect(fixture.mints).toHaveLength(1);
  });

  it("need the confirmations that nodes were told to require, even if the setting is lowered", async ({ fixture }) => {
    fixture.term.records.write([policyChange(DEFAULT_POLICY)]);
    await fixture.nextRound();
    await fixture.succeed({ confirmations: 1 });
    const id = fixture.deposit(50_000n);
    const mint = () => fixture.term.records.get(recordNames.deposit(id));
    await fixture.mine(CONFIRMATIONS - 1);
    expect(mint()).toBeUndefined();
    fixture.bitcoin.mine();
    await expect.poll(mint).toBeDefined();
  });

  it("are not credited twice after a reorg deeper than the required confirmations", async ({ fixture }) => {
    fixture.deposit(50_000n);
    fixture.bitcoin.mine(CONFIRMATIONS + 2);
    await expect.poll(() => fixture.amounts).toEqual([500_000n]);
    fixture.bitcoin.reorganise(CONFIRMATIONS + 2);
    fixture.deposit(60_000n);
    fixture.bitcoin.mine(CONFIRMATIONS);
    await expect.poll(() => fixture.amounts).toEqual([500_000n, 600_000n]);
  });

  it("that name no recipient account, or two, are credited to nobody", async ({ fixture }) => {
    const { script } = fixture;
    const named = { satoshis: 0n, script: accountScript };
    fixture.bitcoin.pay([{ satoshis: 1_000n, script }]);
    fixture.bitcoin.pay([{ satoshis: 1_000n, script }, named, named]);
    fixture.deposit(2_000n);
    fixture.bitcoin.mine(CONFIRMATIONS);
    await expect.poll(() => fixture.amounts).toEqual([20_000n]);
  });
});

describe("withdrawals", () => {
  it("are sent to Bitcoin only once the log has committed their payout", async ({ fixture }) => {
    await fixture.credited(1_000_000n);
    await fixture.stop();
    const term = fixture.term.next();
    let commit: (() => void) | undefined;
    const record = async (changes) => {
      if (!commit && changes.some(([name]) => name === recordNames.payout(1n)))
        await new Promise<void>((resolve) => (commit = resolve));
      await term.record(changes);
    };
    await fixture.lead({ ...term, record });
    fixture.withdraw(200_000n);
    await expect.poll(() => commit).toBeDefined();
    await turn();
    const sentBefore = fixture.bitcoin.waiting.length;
    commit!();
    expect(sentBefore).toBe(0);
    await fixture.expectPayout();
  });

  it("are paid once, less the fee, across leader changes; one without a valid address is refunded", async ({
    fixture,
  }) => {
    await fixture.credited(1_000_000n);
    fixture.withdraw(200_000n);
    fixture.withdraw(100_000n, "no address");
    await fixture.expectPayout();
    await fixture.succeed();
    await fixture.mine();
    expect(fixture.paid).toHaveLength(1);
    expect(fixture.paid[0]).toBeGreaterThan(199_000);
    expect(fixture.paid[0]).toBeLessThan(200_000);
    expect(fixture.mints.slice(1)).toEqual([[toHex(payer.address), 1_000_000n, 2n]]);
    // The first payment's change funds the next one.
    fixture.withdraw(700_000n);
    await fixture.expectPayout();
    fixture.bitcoin.mine(CONFIRMATIONS);
    expect(fixture.paid).toHaveLength(2);
  });

  it("beyond a payout's limit of 100 are paid in the next payout", async ({ fixture }) => {
    await fixture.credited(50_000_000n);
    fixture.withdraw(20_000n, someone.address, 100);
    fixture.withdraw(30_000n);
    for (const count of [100, 101]) {
      await fixture.expectPayout();
      fixture.bitcoin.mine(CONFIRMATIONS);
      expect(fixture.paid).toHaveLength(count);
    }
  });

  it("that exceed the bridge's coins are refunded, and block no others", async ({ fixture }) => {
    await fixture.credited(500_000n);
    fixture.withdraw(900_000n);
    fixture.withdraw(300_000n);
    await fixture.expectPayout();
    expect(fixture.mints.slice(1)).toEqual([[toHex(payer.address), 9_000_000n, 2n]]);
    expect(fixture.status).toMatchObject({ withdrawalsWaiting: 1, problem: expect.stringContaining("0 was returned") });
    fixture.bitcoin.mine(CONFIRMATIONS);
    expect(fixture.paidRounded).toEqual([30]);
    await expect.poll(() => fixture.status.withdrawalsWaiting).toBe(0);
  });

  it("get a fee bump only after missing blocks, never above the maximum fee rate, and are paid once", async ({
    fixture,
  }) => {
    await fixture.credited(5_000_000n);
    fixture.withdraw(400_000n);
    await fixture.expectPayout();
    const rates = [];
    for (const blocks of [0, 4, 1, 5, 5, 5]) {
      await fixture.nextRound();
      await fixture.mine(blocks, 0);
      await fixture.nextRound();
      rates.push(decodePayout(fixture.term.records.get("payout/000000000000001")).feeRate);
    }
    expect(rates).toEqual([2, 3.5, ...Array(4).fill(MAX_FEE_RATE)]);
    expect(fixture.bitcoin.waiting).toHaveLength(1);
    await fixture.mine();
    expect(fixture.paid).toEqual([400_000 - 155 * MAX_FEE_RATE]);
  });

  it("start at the maximum fee rate if Bitcoin's estimate is higher", async ({ fixture }) => {
    fixture.bitcoin.fee = 5_000;
    await fixture.credited(5_000_000n);
    fixture.withdraw(1_000_000n);
    await fixture.expectPayout();
    fixture.bitcoin.mine();
    expect(fixture.paid).toEqual([1_000_000 - 155 * MAX_FEE_RATE]);
  });
});

describe("a withdrawal whose payout spent a deposit that a reorg removed:", () => {
  it.for([
    ["it is paid from other coins if the deposit is gone, once the shortfall is covered", true],
    ["it is paid only once if the deposit returns", false],
  ])("%s", async ([, isGone], { fixture }) => {
    await fixture.credited(500_000n);
    await fixture.credited(700_000n);
    const deposit = await fixture.credited(900_000n);
    fixture.withdraw(600_000n);
    await fixture.expectPayout();
    fixture.bitcoin.mine(CONFIRMATIONS);
    await expect.poll(() => fixture.status.withdrawalsWaiting).toBe(0);
    fixture.bitcoin.reorganise(2 * CONFIRMATIONS, isGone ? [deposit] : [], 0);
    await expect.poll(() => fixture.status.withdrawalsWaiting).toBe(1);
    await fixture.nextRound();
    expect(fixture.status.problem).toEqual(isGone ? expect.stringContaining("Bitcoin refuses") : undefined);
    const cover = { satoshis: 0n, script: Buffer.concat([Buffer.from("6a14", "hex"), WITHDRAWALS_ADDRESS]) };
    if (isGone) fixture.bitcoin.pay([{ satoshis: 900_000n, script: fixture.script }, cover]);
    // The deposit that returns takes its time.
    for (let block = 0; block < 18; block++) {
      await fixture.mine(1, isGone || block > 10 ? 10 : 0);
    }
    expect(fixture.paidRounded).toEqual([60]);
    expect([fixture.status.withdrawalsWaiting, fixture.status.problem]).toEqual([0, undefined]);
  });
});

describe("the bridge refuses", () => {
  const named = (chain) =>
    new (class extends FakeBitcoin {
      async tip() {
        return { ...(await super.tip()), chain };
      }
    })();

  it.for(["signet", "regtest"])("a Bitcoin node of another chain that calls itself %s", async (chain, { fixture }) => {
    const other = named(chain);
    other.mine(30);
    other.pay([
      { satoshis: 50_000n, script: fixture.script },
      { satoshis: 0n, script: accountScript },
    ]);
    other.mine(10);
    const before = [...fixture.term.records.copy()];
    await expect(createBridge({ bitcoin: other }).run(fixture.term.next())).rejects.toThrow(
      "this rollup is on regtest",
    );
    expect([...fixture.term.records.copy()]).toEqual(before);
  });

  it("mainnet without a multisig, unless the operator allows that or the bridge has begun", async ({ fixture }) => {
    const first = testTerm(fixture.node.chain);
    const bitcoin = named("main");
    await expect(createBridge({ bitcoin }).run(first)).rejects.toThrow("one key would hold all deposits");
    expect(bridgeStatus(first.records, first.chain).address).toBeUndefined();
    for (const allowsSingleKey of [true, false]) {
      const term = first.next();
      await createBridge({ bitcoin, allowsSingleKey }).run(term, term.end);
      expect(bridgeStatus(term.records, term.chain).address).toMatch(/^bc1p/);
    }
  });

  it.for([
    ["test coins", { testCoins: 1n }],
    ["coins from its genesis", { hasGenesisCoins: true }],
  ])("mainnet if the rollup has %s, unless the operator allows unbacked coins", async ([, given], { fixture }) => {
    const term = testTerm(fixture.node.chain);
    await sequencersKey({ ...term, configuredKey: term.key, testCoins: given.testCoins ?? 0n });
    const options = { bitcoin: named("main"), ...given };
    await expect(createBridge(options).run(term)).rejects.toThrow("real bitcoin");
    expect(bridgeStatus(term.records, term.chain).address).toBeUndefined();
    const running = createBridge({ ...options, allowsUnbacked: true, allowsSingleKey: true }).run(term);
    await expect.poll(() => bridgeStatus(term.records, term.chain).address).toMatch(/^bc1p/);
    term.end();
    await running.catch(() => undefined);
  });
});

describe("after a reorg has removed several payouts", () => {
  it.for([
    ["still has them", false],
    ["has forgotten them", true],
  ])("every withdrawal is paid once if Bitcoin %s", async ([, isForgotten], { fixture }) => {
    await fixture.credited(5_000_000n);
    const payouts = [];
    for (const satoshis of [100_000n, 200_000n]) {
      fixture.withdraw(satoshis);
      await fixture.expectPayout();
      payouts.push(...fixture.bitcoin.waiting);
      fixture.bitcoin.mine(CONFIRMATIONS);
    }
    await fixture.nextRound();
    fixture.bitcoin.reorganise(2 * CONFIRMATIONS, isForgotten ? payouts : [], 0);
    expect(fixture.paid).toEqual([]);
    fixture.withdraw(400_000n);
    const mineUntilPaid = () => {
      fixture.bitcoin.mine();
      return fixture.paid.length;
    };
    await expect.poll(mineUntilPaid, { interval: 10 }).toBe(3);
    await fixture.mine();
    expect(fixture.bitcoin.waiting).toEqual([]);
    expect(fixture.paid.map((satoshis) => Math.round(satoshis / 100_000))).toEqual([1, 2, 4]);
  });
});

describe("after a backup was restored", () => {
  /** Makes a withdrawal and waits for its payout. Returns the records from before. */
  async function payAfterBackup(fixture) {
    fixture.deposit(900_000n);
    fixture.deposit(800_000n);
    fixture.bitcoin.mine(CONFIRMATIONS);
    await expect.poll(() => fixture.amounts).toHaveLength(2);
    const backup = [...fixture.term.records.copy()];
    fixture.withdraw(200_000n);
    await fixture.expectPayout();
    return backup;
  }

  it("all deposits since the rollup began are credited, even if the backup predates the bridge", async ({
    fixture,
  }) => {
    fixture.node.mine({});
    fixture.deposit(10_000n);
    fixture.bitcoin.mine(20);
    fixture.bitcoin.time = Number(fixture.node.chain.head.timestamp) - 7_200;
    fixture.deposit(20_000n);
    fixture.bitcoin.mine(20);
    await fixture.restore([]);
    expect(fixture.amounts).toEqual([200_000n]);
    await fixture.restore([], { startHeight: 11 });
    expect(fixture.amounts).toEqual([100_000n, 200_000n]);
  });

  const payoutIn = ({ term }) => decodePayout(term.records.get("payout/000000000000001")).transaction;

  it.for([
    ["waits for a block", 0],
    ["has too few confirmations", CONFIRMATIONS - 1],
    ["is confirmed", CONFIRMATIONS + 1],
  ])("a withdrawal is not paid again if its payout %s", async ([, blocks], { fixture }) => {
    const backup = await payAfterBackup(fixture);
    fixture.bitcoin.mine(blocks);
    await fixture.restore(backup);
    fixture.withdraw(300_000n);
    fixture.bitcoin.mine(CONFIRMATIONS);
    await fixture.expectPayout();
    await fixture.mine();
    expect(fixture.paidRounded).toEqual([20, 30]);
  });

  it("nothing is paid from other UTXOs while an earlier payout is unconfirmed", async ({ fixture }) => {
    const backup = await payAfterBackup(fixture);
    const transaction = payoutIn(fixture);
    fixture.bitcoin.forget();
    fixture.term.end();
    fixture.deposit(5_000_000n);
    fixture.bitcoin.mine(CONFIRMATIONS);
    await fixture.bitcoin.send(transaction);
    await fixture.restore(backup);
    await fixture.nextRound();
    expect(fixture.bitcoin.waiting).toHaveLength(1);
    await fixture.mine();
    expect(fixture.bitcoin.waiting).toEqual([]);
    expect(fixture.paid).toHaveLength(1);
  });

  it("each withdrawal is paid once, even if an old payout that the mempool had dropped is mined in place of a new one", async ({
    fixture,
  }) => {
    fixture.bitcoin.fee = 20;
    const backup = await payAfterBackup(fixture);
    const transaction = payoutIn(fixture);
    fixture.bitcoin.forget();
    fixture.bitcoin.fee = 2;
    fixture.withdraw(300_000n);
    await fixture.restore(backup);
    await fixture.expectPayout();
    expect(await fixture.bitcoin.send(transaction)).toBeUndefined();
    fixture.bitcoin.mine(CONFIRMATIONS);
    await fixture.expectPayout();
    await fixture.mine();
    expect(fixture.bitcoin.waiting).toEqual([]);
    expect(fixture.paidRounded).toEqual([20, 30]);
  });
});
