import { expect, it } from "vitest";
import { recordNames } from "../../src/records/names.ts";
import { propose } from "../../src/sequencer/propose.ts";
import { payer, signedBy } from "../support/payments.ts";
import { TestSequencers } from "../support/sequencers.ts";

const CAP = 2n ** 24n;

async function begin(group: TestSequencers) {
  const { node, service, log } = await group.start("a");
  await expect.poll(() => node.chain.state.account(payer.address), { timeout: 60_000 }).toBeDefined();
  const send = (nonce: bigint, gasLimit: bigint) => service.pool.add(signedBy(payer.privateKey, { nonce, gasLimit }));
  return { send, log };
}

it("a new rollup refuses more gas than EIP-7825 allows, and one that began without the cap does not", async () => {
  await using group = await TestSequencers.create({ key: payer.privateKey });
  const { send, log } = await begin(group);
  await expect(send(0n, CAP + 1n)).rejects.toThrow("cap 16777216, tx 16777217");
  expect(await send(0n, CAP)).toHaveLength(32);
  await propose(log, { kind: "records", changes: [[recordNames.maxTransactionGas, undefined]] });
  expect(await send(1n, 150_000_000n)).toHaveLength(32);
});

it("a setting overrides the gas cap per transaction", async () => {
  await using group = await TestSequencers.create({ key: payer.privateKey, maxTransactionGas: 30_000_000 });
  const { send } = await begin(group);
  expect(await send(0n, 30_000_000n)).toHaveLength(32);
  await expect(send(1n, 30_000_001n)).rejects.toThrow("cap 30000000");
});
