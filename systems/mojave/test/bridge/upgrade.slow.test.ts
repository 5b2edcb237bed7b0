import { encodeRlp } from "@coracle/evm";
import { describe, expect } from "vitest";
import { parseOutpoint, readTransaction } from "../../src/bitcoin/block.ts";
import { BitcoinError } from "../../src/bitcoin/errors.ts";
import { decodeLocator, encodeLocator } from "../../src/bitcoin/follow.ts";
import { accountScript } from "../../src/bridge/deposits/deposits.ts";
import { coinsIn } from "../../src/bridge/ledger/coins.ts";
import { legacyCursorChange } from "../../src/bridge/ledger/cursors.ts";
import { encodePayout, payoutIn, scannedHeight } from "../../src/bridge/ledger/payout.ts";
import { WITHDRAWALS_ADDRESS } from "../../src/bridge/withdrawals/withdrawals.ts";
import { recordNames } from "../../src/records/names.ts";
import { CONFIRMATIONS, it, someone, wei } from "./fixture.js";
import { encode } from "./sim/bitcoin.ts";
import { coinsAfterUndoing } from "./sim/released.ts";

const RELEASED = /^(key|bridge-(address|trail)|next-(withdrawal|credit)|(coin|deposit|credit|payout|advance)\/.*)$/;
const FIRST = recordNames.payout(1n);

/** Goes on with only the records that the released version writes. */
const upgrade = (fixture) => fixture.restore([...fixture.term.records.copy()].filter(([name]) => RELEASED.test(name)));

/** A payout as the released version makes it: without a tag. */
const payoutOf = (fixture, spends, satoshis, change) =>
  encode({
    inputs: spends
      .map(parseOutpoint)
      .map(({ txid, index }) => ({ txid: Buffer.from(txid, "hex"), index, sequence: 0xfffffffd })),
    outputs: [
      { amount: satoshis - 300n, script: someone.script },
      { amount: change, script: fixture.script },
    ],
    lockTime: 0,
  });

/** Bitcoin undoes the blocks from this height on, and the released version follows. */
async function undoFrom(fixture, height, lost, { writesTrail = true } = {}) {
  await fixture.stop();
  const { bitcoin, term } = fixture;
  bitcoin.reorganise((await bitcoin.tip()).height - height + 1, lost, 0);
  term.records.write(coinsAfterUndoing(term.records, height - 1));
  const locator = decodeLocator(term.records.get(recordNames.bridgeLocator)).filter(
    (blockRef) => blockRef.height < height,
  );
  if (writesTrail) term.records.write([[recordNames.bridgeLocator, encodeLocator(locator)]]);
}

const nextHeight = async (fixture) => (await fixture.bitcoin.tip()).height + 1;

/** The released version pays the next withdrawal, of 200,000 satoshis, from a deposit of 900,000. */
async function payFrom(fixture, deposit, recordsOf, number = 0n) {
  const spends = [`${deposit}:0`];
  const transaction = payoutOf(fixture, spends, 200_000n, 700_000n);
  await fixture.bitcoin.send(transaction);
  await fixture.mine();
  await fixture.stop();
  fixture.withdraw(200_000n);
  const payout = { numbers: [number], height: 1n, transaction, spends, feeRate: 2 };
  const { id } = readTransaction(transaction);
  fixture.term.records.write([legacyCursorChange({ number: number + 1n, height: 1n }), ...recordsOf(payout, id)]);
  return id;
}

const asPayout = (payout) => [[FIRST, encodePayout(payout)]];
const asAdvance = (_, id) => [
  [FIRST, undefined],
  [`advance/${id}:0`, encodeRlp([someone.script, 200_000n, 200_000n, 20, 1])],
];
const asForgotten = (payout) => [...asPayout(payout), ...payout.spends.map((coin) => [`coin/${coin}`, undefined])];

/** Nothing is paid until the shortfall is covered. */
async function cover(fixture, satoshis: bigint): Promise<void> {
  await fixture.nextRound();
  expect(fixture.bitcoin.waiting).toEqual([]);
  const named = { satoshis: 0n, script: accountScript(WITHDRAWALS_ADDRESS) };
  fixture.bitcoin.pay([{ satoshis, script: fixture.script }, named]);
  await fixture.mine();
}

