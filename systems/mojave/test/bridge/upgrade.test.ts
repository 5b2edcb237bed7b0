import { encodeRlp } from "@coracle/evm";
import { describe, expect } from "vitest";
import { parseOutpoint, readTransaction } from "../../src/bitcoin/block.ts";
import { BitcoinError } from "../../src/bitcoin/errors.ts";
import { decodeTrail, encodeTrail } from "../../src/bitcoin/follow.ts";
import { coinsIn } from "../../src/bridge/coins.ts";
import { encodePayout, heightRead, payoutIn } from "../../src/bridge/payout.ts";
import { nextChange } from "../../src/bridge/progress.ts";
import { recordNames } from "../../src/records/names.ts";
import { withdraw } from "../support/withdraw.ts";
import { encode } from "./sim/bitcoin.ts";
import { coinsAfterUndoing } from "./sim/released.ts";
import { CONFIRMATIONS, it, payer, someone } from "./site.js";

const RELEASED = /^(key|bridge-(address|trail)|next-(withdrawal|credit)|(coin|deposit|credit|payout|advance)\/.*)$/;
const FIRST = recordNames.payout(1n);
const wei = (satoshis) => String(satoshis * 10n ** 10n);
const statesOf = (site, ...ids) => ids.map((id) => site.transfers(id)[0]?.state);
const paidIn = (site) => site.paid.map((satoshis) => Math.round(satoshis / 10_000));

/** Goes on with only the records that the released version writes. */
const upgrade = (site) => site.restore([...site.term.records.copy()].filter(([name]) => RELEASED.test(name)));

/** A payout as the released version makes it: without a marker. */
const payoutOf = (site, spends, satoshis, change) =>
  encode({
    inputs: spends
      .map(parseOutpoint)
      .map(({ txid, index }) => ({ txid: Buffer.from(txid, "hex"), index, sequence: 0xfffffffd })),
    outputs: [
      { amount: satoshis - 300n, script: someone.script },
      { amount: change, script: site.script },
    ],
    lockTime: 0,
  });

/** Bitcoin undoes the blocks from this height on, and the released version follows. */
async function undoFrom(site, height, lost, { writesTrail = true } = {}) {
  await site.stop();
  const { bitcoin, term } = site;
  bitcoin.reorganise((await bitcoin.tip()).height - height + 1, lost, 0);
  term.records.write(coinsAfterUndoing(term.records, height - 1));
  const trail = decodeTrail(term.records.get(recordNames.bridgeTrail)).filter((place) => place.height < height);
  if (writesTrail) term.records.write([[recordNames.bridgeTrail, encodeTrail(trail)]]);
}

const nextHeight = async (site) => (await site.bitcoin.tip()).height + 1;

/** The released version pays the next withdrawal, of 200,000 satoshis, from a deposit of 900,000. */
async function payFrom(site, deposit, recordsOf, number = 0n) {
  const spends = [`${deposit}:0`];
  const transaction = payoutOf(site, spends, 200_000n, 700_000n);
  await site.bitcoin.send(transaction);
  site.bitcoin.mine(CONFIRMATIONS);
  await site.look();
  await site.stop();
  withdraw(site.node, payer, 200_000n, someone.address);
  const payout = { numbers: [number], height: 1n, transaction, spends, feeRate: 2 };
  const { id } = readTransaction(transaction);
  site.term.records.write([nextChange({ number: number + 1n, height: 1n }), ...recordsOf(payout, id)]);
  return id;
}

const asPayout = (payout) => [[FIRST, encodePayout(payout)]];
const asAdvance = (_, id) => [
  [FIRST, undefined],
  [`advance/${id}:0`, encodeRlp([someone.script, 200_000n, 200_000n, 20, 1])],
];
const asForgotten = (payout) => [...asPayout(payout), ...payout.spends.map((coin) => [`coin/${coin}`, undefined])];

