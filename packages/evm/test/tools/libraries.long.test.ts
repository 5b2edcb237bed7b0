/**
 * Tests viem, ethers and web3.js: they deploy, use and watch a contract, and their subscriptions must continue after
 * the node restarts.
 */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { freePort, libraries } from "@coracle/testing";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { testFolder } from "../chain/support.ts";
import { type DevelopmentChain, solc, startChain } from "./chain.ts";
import { type Feed, feeds } from "./feeds.ts";

const load = libraries("viem", "ethers", "web3", "ws");

/** The compiler's output for the contract. */
function compile(): { readonly abi: never[]; readonly bytecode: `0x${string}` } {
  const content = readFileSync(new URL("project/contracts/Counter.sol", import.meta.url), "utf8");
  const input = {
    language: "Solidity",
    sources: { "Counter.sol": { content } },
    settings: { evmVersion: "shanghai", outputSelection: { "*": { "*": ["abi", "evm.bytecode.object"] } } },
  };
  const output = JSON.parse(String(execFileSync(solc, { input: JSON.stringify(input) })));
  const { abi, evm } = output.contracts["Counter.sol"].Counter;
  return { abi, bytecode: `0x${evm.bytecode.object}` };
}

describe.runIf(load)("on the development chain", () => {
  const { abi, bytecode } = load ? compile() : { abi: [], bytecode: "0x" as const };
  let chain: DevelopmentChain;
  let key = "";
  beforeAll(async () => {
    chain = await startChain();
    key = chain.accounts[0]!.privateKey;
  });
  afterAll(() => chain?.stop());

  it("viem deploys, writes, watches events, and reads errors", async () => {
    const { createPublicClient, createWalletClient, http, webSocket } = load!("viem");
    const { privateKeyToAccount } = load!("viem/accounts");
    const account = privateKeyToAccount(key);
    const { foundry } = load!("viem/chains");
    const reader = createPublicClient({ chain: foundry, transport: http(chain.url), pollingInterval: 50 });
    const listener = createPublicClient({ chain: foundry, transport: webSocket(chain.webSocketUrl) });
    const writer = createWalletClient({ chain: foundry, account, transport: http(chain.url) });
    const hash = await writer.deployContract({ abi, bytecode, args: [7n] });
    const { contractAddress: address } = await reader.waitForTransactionReceipt({ hash });
    const seen: bigint[] = [];
    const unwatch = listener.watchContractEvent({
      address,
      abi,
      onLogs: (logs) => seen.push(...logs.map(({ args }) => args.value)),
    });
    await expect
      .poll(async () => {
        const { request } = await reader.simulateContract({ account, address, abi, functionName: "raise", args: [1n] });
        await reader.waitForTransactionReceipt({ hash: await writer.writeContract(request) });
        return seen.length;
      })
      .toBeGreaterThan(0);
    unwatch();
    const refused = reader.simulateContract({ account, address, abi, functionName: "raise", args: [500n] });
    await expect(refused).rejects.toThrow(/TooMuch.*\(500, 100\)/s);
    (await listener.transport.getRpcClient()).close();
  }, 60_000);

  it("ethers deploys, sends several at once, and finds events and reasons", async () => {
    const { ContractFactory, JsonRpcProvider, NonceManager, Wallet } = load!("ethers");
    const provider = new JsonRpcProvider(chain.url, undefined, { pollingInterval: 50 });
    const counter = await new ContractFactory(abi, bytecode, new NonceManager(new Wallet(key, provider))).deploy(7);
    await counter.waitForDeployment();
    const sent = await Promise.all([1, 2, 3].map((amount) => counter.raise(amount)));
    await Promise.all(sent.map((transaction) => transaction.wait()));
    expect(await counter.value()).toBe(13n);
    expect(await counter.queryFilter("Raised")).toHaveLength(3);
    await expect(counter.fail("because")).rejects.toMatchObject({ code: "CALL_EXCEPTION", reason: "because" });
    provider.destroy();
  }, 60_000);

  it("web3.js deploys, sends, and reads events", async () => {
    const { Web3 } = load!("web3");
    const web3 = new Web3(chain.url);
    const [{ address: from }] = web3.eth.accounts.wallet.add(key);
    const counter = await new web3.eth.Contract(abi).deploy({ data: bytecode, arguments: [7] }).send({ from });
    const { events } = await counter.methods.raise(5).send({ from });
    expect(events.Raised.returnValues.value).toBe(12n);
    expect(await counter.getPastEvents("Raised", { fromBlock: 0 })).toHaveLength(1);
  }, 60_000);
});

it.runIf(load)(
  "client libraries' block subscriptions resume after the node has restarted",
  async () => {
    const blocks = Object.fromEntries(Object.keys(feeds).map((name) => [name, 0]));
    const port = String(await freePort());
    const mining = ["--data-dir", join(testFolder(), "chain"), "--block-time", "1", "--http-port", port];
    let chain = await startChain(...mining);
    const open = Object.entries(feeds).map(([name, start]): Feed => {
      const onBlock = () => {
        blocks[name]!++;
      };
      return start(load!, chain.webSocketUrl, onBlock);
    });
    // viem logs each attempt to reconnect.
    const silence = vi.spyOn(console, "error").mockImplementation(() => {});
    const min = () => Math.min(...Object.values(blocks));
    try {
      await expect.poll(min).toBeGreaterThan(0);
      await chain.stop();
      for (const name of Object.keys(blocks)) blocks[name] = 0;
      chain = await startChain(...mining);
      await expect.poll(min).toBeGreaterThan(1);
    } finally {
      for (const feed of open) feed.stop();
      silence.mockRestore();
      await chain.stop();
    }
  },
  60_000,
);
