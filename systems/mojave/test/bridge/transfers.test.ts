import { toChecksumAddress, toHex } from "@coracle/evm";
import { expect } from "vitest";
import { WITHDRAWALS_ADDRESS } from "../../src/bridge/withdrawals.ts";
import { withdraw } from "../support/withdraw.ts";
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
  expect(site.status.stuck).toBe(`1 deposit is stuck because it names no account: ${unnamed}`);
  site.bitcoin.pay([{ satoshis: 2_000n, script: site.script }]);
  site.bitcoin.mine(CONFIRMATIONS - 1);
  await site.look();
  expect(statesOf(site, id, unnamed, "ab".repeat(32), "0")).toEqual(["waiting", "stuck", undefined, undefined]);
  expect(site.transfers(unnamed)[0].waitsFor).toContain("does not name exactly one account");
  expect(site.status).toMatchObject({ stuck: expect.stringMatching(/^2 deposits are stuck/), problems: [] });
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
  expect([site.status.satoshis, ...statesOf(site, id)]).toEqual(["500000", "waiting"]);
});