describe("after an upgrade, a withdrawal that the previous release recorded as paid", () => {
  it.for([
    ["its payout", asPayout],
    ["a payout whose coins are long forgotten", asForgotten],
    ["a payout with another fee", (payout) => asForgotten({ ...payout, transaction: withOtherFee(payout) })],
    ["a payment without a payout record", asAdvance],
  ])("stays paid if Bitcoin has confirmed %s", async ([, recordsOf], { fixture }) => {
    await fixture.credited(500_000n);
    const bitcoin = await payFrom(fixture, await fixture.credited(900_000n), recordsOf);
    await upgrade(fixture);
    expect(fixture.transfers("0")).toMatchObject([{ state: "paid", transactions: { bitcoin } }]);
    expect(fixture.status).toMatchObject({ withdrawalsWaiting: 0, shortfall: "0", problems: [] });
    expect([fixture.bitcoin.waiting, [...fixture.term.records.list("rescan")]]).toEqual([[], []]);
    // A later reorganisation is noticed as for any payout.
    fixture.bitcoin.reorganise(CONFIRMATIONS, [bitcoin]);
    await fixture.nextRound();
    await fixture.payAll();
    expect(fixture.paidRounded).toEqual([20]);
  });

  it.for([
    ["its payout and the deposit that it spent", asPayout, true],
    ["its payment, which had no payout record", asAdvance, false],
  ])("is paid once if a reorg has removed %s", async ([, recordsOf, isDepositLost], { fixture }) => {
    await fixture.credited(500_000n);
    const height = await nextHeight(fixture);
    const deposit = await fixture.credited(900_000n);
    const payout = await payFrom(fixture, deposit, recordsOf);
    await undoFrom(fixture, isDepositLost ? height : height + 1, [deposit, payout]);
    await upgrade(fixture);
    expect(fixture.status).toMatchObject({ withdrawalsWaiting: 1, shortfall: isDepositLost ? wei(900_000n) : "0" });
    if (isDepositLost) await cover(fixture, 900_000n);
    await fixture.payAll();
    await upgrade(fixture);
    expect([fixture.paidRounded, fixture.bitcoin.waiting]).toEqual([[20], []]);
    expect(fixture.states("0", deposit)).toEqual(["paid", isDepositLost ? "undone" : "waiting"]);
  });

  it("is paid again even if its UTXO has since paid the same amount for another withdrawal", async ({ fixture }) => {
    const deposit = await fixture.credited(900_000n);
    await fixture.stop();
    fixture.withdraw(200_000n);
    await fixture.succeed({ settled: () => undefined });
    const both = (payout) => [
      ...asPayout({ ...payout, numbers: [0n] }),
      [recordNames.payout(2n), encodePayout(payout)],
    ];
    await payFrom(fixture, deposit, both, 1n);
    await upgrade(fixture);
    expect(fixture.states("0", "1")).toEqual(["sent", "paid"]);
    await fixture.mine();
    expect([fixture.paidRounded, fixture.states("0", "1")]).toEqual([
      [20, 20],
      ["paid", "paid"],
    ]);
  });

  it("is neither reported as paid nor paid again while the Bitcoin node lacks the old blocks", async ({ fixture }) => {
    await payFrom(fixture, await fixture.credited(900_000n), asForgotten);
    const { bitcoin } = fixture;
    const [block, read] = [bitcoin.block.bind(bitcoin), scannedHeight(fixture.term.records)];
    bitcoin.block = (blockRef) =>
      blockRef.height > read
        ? block(blockRef)
        : Promise.reject(new BitcoinError("error", "Block not available (pruned data)"));
    await upgrade(fixture);
    await fixture.credited(50_000n);
    expect([fixture.status.shortfall, bitcoin.waiting, ...fixture.states("0")]).toEqual([undefined, [], "sent"]);
    expect(fixture.status.problem).toContain("a node with all blocks");
    delete bitcoin.block;
    await fixture.succeed();
    expect([fixture.status.shortfall, fixture.status.problems, ...fixture.states("0")]).toEqual(["0", [], "paid"]);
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

it("a deposit that names no account is still reported after the upgrade, and counted as owed once", async ({
  fixture,
}) => {
  const id = fixture.bitcoin.pay([{ satoshis: 1_000n, script: fixture.script }]);
  await fixture.credited(500_000n);
  await upgrade(fixture);
  expect(fixture.states(id)).toEqual(["stuck"]);
  fixture.bitcoin.reorganise(CONFIRMATIONS);
  await fixture.mine();
  expect(fixture.status).toMatchObject({ satoshis: "501000", shortfall: "0" });
});

it("withdrawals wait while a sequencer of the previous release could take over, but deposits don't", async ({
  fixture,
}) => {
  let isMixed = true;
  await fixture.succeed({ hasOlderStandby: () => isMixed });
  await fixture.credited(900_000n);
  fixture.withdraw(100_000n);
  await fixture.nextRound();
  expect([fixture.bitcoin.waiting, fixture.status.problem]).toEqual([[], expect.stringContaining("are upgraded")]);
  isMixed = false;
  await fixture.payAll();
  expect([fixture.paidRounded, fixture.status.problems]).toEqual([[10], []]);
});

describe("after a sequencer of the previous release has been the leader during a rolling upgrade", () => {
  /** The change of this version's payout is smaller than another coin, and a second withdrawal is due. */
  async function payOnce(fixture) {
    await fixture.credited(900_000n);
    fixture.withdraw(100_000n);
    await fixture.payAll();
    const largest = await fixture.credited(1_000_000n);
    await fixture.stop();
    fixture.withdraw(200_000n);
    return largest;
  }

  it("and paid from another UTXO after the backup was made, a restore does not pay the withdrawal again", async ({
    fixture,
  }) => {
    const largest = await payOnce(fixture);
    const backup = [...fixture.term.records.copy()];
    await fixture.bitcoin.send(payoutOf(fixture, [`${largest}:0`], 200_000n, 800_000n));
    await fixture.restore(backup);
    await fixture.payAll();
    expect([fixture.paidRounded, fixture.status.shortfall]).toEqual([[10, 20], "0"]);
  });

  it("and read the confirmation of a payout, the next payout still spends that payout's change", async ({
    fixture,
  }) => {
    await payOnce(fixture);
    const { records } = fixture.term;
    const change = coinsIn(records).find(({ isAnchor }) => isAnchor);
    // Without the mark, another coin is both the oldest and the largest.
    const asReleased = encodeRlp([change.satoshis, scannedHeight(records) + 1, 0]);
    records.write([
      [recordNames.coin(change.outpoint), asReleased],
      [recordNames.bridgeTotals, undefined],
    ]);
    await fixture.succeed();
    expect(payoutIn(fixture.term.records, recordNames.payout(2n)).spends).toContain(change.outpoint);
  });

  it("and stopped in the middle of a reorg, the bridge's totals are correct", async ({ fixture }) => {
    const height = await nextHeight(fixture);
    const lost = await fixture.credited(400_000n);
    await fixture.credited(500_000n);
    await undoFrom(fixture, height, [lost], { writesTrail: false });
    fixture.bitcoin.mine(CONFIRMATIONS);
    await fixture.succeed();
    expect(fixture.status).toMatchObject({ satoshis: "500000", shortfall: wei(400_000n) });
  });

  it("a Bitcoin payment that it could not match to a withdrawal still completes that withdrawal", async ({
    fixture,
  }) => {
    const bitcoin = await payFrom(fixture, await fixture.credited(900_000n), (payout, id) => [
      ...asPayout({ ...payout, spends: [] }),
      [`advance/${id}:0`, encodeRlp([someone.script, 200_000n, 200_000n, 20, 0])],
    ]);
    await upgrade(fixture);
    expect(fixture.transfers("0")).toMatchObject([{ state: "paid", transactions: { bitcoin } }]);
    expect(fixture.status).toMatchObject({ withdrawalsWaiting: 0, shortfall: "0" });
  });

  it("and deleted a payout, a later payout that reuses its record key does not block withdrawals", async ({
    fixture,
  }) => {
    const deposit = await fixture.credited(900_000n);
    await fixture.stop();
    fixture.term.records.write([
      [recordNames.pending(FIRST), Uint8Array.of(10)],
      [recordNames.bridgeTotals, undefined],
    ]);
    await fixture.bitcoin.send(payoutOf(fixture, [`${deposit}:0`], 200_000n, 700_000n));
    fixture.bitcoin.mine(CONFIRMATIONS);
    await fixture.succeed();
    fixture.withdraw(100_000n);
    await cover(fixture, 200_000n);
    await fixture.payAll();
    expect(fixture.paidRounded).toEqual([20, 10]);
  });

  it("and bumped a fee without knowing of a UTXO consolidation, the withdrawal is not paid again", async ({
    fixture,
  }) => {
    for (let count = 0; count < 6; count++) fixture.deposit(100_000n);
    fixture.bitcoin.mine(CONFIRMATIONS);
    fixture.withdraw(450_000n);
    await fixture.nextRound();
    await fixture.mine();
    await fixture.stop();
    fixture.bitcoin.forget();
    const payout = payoutIn(fixture.term.records, recordNames.payout(2n));
    const change = readTransaction(payout.transaction).outputs[1].value - 456n;
    expect(await fixture.bitcoin.send(payoutOf(fixture, payout.spends, 450_000n, change))).toBeUndefined();
    fixture.bitcoin.mine(CONFIRMATIONS);
    await fixture.succeed();
    expect([...fixture.states("0"), fixture.status.shortfall]).toEqual(["paid", wei(456n)]);
  });
});

describe("after a backup of the previous release was restored", () => {
  /** It has paid from the coin that was the largest then. */
  async function payAfterBackup(fixture) {
    await fixture.credited(500_000n);
    const transaction = payoutOf(fixture, [`${await fixture.credited(900_000n)}:0`], 200_000n, 700_000n);
    await fixture.credited(1_000_000n);
    await fixture.stop();
    fixture.withdraw(200_000n);
    return transaction;
  }

  it("the next payout conflicts with an earlier one that is in no mempool", async ({ fixture }) => {
    const forgotten = await payAfterBackup(fixture);
    await upgrade(fixture);
    await fixture.payAll();
    expect(await fixture.bitcoin.send(forgotten)).toContain("missing");
  });

  it("withdrawals wait for a payout in the mempool, and the status says so", async ({ fixture }) => {
    await fixture.bitcoin.send(await payAfterBackup(fixture));
    await upgrade(fixture);
    expect(fixture.status.problem).toContain("a transaction that the records lack");
    await fixture.payAll();
    expect([fixture.paidRounded, fixture.status.problems]).toEqual([[20], []]);
  });
});

describe("withdrawals recorded by the previous release", () => {
  it.for([
    ["are completed after the upgrade", undefined],
    ["are completed even if their recorded payout is too large for Bitcoin", "tx-size"],
  ])("%s", async ([, refusal], { fixture }) => {
    // One withdrawal is paid, one returned, and the payout of the third has no tag and was never sent.
    await fixture.credited(900_000n);
    fixture.withdraw(100_000n);
    fixture.withdraw(50_000n, "no address");
    await fixture.payAll();
    fixture.withdraw(200_000n);
    await fixture.nextRound();
    await fixture.stop();
    fixture.bitcoin.forget();
    const payout = payoutIn(fixture.term.records, recordNames.payout(2n));
    const transaction = payoutOf(fixture, payout.spends, 200_000n, 600_000n);
    fixture.term.records.write([[payout.name, encodePayout({ ...payout, transaction })]]);
    const send = fixture.bitcoin.send.bind(fixture.bitcoin);
    fixture.bitcoin.send = async (raw) => (refusal && transaction.equals(raw) ? refusal : send(raw));
    await upgrade(fixture);
    expect(fixture.states("0", "1", "2")).toEqual(["paid", "waiting", "sent"]);
    await fixture.payAll();
    expect(fixture.paidRounded).toEqual([10, 20]);
    expect(fixture.amounts).toEqual([9_000_000n, 500_000n]);
    expect(fixture.status).toMatchObject({ satoshis: "600000", shortfall: "0", withdrawalsWaiting: 0, problems: [] });
  });
});
