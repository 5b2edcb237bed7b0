/** Every route, in each form that CometBFT supports, and the requests that are refused. */
import { get } from "node:http";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import WebSocket from "ws";
import { ROUTES } from "../../src/comet/routes.ts";
import { startChain, transfer } from "./chain.ts";

let chain: Awaited<ReturnType<typeof startChain>>;
const wanted = transfer(0);
beforeAll(async () => {
  chain = await startChain({ server: { corsOrigins: ["https://explorer.example"], waitingEvents: 5 } });
  await chain.service.pool.add(wanted);
  await vi.waitUntil(() => chain.bft.status().height > 3, { timeout: 30_000 });
});
afterAll(() => chain.stop());

const byUrl = async (path, headers = {}) => {
  const response = await fetch(`${chain.url}/${path}`, { headers });
  return { status: response.status, headers: response.headers, body: await response.json() };
};
const post = async (body) => {
  const response = await fetch(chain.url, {
    method: "POST",
    body: typeof body === "string" ? body : JSON.stringify(body),
  });
  const text = await response.text();
  return { status: response.status, body: text === "" ? undefined : JSON.parse(text) };
};
const call = (method, params, id = 1) => post({ jsonrpc: "2.0", id, method, params });
const base64 = (data) => Buffer.from(data).toString("base64");

/** For each route: its query in a URL, its parameters in JSON-RPC, and a part of the result. */
const CASES = [
  ["health", "", {}, {}],
  ["status", "", {}, { sync_info: { catching_up: false } }],
  ["net_info", "", {}, { listening: true, n_peers: "0" }],
  ["genesis", "", {}, { genesis: { initial_height: "1", chain_id: "mezo_31611-1" } }],
  ["genesis_chunked", "?chunk=0", { chunk: 0 }, { chunk: "0", total: "1" }],
  [
    "consensus_params",
    "?height=1",
    { height: "1" },
    { block_height: "1", consensus_params: { block: { max_gas: "10000000" } } },
  ],
  ["abci_info", "", {}, { response: { data: "mezod", version: "1.2.3" } }],
  ["abci_query", '?path="/app/version"', { path: "/app/version" }, { response: { code: 0, value: base64("1.2.3") } }],
  [
    "block",
    "?height=2",
    { height: "2" },
    { block: { header: { height: "2" }, last_commit: { height: "1", round: 0 } } },
  ],
  ["block_by_hash", "?hash=0x00", { hash: "AA==" }, { block: null }],
  ["header", "?height=2", { height: "2" }, { header: { height: "2", version: { block: "0" } } }],
  ["header_by_hash", "?hash=0x00", { hash: "00" }, { header: null }],
  ["commit", "?height=1", { height: "1" }, { canonical: true, signed_header: { commit: { height: "1" } } }],
  [
    "blockchain",
    "?minHeight=1&maxHeight=2",
    { minHeight: "1", maxHeight: "2" },
    { block_metas: [{ header: { height: "2" } }, { header: { height: "1" } }] },
  ],
  [
    "block_results",
    "?height=2",
    { height: "2" },
    { height: "2", validator_updates: [], consensus_param_updates: null },
  ],
  ["validators", "?height=1&per_page=5", { height: "1", per_page: "5" }, { block_height: "1", count: "1", total: "1" }],
  ["consensus_state", "", {}, { round_state: { proposer: { index: 0 } } }],
  ["dump_consensus_state", "", {}, { peers: [] }],
  ["broadcast_tx_sync", "?tx=0x01", { tx: "AQ==" }, { code: 1, codespace: "txpool" }],
  ["broadcast_tx_async", "?tx=0x01", { tx: "AQ==" }, { code: 0 }],
  ["broadcast_tx_commit", "?tx=0x01", { tx: "AQ==" }, { check_tx: { code: 1 }, height: "0" }],
  ["unconfirmed_txs", "?limit=1", { limit: "1" }, { n_txs: "0", txs: [] }],
  ["num_unconfirmed_txs", "", {}, { total: "0", total_bytes: "0" }],
  [
    "tx_search",
    '?query="tx.height<100"&order_by="desc"',
    { query: "tx.height<100" },
    { total_count: "1", txs: [{ tx: base64(wanted) }] },
  ],
  [
    "block_search",
    '?query="block.height=2"',
    { query: "block.height=2" },
    { total_count: "1", blocks: [{ block: { header: { height: "2" } } }] },
  ],
] as const;

