import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { ForkSchedule, genesisHashOf, openChain } from "@coracle/evm";
import { expect, it, onTestFinished, vi } from "vitest";
import { epochOf } from "../src/leader/epoch.ts";
import { readNetwork, reportMisreading } from "../src/network/network.ts";
import { tempDir } from "./support/temporary.ts";

it("a network name selects a new rollup's hard fork, and can't change that of an existing one", async () => {
  const networks = await Promise.all(
    ["testnet", "chain:7", "chain:7:prague", "chain:7:osaka", "testnet:osaka"].map(readNetwork),
  );
  const forks = networks.map(({ genesis }) => ForkSchedule.from(genesis.config).rules(1n, 1n).fork);
  expect(forks).toEqual(["prague", "prague", "prague", "osaka", "osaka"]);
  expect(networks.map(({ testCoins }) => testCoins > 0n)).toEqual([true, false, false, false, true]);
  await expect(readNetwork("chain:7:cancun")).rejects.toThrow("may end in :osaka");

  const dir = tempDir(onTestFinished);
  const open = async (index) => (await openChain({ dir, genesis: networks[index].genesis, isTemporary: true })).close();
  await open(1);
  await open(2);
  await expect(open(3)).rejects.toMatchObject({ code: "invalid-genesis" });
});

it("the genesis block's `extraData` is not read as a leader's epoch", () => {
  const extraData = Buffer.from("rollup");
  expect([0n, 1n].map((number) => epochOf({ number, extraData }))).toEqual([0, extraData.readUIntBE(0, 6)]);
});

it.each([
  ['"gasLimit"', '"gaslimit"', "must be spelled gasLimit"],
  ['"5"', "1234567890123456789", "1234567890123456768"],
  ["false", '"true"', "must be true or false"],
])("a rollup whose file has %s as %s keeps its genesis, and no new one begins", async (right, wrong, message) => {
  const dir = tempDir(onTestFinished);
  const text = `{ "config": { "chainId": 7, "mojave": { "withdrawals": false } }, "gasLimit": "30000000",
    "alloc": { "${"11".repeat(20)}": { "balance": "5" } } }`.replace(right, wrong);
  writeFileSync(join(dir, "genesis.json"), text);
  const network = await readNetwork(join(dir, "genesis.json"));
  expect(genesisHashOf(network.genesis)).toEqual(genesisHashOf(JSON.parse(text)));
  const warn = vi.fn();
  expect(() => reportMisreading(network, { warn }, { isNew: true })).toThrow(message);
  reportMisreading(network, { warn });
  expect(warn.mock.calls).toEqual([[expect.stringContaining(message)]]);
});
