/**
 * Walks the routes of CometBFT's RPC and mezo's own methods of JSON-RPC. Each needs a row here that says what bounds its
 * bytes and its time, and a request for as much as possible.
 */

import { afterAll, expect, it, vi } from "vitest";
import { Blocks } from "../../src/comet/blocks.ts";
import { Dispatch } from "../../src/comet/dispatch.ts";
import { BlockFeed } from "../../src/comet/feed.ts";
import { sha256 } from "../../src/comet/format/encodings.ts";
import { ROUTES } from "../../src/comet/routes.ts";
import { Searches } from "../../src/comet/searches.ts";
import { createMethods } from "../../src/node/bridge-reads.ts";
import { startChain, transfer } from "./chain.ts";

const catchUp = vi.spyOn(BlockFeed.prototype, "catchUp");
const chain = await startChain({ node: { timing: { pauseMs: 1, tickMs: 5 }, halt: { height: 30 } } });
afterAll(() => chain.stop());
const raw = transfer(0);
await chain.service.pool.add(raw);
await vi.waitUntil(() => chain.bft.status().height >= 30, { timeout: 30_000 });
// The index reads blocks too, until it has caught up with the halted chain.
await Promise.all(catchUp.mock.results.map(({ value }) => value));
catchUp.mockRestore();

const MANY = "1000000000";
const base64 = (bytes: Uint8Array) => Buffer.from(bytes).toString("base64");
const [tx, hash] = [base64(raw), sha256(raw)];

/** For each route: its parameters, and how many blocks it may decode, however many there are. */
const BLOCKS: Readonly<Record<string, readonly [object, number]>> = {
  // These grow only with the peers and the validators, or with the genesis, which comes in chunks of 16 MiB.
  ...Object.fromEntries(
    `health status net_info genesis genesis_chunked consensus_params abci_info abci_query header commit consensus_state
    dump_consensus_state num_unconfirmed_txs`
      .split(/\s+/)
      .map((name) => [name, [{}, 0]]),
  ),
  header_by_hash: [{ hash: Buffer.from(hash).toString("hex") }, 0],
  // Pages have at most 100 entries.
  validators: [{ per_page: MANY }, 0],
  unconfirmed_txs: [{ limit: MANY }, 0],
  // `rpc.max_body_bytes` bounds the transaction, and `rpc.timeout_broadcast_tx_commit` the wait.
  broadcast_tx_sync: [{ tx }, 0],
  broadcast_tx_async: [{ tx }, 0],
  broadcast_tx_commit: [{ tx }, 0],
  block: [{}, 1],
  block_by_hash: [{ hash: base64(hash) }, 1],
  block_results: [{}, 1],
  tx: [{ hash: base64(hash) }, 1],
  blockchain: [{ minHeight: "1", maxHeight: MANY }, 20],
};

/** They run one at a time, yield, and end at a deadline. */
const SEARCHES = { tx_search: { query: "tx.height>0" }, block_search: { query: "block.height>0" } };

/** Clients and their subscriptions are counted; routes.slow.test.ts tries that. */
const SUBSCRIPTIONS = ["subscribe", "unsubscribe", "unsubscribe_all"];

async function ask(method: string, params: object) {
  const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method, params });
  return (await fetch(chain.url, { method: "POST", body })).json();
}

it("every CometBFT RPC route has a resource limit", () => {
  expect([...Object.keys({ ...BLOCKS, ...SEARCHES }), ...SUBSCRIPTIONS].sort()).toEqual(Object.keys(ROUTES).sort());
});

it.each(Object.entries(BLOCKS))("%s reads a bounded number of blocks", async (name, [params, maxBlocks]) => {
  using executed = vi.spyOn(Blocks.prototype, "executed");
  const { result } = await ask(name, params);
  expect(JSON.stringify(result).length).toBeLessThan(16_000 + 2_000 * maxBlocks);
  expect(executed.mock.calls.length).toBeLessThanOrEqual(maxBlocks);
});

it.each(Object.entries(SEARCHES))("%s ends at its deadline", async (name, params) => {
  let time = 0;
  const slow = new Searches(() => (time += 500));
  const { run } = Searches.prototype;
  using _ = vi.spyOn(Searches.prototype, "run").mockImplementation((search) => run.call(slow, search));
  expect((await ask(name, params)).error.data).toBe("the search took more than 10 s: search fewer heights");
});

it("searches run one at a time, and are refused once 100 are pending", async () => {
  const searches = new Searches(() => 0);
  const steps: string[] = [];
  const search = (name: string) =>
    searches.run(async () => {
      steps.push(`${name} begins`);
      await new Promise(setImmediate);
      steps.push(`${name} ends`);
    });
  const waiting = Array.from({ length: 100 }, (_, index) => search(`${index}`));
  await expect(search("more")).rejects.toThrow("try again later");
  await Promise.all(waiting);
  expect(steps.slice(0, 3)).toEqual(["0 begins", "0 ends", "1 begins"]);
});

it("the mezo_* JSON-RPC methods have answers of a fixed size, or list only transfers that exist", async () => {
  const { methods, call } = chain.service.extension!;
  const reads = createMethods({ chain: chain.node.chain.reader });
  expect([...methods, ...Object.keys(reads)]).toEqual([
    "mezo_bridgeStatus",
    "mezo_getTransfers",
    "mezo_assetsUnlockedEvents",
    "mezo_rules",
  ]);
  expect(JSON.stringify(reads.mezo_rules([])).length).toBeLessThan(2_000);
  expect(JSON.stringify(await call("mezo_bridgeStatus", [])).length).toBeLessThan(1_000);
  expect(await call("mezo_getTransfers", ["1", "withdrawal"])).toEqual([]);
  expect(await reads.mezo_assetsUnlockedEvents(["0x1", `0x${"f".repeat(30)}`])).toEqual([]);
});

it("a request may be nested 10,000 levels deep, as in CometBFT, and no deeper", async () => {
  const answerAt = async (depth) => {
    const body = `{"id":1,"method":"health","extra":${"[".repeat(depth - 1)}${"]".repeat(depth - 1)}}`;
    return JSON.parse((await new Dispatch({} as never, 0).byBody(body)).text!);
  };
  expect(await answerAt(10_000)).toHaveProperty("result", {});
  expect(await answerAt(10_001)).toMatchObject({ error: { code: -32700 } });
});