describe("a CometBFT RPC route", () => {
  it.each(CASES)("%s answers by URL and by JSON-RPC alike", async (name, query, params, result) => {
    const { status, body } = await byUrl(name + query);
    expect([status, body]).toEqual([200, { jsonrpc: "2.0", id: -1, result: expect.anything() }]);
    expect(body.result).toMatchObject(result);
    if (name === "health") expect(body.result).toEqual({});
    expect((await call(name, params, 7)).body).toMatchObject({ id: 7, result });
  });

  it("is listed in this file's table of cases, unless another test covers it", () => {
    const others = ["tx", "subscribe", "unsubscribe", "unsubscribe_all"];
    expect([...CASES.map(([name]) => name), ...others].sort()).toEqual(Object.keys(ROUTES).sort());
  });

  it("finds a block and a transaction by their hashes", async () => {
    const { block_id: id, block } = (await byUrl("block?height=2")).body.result;
    expect((await byUrl(`block_by_hash?hash=0x${id.hash}`)).body.result.block).toEqual(block);
    expect((await byUrl(`header_by_hash?hash=0x${id.hash}`)).body.result.header).toEqual(block.header);
    const [{ hash }] = (await byUrl('tx_search?query="tx.height>0"')).body.result.txs;
    expect((await byUrl(`tx?hash=0x${hash}`)).body.result.tx).toBe(base64(wanted));
    // This is a transaction's hash, so no block has it.
    expect((await byUrl(`block_by_hash?hash=0x${hash}`)).body.result.block).toBeNull();
  });
});

describe("a request is refused with CometBFT's code", () => {
  it.each([
    ["no JSON", "{", 500, { code: -32700 }],
    ["an unknown method", { id: 1, method: "dial_seeds" }, 200, { code: -32601 }],
    ["a method name inherited from Object.prototype", { id: 1, method: "constructor" }, 200, { code: -32601 }],
    [
      "a subscription without a socket",
      { id: 1, method: "subscribe", params: { query: "a='b'" } },
      200,
      { code: -32601 },
    ],
    ["a wrong parameter", { id: 1, method: "block", params: { height: "x" } }, 200, { code: -32602 }],
    ["too few parameters", { id: 1, method: "block", params: [] }, 200, { code: -32602 }],
    ["a height that is not there", { id: 1, method: "block", params: ["100000"] }, 200, { code: -32603 }],
    ["a page that is not there", { id: 1, method: "validators", params: { page: 2 } }, 200, { code: -32603 }],
    ["a transaction that is not there", { id: 1, method: "tx", params: { hash: "AA==" } }, 200, { code: -32603 }],
    ["a proof", { id: 1, method: "tx", params: { hash: "AA==", prove: true } }, 200, { code: -32603 }],
    ["a batch of four", [1, 2, 3, 4].map((id) => ({ id, method: "health" })), 200, { code: -32600 }],
  ])("%s", async (_, body, status, error) => {
    const answer = await post(body);
    expect([answer.status, answer.body]).toMatchObject([status, { error }]);
  });

  it("by URL, with HTTP status 404 or 500", async () => {
    expect(await byUrl("nothing")).toMatchObject({ status: 404, body: { error: { code: -32601 } } });
    expect(await byUrl("block?height=x")).toMatchObject({ status: 500, body: { error: { code: -32602 } } });
    expect(await byUrl("tx?prove=constructor")).toMatchObject({ status: 500, body: { error: { code: -32602 } } });
  });

  it("a body that is too long", async () => {
    const response = await fetch(chain.url, { method: "POST", body: "x".repeat(20_000) });
    expect([response.status, await response.text()]).toEqual([413, "a request may have 10000 bytes"]);
  });
});

it("CometBFT's RPC answers batches in order, and notifications with nothing", async () => {
  const batch = [{ id: "a", method: "health" }, { method: "health" }, { id: 2, method: "none" }];
  expect((await post(batch)).body).toMatchObject([
    { id: "a", result: {} },
    { id: 2, error: { code: -32601 } },
  ]);
  expect(await post({ method: "health" })).toEqual({ status: 200, body: undefined });
});

