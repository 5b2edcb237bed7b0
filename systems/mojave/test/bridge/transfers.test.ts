import { encodeRlp, toChecksumAddress, toHex } from "@coracle/evm";
import { describe, expect } from "vitest";
import { readTransaction } from "../../src/bitcoin/block.ts";
import { encodeTrail } from "../../src/bitcoin/follow.ts";
import { encodePayout, heightRead, payoutIn } from "../../src/bridge/payout.ts";
import { rollupOf } from "../../src/bridge/rollup.ts";
import { upgradeRecords } from "../../src/bridge/upgrade.ts";
import { WITHDRAWALS_ADDRESS } from "../../src/bridge/withdrawals.ts";
import { withdraw } from "../../src/testing/withdraw.ts";
import { encode } from "./sim/bitcoin.ts";
import { account, CONFIRMATIONS, it, payer, someone } from "./site.js";

const wei = (satoshis) => String(satoshis * 10n ** 10n);
const statesOf = (site, ...ids) => ids.map((id) => site.transfers(id)[0]?.state);

it("a deposit can be followed from its first block, and one without an account says why it is stuck", async ({
  site,
}) => {
  const [id, unnamed] = [site.deposit(50_000n), site.bitcoin.pay([{ satoshis: 1_000n, script: site.script }])];
  site.bitcoin.mine();
  await site.look();
  expect(site.transfers(id)).toMatchObject([
    { id, direction: "deposit", state: "confirming", amount: wei(50_000n), to: toChecksumAddress(account) },
  ]);
  expect(site.status).toMatchObject({ waiting: 1, oldest: { id }, shortfall: "0", problems: [] });
  site.bitcoin.mine(CONFIRMATIONS - 1);
  await site.look();
  expect(statesOf(site, id, unnamed, "ab".repeat(32), "0")).toEqual(["waiting", "stuck", undefined, undefined]);
  expect(site.transfers(unnamed)[0].waitsFor).toContain("does not name exactly one account");
  expect(() => site.transfers("what")).toThrow("hash of its transaction");
});

it("a withdrawal can be followed by its number or its transaction", async ({ site }) => {
  await site.credited(500_000n);
  withdraw(site.node, payer, 200_000n, someone.address);
  const { reader, headHash } = site.node.chain;
  const mojave = toHex(reader.block(headHash).transactions[0].hash);
  expect(site.transfers(mojave)).toMatchObject([{ id: "0", state: "waiting", amount: wei(200_000n) }]);
  await site.look();
  const [bitcoin] = site.bitcoin.waiting;
  expect(site.transfers("0")).toMatchObject([{ state: "sent", transactions: { mojave, bitcoin } }]);
  await site.payAll();
  expect(site.transfers(mojave)).toMatchObject([{ state: "paid", transactions: { mojave, bitcoin } }]);
});

it("an undone deposit is a shortfall, until a deposit for the contract makes up for it", async ({ site }) => {
  const id = await site.credited(500_000n);
  site.bitcoin.reorganise(CONFIRMATIONS, [id]);
  await site.look();
  expect(statesOf(site, id)).toEqual(["undone"]);
  expect(site.status).toMatchObject({ shortfall: wei(500_000n), problems: [expect.stringContaining(id)] });
  const named = { satoshis: 0n, script: Buffer.concat([Buffer.from("6a14", "hex"), WITHDRAWALS_ADDRESS]) };
  site.bitcoin.pay([{ satoshis: 500_000n, script: site.script }, named]);
  site.bitcoin.mine(CONFIRMATIONS);
  await site.look();
  expect(site.status).toMatchObject({ shortfall: "0", problems: [] });
});

it("a withdrawal of many coins pays for merging them, and a small one gets past it", async ({ site }) => {
  for (let count = 0; count < 8; count++) site.deposit(100_000n);
  site.bitcoin.mine(CONFIRMATIONS);
  withdraw(site.node, payer, 750_000n, someone.address);
  await site.look();
  expect(site.transfers("0")[0].waitsFor).toContain("merges small coins");
  withdraw(site.node, payer, 20_000n, someone.address);
  await site.payAll();
  expect(site.paid.map((satoshis) => Math.round(satoshis / 10_000))).toEqual([2, 75]);
  expect(Math.max(...site.bitcoin.transactions.map(({ inputs }) => inputs.length))).toBe(3);
  expect(site.status).toMatchObject({ satoshis: "30000", shortfall: "0" });
});

