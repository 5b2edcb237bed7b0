import { expect, it } from "vitest";
import { BitcoinError } from "../../src/bitcoin/errors.ts";
import { createTestCoins } from "../../src/settlement/test-coins.ts";
import { FakeBitcoin } from "../support/bitcoin.ts";
import { openRollup } from "../support/rollup.ts";
import { funded, settle } from "../support/settlement.ts";
import { testTerm } from "../support/term.ts";

/** Runs the task in two successive terms. Returns the payments that it requested. */
async function payments(name: string, { bitcoin = new FakeBitcoin(), isRead = true, refusal = undefined } = {}) {
  await using rollup = await openRollup();
  if (isRead) await settle(rollup, bitcoin);
  const asked: unknown[] = [];
  const call = async (method: string, params: unknown) => {
    if (method === "getblockchaininfo") return { chain: name };
    if (method === "gettransaction") return { confirmations: 0 };
    asked.push([method, params]);
    if (refusal) throw refusal;
    return "ab".repeat(32);
  };
  const task = createTestCoins({ url: "", credentials: "" } as never, call);
  for (let term = testTerm(rollup.chain, { records: rollup.records }); term.epoch < 3; term = term.next()) {
    const run = task.run(term);
    await new Promise((resolve) => setImmediate(resolve));
    term.end();
    await run;
  }
  return asked;
}

it("test coins are requested once for the committer's address, even if the leader changes", async () => {
  expect(await payments("regtest")).toEqual([
    ["sendtoaddress", { address: expect.stringMatching(/^bcrt1p/), amount: 1, fee_rate: 2 }],
  ]);
});

it("test coins are not requested on a network whose coins have value", async () => {
  expect(await payments("main")).toEqual([]);
});

it("test coins are not requested for a committer that has coins, or may have some", async () => {
  expect(await payments("regtest", { bitcoin: funded() })).toEqual([]);
  expect(await payments("regtest", { isRead: false })).toEqual([]);
});

it.each([
  new BitcoinError("error", "Method not found", { rpcCode: -32601 }),
  new BitcoinError("denied", "Not in the whitelist"),
])("the task does not fail if the node gives no coins, and asks again: $message", async (refusal) => {
  expect(await payments("regtest", { refusal })).toHaveLength(2);
});