describe("web pages", () => {
  it("may call the RPC only if their origin is listed", async () => {
    const headers = { origin: "https://explorer.example" };
    expect((await byUrl("health", headers)).headers.get("access-control-allow-origin")).toBe(headers.origin);
    const stranger = await fetch(`${chain.url}/health`, { headers: { origin: "https://other.example" } });
    expect(stranger.status).toBe(403);
  });

  it("can't reach the RPC by DNS rebinding", async () => {
    const { port } = chain.rpc;
    const status = await new Promise((resolve) => {
      get({ port, host: "127.0.0.1", path: "/health", headers: { host: "rebound.example" } }, (response) => {
        response.resume();
        resolve(response.statusCode);
      });
    });
    expect(status).toBe(421);
  });
});

describe("over WebSocket", () => {
  async function connect() {
    const socket = new WebSocket(`${chain.url.replace("http", "ws")}/websocket`);
    const messages = [];
    socket.on("message", (text) => messages.push(JSON.parse(String(text))));
    await new Promise((resolve) => socket.once("open", resolve));
    const ask = async (method, params = {}, id = messages.length + 100) => {
      socket.send(JSON.stringify({ jsonrpc: "2.0", id, method, params }));
      await vi.waitUntil(() => messages.some((message) => message.id === id), { timeout: 30_000 });
      return messages.find((message) => message.id === id);
    };
    return { socket, messages, ask };
  }
  const closed = (socket) => {
    const end = new Promise((resolve) => socket.once("close", resolve));
    socket.close();
    return end;
  };

  it("a subscription delivers events in order, and can be cancelled only once", async () => {
    const { socket, messages, ask } = await connect();
    const query = "tm.event='NewBlockHeader'";
    expect(await ask("subscribe", { query }, 1)).toEqual({ jsonrpc: "2.0", id: 1, result: {} });
    const events = () => messages.filter(({ id, result }) => id === 1 && result.query === query);
    await expect.poll(() => events().length).toBeGreaterThan(1);
    const [first, second] = events().map(({ result }) => result.data.value.header);
    expect(Number(second.height)).toBe(Number(first.height) + 1);
    expect(events()[0].result).toMatchObject({
      data: { type: "tendermint/event/NewBlockHeader" },
      events: { "tm.event": ["NewBlockHeader"] },
    });
    expect((await ask("unsubscribe", { query })).result).toEqual({});
    expect((await ask("unsubscribe", { query })).error).toMatchObject({ data: "subscription not found" });
    expect((await ask("status")).result.node_info.moniker).toBe("alone");
    await closed(socket);
  });

  it.each(["unsubscribe", "unsubscribe_all"])("no event follows %s", async (method) => {
    const { socket, messages, ask } = await connect();
    const query = "tm.event='NewBlockHeader'";
    const countOf = (subscription) => messages.filter(({ id, result }) => id === subscription && result.query).length;
    await ask("subscribe", { query }, 1);
    await expect.poll(() => countOf(1)).toBeGreaterThan(0);
    expect((await ask(method, method === "unsubscribe" ? { query } : {})).result).toEqual({});
    const count = countOf(1);
    // Another subscription shows that blocks have come since.
    await ask("subscribe", { query: "tm.event='NewBlock'" }, 2);
    await expect.poll(() => countOf(2)).toBeGreaterThan(1);
    expect(countOf(1)).toBe(count);
    await closed(socket);
  });

  it("the numbers of clients and subscriptions are limited", async () => {
    const one = await connect();
    const queries = ["tx.height=1", "tx.height=2", "tx.height=3"];
    const answers = [];
    for (const query of queries) answers.push((await one.ask("subscribe", { query })).error?.data);
    expect(answers).toEqual([undefined, undefined, "max_subscriptions_per_client 2 reached"]);
    expect((await one.ask("subscribe", { query: "tm.event='Vote'" })).error.data).toContain("max_subscriptions");
    await one.ask("unsubscribe_all");
    expect((await one.ask("subscribe", { query: "tm.event='Vote'" })).error.data).toContain("no events Vote here");
    const others = await Promise.all([connect(), connect(), connect(), connect()]);
    const counted = await Promise.all(others.map(({ ask }) => ask("subscribe", { query: "tx.height=1" })));
    expect(counted.filter(({ error }) => error?.data === "max_subscription_clients 3 reached")).toHaveLength(1);
    await Promise.all([one, ...others].map(({ socket }) => closed(socket)));
    // A client that leaves makes room for another.
    const next = await connect();
    expect((await next.ask("subscribe", { query: "tx.height=1" })).result).toEqual({});
    await closed(next.socket);
  });
});
