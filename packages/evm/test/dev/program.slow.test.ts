/** Tests what the JSON-RPC thread of a development chain does itself, so the whole program must run. */
import { afterAll, beforeAll, expect, it } from "vitest";
import { randomAccounts, signTransaction, toHex } from "../../src/index.ts";
import { type DevelopmentChain, startChain } from "../tools/chain.ts";

let chain: DevelopmentChain;
beforeAll(async () => {
  chain = await startChain();
}, 60_000);
afterAll(() => chain?.stop());

async function ask(method: string, ...params: readonly unknown[]) {
  const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method, params });
  const headers = { "content-type": "application/json" };
  const { result, error } = await (await fetch(chain.url, { method: "POST", headers, body })).json();
  return error?.message ?? result;
}

it("the development chain sets an ERC-20 balance, whatever the token's storage layout", async () => {
  const [token, account] = [`0x${"70".repeat(20)}`, `0x${"ac".repeat(20)}`];
  // A contract that returns the value of slot keccak256(account . 0), whichever function is called.
  await ask("anvil_setCode", token, "0x60043560005260406000205460005260206000f3");
  expect(await ask("anvil_dealERC20", account, token, "0x3e8")).toBe(true);
  const balance = await ask("eth_call", { to: token, data: `0x70a08231${account.slice(2).padStart(64, "0")}` });
  expect(BigInt(balance)).toBe(1000n);
  await ask("anvil_setCode", token, "0x60006000f3");
  expect(await ask("anvil_dealERC20", account, token, "0x1")).toContain("does not keep this amount");
});

const statusOf = async (hash: string) => (await ask("eth_getTransactionReceipt", hash))?.status;

it("mines and traces the transaction of an impersonated contract", async () => {
  const safe = `0x${"5a".repeat(20)}`;
  await ask("anvil_setCode", safe, "0x00");
  await ask("anvil_setBalance", safe, "0xde0b6b3a7640000");
  await ask("anvil_impersonateAccount", safe);
  const hash = await ask("eth_sendTransaction", { from: safe, to: `0x${"b0".repeat(20)}`, value: "0x1" });
  expect(await statusOf(hash)).toBe("0x1");
  expect(await ask("debug_traceTransaction", hash)).toMatchObject({ failed: false });
});

it("mines a transaction without a chain id", async () => {
  const [{ address, privateKey }] = randomAccounts(1);
  await ask("anvil_setBalance", toHex(address), "0xde0b6b3a7640000");
  const price = { maxFeePerGas: 10n ** 10n, maxPriorityFeePerGas: 10n ** 10n };
  const fields = { type: 0, nonce: 0n, to: address, value: 0n, data: new Uint8Array(), gasLimit: 21_000n, ...price };
  const hash = await ask("eth_sendRawTransaction", toHex(signTransaction(fields, privateKey).encoded));
  expect(await statusOf(hash)).toBe("0x1");
});

it("estimates gas at the time of the next block", async () => {
  const [from] = await ask("eth_accounts");
  const to = `0x${"71".repeat(20)}`;
  // Stores 1 in the slot whose number is the block's time, which is cheap the second time in one block.
  await ask("anvil_setCode", to, "0x6001425500");
  await ask("eth_sendTransaction", { from, to, gas: "0x20000" });
  const gas = await ask("eth_estimateGas", { from, to });
  expect(await statusOf(await ask("eth_sendTransaction", { from, to, gas }))).toBe("0x1");
  expect(await statusOf(await ask("eth_sendTransaction", { from, to }))).toBe("0x1");
});