describe("a withdrawal that the released version counts as paid", () => {
  it.for([
    ["its payout", asPayout],
    ["a payout whose coins are long forgotten", asForgotten],
    ["a payout with another fee", (payout) => asForgotten({ ...payout, transaction: withOtherFee(payout) })],
    ["an advance", asAdvance],
  ])("stays so if Bitcoin has confirmed %s", async ([, recordsOf], { site }) => {
    await site.credited(500_000n);
    const bitcoin = await payFrom(site, await site.credited(900_000n), recordsOf);
    await upgrade(site);
    expect(site.transfers("0")).toMatchObject([{ state: "paid", transactions: { bitcoin } }]);
    expect(site.status).toMatchObject({ withdrawalsWaiting: 0, shortfall: "0", problems: [] });
    expect([site.bitcoin.waiting, [...site.term.records.list("rescan")]]).toEqual([[], []]);
    // A later reorganisation is noticed as for any payout.
    site.bitcoin.reorganise(CONFIRMATIONS, [bitcoin]);
    await site.look();
    await site.payAll();
    expect(paidIn(site)).toEqual([20]);
  });

  it.for([
    ["its payout and the deposit that it spent", asPayout, true],
    ["its advance", asAdvance, false],
  ])("is paid once if Bitcoin has undone %s", async ([, recordsOf, isDepositLost], { site }) => {
    await site.credited(500_000n);
    const height = await nextHeight(site);
    const deposit = await site.credited(900_000n);
    const payout = await payFrom(site, deposit, recordsOf);
    await undoFrom(site, isDepositLost ? height : height + 1, [deposit, payout]);
    await upgrade(site);
    expect(site.status).toMatchObject({ withdrawalsWaiting: 1, shortfall: isDepositLost ? wei(900_000n) : "0" });
    await site.payAll();
    await upgrade(site);
    expect([paidIn(site), site.bitcoin.waiting]).toEqual([[20], []]);
    expect(statesOf(site, "0", deposit)).toEqual(["paid", isDepositLost ? "undone" : "waiting"]);
  });

  it("is paid again although its coin has since paid the same amount for another", async ({ site }) => {
    const deposit = await site.credited(900_000n);
    await site.stop();
    withdraw(site.node, payer, 200_000n, someone.address);
    await site.succeed({ settled: () => undefined });
    const both = (payout) => [
      ...asPayout({ ...payout, numbers: [0n] }),
      [recordNames.payout(2n), encodePayout(payout)],
    ];
    await payFrom(site, deposit, both, 1n);
    await upgrade(site);
    expect(statesOf(site, "0", "1")).toEqual(["sent", "paid"]);
    site.bitcoin.mine(CONFIRMATIONS);
    await site.look();
    expect([paidIn(site), statesOf(site, "0", "1")]).toEqual([
      [20, 20],
      ["paid", "paid"],
    ]);
  });

  it("is not called paid, and not paid again, while the node lacks the old blocks", async ({ site }) => {
    await payFrom(site, await site.credited(900_000n), asForgotten);
    const { bitcoin } = site;
    const [block, read] = [bitcoin.block.bind(bitcoin), heightRead(site.term.records)];
    bitcoin.block = (place) =>
      place.height > read
        ? block(place)
        : Promise.reject(new BitcoinError("error", "Block not available (pruned data)"));
    await upgrade(site);
    await site.credited(50_000n);
    expect([site.status.shortfall, bitcoin.waiting, ...statesOf(site, "0")]).toEqual([undefined, [], "sent"]);
    expect(site.status.problem).toContain("a node with all blocks");
    delete bitcoin.block;
    await site.succeed();
    expect([site.status.shortfall, site.status.problems, ...statesOf(site, "0")]).toEqual(["0", [], "paid"]);
  });
});

function withOtherFee({ transaction }) {
  const { inputs, outputs } = readTransaction(transaction);
  return encode({
    inputs: inputs.map((input) => ({ ...input, txid: Buffer.from(input.txid, "hex") })),
    outputs: outputs.map(({ value, script }, index) => ({ amount: index === 0 ? value - 100n : value, script })),
    lockTime: 0,
  });
}

