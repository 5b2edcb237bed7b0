import { describe, expect } from "vitest";
import { readTransaction } from "../../src/bitcoin/block.ts";
import { pendingPayouts } from "../../src/bridge/payout.ts";
import { withdraw } from "../support/withdraw.ts";
import { CONFIRMATIONS, it, payer, someone } from "./site.js";

/** After this many blocks, three have left a payout out and have their confirmations. */
const LATE = 5;
const pendingIn = (site) => pendingPayouts(site.term.records)[0];

/** Lets blocks pass that take no transaction. */
async function missBlocks(site, count = LATE) {
  site.bitcoin.mine(count, 0);
  await site.look();
}

async function send(site, satoshis) {
  await site.credited(900_000n);
  withdraw(site.node, payer, satoshis, someone.address);
  await site.look();
}

describe("a withdrawal that can't afford what Bitcoin asks", () => {
  it("rises by steps, lets a larger one go first, and is paid once fees fall", async ({ site }) => {
    await site.succeed({ maxFeeRate: 200 });
    await send(site, 10_000n);
    site.bitcoin.fee = 100;
    await missBlocks(site);
    expect(pendingIn(site)).toMatchObject({ numbers: [0n], feeRate: 3 });
    withdraw(site.node, payer, 300_000n, someone.address);
    await missBlocks(site);
    expect(pendingIn(site)).toMatchObject({ numbers: [1n], feeRate: 100 });
    site.bitcoin.mine(CONFIRMATIONS);
    await site.look();
    expect(site.transfers("0")).toMatchObject([{ state: "waiting", waitsFor: "lower fees on Bitcoin" }]);
    site.bitcoin.fee = 2;
    await site.payAll();
    expect(site.paid).toEqual([300_000 - 155 * 100, 10_000 - 155 * 2]);
  });
});

describe("the fee of a payout", () => {
  it("rises although the leader changes with every block", async ({ site }) => {
    await send(site, 200_000n);
    for (let block = 0; block < LATE; block++) {
      site.bitcoin.mine(1, 0);
      await site.succeed();
    }
    expect(pendingIn(site).feeRate).toBe(3);
  });

  it("stays once it is in a block", async ({ site }) => {
    await send(site, 200_000n);
    const [id] = site.bitcoin.waiting;
    await missBlocks(site, LATE - 1);
    site.bitcoin.mine();
    await site.look();
    expect(readTransaction(pendingIn(site).transaction).id).toBe(id);
  });

  it("rises although a restore has erased it from the records", async ({ site }) => {
    await site.credited(900_000n);
    const backup = [...site.term.records.copy()];
    site.bitcoin.fee = 3;
    withdraw(site.node, payer, 200_000n, someone.address);
    await site.look();
    site.bitcoin.fee = 2;
    await site.restore(backup);
    expect(site.status.problem).toContain("insufficient fee");
    await missBlocks(site);
    await missBlocks(site);
    await site.payAll();
    expect(site.paid).toEqual([200_000 - Math.ceil(155 * 4.5)]);
    expect(site.status.problems).toEqual([]);
  });
});
