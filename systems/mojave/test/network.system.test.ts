import { ForkSchedule, openChain } from "@coracle/evm";
import { expect, it, onTestFinished } from "vitest";
import { epochOf } from "../src/leader/epoch.ts";
import { readNetwork } from "../src/network/network.ts";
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
