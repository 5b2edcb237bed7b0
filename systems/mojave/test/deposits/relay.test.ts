import { addressOfKey, RpcError, toHex } from "@coracle/evm";
import { expect, it } from "vitest";
import { addressOf } from "../../src/bitcoin/keys.ts";
import { depositAddressOf } from "../../src/bridge/deposits/deposit-address.ts";
import { requireDerived } from "../../src/cli/node-deposit-address.ts";
import { custodyText, parseCustody, publicKeyOf } from "../../src/custody/setting.ts";
import { answerRelayed, DepositRelay } from "../../src/deposits/relay.ts";
import { recordNames } from "../../src/records/names.ts";
import { memoryRecords } from "../support/records.ts";

const [KEY, THIEF] = [1, 2].map((byte) => new Uint8Array(32).fill(byte));

function sequencer(key: Uint8Array, call = async (_, [account]) => `address of ${account}`) {
  const records = memoryRecords();
  records.write([[recordNames.key, key]]);
  return answerRelayed({ methods: [], call }, records, 7n);
}

const node = (peers) =>
  new DepositRelay({ chainId: 7n, peers, sequencers: () => ({ first: addressOfKey(KEY), keyHistory: undefined }) });
const ask = (relay: DepositRelay) =>
  relay.extend({ methods: [], call: async () => undefined }).call("moj_getDepositAddress", ["a"]);

it("a node passes a request for a deposit address on, also through other nodes, and so its refusal", async () => {
  expect(await ask(node(() => [node(() => [sequencer(KEY)]).pass]))).toBe("address of a");
  const refusing = sequencer(KEY, () => Promise.reject(new RpcError(-32002, "deposed")));
  await expect(ask(node(() => [refusing]))).rejects.toMatchObject({ code: -32002, message: "deposed" });
});

it("a node takes no address that another key has sealed, and no answer to an earlier request", async () => {
  await expect(ask(node(() => [sequencer(THIEF)]))).rejects.toThrow("not from the rollup's present sequencers");
  let first: Promise<Uint8Array> | undefined;
  const replaying = node(() => [(payload) => (first ??= sequencer(KEY)(payload))]);
  await ask(replaying);
  await expect(ask(replaying)).rejects.toThrow("not from the rollup's present sequencers");
});

it("a request ends in a loop of nodes", async () => {
  const looping = node(() => [looping.pass]);
  await expect(ask(looping)).rejects.toThrow("reaches no sequencer");
});

it("a user's check accepts only the account's own address at the vaults", () => {
  const custody = custodyText(1, 1, [publicKeyOf(KEY)]);
  const [[vault], account] = [parseCustody(custody, "regtest").vaults, addressOfKey(KEY)];
  const address = addressOf(depositAddressOf(vault.script, vault, account).script, "regtest");
  requireDerived(address, toHex(account), custody);
  expect(() => requireDerived(address, toHex(addressOfKey(THIEF)), custody)).toThrow("Send nothing");
});