it("a deposit without an account is known after the upgrade, and is owed once", async ({ site }) => {
  const id = site.bitcoin.pay([{ satoshis: 1_000n, script: site.script }]);
  await site.credited(500_000n);
  await upgrade(site);
  expect(statesOf(site, id)).toEqual(["stuck"]);
  site.bitcoin.reorganise(CONFIRMATIONS);
  site.bitcoin.mine(CONFIRMATIONS);
  await site.look();
  expect(site.status).toMatchObject({ satoshis: "501000", shortfall: "0" });
});

it("withdrawals wait while a sequencer of the released version could take over, and deposits don't", async ({
  site,
}) => {
  let isMixed = true;
  await site.succeed({ hasOlderStandby: () => isMixed });
  await site.credited(900_000n);
  withdraw(site.node, payer, 100_000n, someone.address);
  await site.look();
  expect([site.bitcoin.waiting, site.status.problem]).toEqual([[], expect.stringContaining("are upgraded")]);
  isMixed = false;
  await site.payAll();
  expect([paidIn(site), site.status.problems]).toEqual([[10], []]);
});

describe("after the released version has led in between", () => {
  /** The change of this version's payout is smaller than another coin, and a second withdrawal is due. */
  async function payOnce(site) {
    await site.credited(900_000n);
    withdraw(site.node, payer, 100_000n, someone.address);
    await site.payAll();
    const largest = await site.credited(1_000_000n);
    await site.stop();
    withdraw(site.node, payer, 200_000n, someone.address);
    return largest;
  }

  it("and paid from another coin after the backup, a restore does not pay again", async ({ site }) => {
    const largest = await payOnce(site);
    const backup = [...site.term.records.copy()];
    await site.bitcoin.send(payoutOf(site, [`${largest}:0`], 200_000n, 800_000n));
    await site.restore(backup);
    await site.payAll();
    expect([paidIn(site), site.status.shortfall]).toEqual([[10, 20], "0"]);
  });

  it("and read the confirmation of a payout, the next one still spends its change", async ({ site }) => {
    await payOnce(site);
    const { records } = site.term;
    const change = coinsIn(records).find(({ isAnchor }) => isAnchor);
    // Without the mark, another coin is both the oldest and the largest.
    const asReleased = encodeRlp([change.satoshis, heightRead(records) + 1, 0]);
    records.write([
      [recordNames.coin(change.outpoint), asReleased],
      [recordNames.bridgeTotals, undefined],
    ]);
    await site.succeed();
    expect(payoutIn(site.term.records, recordNames.payout(2n)).spends).toContain(change.outpoint);
  });

  it("and stopped in the middle of a reorganisation, the totals are right", async ({ site }) => {
    const height = await nextHeight(site);
    const lost = await site.credited(400_000n);
    await site.credited(500_000n);
    await undoFrom(site, height, [lost], { writesTrail: false });
    site.bitcoin.mine(CONFIRMATIONS);
    await site.succeed();
    expect(site.status).toMatchObject({ satoshis: "500000", shortfall: wei(400_000n) });
  });

  it("a payment that it has read as an advance ends its withdrawal", async ({ site }) => {
    const bitcoin = await payFrom(site, await site.credited(900_000n), (payout, id) => [
      ...asPayout({ ...payout, spends: [] }),
      [`advance/${id}:0`, encodeRlp([someone.script, 200_000n, 200_000n, 20, 0])],
    ]);
    await upgrade(site);
    expect(site.transfers("0")).toMatchObject([{ state: "paid", transactions: { bitcoin } }]);
    expect(site.status).toMatchObject({ withdrawalsWaiting: 0, shortfall: "0" });
  });

  it("and deleted a payout, a later one of the same name holds up nothing", async ({ site }) => {
    const deposit = await site.credited(900_000n);
    await site.stop();
    site.term.records.write([
      [recordNames.pending(FIRST), Uint8Array.of(10)],
      [recordNames.bridgeTotals, undefined],
    ]);
    await site.bitcoin.send(payoutOf(site, [`${deposit}:0`], 200_000n, 700_000n));
    site.bitcoin.mine(CONFIRMATIONS);
    await site.succeed();
    withdraw(site.node, payer, 100_000n, someone.address);
    await site.payAll();
    expect(paidIn(site)).toEqual([20, 10]);
  });

  it("and raised a fee without knowing of a merge, the withdrawal is not paid again", async ({ site }) => {
    for (let count = 0; count < 6; count++) site.deposit(100_000n);
    site.bitcoin.mine(CONFIRMATIONS);
    withdraw(site.node, payer, 450_000n, someone.address);
    await site.look();
    site.bitcoin.mine(CONFIRMATIONS);
    await site.look();
    await site.stop();
    site.bitcoin.forget();
    const payout = payoutIn(site.term.records, recordNames.payout(2n));
    const change = readTransaction(payout.transaction).outputs[1].value - 456n;
    expect(await site.bitcoin.send(payoutOf(site, payout.spends, 450_000n, change))).toBeUndefined();
    site.bitcoin.mine(CONFIRMATIONS);
    await site.succeed();
    expect([...statesOf(site, "0"), site.status.shortfall]).toEqual(["paid", wei(456n)]);
  });
});

