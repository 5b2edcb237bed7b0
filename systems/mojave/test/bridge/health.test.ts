import { setImmediate } from "node:timers/promises";
import { expect } from "vitest";
import { prunedError } from "../../src/bitcoin/errors.ts";
import { undoAbove } from "../../src/bridge/blocks/connect-block.ts";
import { firstNeededHeight, legacyCursorChange } from "../../src/bridge/ledger/cursors.ts";
import { Draft } from "../../src/bridge/ledger/draft.ts";
import { rollupOf } from "../../src/bridge/ledger/rollup.ts";
import { bridgeHealth } from "../../src/bridge/status/health.ts";
import { withdrawalTransfer } from "../../src/bridge/status/transfers.ts";
import { createBridge } from "../../src/bridge/task.ts";
import { Supervisor } from "../../src/leader/supervisor.ts";
import { activationPieces, appendActivationPiece } from "../../src/records/activation.ts";
import { changesAfterMints, mintsDue } from "../../src/records/mints.ts";
import { recordNames } from "../../src/records/names.ts";
import { testTerm } from "../support/term.ts";
import { CONFIRMATIONS, it } from "./fixture.js";

/** Withdrawal 0, after the block that gives its coins back. */
function returned({ node, term: { records } }) {
  records.write(changesAfterMints(node.mine({ withdrawals: mintsDue(records) }).block, records));
  return withdrawalTransfer({ records, rollup: rollupOf(node.chain) }, 0n);
}

it("the status reports a withdrawal that is stuck behind one that waits for lower fees", async ({ fixture }) => {
  await fixture.credited(500_000n);
  await fixture.stop();
  fixture.withdraw(10_000n);
  fixture.withdraw(900_000n);
  // An earlier version has signed for both.
  fixture.term.records.write([legacyCursorChange({ number: 2n, height: 1n })]);
  fixture.bitcoin.fee = 100;
  await fixture.succeed({ maxFeeRate: 200 });
  const { chain } = fixture.node;
  expect(
    bridgeHealth({ records: fixture.term.records, rollup: rollupOf(chain), settled: chain.head.number }),
  ).toMatchObject({
    oldest: { id: "1" },
    problems: [expect.stringContaining("1 waits for more coins")],
  });
});

it("the status reports for a day that a withdrawal was refunded for lack of coins", async ({ fixture }) => {
  await fixture.credited(500_000n);
  fixture.withdraw(900_000n);
  await fixture.nextRound();
  await fixture.mine(143);
  expect(fixture.status.problem).toContain("0 was returned");
  expect(returned(fixture).reason).toContain("too few coins");
  await fixture.mine(1);
  expect(fixture.status.problems).toEqual([]);
});

it("a withdrawal to the bridge's own address is refunded", async ({ fixture }) => {
  await fixture.credited(500_000n);
  fixture.withdraw(100_000n, fixture.status.address);
  await fixture.nextRound();
  expect([fixture.bitcoin.waiting, fixture.amounts]).toEqual([[], [5_000_000n, 1_000_000n]]);
  expect(returned(fixture).reason).toContain("the bridge's own");
});

it("the bridge pays nothing while the Bitcoin node is behind, and the status says so", async ({ fixture }) => {
  await fixture.credited(500_000n);
  const { bitcoin } = fixture;
  const height = (await bitcoin.tip()).height - CONFIRMATIONS;
  bitcoin.tip = async () => ({ chain: "regtest", height, hash: await bitcoin.hashAt(height) });
  await fixture.nextRound();
  fixture.withdraw(100_000n);
  await fixture.nextRound();
  expect([bitcoin.waiting, fixture.status.shortfall]).toEqual([[], undefined]);
  expect(fixture.status.problems).toEqual([expect.stringContaining(`lacks block ${height + 1}`)]);
  delete bitcoin.tip;
  await fixture.payAll();
  expect(fixture.status).toMatchObject({ withdrawalsWaiting: 0, shortfall: "0", problems: [] });
});

