/** Tests calls that the JSON-RPC thread answers itself, so the whole program must run. */
import { afterAll, beforeAll, expect, it } from "vitest";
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

it("gives an account tokens, wherever the token keeps its balances", async () => {
  const [token, account] = [`0x${"70".repeat(20)}`, `0x${"ac".repeat(20)}`];
  // A contract that returns the value of slot keccak256(account . 0), whichever function is called.
  await ask("anvil_setCode", token, "0x60043560005260406000205460005260206000f3");
  expect(await ask("anvil_dealERC20", account, token, "0x3e8")).toBe(true);
  const balance = await ask("eth_call", { to: token, data: `0x70a08231${account.slice(2).padStart(64, "0")}` });
  expect(BigInt(balance)).toBe(1000n);
  await ask("anvil_setCode", token, "0x60006000f3");
  expect(await ask("anvil_dealERC20", account, token, "0x1")).toContain("does not keep this amount");
});
