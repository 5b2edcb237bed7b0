import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { ownProgram } from "@coracle/testing";
import { afterAll, expect, it } from "vitest";
import { deployBridge } from "../../src/bridge/deploy.ts";
import { connectEthereum } from "../../src/bridge/ethereum-node.ts";
import { runProgram } from "../../src/cli/program.ts";
import { bridge, fakeEthereum } from "./fake-ethereum.ts";

const ethereum = await fakeEthereum();
afterAll(() => ethereum.stop());
const prefix = "--ethereum-sidecar.server";

it("the program takes its settings from flags and variables, and ends on the wrong network", async () => {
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

it.each([
  [[], `${prefix}.bridge-address must be an address, 0x and 40 digits, and is not given`],
  [
    [`${prefix}.bridge-address`, bridge, `${prefix}.network`, "ropsten"],
    "must be mainnet, sepolia, developer, and is ropsten",
  ],
  [[`${prefix}.bridge-address`, bridge, `${prefix}.batch-size`, "0"], "must be a whole number above 0, and is 0"],
])("settings %j are refused", async (args, message) => {
  await expect(runProgram(["ethereum-sidecar", ...args])).rejects.toThrow(message);
});

it("the bridge is deployed for its token, and never on a public network", async () => {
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