it("no block is pruned before its withdrawals are indexed, and the status reports one that was", async ({
  fixture,
}) => {
  await fixture.stop();
  fixture.withdraw(100_000n);
  const { chain } = fixture.node;
  fixture.term.records.write([legacyCursorChange({ number: 1n, height: 1n })]);
  expect(firstNeededHeight(fixture.term.records, chain.state)).toBe(1n);
  const term = fixture.term.next();
  await fixture.lead({ ...term, chain: { head: chain.head, state: chain.state, reader: { hashAt: () => undefined } } });
  expect(fixture.status.problem).toContain("number 0 has not ended");
});

it("the status stops reporting a Bitcoin outage once the bridge works again", async ({ fixture }) => {
  await fixture.stop();
  const { bitcoin } = fixture;
  bitcoin.isUnavailable = true;
  const supervisor = new Supervisor([createBridge({ bitcoin, everyMs: 5 })]);
  fixture.term = fixture.term.next();
  fixture.running = supervisor.run(fixture.term);
  fixture.node.mine({});
  const reasons = () => supervisor.failures.map(({ reason }) => reason);
  await expect.poll(reasons, { timeout: 10_000 }).toEqual(["No Bitcoin node answers."]);
  bitcoin.isUnavailable = false;
  await expect.poll(reasons, { timeout: 10_000 }).toEqual([]);
});

it("a rollup that changes all the time gets at most one round of the bridge a second", async ({ fixture }) => {
  await fixture.stop();
  const term = fixture.term.next();
  const roundsAt: number[] = [];
  const onWorking = () => roundsAt.push(performance.now()) === 2 && term.end();
  await createBridge({ bitcoin: fixture.bitcoin }).run({ ...term, nextChange: () => setImmediate() }, onWorking);
  expect(roundsAt[1] - roundsAt[0]).toBeGreaterThan(900);
});

it("with validation against Bitcoin on, the status names the account to pay when a reorg has removed a credited deposit", async ({
  fixture,
}) => {
  await fixture.credited(500_000n);
  await fixture.stop();
  const { records } = fixture.term;
  const draft = new Draft(records);
  await undoAbove(draft, 0, async () => undefined);
  draft.delete(recordNames.activation);
  records.write(draft.changes());
  const advice = () => bridgeHealth({ records, rollup: rollupOf(fixture.node.chain) }).problems.at(-1);
  expect(advice()).toMatch(/undone deposit .* after its credit\. To cover it: coracle cover mojave$/);
  const activation = { chain: "regtest 00", start: 0, script: "0x51", from: 0, confirmations: 1, withdrawal: 0 };
  for (const piece of activationPieces(activation)) records.write([appendActivationPiece(records, piece)]);
  expect(advice()).toMatch(/undone deposit .* Nodes stop until it is mined again, or covered/);
});

it.for([
  ["by default", undefined],
  ["by its setting", 4],
])(
  "a bridge that would begin in pruned blocks %s names the lowest start, and takes it",
  async ([, height], { fixture }) => {
    await fixture.stop();
    const { bitcoin, node } = fixture;
    node.mine({});
    bitcoin.time = Number(node.chain.head.timestamp);
    bitcoin.mine(20);
    const [tip, block] = [bitcoin.tip.bind(bitcoin), bitcoin.block.bind(bitcoin)];
    bitcoin.tip = async () => ({ ...(await tip()), pruneHeight: 15 });
    bitcoin.block = (ref) => (ref.height < 15 ? Promise.reject(prunedError(ref.height, undefined)) : block(ref));
    const supervisor = new Supervisor([createBridge({ bitcoin, everyMs: 5, startHeight: height })]);
    fixture.term = testTerm(node.chain, { key: fixture.term.key });
    fixture.running = supervisor.run(fixture.term);
    await expect.poll(() => supervisor.failures).toHaveLength(1);
    const [{ reason }] = supervisor.failures;
    await fixture.succeed({ startHeight: 15 });
    await fixture.credited(500_000n);
    expect(reason).toMatch(/below 15.*BRIDGE_START_HEIGHT/);
  },
);
