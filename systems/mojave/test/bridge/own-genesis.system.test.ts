/** Rollups with a genesis file of their own, and the contract for withdrawals. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { developmentGenesis } from "@coracle/evm";
import { expect, it } from "vitest";
import { bridgeStatus } from "../../src/bridge/status/status.ts";
import { createBridge } from "../../src/bridge/task.ts";
import { WITHDRAWALS_ADDRESS } from "../../src/bridge/withdrawals/withdrawals.ts";
import { hasGenesisCoins, hasWithdrawals, readNetwork } from "../../src/network/network.ts";
import { FakeBitcoin } from "../support/bitcoin.ts";
import { payer, signedBy } from "../support/payments.ts";
import { TestSequencers } from "../support/sequencers.ts";
import { tempDir } from "../support/temporary.ts";

const dir = tempDir();

function network(mojave: object, balance: bigint) {
  const given = { chainId: 4242n, accounts: [payer], balance, gasLimit: 30_000_000n, timestamp: 0n };
  const genesis = developmentGenesis({ ...given, fork: "prague" });
  writeFileSync(join(dir, "genesis.json"), JSON.stringify({ ...genesis, config: { ...genesis.config, mojave } }));
  return readNetwork(join(dir, "genesis.json"));
}

it("a genesis file gets the withdrawal contract if it asks for it", async () => {
  const [asking, plain] = [await network({ withdrawals: true }, 0n), await network({}, 1n)];
  expect([asking, plain, await readNetwork()].map(hasWithdrawals)).toEqual([true, false, true]);
  expect([asking, plain].map(hasGenesisCoins)).toEqual([false, true]);
});

it("without the withdrawal contract there is no deposit address, and a withdrawal burns no coins", async () => {
  const tasks = () => [createBridge({ bitcoin: new FakeBitcoin() })];
  await using group = await TestSequencers.create({ network: await network({}, 10n ** 18n), tasks });
  const { leadership, records, service, node } = await group.start("a");
  await expect.poll(() => leadership.failures[0]?.reason, { timeout: 60_000 }).toMatch("lacks the contract");
  expect(bridgeStatus(records, node.chain).address).toBeUndefined();
  expect(await service.extension?.call("moj_getTransfers", ["0"])).toEqual([]);
  await expect(service.extension?.call("moj_getTransfers", [])).rejects.toMatchObject({ code: -32602 });
  const fields = { chainId: 4242n, to: WITHDRAWALS_ADDRESS, value: 10n ** 15n, gasLimit: 100_000n };
  const encoded = signedBy(payer.privateKey, fields);
  await expect(service.pool.add(encoded)).rejects.toThrow("the coins would be lost");
});
