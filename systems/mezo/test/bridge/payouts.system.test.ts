/** Tests the compiled contract on a local Ethereum for tests. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { addressOfKey, concat, fromHex, toHex } from "@coracle/evm";
import { silentLogger } from "@coracle/pod";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { bitcoinBridge, entryOf, signWithdrawal } from "../../src/bridge/attestation.ts";
import { connectEthereum, type EthereumNode } from "../../src/bridge/ethereum-node.ts";
import { Payouts } from "../../src/bridge/payouts.ts";
import { TEST_BRIDGE, TEST_TOKEN } from "../../src/ethereum/addresses.ts";
import { lock } from "../../src/ethereum/coins.ts";
import { openEthereum, type TestEthereum } from "../../src/ethereum/open.ts";
import { encodeCall, openSender } from "../../src/ethereum/sender.ts";
import { accountOf } from "../../src/keys/account.ts";
import { inputOf } from "../../src/precompiles/client.ts";

const COIN = 10n ** 18n;
const keys = [1, 2, 3, 4].map((byte) => new Uint8Array(32).fill(byte));
const stranger = new Uint8Array(32).fill(9);
const validators = keys.map((key) => toHex(addressOfKey(key)));
const recipient = new Uint8Array(20).fill(0xe7);
const withdrawal = { sequence: 1n, recipient, amount: COIN / 4n };
const payer = { chainId: 31_337n, token: fromHex(TEST_TOKEN.toLowerCase()) };
const contract = bitcoinBridge(TEST_BRIDGE.toLowerCase());
const { signal } = new AbortController();

let dir: string;
let ethereum: TestEthereum;
let node: EthereumNode;
beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), "payouts-"));
  ethereum = await openEthereum({ dir, address: "127.0.0.1:0", validators, blockMs: 50 });
  node = await connectEthereum({ address: `http://127.0.0.1:${ethereum.port}`, requestsPerMinute: 1e6 });
  await lock(node, { bridge: TEST_BRIDGE, token: TEST_TOKEN }, COIN, toHex(recipient), signal);
}, 60_000);
afterAll(async () => {
  node.close();
  await ethereum.stop();
  await rm(dir, { recursive: true });
});

const ask = (to, data) => node.request("eth_call", [{ to, data }, "latest"], signal);
const paid = async () => BigInt(await ask(TEST_TOKEN, encodeCall("balanceOf(address)", toHex(recipient))));
const sign = (key, change = {}) => signWithdrawal({ ...withdrawal, ...change }, payer, key);

it("the contract takes signatures of more than two thirds of the validators, and no others", async () => {
  const attest = (signatures, change = {}) => {
    const entry = { ...entryOf(withdrawal, payer.token), ...change };
    return ask(TEST_BRIDGE, inputOf(contract, "attestBridgeOutWithSignatures", [entry, concat(...signatures)]));
  };
  const sorted = [...keys].sort((a, b) => Buffer.compare(addressOfKey(a), addressOfKey(b)));
  const three = sorted.slice(0, 3).map((key) => sign(key));
  await attest(three);
  const [first, second, third] = three;
  for (const [signatures, change] of [
    [[first, second], {}],
    [[first, second, second], {}],
    [[second, first, third], {}],
    [[first, second, sign(stranger)], {}],
    [[first, second, third, new Uint8Array(1)], {}],
    [three, { amount: COIN }],
    [three, { unlockSequenceNumber: 2n }],
    [three, { recipient: new Uint8Array(20).fill(1) }],
    [three, { chain: 1n }],
  ])
    await expect(attest(signatures, change)).rejects.toThrow("revert");
});

it("is asked to pay once enough have signed, and pays once", async () => {
  const payouts = new Payouts({ node, bridge: TEST_BRIDGE, logger: silentLogger, signal });
  expect(await payouts.terms()).toEqual({ ...payer, threshold: 3n });
  await expect(payouts.offer(withdrawal, sign(stranger))).rejects.toThrow("knows no validator");
  await expect(payouts.offer(withdrawal, sign(keys[0], { amount: 1n }))).rejects.toThrow("knows no validator");
  // A signature for a wrong amount does not count towards the right one.
  expect(await payouts.offer({ ...withdrawal, amount: COIN }, sign(keys[0], { amount: COIN }))).toBe(false);
  for (const key of keys.slice(1)) {
    expect(await paid()).toBe(0n);
    expect(await payouts.offer(withdrawal, sign(key))).toBe(false);
  }
  await expect.poll(paid).toBe(withdrawal.amount);
  await expect.poll(() => payouts.offer(withdrawal, sign(keys[1]))).toBe(true);
  expect(await paid()).toBe(withdrawal.amount);
  expect(BigInt(await ask(TEST_TOKEN, encodeCall("balanceOf(address)", TEST_BRIDGE)))).toBe(COIN - withdrawal.amount);
});

it("pays Ethereum's fees from the account that it is given, also for withdrawals that are paid together", async () => {
  const account = accountOf(new Uint8Array(32).fill(7));
  const from = toHex(account.address);
  await (await openSender(node, signal)).send([{ to: from, value: COIN }]);
  const before = await paid();
  const warn = vi.fn();
  const payouts = new Payouts({ node, bridge: TEST_BRIDGE, logger: { ...silentLogger, warn }, signal, account });
  const next = [2n, 3n, 4n].map((sequence) => ({ ...withdrawal, sequence, amount: 1n }));
  for (const key of keys) await Promise.all(next.map((one) => payouts.offer(one, sign(key, one))));
  await expect.poll(paid).toBe(before + 3n);
  expect(await node.request("eth_getTransactionCount", [from, "latest"], signal)).toBe("0x3");
  expect(warn).not.toHaveBeenCalled();
});
