/** Payments from the sequencers' account. */

import { fromHex, toHex } from "@coracle/evm";
import { afterAll, beforeAll, expect, it } from "vitest";
import { WITHDRAWALS_ADDRESS } from "../../src/bridge/withdrawals/withdrawals.ts";
import { pay } from "../../src/operator/pay.ts";
import { TestSequencers } from "../support/sequencers.ts";

const WALLET = `0x${"19".repeat(20)}`;

let sequencers: TestSequencers;
beforeAll(async () => {
  sequencers = await TestSequencers.create();
  await Promise.all(["a", "b"].map((id) => sequencers.start(id)));
});
afterAll(() => sequencers?.[Symbol.asyncDispose]());

it("an operator's consecutive payments are included in order, and reach every sequencer", async () => {
  const leader = await sequencers.settled();
  // The account gets its first coins in block 1.
  await expect.poll(() => leader.node.chain.head.number).toBeGreaterThan(0n);
  const first = await pay(leader, WALLET, "1.5");
  const second = await pay(leader, WALLET, "1.5");
  expect(second.height).toBeGreaterThan(first.height);
  const balance = () => sequencers.members.map(({ node }) => node.chain.state.account(fromHex(WALLET))?.balance);
  await expect.poll(balance).toEqual([3n * 10n ** 18n, 3n * 10n ** 18n]);
});

it("an operator's concurrent payments are all included in blocks", async () => {
  const leader = await sequencers.settled();
  const receiver = `0x${"20".repeat(20)}`;
  await Promise.all(["1", "2", "3"].map((coins) => pay(leader, receiver, coins)));
  expect(leader.node.chain.state.account(fromHex(receiver))?.balance).toBe(6n * 10n ** 18n);
});

it("an operator's payment that the recipient's contract reverts is reported as failed", async () => {
  const leader = await sequencers.settled();
  await expect(pay(leader, toHex(WITHDRAWALS_ADDRESS), "1")).rejects.toThrow(/has failed in block \d+/);
  expect(leader.node.chain.state.account(WITHDRAWALS_ADDRESS)?.balance).toBe(0n);
});

it("an operator's invalid payments are refused with the reason", async () => {
  const [sequencer] = sequencers.members;
  await expect(pay(sequencer, "0x12", "1")).rejects.toThrow('"0x12" is not an address');
  await expect(pay(sequencer, WALLET, "1,5")).rejects.toMatchObject({ code: "usage" });
  await expect(pay(sequencer, WALLET, "10000000")).rejects.toThrow(/insufficient funds/);
});
