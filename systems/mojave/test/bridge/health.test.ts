import { expect } from "vitest";
import { bridgeHealth } from "../../src/bridge/health.ts";
import { firstNeededHeight, nextChange } from "../../src/bridge/progress.ts";
import { rollupOf } from "../../src/bridge/rollup.ts";
import { createBridge } from "../../src/bridge/task.ts";
import { withdrawalTransfer } from "../../src/bridge/transfers.ts";
import { Supervisor } from "../../src/leader/supervisor.ts";
import { afterCredits, creditsDue } from "../../src/records/credits.ts";
import { withdraw } from "../support/withdraw.ts";
import { CONFIRMATIONS, it, payer, someone } from "./site.js";

/** Withdrawal 0, after the block that gives its coins back. */
function returned({ node, term: { records } }) {
  records.write(afterCredits(node.mine({ withdrawals: creditsDue(records) }).block, records));
  return withdrawalTransfer({ records, rollup: rollupOf(node.chain) }, 0n);
}

it("a withdrawal that is stuck behind one that waits for lower fees is a problem", async ({ site }) => {
  await site.credited(500_000n);
  await site.stop();
  withdraw(site.node, payer, 10_000n, someone.address);
  withdraw(site.node, payer, 900_000n, someone.address);
  // An earlier version has signed for both.
  site.term.records.write([nextChange({ number: 2n, height: 1n })]);
  site.bitcoin.fee = 100;
  await site.succeed({ maxFeeRate: 200 });
  const { chain } = site.node;
  expect(
    bridgeHealth({ records: site.term.records, rollup: rollupOf(chain), settled: chain.head.number }),
  ).toMatchObject({
    oldest: { id: "0" },
    problems: [expect.stringContaining("1 waits for more coins")],
  });
});

it("a withdrawal that was returned for lack of coins is a problem for a day", async ({ site }) => {
  await site.credited(500_000n);
  withdraw(site.node, payer, 900_000n, someone.address);
  await site.look();
  site.bitcoin.mine(143);
  await site.look();
  expect(site.status.problem).toContain("0 was returned");
  expect(returned(site).reason).toContain("too few coins");
  site.bitcoin.mine();
  await site.look();
  expect(site.status.problems).toEqual([]);
});

it("a withdrawal to the bridge's own address is returned", async ({ site }) => {
  await site.credited(500_000n);
  withdraw(site.node, payer, 100_000n, site.status.address);
  await site.look();
  expect([site.bitcoin.waiting, site.amounts]).toEqual([[], [5_000_000n, 1_000_000n]]);
  expect(returned(site).reason).toContain("the bridge's own");
});

it("nothing is paid while the node is behind, and the status says so", async ({ site }) => {
  await site.credited(500_000n);
  const { bitcoin } = site;
  const height = (await bitcoin.tip()).height - CONFIRMATIONS;
  bitcoin.tip = async () => ({ chain: "regtest", height, hash: await bitcoin.hashAt(height) });
  await site.look();
  withdraw(site.node, payer, 100_000n, someone.address);
  await site.look();
  expect([bitcoin.waiting, site.status.shortfall]).toEqual([[], undefined]);
  expect(site.status.problems).toEqual([expect.stringContaining(`lacks block ${height + 1}`)]);
  delete bitcoin.tip;
  await site.payAll();
  expect(site.status).toMatchObject({ withdrawalsWaiting: 0, shortfall: "0", problems: [] });
});

it("no block is pruned before its withdrawals have records, and one that was is a problem", async ({ site }) => {
  await site.stop();
  withdraw(site.node, payer, 100_000n, someone.address);
  const { chain } = site.node;
  site.term.records.write([nextChange({ number: 1n, height: 1n })]);
  expect(firstNeededHeight(site.term.records, chain.state)).toBe(1n);
  const term = site.term.next();
  await site.lead({ ...term, chain: { head: chain.head, state: chain.state, reader: { hashAt: () => undefined } } });
  expect(site.status.problem).toContain("number 0 has not ended");
});

it("an outage of Bitcoin is no longer reported once the bridge works again", async ({ site }) => {
  await site.stop();
  const { bitcoin } = site;
  bitcoin.isAway = true;
  const supervisor = new Supervisor([createBridge({ bitcoin, everyMs: 5 })]);
  site.term = site.term.next();
  site.running = supervisor.run(site.term);
  site.node.mine({});
  const reasons = () => supervisor.failures.map(({ reason }) => reason);
  await expect.poll(reasons, { timeout: 10_000 }).toEqual(["No Bitcoin node answers."]);
  bitcoin.isAway = false;
  await expect.poll(reasons, { timeout: 10_000 }).toEqual([]);
});
