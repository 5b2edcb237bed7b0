import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { ownProgram } from "@coracle/testing";
import { afterAll, expect, it, onTestFinished } from "vitest";
import { connectEthereum } from "../../src/bridge/ethereum-node.ts";
import { LockedEvents } from "../../src/bridge/events.ts";
import { serveSidecar } from "../../src/bridge/service.ts";
import { runProgram } from "../../src/cli/program.ts";
import { deployBridge } from "../../src/ethereum/deploy.ts";
import { sidecarOf } from "../../src/node/settings.ts";
import { bridge, fakeEthereum } from "./fake-ethereum.ts";

const ethereum = await fakeEthereum();
afterAll(() => ethereum.stop());
const prefix = "--ethereum-sidecar.server";
const SOON = { timeout: 60_000, interval: 50 };

it("the sidecar takes its settings from flags and variables, and exits on the wrong network", async () => {
  const args = [`${prefix}.ethereum-node-address`, `ws://${ethereum.host}/secret`, `${prefix}.address`, "127.0.0.1:0"];
  const child = spawn(process.execPath, [ownProgram("systems/mezo/bin/mezod.js"), "ethereum-sidecar", ...args], {
    env: { ...process.env, HEALTH_PORT: "0", MEZOD_ETHEREUM_SIDECAR_SERVER_BRIDGE_ADDRESS: bridge },
  });
  const [output, [code]] = await Promise.all([text(child.stdout), once(child, "exit")]);
  expect(code).toBe(1);
  expect(output).toContain(
    "The Ethereum node is on chain 31337, but sepolia is chain 11155111. Set the right network.",
  );
  expect(output).not.toContain("secret");
});

it("a validator reports a stalled Ethereum provider of the sidecar at its payout-server-address", async () => {
  const stopped = await fakeEthereum();
  stopped.chainId = 1;
  const settings = { network: "mainnet", "ethereum-node-address": `http://${stopped.host}`, "bridge-address": bridge };
  const args = Object.entries({ ...settings, address: "127.0.0.1:0" }).flatMap(([name, value]) => [
    `${prefix}.${name}`,
    value,
  ]);
  const child = spawn(process.execPath, [ownProgram("systems/mezo/bin/mezod.js"), "ethereum-sidecar", ...args], {
    env: { ...process.env, HEALTH_PORT: "0", LOG_LEVEL: "info" },
  });
  const ended = once(child, "exit");
  let output = "";
  child.stdout.on("data", (chunk) => {
    output += chunk;
  });
  const events = new LockedEvents();
  events.add([{ sequence: 1n, recipient: "ab".repeat(20), amount: 7n, block: 1 }]);
  const unused = () => Promise.reject(new Error("the node's own sidecar was asked about payouts"));
  const payouts = { contract: unused, attest: unused, exchange: () => ({ statuses: [], problems: [] }) };
  const own = await serveSidecar({ events, payouts, notReady: () => undefined, version: "1", address: "127.0.0.1:0" });
  onTestFinished(async () => {
    child.kill();
    await Promise.all([ended, own.stop(), stopped.stop()]);
  });
  const portOf = () => /serving.*?port\W+(\d+)|"port":(\d+).*"serving"/.exec(output)?.slice(1).find(Boolean);
  await expect.poll(portOf, SOON).toBeDefined();
  const sidecar = sidecarOf({
    "ethereum-sidecar.client.server-address": `127.0.0.1:${own.port}`,
    "ethereum-sidecar.client.payout-server-address": `127.0.0.1:${portOf()}`,
    "ethereum-sidecar.client.request-timeout": 60_000,
  });
  onTestFinished(() => sidecar.close());

  expect(await sidecar.locksFrom(1n, 1)).toMatchObject([{ amount: 7n }]);
  expect(await sidecar.report(1n, 1)).toBeUndefined();
  const problems = async () => (await sidecar.payouts({ validators: [], withdrawals: [] }))?.problems.join();
  await expect.poll(problems, SOON).toContain("newest final block, 100, is of 2023");
  // Its Ethereum is too simple for payouts, so it has no contract to report.
  const withdrawal = { sequence: 1n, recipient: new Uint8Array(20), amount: 1n };
  for (const ask of [() => sidecar.payer(), () => sidecar.attest(withdrawal, new Uint8Array(65))])
    await expect(ask()).rejects.toThrow(`The Ethereum sidecar at 127.0.0.1:${portOf()} `);
}, 90_000);

it.each([
  [[], `${prefix}.bridge-address must be an address, 0x and 40 digits, and is not given`],
  [
    [`${prefix}.bridge-address`, bridge, `${prefix}.network`, "ropsten"],
    "must be mainnet, sepolia, developer, and is ropsten",
  ],
  [[`${prefix}.bridge-address`, bridge, `${prefix}.batch-size`, "0"], "must be a whole number above 0, and is 0"],
])("the sidecar refuses the settings %j", async (args, message) => {
  await expect(runProgram(["ethereum-sidecar", ...args])).rejects.toThrow(message);
});

it("deployBridge passes the new token's address to the bridge contract, and refuses a public network", async () => {
  const { signal } = new AbortController();
  const node = await connectEthereum({ address: `http://${ethereum.host}`, requestsPerMinute: 1e6 });
  const answer = (result) => JSON.stringify({ jsonrpc: "2.0", id: 1, result });
  ethereum.instead = {
    eth_accounts: answer([bridge]),
    eth_sendTransaction: answer("0x1"),
    eth_getTransactionReceipt: answer({ status: "0x1", contractAddress: bridge }),
  };
  await deployBridge(node, [], signal);
  const sent = ethereum.requests
    .filter(({ method }) => method === "eth_sendTransaction")
    .map(({ params: [it] }) => it.data);
  expect(sent).toHaveLength(2);
  expect(sent[1]).toContain(`${"0".repeat(24)}${bridge.slice(2)}`);
  ethereum.chainId = 1;
  await expect(deployBridge(node, [], signal)).rejects.toThrow("is a public network");
});

it.each([
  ["junk", false],
  ["jnuk", true],
  ["JUNK", true],
])("the sidecar warns of a recovery phrase that ends in %s: %s", async (word, isWarned) => {
  const child = spawn(process.execPath, [ownProgram("systems/mezo/bin/mezod.js"), "ethereum-sidecar"], {
    env: { ...process.env, MEZOD_ETHEREUM_SIDECAR_SERVER_MNEMONIC: "test ".repeat(11) + word },
  });
  const [output] = await Promise.all([text(child.stderr), once(child, "exit")]);
  expect(output.includes("BIP-39")).toBe(isWarned);
  expect(output).not.toContain(word);
  // It went on to the next setting.
  expect(output).toContain("bridge-address must be");
});