describe("after a backup of the released version was restored", () => {
  /** It has paid from the coin that was the largest then. */
  async function payAfterBackup(site) {
    await site.credited(500_000n);
    const transaction = payoutOf(site, [`${await site.credited(900_000n)}:0`], 200_000n, 700_000n);
    await site.credited(1_000_000n);
    await site.stop();
    withdraw(site.node, payer, 200_000n, someone.address);
    return transaction;
  }

  it("the next payout conflicts with one that is in no node's sight", async ({ site }) => {
    const forgotten = await payAfterBackup(site);
    await upgrade(site);
    await site.payAll();
    expect(await site.bitcoin.send(forgotten)).toContain("missing");
  });

  it("withdrawals wait for a payout in the mempool, and the status says so", async ({ site }) => {
    await site.bitcoin.send(await payAfterBackup(site));
    await upgrade(site);
    expect(site.status.problem).toContain("a transaction that the records lack");
    await site.payAll();
    expect([paidIn(site), site.status.problems]).toEqual([[20], []]);
  });
});

describe("the records of the released version", () => {
  it.for([
    ["go on", undefined],
    ["go on if their payout is too large for Bitcoin", "tx-size"],
  ])("%s", async ([, refusal], { site }) => {
    // One withdrawal is paid, one returned, and the payout of the third has no marker and was never sent.
    await site.credited(900_000n);
    withdraw(site.node, payer, 100_000n, someone.address);
    withdraw(site.node, payer, 50_000n, "no address");
    await site.payAll();
    withdraw(site.node, payer, 200_000n, someone.address);
    await site.look();
    await site.stop();
    site.bitcoin.forget();
    const payout = payoutIn(site.term.records, recordNames.payout(2n));
    const transaction = payoutOf(site, payout.spends, 200_000n, 600_000n);
    site.term.records.write([[payout.name, encodePayout({ ...payout, transaction })]]);
    const send = site.bitcoin.send.bind(site.bitcoin);
    site.bitcoin.send = async (raw) => (refusal && transaction.equals(raw) ? refusal : send(raw));
    await upgrade(site);
    expect(statesOf(site, "0", "1", "2")).toEqual(["paid", "waiting", "sent"]);
    await site.payAll();
    expect(paidIn(site)).toEqual([10, 20]);
    expect(site.amounts).toEqual([9_000_000n, 500_000n]);
    expect(site.status).toMatchObject({ satoshis: "600000", shortfall: "0", withdrawalsWaiting: 0, problems: [] });
  });
});
