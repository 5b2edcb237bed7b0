/** Long queries on their own thread, through a real port. */
import { afterAll, expect, it } from "vitest";
import { toHex } from "../../src/bytes/hex.ts";
import { backendSource } from "../../src/chain/thread.ts";
import { serveRpc } from "../../src/rpc/thread.ts";
import { accounts, genesis, transfer } from "../chain/support.ts";
import { ECHO, heavyChain } from "./heavy.ts";

const { dir, chain, node, close } = await heavyChain();
const machine = new URL("./fixtures/greedy.mjs", import.meta.url).href;
const source = backendSource(node.service, { dir, config: genesis.config, machine });
const exits: unknown[] = [];
const server = await serveRpc({
  // A thread can't import TypeScript.
  backend: { ...source, module: source.module.replace("/src/", "/dist/").replace(/\.ts$/, ".js") },
  http: { port: 0 },
  ws: { port: 0, api: ["eth", "rpc"] },
  limits: { maxAnswerBytes: 16 << 20, evmTimeoutMs: 100_000 },
  onExit: (error) => exits.push(error),
});
afterAll(() => server.stop().then(close));

async function ask(method: string, params: readonly unknown[] = [], { port } = server.http!) {
  const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method, params });
  const headers = { "content-type": "application/json" };
  const { result, error } = await (await fetch(`http://127.0.0.1:${port}`, { method: "POST", headers, body })).json();
  return error ?? result;
}

const trace = (gas: string) =>
  ask("debug_traceCall", [{ data: ECHO, gas }, "latest", { tracer: "callTracer", timeout: "100s" }]);
/** Code that calls BLAKE2F for two million rounds, which makes any query a long one. */
const LONG = "63001e848060e01b5f525f5f60d55f60095afa50";

it("a trace too large for the RPC thread is still answered, and one above the limit is refused", async () => {
  const { calls } = await trace("0x15000");
  expect(calls.length * 2 * 65_536).toBeGreaterThan(4 << 20);
  expect(calls.at(-1).input).toHaveLength(2 + 2 * 65_536);
  expect(await trace("0x1000000")).toEqual({ code: -32003, message: expect.stringContaining("16777216 bytes") });
}, 120_000);

it("a long query sees the newest block, and reverts like a short one", async () => {
  const height = () => ask("eth_call", [{ data: `0x${LONG}435f5260205ff3` }]);
  expect(BigInt(await height())).toBe(chain.head.number);
  await ask("eth_sendRawTransaction", [toHex(transfer(accounts[0]!, 25).encoded)]);
  node.mine({ timestamp: chain.head.timestamp + 1n });
  expect(BigInt(await height())).toBe(chain.head.number);
  const reverted = { code: 3, message: "execution reverted", data: "0x00" };
  expect(await ask("eth_call", [{ data: `0x${LONG}60015ffd` }])).toEqual(reverted);
  expect(await ask("eth_call", [{ data: "0x60015ffd" }])).toEqual(reverted);
}, 120_000);

it("a query that exhausts its thread's memory fails without affecting others", async () => {
  const filter = await ask("eth_newBlockFilter");
  const greedy = ask("eth_call", [{ data: `0x${LONG}5f5f5f5f60ff5afa` }]);
  expect(await greedy).toEqual({ code: -32603, message: expect.stringContaining("memory limit") });
  expect(await ask("eth_call", [{ data: `0x${LONG}` }])).toBe("0x");
  expect(await ask("eth_getFilterChanges", [filter])).toEqual([]);
  expect(exits).toEqual([]);
}, 120_000);

it("each port has its own namespaces", async () => {
  expect(await ask("rpc_modules", [], server.ws)).toEqual({ eth: "1.0", rpc: "1.0" });
  expect(await ask("debug_getRawHeader", ["latest"], server.ws)).toMatchObject({ code: -32601 });
  expect(await ask("debug_getRawHeader", ["latest"])).toMatch(/^0x/);
});
