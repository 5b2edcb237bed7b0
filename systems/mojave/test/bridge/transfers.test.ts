import { fromInteger, toChecksumAddress, toHex } from "@coracle/evm";
import { expect } from "vitest";
import { WITHDRAWALS_ADDRESS } from "../../src/bridge/withdrawals/withdrawals.ts";
import { recordNames } from "../../src/records/names.ts";
import { account, CONFIRMATIONS, it, wei } from "./fixture.js";

it("a deposit can be tracked from its first confirmation, and one without an account shows why it is stuck", async ({
  fixture,
}) => {
  const [id, unnamed] = [fixture.deposit(50_000n), fixture.bitcoin.pay([{ satoshis: 1_000n, script: fixture.script }])];
  await fixture.mine(1);
  expect(fixture.transfers(id)).toMatchObject([
    { id, direction: "deposit", state: "confirming", amount: wei(50_000n), to: toChecksumAddress(account) },
  ]);
  expect(fixture.status).toMatchObject({ waiting: 1, oldest: { id }, shortfall: "0", problems: [] });
  expect(fixture.status.stuck).toBe(`1 deposit is stuck because it names no account: ${unnamed}`);
  fixture.bitcoin.pay([{ satoshis: 2_000n, script: fixture.script }]);
  await fixture.mine(CONFIRMATIONS - 1);
  expect(fixture.states(id, unnamed, "ab".repeat(32), "0")).toEqual(["waiting", "stuck", undefined, undefined]);
  expect(fixture.transfers(unnamed)[0].waitsFor).toContain("does not name exactly one account");
  expect(fixture.status).toMatchObject({ stuck: expect.stringMatching(/^2 deposits are stuck/), problems: [] });
  expect(() => fixture.transfers("what")).toThrow("hash of its transaction");
});

it("a withdrawal can be tracked by its number or its transaction", async ({ fixture }) => {
  await fixture.credited(500_000n);
  fixture.withdraw(200_000n);
  const { reader, headHash } = fixture.node.chain;
  const mojave = toHex(reader.block(headHash).transactions[0].hash);
  expect(fixture.transfers(mojave)).toMatchObject([{ id: "0", state: "waiting", amount: wei(200_000n) }]);
  await fixture.nextRound();
  const [bitcoin] = fixture.bitcoin.waiting;
  expect(fixture.transfers("0")).toMatchObject([{ state: "sent", transactions: { mojave, bitcoin } }]);
  await fixture.payAll();
  expect(fixture.transfers(mojave)).toMatchObject([{ state: "paid", transactions: { mojave, bitcoin } }]);
});

it("a returned withdrawal tells a mistyped fee limit from a mistyped address", async ({ fixture }) => {
  await fixture.credited(500_000n);
  const address = "bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080";
  fixture.withdraw(20_000n, `${address}?maxfee=999`);
  fixture.withdraw(20_000n, address.slice(0, -1));
  await fixture.nextRound();
  await fixture.payAll();
  // As a block with the deposit's credit and both returns would.
  await fixture.term.record([[recordNames.nextMintNumber, fromInteger(3n)]]);
  expect(["0", "1"].map((id) => fixture.transfers(id)[0].reason)).toEqual([
    expect.stringContaining("?maxfee=SATOSHIS may follow the address, from 1000 on"),
    expect.stringContaining("the address is not valid"),
  ]);
});

it("a deposit lost in a reorg shows as a shortfall, until a deposit to the contract covers it", async ({ fixture }) => {
  const id = await fixture.credited(500_000n);
  fixture.bitcoin.reorganise(CONFIRMATIONS, [id]);
  await fixture.nextRound();
  expect(fixture.states(id)).toEqual(["undone"]);
  expect(fixture.status).toMatchObject({ shortfall: wei(500_000n), problems: [expect.stringContaining(id)] });
  const named = { satoshis: 0n, script: Buffer.concat([Buffer.from("6a14", "hex"), WITHDRAWALS_ADDRESS]) };
  fixture.bitcoin.pay([{ satoshis: 500_000n, script: fixture.script }, named]);
  await fixture.mine();
  expect(fixture.status).toMatchObject({ shortfall: "0", problems: [] });
});

it("a withdrawal that needs many UTXOs pays for consolidating them, and a small one overtakes it", async ({
  fixture,
}) => {
  for (let count = 0; count < 8; count++) fixture.deposit(100_000n);
  fixture.bitcoin.mine(CONFIRMATIONS);
  fixture.withdraw(750_000n);
  await fixture.nextRound();
  expect(fixture.transfers("0")[0].waitsFor).toContain("merges small coins");
  fixture.withdraw(20_000n);
  await fixture.payAll();
  expect(fixture.paidRounded).toEqual([2, 75]);
  expect(Math.max(...fixture.bitcoin.transactions.map(({ inputs }) => inputs.length))).toBe(3);
  expect(fixture.status).toMatchObject({ satoshis: "30000", shortfall: "0" });
});

it("a Bitcoin node that is far behind is not mistaken for a reorg", async ({ fixture }) => {
  fixture.bitcoin.mine(2);
  const id = await fixture.credited(500_000n);
  await fixture.mine(80);
  const { bitcoin } = fixture;
  // The locator has thinned out, and lacks the deposit's block.
  bitcoin.tip = async () => ({ chain: "regtest", height: 15, hash: await bitcoin.hashAt(15) });
  await fixture.nextRound();
  expect([fixture.status.satoshis, ...fixture.states(id)]).toEqual(["500000", "waiting"]);
});
