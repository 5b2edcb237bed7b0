/**
 * The guide's way to a real Ethereum, with the real programs: a chain without test coins, behind a provider's limits.
 * The Ethereum is anvil if ANVIL names its command, and otherwise Coracle's development chain.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { fromHex, toHex } from "@coracle/evm";
import { freePort, ownProgram, tempDir } from "@coracle/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { auditBridge } from "../../src/audit/audit.ts";
import { settleWithdrawal } from "../../src/audit/settle.ts";
import { ContractClient, inputOf } from "../../src/bridge/contract-client.ts";
import { TestTBTC } from "../../src/bridge/contracts.ts";
import { connectEthereum } from "../../src/bridge/ethereum-node.ts";
import { ASSETS_LOCKED, ASSETS_UNLOCK_CONFIRMED } from "../../src/bridge/logs.ts";
import { runProgram } from "../../src/cli/program.ts";
import { openSender } from "../../src/ethereum/sender.ts";
import { accountFromMnemonic } from "../../src/keys/account.ts";
import { address, uint256 } from "../../src/precompiles/abi.ts";
import { assetsBridge } from "../../src/precompiles/assets-bridge/assets-bridge.ts";
import { btc } from "../../src/precompiles/btc.ts";
import { startProvider } from "./provider.ts";

const MEZOD = ownProgram("systems/mezo/bin/mezod.js");
const ETHER = 10n ** 18n;
const SOON = { timeout: 90_000, interval: 100 };
const { signal } = new AbortController();

const dir = tempDir(beforeAll, afterAll);
const [home, genesis, words] = ["mezo-node-0", "genesis.json", "mezo-faucet/mnemonic.txt"].map((name) =>
  join(dir, "net", name),
);
const [ethereumPort, rpcPort, healthPort, sidecarPort] = [
  await freePort(),
  await freePort(),
  await freePort(),
  await freePort(),
];
const local = (port) => `http://127.0.0.1:${port}`;
const provider = await startProvider(local(ethereumPort));
const connect = (url) => connectEthereum({ address: url, requestsPerMinute: 1e6 });
const [operator, ethereum, mezo] = await Promise.all([local(ethereumPort), provider.url, local(rpcPort)].map(connect));

const children = new Set<ChildProcess>();
function start([command, ...args], env = {}) {
  const child = spawn(command, args, { env: { ...process.env, HEALTH_PORT: "0", ...env }, stdio: "ignore" });
  children.add(child);
  child.on("exit", () => children.delete(child));
  return child;
}
const stop = (child) => child.kill() && once(child, "exit");
afterAll(async () => {
  for (const child of [...children].reverse()) await stop(child);
  provider.stop();
}, 60_000);

async function mezod(...args): Promise<string> {
  const lines: string[] = [];
  await runProgram(args, {
    print: (line) => void lines.push(line),
    note: () => {},
    withPrompter: () => Promise.reject(),
  });
  return lines.join("\n");
}
const ask = async (...args) => JSON.parse(await mezod(...args, "--node", local(rpcPort), "--home", home, "--json"));
const status = async () => (await (await fetch(`${local(healthPort)}/status`)).json()).bridge;
const mine = () => operator.request("anvil_mine", ["0x4"], signal);
/** Ethereum's time passes while this waits. */
const soon = (read) => expect.poll(() => mine().then(read), SOON);
const startSidecar = (bridge) =>
  start([process.execPath, MEZOD, "ethereum-sidecar"], {
    MEZOD_ETHEREUM_SIDECAR_SERVER_ADDRESS: `127.0.0.1:${sidecarPort}`,
    MEZOD_ETHEREUM_SIDECAR_SERVER_NETWORK: "developer",
    MEZOD_ETHEREUM_SIDECAR_SERVER_ETHEREUM_NODE_ADDRESS: provider.url,
    MEZOD_ETHEREUM_SIDECAR_SERVER_BRIDGE_ADDRESS: bridge,
    MEZOD_ETHEREUM_SIDECAR_SERVER_MNEMONIC_FILE: words,
    MEZOD_ETHEREUM_SIDECAR_SERVER_REQUESTS_PER_MINUTE: "60000",
  });
const deploy = (file = genesis) =>
  mezod("deploy-bridge", "--genesis", file, "--mnemonic-file", words, "--ethereum-node-address", provider.url);
const found = (name, ...flags) => mezod("testnet", "init-files", "--v", "1", "--output-dir", join(dir, name), ...flags);

