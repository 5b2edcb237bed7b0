import { ChainNode, randomAccounts, toHex } from "@coracle/evm";
import { expect, test } from "vitest";
import { bitcoinKey, taprootOf } from "../../src/bitcoin/keys.ts";
import { rollupOf } from "../../src/bridge/ledger/rollup.ts";
import { bridgeStatus } from "../../src/bridge/status/status.ts";
import { findTransfers } from "../../src/bridge/status/transfers.ts";
import { createBridge } from "../../src/bridge/task.ts";
import { mintsDue } from "../../src/records/mints.ts";
import { FakeBitcoin } from "../support/bitcoin.ts";
import { memoryRecords } from "../support/records.ts";
import { tempChain } from "../support/temporary.ts";
import { testTerm } from "../support/term.ts";
import { withdraw } from "../support/withdraw.ts";

export const CONFIRMATIONS = 3;
export const MAX_FEE_RATE = 6;
const MAX_INPUTS = 3;
/** A round takes a few milliseconds, much less than the default time between two polls. */
const OFTEN = { interval: 1 };
export const [payer] = randomAccounts(1);
const KEY = new Uint8Array(32).fill(4);
const BRIDGE = taprootOf(bitcoinKey(KEY, "deposits"), "regtest");
export const someone = taprootOf(new Uint8Array(32).fill(5), "regtest");
export const wei = (satoshis) => String(satoshis * 10n ** 10n);
export const account = new Uint8Array(20).fill(9);
export const accountScript = Buffer.concat([Buffer.from("6a14", "hex"), account]);

/** A rollup, a simulated Bitcoin, and a leader that runs the bridge between them. */
class BridgeFixture {
  bitcoin = new FakeBitcoin();
  rounds = 0;
  script = BRIDGE.script;

  static async open(onTestFinished) {
    const fixture = new BridgeFixture();
    fixture.node = new ChainNode(await tempChain([payer], onTestFinished));
    fixture.bitcoin.mine(10);
    await fixture.lead(testTerm(fixture.node.chain, { key: KEY }));
    return fixture;
  }

  async lead(term, given = {}) {
    this.term = term;
    const settled = () => this.node.chain.head.number;
    const options = {
      bitcoin: this.bitcoin,
      confirmations: CONFIRMATIONS,
      settled,
      everyMs: 1,
      maxFeeRate: MAX_FEE_RATE,
      maxInputs: MAX_INPUTS,
      ...given,
    };
    const nextChange = (ms) => {
      this.rounds++;
      return term.nextChange(ms);
    };
    this.running = createBridge(options).run({ ...term, nextChange });
    await this.nextRound();
  }

  /** Resolves when the bridge has done a whole round from now on. */
  async nextRound() {
    const before = this.rounds;
    await expect.poll(() => this.rounds - before, OFTEN).toBeGreaterThan(1);
  }

  async stop() {
    this.term.end();
    await this.running;
  }

  /** `options` are those of the next leader's bridge. */
  async succeed(options) {
    await this.stop();
    await this.lead(this.term.next(), options);
  }

  /** Continues with earlier records, as after a restored backup. */
  async restore(copied, options) {
    await this.stop();
    const records = memoryRecords();
    records.replace(copied);
    const { key, epoch } = this.term;
    await this.lead(testTerm(this.node.chain, { key, epoch: epoch + 1, records }), options);
  }

  deposit(satoshis) {
    const { script } = this;
    return this.bitcoin.pay([
      { satoshis, script },
      { satoshis: 0n, script: accountScript },
    ]);
  }

  /** Makes a deposit and waits for its mint. Returns its id. */
  async credited(satoshis) {
    const id = this.deposit(satoshis);
    const before = this.mints.length;
    this.bitcoin.mine(CONFIRMATIONS);
    await expect.poll(() => this.mints.length, OFTEN).toBe(before + 1);
    return id;
  }

  withdraw(satoshis, to = someone.address, count = 1) {
    withdraw(this.node, payer, satoshis, to, count);
  }

  /** Waits until exactly one transaction is in Bitcoin's mempool. */
  async expectPayout() {
    await expect.poll(() => this.bitcoin.waiting.length, OFTEN).toBe(1);
  }

  /** Mines blocks on Bitcoin, and waits until the bridge has read them. */
  async mine(count = CONFIRMATIONS, maxTransactions = undefined) {
    this.bitcoin.mine(count, maxTransactions);
    await this.nextRound();
  }

  states(...ids) {
    return ids.map((id) => this.transfers(id)[0]?.state);
  }

  /** `paid` in units of 10,000 satoshis, so that fees don't show. */
  get paidRounded() {
    return this.paid.map((satoshis) => Math.round(satoshis / 10_000));
  }

  get status() {
    return bridgeStatus(this.term.records, this.node.chain);
  }

  transfers(id) {
    const { chain } = this.node;
    return findTransfers({ records: this.term.records, rollup: rollupOf(chain), settled: chain.head.number }, id);
  }

  /** Mines until no withdrawal waits. */
  async payAll() {
    for (let round = 0; round < 20 && this.status.withdrawalsWaiting > 0; round++) {
      await this.nextRound();
      await this.mine();
    }
  }

  get mints() {
    const due = mintsDue(this.term.records);
    return due.map(({ address, amount, validatorIndex }) => [toHex(address), amount, validatorIndex]);
  }

  get amounts() {
    return this.mints.map(([, amount]) => amount);
  }

  /** The amounts that `someone` was paid in blocks. */
  get paid() {
    const outputs = this.bitcoin.transactions.flatMap((transaction) => transaction.outputs);
    return outputs
      .filter(({ script }) => Buffer.compare(script, someone.script) === 0)
      .map(({ value }) => Number(value));
  }
}

export const it = test.extend({
  fixture: async ({ onTestFinished }, use) => {
    const fixture = await BridgeFixture.open(onTestFinished);
    await use(fixture);
    await fixture.stop();
  },
});
