import { describe, expect } from "vitest";
import { readTransaction } from "../../src/bitcoin/block.ts";
import { Draft } from "../../src/bridge/ledger/draft.ts";
import { pendingPayouts, scannedHeight } from "../../src/bridge/ledger/payout.ts";
import { rollupOf } from "../../src/bridge/ledger/rollup.ts";
import { addWithdrawal, dueIn, putDue, withdrawalIn } from "../../src/bridge/ledger/withdrawal-queue.ts";
import { deferredWithdrawals, overdueWithdrawal } from "../../src/bridge/status/health.ts";
import { FEE_LIMIT_BLOCKS } from "../../src/bridge/withdrawals/fee-limit.ts";
import { CONFIRMATIONS, it } from "./fixture.js";

/** After this many blocks, the fee is raised. */
const LATE = 3;
const pendingIn = (fixture) => pendingPayouts(fixture.term.records)[0];

/** Lets blocks pass that take no transaction. */
const missBlocks = (fixture, count = LATE) => fixture.mine(count, 0);

async function send(fixture, satoshis) {
  await fixture.credited(900_000n);
  fixture.withdraw(satoshis);
  await fixture.nextRound();
}

describe("a withdrawal too small for Bitcoin's current fee rate", () => {
  it("keeps its fee, lets a larger one go first, and is paid once fees fall", async ({ fixture }) => {
    await fixture.succeed({ maxFeeRate: 200 });
    await send(fixture, 10_000n);
    fixture.bitcoin.fee = 100;
    await missBlocks(fixture);
    expect(pendingIn(fixture)).toMatchObject({ numbers: [0n], feeRate: 2 });
    fixture.withdraw(300_000n);
    await missBlocks(fixture);
    expect(pendingIn(fixture)).toMatchObject({ numbers: [1n], feeRate: 100 });
    await fixture.mine();
    expect(fixture.transfers("0")).toMatchObject([
      { state: "waiting", waitsFor: "lower fees on Bitcoin: it pays at most 2500 satoshis" },
    ]);
    fixture.bitcoin.fee = 2;
    await fixture.payAll();
    expect(fixture.paid).toEqual([300_000 - 155 * 100, 10_000 - 155 * 2]);
  });
});

it("a fee limit that is never met gives way to the default, also under another leader", async ({ fixture }) => {
  await send(fixture, 200_000n);
  // This chain lacks the rule for limits in addresses.
  const draft = new Draft(fixture.term.records);
  addWithdrawal(draft, { ...withdrawalIn(draft, 0n), maxFee: 1_000n });
  fixture.term.records.write(draft.changes());
  await fixture.succeed({ maxFeeRate: 100 });
  const expiry = scannedHeight(fixture.term.records) + CONFIRMATIONS + FEE_LIMIT_BLOCKS;
  fixture.bitcoin.fee = 100;
  await missBlocks(fixture, LATE);
  await fixture.succeed({ maxFeeRate: 100 });
  expect(fixture.transfers("0")[0].waitsFor).toContain(
    `at most 1000 satoshis, and 50000 once Bitcoin's block ${expiry} `,
  );
  // Spares the test a week of blocks.
  const later = new Draft(fixture.term.records);
  putDue(later, 0n, { ...dueIn(later, 0n), limitExpiry: scannedHeight(later) + 1 });
  fixture.term.records.write(later.changes());
  await missBlocks(fixture, 1);
  await fixture.payAll();
  expect(fixture.paid).toEqual([200_000 - 155 * 100]);
});

it("a withdrawal that is 12 hours old is a problem, unless it waits for its own limit", async ({ fixture }) => {
  await fixture.succeed({ maxFeeRate: 200 });
  await send(fixture, 10_000n);
  const view = { records: fixture.term.records, rollup: rollupOf(fixture.node.chain) };
  const after = (hours) => overdueWithdrawal(view, Date.parse(fixture.transfers("0")[0].since) + hours * 3_600_000);
  expect(after(11)).toEqual([]);
  expect(after(12)).toEqual([expect.stringContaining("withdrawal 0 is more than 12 hours old")]);
  fixture.bitcoin.fee = 100;
  await missBlocks(fixture, 20);
  expect([...after(12), ...fixture.status.problems]).toEqual([]);
  expect(deferredWithdrawals(view.records)).toEqual([expect.stringContaining("Withdrawal 0 waits")]);
});

describe("the fee of a payout", () => {
  it("is bumped even if the leader changes with every block", async ({ fixture }) => {
    await send(fixture, 200_000n);
    for (let block = 0; block < LATE; block++) {
      fixture.bitcoin.mine(1, 0);
      await fixture.succeed();
    }
    expect(pendingIn(fixture).feeRate).toBe(3.5);
  });

  it("is not bumped once the payout is in a block", async ({ fixture }) => {
    await send(fixture, 200_000n);
    const [id] = fixture.bitcoin.waiting;
    await missBlocks(fixture, LATE - 1);
    await fixture.mine(1);
    expect(readTransaction(pendingIn(fixture).transaction).id).toBe(id);
  });

  it("is bumped even after a restore has erased its record", async ({ fixture }) => {
    await fixture.credited(900_000n);
    const backup = [...fixture.term.records.copy()];
    fixture.bitcoin.fee = 3;
    fixture.withdraw(200_000n);
    await fixture.nextRound();
    fixture.bitcoin.fee = 2;
    await fixture.restore(backup);
    await missBlocks(fixture);
    await fixture.payAll();
    expect(fixture.paid).toEqual([200_000 - Math.ceil(155 * 3.5)]);
    expect(fixture.status.problems).toEqual([]);
  });
});
