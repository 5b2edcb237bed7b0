import { expect, it } from "vitest";
import { encodeLocator } from "../../src/bitcoin/follow.ts";
import { recordNames } from "../../src/records/names.ts";
import { onSameChain } from "../../src/settlement/same-chain.ts";
import { FakeBitcoin } from "../support/bitcoin.ts";
import { memoryRecords } from "../support/records.ts";

class Main extends FakeBitcoin {
  override async tip() {
    return { ...(await super.tip()), chain: "main" };
  }
}

it.each([
  ["at the upgrade of a rollup that has not recorded its chain", false],
  ["at any time", true],
])("a Bitcoin chain that has forked from mainnet is refused %s", async (_, isRecorded) => {
  const [bitcoin, records] = [new Main(), memoryRecords()];
  const term = { records, signal: new AbortController().signal, record: async (changes) => records.write(changes) };
  bitcoin.mine(110);
  if (isRecorded) await onSameChain(bitcoin, term).tip();
  const first = { height: 5, hash: await bitcoin.hashAt(5) };
  records.write([[recordNames.bridgeLocator, encodeLocator([await bitcoin.tip(), first])]]);
  await onSameChain(bitcoin, { ...term, record: async () => undefined }).tip();
  bitcoin.reorganise(108);
  await expect(onSameChain(bitcoin, term).tip()).rejects.toMatchObject({ kind: "foreign" });
  expect(records.get(recordNames.bitcoinChain) !== undefined).toBe(isRecorded);
});
