/** What anvil's users expect of the program's state. Dumps are tried with anvil itself if ANVIL names its command. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { jsonRpc } from "@coracle/base/json-rpc";
import { expect, it, onTestFinished } from "vitest";
import { testFolder } from "../chain/support.ts";
import { startChain } from "../tools/chain.ts";

const { ANVIL } = process.env;
const contract = `0x${"c0".repeat(20)}`;
/** Adds 1 to slot 0, and logs the sum. */
const counter = "0x5f54600101805f555f5fa1";

const ask = (url, method, ...params) => jsonRpc(url, { timeoutMs: 180_000 }).call(method, params);

async function count(url, fields = {}) {
  const [from] = await ask(url, "eth_accounts");
  const hash = await ask(url, "eth_sendTransaction", { from, to: contract, ...fields });
  await expect.poll(() => ask(url, "eth_getTransactionReceipt", hash), { timeout: 60_000 }).not.toBeNull();
}

/** What must be the same on both sides. */
async function seen(url) {
  const logs = await ask(url, "eth_getLogs", { fromBlock: "0x0", address: contract });
  const receipts = await Promise.all(logs.map((log) => ask(url, "eth_getTransactionReceipt", log.transactionHash)));
  return {
    head: (await ask(url, "eth_getBlockByNumber", "latest", false)).hash,
    slot: Number(await ask(url, "eth_getStorageAt", contract, "0x0", "latest")),
    logs: logs.map(({ topics, transactionHash, blockHash }) => ({ topics, transactionHash, blockHash })),
    receipts: receipts.map(({ from, gasUsed, status, type }) => ({ from, gasUsed, status, type })),
  };
}

async function startAnvil(...flags) {
  const child = spawn(ANVIL, ["--port", "0", ...flags], { stdio: ["ignore", "pipe", "inherit"] });
  const closed = once(child, "close");
  onTestFinished(() => void child.kill("SIGKILL"));
  const stop = () => child.kill("SIGTERM") && closed;
  for await (const line of createInterface(child.stdout)) {
    const [, address] = /Listening on (\S+)/.exec(line) ?? [];
    if (!address) continue;
    child.stdout.resume();
    return { url: `http://${address}`, stop };
  }
  throw new TypeError("anvil has not started");
}

it("evm_revert and anvil_reset still work after more than 1,000 blocks", async () => {
  const { url, stop } = await startChain();
  onTestFinished(stop);
  await ask(url, "anvil_setCode", contract, counter);
  await count(url);
  const snapshot = await ask(url, "evm_snapshot");
  await count(url);
  await ask(url, "anvil_mine", 1_030);
  expect(Number(await ask(url, "eth_getStorageAt", contract, "0x0", "0x1"))).toBe(1);
  expect(await ask(url, "evm_revert", snapshot)).toBe(true);
  expect(await seen(url)).toMatchObject({ slot: 1, logs: { length: 1 } });
  await ask(url, "anvil_reset");
  expect([await ask(url, "eth_blockNumber"), await ask(url, "eth_getCode", contract)]).toEqual(["0x0", "0x"]);
}, 180_000);

it("a chain continues from its state file, which is also exchanged with anvil if ANVIL is set", async () => {
  const dir = testFolder();
  const ours = () => startChain("--state", dir);
  const theirs = ANVIL ? () => startAnvil("--state", join(dir, "state.json")) : ours;
  let before: Awaited<ReturnType<typeof seen>> | undefined;
  for (const [round, start] of [ours, theirs, ours].entries()) {
    const { url, stop } = await start();
    try {
      if (before) expect(await seen(url)).toEqual(before);
      else await ask(url, "anvil_setCode", contract, counter);
      await count(url);
      await count(url, { gasPrice: "0x174876e800" });
      before = await seen(url);
      expect([before.slot, before.logs.length]).toEqual([2 * round + 2, 2 * round + 2]);
    } finally {
      await stop();
    }
  }
}, 180_000);