it("a node that is far behind has undone nothing", async ({ site }) => {
  site.bitcoin.mine(2);
  const id = await site.credited(500_000n);
  site.bitcoin.mine(80);
  await site.look();
  const { bitcoin } = site;
  // The trail has thinned out, and lacks the deposit's block.
  bitcoin.tip = async () => ({ chain: "regtest", height: 15, hash: await bitcoin.hashAt(15) });
  await site.look();
  expect([site.status.shortfall, ...statesOf(site, id)]).toEqual(["0", "waiting"]);
});

describe("after an earlier version has led in between", () => {
  /** Makes a payout that Bitcoin forgets, and gives the records to `change`, which stands for the earlier version. */
  async function rollBack(site, change) {
    await site.credited(900_000n);
    await site.credited(800_000n);
    withdraw(site.node, payer, 200_000n, someone.address);
    await site.look();
    site.term.end();
    await site.running;
    site.bitcoin.forget();
    const { records } = site.term;
    const height = heightRead(records) + 1_001;
    records.write([...change(payoutIn(records, "payout/000000000000001"))]);
    records.write([["bridge-trail", encodeTrail([{ height, hash: "00".repeat(32) }])]]);
    await upgradeRecords({ ...site.term, record: site.term.next().record, rollup: rollupOf(site.node.chain) });
    return site.transfers("0")[0];
  }

  it("a payout whose coins are long forgotten is paid, by a transaction that is not known", async ({ site }) => {
    const transfer = await rollBack(site, ({ spends }) => spends.map((outpoint) => [`coin/${outpoint}`, undefined]));
    expect([transfer.state, transfer.transactions.bitcoin]).toEqual(["paid", undefined]);
  });

  it("a payment that it has read as an advance ends its withdrawal", async ({ site }) => {
    const bitcoin = "ab".repeat(32);
    const transfer = await rollBack(site, (payout) => [
      [payout.name, encodePayout({ ...payout, spends: [] })],
      [`advance/${bitcoin}:0`, encodeRlp([someone.script, 200_000n, 200_000n, 20, 0])],
    ]);
    expect(transfer).toMatchObject({ state: "paid", transactions: { bitcoin } });
  });
});

describe("the records of the released version", () => {
  const RELEASED = /^(key|bridge-(address|trail)|next-(withdrawal|credit)|(coin|deposit|credit|payout)\/.*)$/;

  /** One withdrawal is paid, one returned, and the payout of the third has no marker and was never sent. */
  async function upgrade(site, refusal) {
    await site.credited(900_000n);
    withdraw(site.node, payer, 100_000n, someone.address);
    withdraw(site.node, payer, 50_000n, "no address");
    await site.payAll();
    withdraw(site.node, payer, 200_000n, someone.address);
    await site.look();
    site.term.end();
    await site.running;
    site.bitcoin.forget();
    const { records } = site.term;
    const payout = payoutIn(records, "payout/000000000000002");
    const { inputs, outputs } = readTransaction(payout.transaction);
    const transaction = encode({
      inputs: inputs.map(({ txid, index }) => ({ txid: Buffer.from(txid, "hex"), index, sequence: 0xfffffffd })),
      outputs: outputs.map(({ value, script }) => ({ amount: value, script })),
      lockTime: 0,
    });
    records.write([[payout.name, encodePayout({ ...payout, transaction })]]);
    const send = site.bitcoin.send.bind(site.bitcoin);
    site.bitcoin.send = async (raw) => (refusal && transaction.equals(raw) ? refusal : send(raw));
    await site.restore([...records.copy()].filter(([name]) => RELEASED.test(name)));
  }

  it.for([
    ["go on", undefined],
    ["go on if their payout is too large for Bitcoin", "tx-size"],
  ])("%s", async ([, refusal], { site }) => {
    await upgrade(site, refusal);
    expect(statesOf(site, "0", "1", "2")).toEqual(["paid", "waiting", "sent"]);
    await site.payAll();
    expect(site.paid.map((satoshis) => Math.round(satoshis / 10_000))).toEqual([10, 20]);
    expect(site.amounts).toEqual([9_000_000n, 500_000n]);
    expect(site.status).toMatchObject({ satoshis: "600000", shortfall: "0", withdrawalsWaiting: 0, problems: [] });
  });
});
