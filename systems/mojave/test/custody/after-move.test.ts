/** The bridge after its coins have moved from the sequencers' key to signers. */
import { type Bytes, fromHex } from "@coracle/evm";
import { silentLogger } from "@coracle/pod";
import { Random } from "@coracle/sim";
import { expect, it } from "vitest";
import { readTransaction } from "../../src/bitcoin/block.ts";
import { Bridge } from "../../src/bridge/bridge.ts";
import { accountScript } from "../../src/bridge/deposits/deposits.ts";
import { decodeJson, encodeJson, totalsIn } from "../../src/bridge/ledger/draft.ts";
import { outcomeOf } from "../../src/bridge/ledger/withdrawal-queue.ts";
import { problemsIn } from "../../src/bridge/problems.ts";
import { fieldsOf } from "../../src/bridge/transactions/wallet.ts";
import { WITHDRAWALS_ADDRESS } from "../../src/bridge/withdrawals/withdrawals.ts";
import { recordNames } from "../../src/records/names.ts";
import { encode, MAX_INPUTS, Network } from "../bridge/sim/bitcoin.ts";
import { ACCOUNT, RollupModel } from "../bridge/sim/rollup.ts";
import { Signers } from "../bridge/sim/signers.ts";

/** `restore` brings back the rollup from before the move. */
async function moved() {
  const [network, rollup] = [new Network(new Random(1)), new RollupModel()];
  const { records } = rollup;
  const limits = { confirmations: 1, maxFeeRate: 90, maxInputs: MAX_INPUTS };
  const sign = async (planned) => encode(fieldsOf(planned));
  const signers = new Signers({ network, rollup, ...limits, encode: sign }, true);
  const bitcoin = network.answers(() => undefined);
  const pay = (vault: number, amount: bigint, account = ACCOUNT) =>
    network.pay([
      { amount, script: signers.list[vault].script },
      { amount: 0n, script: accountScript(account) },
    ]).id;
  /** A new leader works for a few blocks. */
  async function lead() {
    const bridge = new Bridge({
      ...{ ...limits, records, rollup, bitcoin, logger: silentLogger, vaults: signers.vaults },
      wallet: { ...signers.list[0], scriptOf: fromHex, sign },
      record: async (changes) => records.write(changes),
      yieldNow: async () => undefined,
      settled: () => rollup.settled,
    });
    for (let block = 0; block < 4; block++) {
      while (await bridge.round());
      network.mine();
      rollup.mine();
      rollup.settled = rollup.height;
    }
  }
  pay(0, 500_000n);
  pay(0, 50_000n, WITHDRAWALS_ADDRESS);
  await lead();
  const restore = rollup.backUp();
  signers.faults(() => {})["new signers"]();
  await lead();
  return { rollup, records, bitcoin, pay, lead, restore };
}

it("a rescan after the restore of an earlier version's backup follows the coins to the new vault", async () => {
  const { rollup, records, pay, lead, restore } = await moved();
  const withdraw = () => rollup.withdraw(100_000n, `0x0014${"11".repeat(20)}`);
  const state = () => [
    outcomeOf(records, 0n),
    totalsIn(records),
    [...records.list(recordNames.uncredited("undone", ""))],
  ];
  pay(0, 30_000n);
  pay(1, 70_000n);
  withdraw();
  await lead();
  const before = state();
  expect(before[0]).toMatchObject({ state: "paid" });
  restore();
  const totals = decodeJson<object>(records.get(recordNames.bridgeTotals));
  records.write([[recordNames.bridgeTotals, encodeJson({ ...totals, stamp: "" })]]);
  withdraw();
  await lead();
  expect(state()).toEqual(before);
});

it("late deposits that Bitcoin refuses to forward are reported, and don't hold up smaller ones", async () => {
  const { records, bitcoin, pay, lead } = await moved();
  const { send } = bitcoin;
  const large = Array.from({ length: 8 }, () => pay(0, 100_000n));
  const small = pay(0, 20_000n);
  for (let count = 0; count < 8; count++) pay(0, 400n);
  const isForwarded = (id: string) => decodeJson(records.get(recordNames.late(`${id}:0`))).spentBy !== undefined;
  bitcoin.send = async (raw: Bytes) =>
    large.includes(readTransaction(raw).inputs[0].txid) ? "scriptpubkey" : send(raw);
  await lead();
  expect([isForwarded(small), problemsIn(records)]).toEqual([true, [expect.stringMatching(/^late .*scriptpubkey/)]]);
  bitcoin.send = send;
  await lead();
  expect([large.every(isForwarded), problemsIn(records)]).toEqual([true, []]);
});
