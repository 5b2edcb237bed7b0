/**
 * The bridge after a whole chain was restored from a backup, while Ethereum remembers everything. Runs the sidecar and
 * the contract on an Ethereum for tests.
 */

import { toHex } from "@coracle/evm";
import { silentLogger } from "@coracle/pod";
import { tempDir } from "@coracle/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { connectSidecar, type SidecarClient } from "../../src/bridge/client.ts";
import { connectEthereum, type EthereumNode } from "../../src/bridge/ethereum-node.ts";
import { LockFollower } from "../../src/bridge/lock-follower.ts";
import { TEST_BRIDGE, TEST_TOKEN } from "../../src/bridge/networks.ts";
import { Payouts } from "../../src/bridge/payouts.ts";
import { type SidecarService, serveSidecar } from "../../src/bridge/service.ts";
import { lock } from "../../src/ethereum/coins.ts";
import { openEthereum, type TestEthereum } from "../../src/ethereum/open.ts";
import { encodeCall } from "../../src/ethereum/sender.ts";
import { nextRevision, withPausedWithdrawals } from "../../src/genesis/consensus-start.ts";
import { accountOf } from "../../src/keys/account.ts";
import { bridgeStateAt } from "../../src/node/minting.ts";
import { addresses } from "../../src/precompiles/addresses.ts";
import { assetsBridge } from "../../src/precompiles/assets-bridge/assets-bridge.ts";
import { btc } from "../../src/precompiles/btc.ts";
import { maintenance } from "../../src/precompiles/maintenance.ts";
import { ETHER, transactionOf } from "../genesis/fixtures.ts";
import { inputOf } from "../precompiles/chain.ts";
import { genesisOf, members, Network, SOON } from "./network.ts";

const [validator] = members;
const { app_state, ...rest } = genesisOf(1);
const bridge = {
  params: {},
  source_btc_token: TEST_TOKEN,
  current_outflow_limits: [{ token: addresses.btc, limit: String(100n * ETHER) }],
  token_min_bridge_out_amounts: [{ token: addresses.btc, amount: "1" }],
};
const network = new Network({ ...rest, app_state: { ...app_state, bridge } });
const depositor = new Uint8Array(20).fill(0xde);
const receivers = [0, 1, 2, 3, 4].map((index) => new Uint8Array(20).fill(0xe0 + index));
const stopping = new AbortController();
const { signal } = stopping;

let ethereum: TestEthereum;
let node: EthereumNode;
let service: SidecarService;
let sidecar: SidecarClient;
let isPaying = true;
const dir = tempDir(beforeAll, afterAll);
beforeAll(async () => {
  const validators = [toHex(validator.operator)];
  ethereum = await openEthereum({ dir, address: "127.0.0.1:0", validators, blockMs: 50 });
  node = await connectEthereum({ address: `http://127.0.0.1:${ethereum.port}`, requestsPerMinute: 1e6 });
  const options = { node, bridge: TEST_BRIDGE, logger: silentLogger, signal };
  const follower = new LockFollower({ ...options, network: "developer", batchSize: 1000 });
  void follower.run(signal);
  const { events } = follower;
  const notReady = (first) => follower.notReady(first);
  const payouts = new Payouts(options);
  service = await serveSidecar({ events, payouts, notReady, version: "1", address: "127.0.0.1:0" });
  sidecar = connectSidecar(`127.0.0.1:${service.port}`, 5000);
}, 60_000);
afterAll(async () => {
  stopping.abort();
  await network.close();
  sidecar.close();
  await service.stop();
  node.close();
  await ethereum.stop();
});

let bridging: AbortController;
async function start() {
  const attest: SidecarClient["attest"] = async (...claim) => isPaying && sidecar.attest(...claim);
  const { locksFrom, payer } = sidecar;
  const accounts = [accountOf(validator.secret)];
  const opened = await network.start(validator, {
    bridge: { sidecar: { locksFrom, payer, attest }, accounts, pollMs: 50 },
  });
  bridging = new AbortController();
  void opened.bridge.run(AbortSignal.any([signal, bridging.signal]));
  return opened;
}
async function stop() {
  bridging.abort();
  await network.stop(validator);
}

const chain = () => network.running[0].node.chain;
const balance = (address) => chain().state.account(address)?.balance ?? 0n;
const deposit = (amount) => lock(node, { bridge: TEST_BRIDGE, token: TEST_TOKEN }, amount, toHex(depositor), signal);
const paidTo = async (address) => {
  const call = { to: TEST_TOKEN, data: encodeCall("balanceOf(address)", toHex(address)) };
  return BigInt(String(await node.request("eth_call", [call, "latest"], signal)));
};
const paid = () => Promise.all(receivers.map(paidTo));

/** Sends a transaction of the validator's account, and waits until it is in a block. */
async function send(to, data) {
  const { nonce } = chain().state.account(validator.operator)!;
  const { encoded, hash } = transactionOf(validator, nonce, { to, data });
  await network.running[0].service.pool.add(encoded);
  await expect.poll(() => chain().reader.position(hash), SOON).toBeDefined();
}
const withdraw = (receiver, amount) =>
  send(assetsBridge.address, inputOf(assetsBridge, "bridgeOut", btc.address, amount, 0n, receivers[receiver]));

it("after a restore, every deposit is minted once, and every withdrawal is paid once", async () => {
  await start();
  await deposit(5n * ETHER);
  await expect.poll(() => balance(depositor), SOON).toBe(5n * ETHER);
  await send(btc.address, inputOf(btc, "approve", assetsBridge.address, 10n * ETHER));
  await withdraw(0, 1n);
  await expect.poll(paid, SOON).toEqual([1n, 0n, 0n, 0n, 0n]);
  isPaying = false;
  await withdraw(1, 2n);
  await network.backup(validator);

  // The backup knows neither these deposits and withdrawals nor that the second withdrawal was paid.
  isPaying = true;
  await withdraw(2, 3n);
  await deposit(2n * ETHER);
  await deposit(1n * ETHER);
  await expect.poll(() => balance(depositor), SOON).toBe(8n * ETHER);
  await expect.poll(paid, SOON).toEqual([1n, 2n, 3n, 0n, 0n]);
  await stop();

  network.genesis = withPausedWithdrawals(nextRevision(network.genesis, await network.restore(validator)));
  const restored = await start();
  await expect.poll(() => balance(depositor), SOON).toBe(8n * ETHER);
  expect(restored.bridge.status()).toMatchObject({ lastDeposit: 3n, minted: 8n * ETHER, withdrawn: 3n });
  await withdraw(2, 3n);
  expect(restored.bridge.status()).toMatchObject({ isOutPaused: true, withdrawn: 3n });
  await send(maintenance.address, inputOf(maintenance, "setBridgeLockdown", false, false));
  await withdraw(3, 4n);
  await withdraw(4, 5n);
  await expect.poll(paid, SOON).toEqual([1n, 2n, 3n, 4n, 5n]);

  const state = bridgeStateAt(restored.node.chain.state);
  const all = state.withdrawals(1n, 2n ** 64n, 10);
  expect(all.map(({ amount }) => amount)).toEqual([1n, 2n, 4n, 5n]);
  expect(all.slice(0, 2).map(({ sequence }) => sequence)).toEqual([1n, 2n]);
  expect(state.withdrawals(3n, 2n ** 64n, 10)).toEqual(all.slice(2));
  expect(restored.bridge.status().lastWithdrawal).toBe(all[3]?.sequence);
  expect(restored.surplus()).toBe(0n);
}, 180_000);