it("a new chain deposits and withdraws through an Ethereum provider, settles by hand, and stops on another contract or empty disks", async () => {
  const { ANVIL } = process.env;
  start(
    ANVIL
      ? [ANVIL, "--port", String(ethereumPort), "--slots-in-an-epoch", "1"]
      : [
          process.execPath,
          ownProgram("packages/evm/bin/evm.js"),
          "node",
          "--dev",
          "--finality",
          "2",
          "--http-port",
          String(ethereumPort),
        ],
  );
  await expect.poll(() => ethereum.request("eth_chainId", [], signal), SOON).toBe("0x7a69");
  const [{ contractAddress: token }] = await (await openSender(operator, signal)).send([{ data: TestTBTC.bytecode }]);

  await found("net", "--token", token, "--ethereum-chain-id", "31337");
  const user = await accountFromMnemonic(readFileSync(words, "utf8").trim());
  await operator.request("anvil_setBalance", [toHex(user.address), `0x${(10n * ETHER).toString(16)}`], signal);
  await found("test");
  await expect(deploy(join(dir, "test/genesis.json"))).rejects.toThrow("The genesis names no real token");
  const bridge = await deploy();

  const sidecarAddress = `127.0.0.1:${sidecarPort}`;
  await mezod(
    "toml",
    "set",
    join(home, "config/app.toml"),
    "-v",
    `ethereum-sidecar.client.server-address=${sidecarAddress}`,
  );
  const sidecar = startSidecar(bridge);
  const startNode = () =>
    start([process.execPath, MEZOD, "start", "--home", home], {
      HEALTH_PORT: String(healthPort),
      MEZOD_P2P_LADDR: "127.0.0.1:0",
      MEZOD_P2P_PERSISTENT_PEERS: "",
      MEZOD_RPC_LADDR: "127.0.0.1:0",
      MEZOD_JSON_RPC_ADDRESS: `127.0.0.1:${rpcPort}`,
      MEZOD_JSON_RPC_WS_ADDRESS: "127.0.0.1:0",
      MEZOD_TELEMETRY_ENABLED: "false",
      MEZOD_INSTRUMENTATION_PROMETHEUS: "false",
      MEZOD_CONSENSUS_TIMEOUT_COMMIT: "200ms",
    });
  cpSync(home, join(dir, "empty"), { recursive: true });
  const validator = startNode();
  await soon(() => ask("audit")).toMatchObject({ isClean: true, circulating: "0" });

  const [outside, inside] = [new ContractClient(ethereum), new ContractClient(mezo)];
  const tbtc = { address: fromHex(token), methods: { ...btc.methods, faucet: { inputs: [], outputs: [] } } };
  const deposit = async (place) => {
    const contract = { address: fromHex(place), methods: { bridgeTBTC: { inputs: [uint256, address], outputs: [] } } };
    await outside.send(user, tbtc, "approve", contract.address, 2n * ETHER);
    return outside.send(user, contract, "bridgeTBTC", 2n * ETHER, user.address);
  };
  await outside.send(user, tbtc, "faucet");
  provider.hidden.add(ASSETS_LOCKED);
  const locked = await deposit(bridge);
  await soon(status).toMatchObject({ waiting: 1, problems: [expect.stringContaining("left out lock 1")] });
  provider.hidden.clear();
  const credited = { id: "1", state: "credited", amount: String(2n * ETHER), transactions: { ethereum: locked } };
  await expect.poll(() => ask("transfer", locked), SOON).toMatchObject([credited]);

  const payee = new Uint8Array(20).fill(0xe1);
  await inside.send(user, btc, "approve", assetsBridge.address, ETHER);
  const burnt = await inside.send(user, assetsBridge, "bridgeOut", btc.address, ETHER, 0n, payee);
  await soon(() => ask("transfer", burnt)).toMatchObject([{ id: "1", state: "paid", to: toHex(payee) }]);
  expect(await outside.view(tbtc, "balanceOf", payee)).toEqual([ETHER]);
  expect((await ask("transfer", "1")).map(({ direction }) => direction)).toEqual(["deposit", "withdrawal"]);
  expect(await ask("transfer", "2")).toEqual([]);

  const quickly = ["--blocks", "1", "--requests-per-minute", "60000"];
  const books = { isClean: true, deposits: 1, withdrawals: 1, waiting: 0, held: String(ETHER), unbacked: "0" };
  expect(await ask("audit")).toMatchObject({ ...books, unchecked: [] });
  expect(await ask("audit", "--ethereum-node-address", provider.url, ...quickly)).toMatchObject({
    ...books,
    unchecked: [expect.stringContaining("only their sum")],
  });
  await expect.poll(status, SOON).toEqual({ waiting: 0, shortfall: "0", problems: [] });
  for (const [topic, message] of [
    [ASSETS_LOCKED, "left out lock 1"],
    [ASSETS_UNLOCK_CONFIRMED, "left out the payout of withdrawal 1"],
  ]) {
    provider.hidden = new Set([topic]);
    await expect(auditBridge({ mezo, ethereum, maxBlocks: 1, retryMs: 1, signal })).rejects.toThrow(message);
  }
  provider.hidden.clear();

  // The chain has learnt the contract's address from the votes. A call passes no check of the node.
  await expect
    .poll(() => inside.view(assetsBridge, "bridgeOut", btc.address, ETHER, 0n, fromHex(bridge)).catch(String), SOON)
    .toContain("the coins would be lost");

  // The contract loses a quarter of its coins.
  await operator.request("anvil_setBalance", [bridge, `0x${ETHER.toString(16)}`], signal);
  await operator.request("anvil_impersonateAccount", [bridge], signal);
  const theft = { from: bridge, to: token, data: inputOf(tbtc, "transfer", [payee, ETHER / 4n]) };
  await operator.request("eth_sendTransaction", [theft], signal);
  await soon(status).toMatchObject({ shortfall: String(ETHER / 4n) });
  await expect(ask("audit")).rejects.toThrow("The audit has found a difference or a shortfall.");
  expect(await (await fetch(`${local(healthPort)}/metrics`)).text()).toContain("mezo_bridge_shortfall_btc 0.25");

  // A withdrawal that is stuck, and paid by hand, is not paid again when the coins are back.
  const owner = await accountFromMnemonic(readFileSync(join(home, "mnemonic.txt"), "utf8").trim());
  await inside.send(user, btc, "transfer", owner.address, ETHER / 100n);
  await inside.send(user, btc, "approve", assetsBridge.address, ETHER);
  await inside.send(user, assetsBridge, "bridgeOut", btc.address, (ETHER * 9n) / 10n, 0n, payee);
  await soon(() => ask("transfer", "2")).toMatchObject([{ state: "stuck" }]);
  const chains = { mezo, ethereum, maxBlocks: 1, retryMs: 1, signal };
  const settle = (sequence, isPaid = false) => settleWithdrawal(chains, { owner, sequence, isPaid });
  await expect(settle(1n)).rejects.toThrow("The contract has paid withdrawal 1");
  await expect(settle(2n, true)).rejects.toThrow("Don't pay yet");
  await soon(() => settle(2n)).toContain("pay 0.9 BTC to");
  const [{ account, amount }] = (await auditBridge(chains)).cover.payments;
  await outside.send(user, tbtc, "transfer", fromHex(account), BigInt(amount));
  expect(await auditBridge(chains)).toMatchObject({ isClean: false, shortfall: String(ETHER / 4n) });
  await soon(() => auditBridge(chains)).toMatchObject({ isClean: true, waiting: 1 });
  await settle(2n, true);
  expect(await settle(2n)).toContain("settled already");
  expect(await auditBridge(chains)).toMatchObject({ isClean: true, waiting: 0, held: String(ETHER) });

  // Another contract for the same token, whose second deposit the chain would take for its own.
  const other = await deploy();
  await deposit(other);
  await deposit(other);
  await stop(sidecar);
  const wrongSidecar = startSidecar(other);
  await soon(async () => (await status()).problems.join()).toContain(`its contract is ${other.toLowerCase()}, not`);
  expect(await inside.view(assetsBridge, "getCurrentSequenceTip")).toEqual([1n]);
  expect((await fetch(`${local(healthPort)}/healthz/ready`)).status).toBe(200);

  // All disks are lost.
  await Promise.all([validator, wrongSidecar].map(stop));
  rmSync(home, { recursive: true });
  cpSync(join(dir, "empty"), home, { recursive: true });
  startSidecar(bridge);
  startNode();
  await soon(async () => (await status()).problems.join()).toContain("paid withdrawal 1, which this chain lacks");
  const height = async () => Number(await mezo.request("eth_blockNumber", [], signal));
  await expect.poll(height, SOON).toBeGreaterThan(0);
  await expect.poll(height, SOON).toBeGreaterThan((await height()) + 3);
  expect(await inside.view(btc, "totalSupply")).toEqual([0n]);
}, 180_000);
