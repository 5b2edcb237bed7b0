import { p2tr, Transaction } from "@scure/btc-signer";
import { pubSchnorr } from "@scure/btc-signer/utils.js";
import { expect, it } from "vitest";
import { readTransaction } from "../../src/bitcoin/block.ts";
import { bitcoinKey } from "../../src/bitcoin/keys.ts";
import { connectBlock } from "../../src/bridge/blocks/connect-block.ts";
import { coinAt, forgetSpent, putCoin } from "../../src/bridge/ledger/coins.ts";
import { Draft } from "../../src/bridge/ledger/draft.ts";
import { MAX_INPUTS, MAX_PAYMENTS, planPayout, virtualSize } from "../../src/bridge/ledger/plan.ts";
import { fieldsOf, openWallet } from "../../src/bridge/transactions/wallet.ts";
import { payoutTagIn } from "../../src/bridge/withdrawals/payout-tag.ts";
import { FakeBitcoin } from "../support/bitcoin.ts";
import { memoryRecords } from "../support/records.ts";

const KEY = new Uint8Array(32).fill(3);
const yieldNow = async () => undefined;
const { script: vaultScript } = openWallet(KEY, "regtest", yieldNow);
const coinsOf = (count, satoshis) =>
  Array.from({ length: count }, (_, n) => ({ outpoint: `${String(n).padStart(64, "a")}:${n}`, satoshis, height: 1 }));
const claimOf = (satoshis, number) => ({
  number: BigInt(number),
  satoshis,
  script: vaultScript,
  to: "",
  consolidationFees: 0n,
});
const planFor = (amounts, coins, feeRate = 2) =>
  planPayout({ withdrawals: amounts.map(claimOf), coins, required: 1, vaultScript, feeRate, maxInputs: MAX_INPUTS });

function recordsWith(coins) {
  const records = memoryRecords();
  const draft = new Draft(records);
  for (const coin of coins) putCoin(draft, coin);
  records.write(draft.changes());
  return records;
}

it("reading a Bitcoin block takes as many database reads with 500 bridge UTXOs as with one", async () => {
  const bitcoin = new FakeBitcoin();
  bitcoin.pay([{ satoshis: 5_000n, script: vaultScript }]);
  bitcoin.mine();
  const block = await bitcoin.block(await bitcoin.tip());
  const reads = async (count) => {
    const records = recordsWith(coinsOf(count, 1_000n));
    const read = [];
    const get = (name) => read.push(name) && records.get(name);
    const list = (...given) => [...records.list(...given)].filter(([name]) => read.push(name));
    await connectBlock(new Draft({ get, list }), { ...block, height: 900_000 }, vaultScript, yieldNow);
    return read.length;
  };
  expect(await reads(500)).toBe(await reads(1));
});

it("a withdrawal does not overtake a skipped one with the same address and a similar amount", () => {
  const paidWith = (last) => {
    const withdrawals = [claimOf(60_000n, 0), claimOf(40_100n, 1), last];
    const request = {
      withdrawals,
      coins: coinsOf(1, 100_000n),
      required: 1,
      vaultScript,
      feeRate: 2,
      maxInputs: MAX_INPUTS,
    };
    return planPayout(request).payout.withdrawals.map(({ number }) => number);
  };
  const script = Buffer.from([0, 20, ...Buffer.alloc(20, 1)]);
  expect(paidWith(claimOf(39_900n, 2))).toEqual([0n]);
  expect(paidWith({ ...claimOf(39_900n, 2), script })).toEqual([0n, 2n]);
  expect(paidWith(claimOf(10_000n, 2))).toEqual([0n, 2n]);
});

it("the bridge forgets a spent UTXO once the spend is final", () => {
  const [old, recent, unspent] = coinsOf(3, 1_000n);
  const draft = new Draft(recordsWith([{ ...old, spentAt: 9 }, { ...recent, spentAt: 10 }, unspent]));
  forgetSpent(draft, 1_010);
  expect([old, recent, unspent].map(({ outpoint }) => coinAt(draft, outpoint)?.height)).toEqual([undefined, 1, 1]);
});

it("a payout encodes its withdrawal numbers, matches btc-signer's signatures, and yields to the event loop per input", async () => {
  const coins = coinsOf(3, 40_000n);
  const { payout } = planFor([50_000n, 60_000n], coins);
  let pauses = 0;
  const signed = await openWallet(KEY, "regtest", async () => void pauses++).sign(payout);
  const key = bitcoinKey(KEY, "deposits");
  const { inputs, outputs, lockTime } = fieldsOf(payout);
  const expected = new Transaction({ lockTime });
  const witnessUtxo = { script: vaultScript, amount: 40_000n };
  for (const { txid, index, sequence } of inputs)
    expected.addInput({ ...p2tr(pubSchnorr(key)), txid, index, sequence, witnessUtxo });
  for (const output of outputs) expected.addOutput(output);
  expected.sign(key, undefined, new Uint8Array(32));
  expected.finalize();
  expect(Buffer.from(signed).toString("hex")).toBe(expected.hex);
  expect([pauses, payoutTagIn(readTransaction(signed))]).toEqual([3, { first: 0n, detail: 1 }]);
});

it("the largest payout stays within the weight that Bitcoin's nodes relay", () => {
  const { payout } = planFor(Array(2 * MAX_PAYMENTS).fill(499_000n), coinsOf(2_000, 100_000n));
  expect([payout.coins.length, payout.withdrawals.length]).toEqual([MAX_INPUTS, MAX_PAYMENTS]);
  expect(4 * virtualSize(payout.coins.length, payout.outputs)).toBeLessThan(400_000);
});

it("a small withdrawal does not pay the fee for the inputs of a large one", () => {
  expect(planFor([20_000n, 30_000_000n, 30_000n], coinsOf(400, 100_000n)).payout.withdrawals).toMatchObject([
    { number: 0n },
    { number: 2n },
  ]);
});

it("no UTXO consolidation starts if its fees would take half of the withdrawal", () => {
  const dust = coinsOf(1_000, 600n);
  expect(planFor([590_000n], dust).consolidation.coins).toHaveLength(MAX_INPUTS);
  const { consolidation, obstacles } = planFor([590_000n], dust, 6);
  expect([consolidation, ...obstacles.values()]).toEqual([undefined, "fee"]);
});
