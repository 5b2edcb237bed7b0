import { describe, expect, it } from "vitest";
import { toHex } from "../../src/bytes/hex.ts";
import { Filters } from "../../src/rpc/events/filters.ts";
import { HashLog } from "../../src/rpc/events/hash-log.ts";
import { logQuery } from "../../src/rpc/events/log-filter.ts";
import { searchLogs } from "../../src/rpc/events/search.ts";
import { subscriptionSources } from "../../src/rpc/events/sources.ts";
import { Subscriptions } from "../../src/rpc/events/subscriptions.ts";
import { resolveLimits } from "../../src/rpc/limits.ts";
import { FakeChain, log } from "./chain.ts";

const word = (value) => `0x${value.toString(16).padStart(64, "0")}`;
const contract = (value) => `0x${value.toString(16).padStart(40, "0")}`;
const limits = resolveLimits({ filterCap: 3, logsCap: 4, blockRangeCap: 10 });

function start(chain = new FakeChain()) {
  let time = 0;
  const filters = new Filters({ chain, subscribe: chain.subscribe, limits, now: () => time } as never);
  return { chain, filters, pass: (ms) => (time += ms) };
}

describe("filters", () => {
  it("return the changes since the last poll", () => {
    const { chain, filters } = start();
    const id = filters.add({ type: "blocks" });
    const hashes = [chain.extend(), chain.extend()].map(toHex);
    expect(filters.changes(id)).toEqual(hashes);
    expect(filters.changes(id)).toEqual([]);
  });

  it("report the logs of reorged blocks as removed, before the new ones", () => {
    const { chain, filters } = start();
    const id = filters.add({ type: "logs", query: logQuery.read({ address: contract(1) }) });
    chain.extend([log(1, 5), log(2, 5)]);
    expect(filters.changes(id)).toMatchObject([{ address: contract(1), removed: false, logIndex: "0x0" }]);
    chain.extend([log(1, 6)], 1);
    expect(filters.changes(id)).toMatchObject([
      { topics: [word(5)], removed: true, blockNumber: "0x1" },
      { topics: [word(6)], removed: false, blockNumber: "0x1" },
    ]);
  });

  it.each([
    [{ fromBlock: "0x2", toBlock: "0x3" }, ["0x2", "0x3"]],
    [{ fromBlock: "0x3", toBlock: "latest" }, ["0x3", "0x4"]],
    [{ fromBlock: "earliest", toBlock: "0x1" }, ["0x1"]],
  ])("return only the logs of their range: %j", (range, numbers) => {
    const { chain, filters } = start();
    const id = filters.add({ type: "logs", query: logQuery.read(range) });
    for (let i = 0; i < 4; i++) chain.extend([log(i)]);
    expect(filters.changes(id)).toMatchObject(numbers.map((blockNumber) => ({ blockNumber })));
  });

  it("split a large result across polls without losing logs", () => {
    const { chain, filters } = start();
    const id = filters.add({ type: "logs", query: logQuery.read({}) });
    for (let i = 0; i < 5; i++) chain.extend([log(i), log(i)]);
    const parts = [filters.changes(id), filters.changes(id), filters.changes(id), filters.changes(id)];
    expect(parts.map(({ length }) => length)).toEqual([4, 4, 2, 0]);
  });

  it("expire after five minutes without a poll, which frees room for new ones", () => {
    const { filters, pass } = start();
    const [first] = [1, 2, 3].map(() => filters.add({ type: "pending" }));
    expect(() => filters.add({ type: "pending" })).toThrow("max limit of 3 reached");
    pass(200_000);
    filters.changes(first);
    pass(200_000);
    filters.add({ type: "pending" });
    expect(filters.changes(first)).toEqual([]);
    expect(filters.remove(first)).toBe(true);
    expect(() => filters.changes(first)).toThrow("filter not found");
  });
});

describe("events that nobody polls", () => {
  const hashes = Array.from({ length: 10 }, (_, i) => new Uint8Array(32).fill(i));

  it("are dropped, and a client that polls too late gets an error", () => {
    const news = new HashLog(20);
    const early = news.end;
    news.add(hashes);
    const late = news.end;
    news.add(hashes);
    expect(news.since(early)).toHaveLength(20);
    news.add(hashes.slice(0, 1));
    expect(news.since(early)).toBeUndefined();
    expect(news.since(late)).toHaveLength(11);
  });

  it("expire the filters that missed them, and no others", () => {
    const { chain, filters, pass } = start();
    const silent = filters.add({ type: "pending" });
    const blocks = filters.add({ type: "blocks" });
    chain.announce(Array.from({ length: 100_001 }, () => hashes[0]));
    const next = filters.add({ type: "pending" });
    chain.announce(hashes);
    pass(1);
    expect(() => filters.changes(silent)).toThrow("filter not found");
    expect(filters.changes(blocks)).toEqual([]);
    expect(filters.changes(next)).toHaveLength(10);
  });
});

describe("searching logs", () => {
  const chain = new FakeChain();
  for (const logs of [[log(1, 1)], [log(2, 1, 2), log(1, 2)], [], [log(1, 3)]]) chain.extend(logs);
  const search = (query) => searchLogs(chain as never, logQuery.read(query), limits);
  const all = { fromBlock: "earliest", toBlock: "latest" };

  it("finds by address and by topic position", async () => {
    expect((await search({ ...all, address: contract(1) })).length).toBe(3);
    expect((await search({ ...all, topics: [word(1)] })).length).toBe(2);
    expect((await search({ ...all, topics: [[word(1), word(3)]] })).length).toBe(3);
    expect(await search({ ...all, topics: [null, word(2)] })).toMatchObject([{ blockNumber: "0x2", logIndex: "0x0" }]);
    expect(await search({})).toMatchObject([{ topics: [word(3)] }]);
  });

  it("refuses ranges that are invalid, or are too long", async () => {
    await expect(search({ fromBlock: "0x2", toBlock: "0x1" })).rejects.toThrow("invalid block range params");
    await expect(search({ fromBlock: "0x2", toBlock: "0x9" })).rejects.toThrow("extends beyond current head block");
    await expect(search({ blockHash: word(1) })).rejects.toThrow("unknown block");
    await expect(search(all)).resolves.toHaveLength(4);
    chain.extend([log(9)]);
    await expect(search(all)).rejects.toThrow("query returned more than 4 results");
    for (let i = 0; i < 8; i++) chain.extend();
    await expect(search(all)).rejects.toThrow("maximum [from, to] blocks distance: 10");
  });
});

describe("a log search that yields to the event loop", () => {
  it("restarts after a reorg, rather than mix two branches", async () => {
    const chain = new FakeChain();
    chain.extend([log(1)]);
    for (let i = 0; i < 500; i++) chain.extend();
    const wide = resolveLimits();
    const found = searchLogs(chain as never, logQuery.read({ fromBlock: "0x0", toBlock: "latest" }), wide);
    // By this turn of the event loop, the search has looked at the first 500 blocks.
    await new Promise((resolve) => setImmediate(resolve));
    chain.extend([log(2)], 501);
    expect(await found).toMatchObject([{ address: contract(2) }]);
  });
});

describe("subscriptions", () => {
  function connect() {
    const sent: { params: { subscription: string; result: never } }[] = [];
    const closing: (() => void)[] = [];
    const dismissed: boolean[] = [];
    const client = {
      send: (text) => {
        sent.push(JSON.parse(text));
        return true;
      },
      onClose: (listener) => closing.push(listener),
      dismiss: () => {
        dismissed.push(true);
      },
    };
    const leave = () => {
      for (const listener of closing.splice(0)) listener();
    };
    return { client, sent, dismissed, leave };
  }

  it("send heads and logs in order, through a reorganisation, and end with their client", async () => {
    const chain = new FakeChain();
    const backend = { chain, subscribe: chain.subscribe } as never;
    const subscriptions = new Subscriptions(backend, { subscriptionCap: 2 });
    const { client, sent, leave } = connect();
    const heads = subscriptions.add(client as never, subscriptionSources.newHeads(chain as never));
    subscriptions.add(client as never, subscriptionSources.logs(chain as never, logQuery.read({})));
    expect(() => subscriptions.add(client as never, subscriptionSources.newHeads(chain as never))).toThrow(
      "too many subscriptions",
    );
    chain.extend([log(1)]);
    chain.extend([log(2)], 1);
    await expect.poll(() => sent.length).toBe(5);
    const of = (isHead) => sent.filter(({ params }) => (params.subscription === heads) === isHead);
    expect(of(true).map(({ params }) => params.result)).toMatchObject([{ number: "0x1" }, { number: "0x1" }]);
    expect(of(false).map(({ params }) => params.result)).toMatchObject([
      { address: contract(1), removed: false },
      { address: contract(1), removed: true },
      { address: contract(2), removed: false },
    ]);
    expect(subscriptions.remove(client as never, heads)).toBe(true);
    expect(chain.listeners).toBe(1);
    leave();
    expect(chain.listeners).toBe(0);
  });

  it("send each client only the logs of its own range", async () => {
    const chain = new FakeChain();
    const subscriptions = new Subscriptions({ subscribe: chain.subscribe } as never, { subscriptionCap: 1 });
    const received = [{ fromBlock: "0x2", toBlock: "0x2" }, { fromBlock: "0x2" }, {}].map((range) => {
      const { client, sent } = connect();
      subscriptions.add(client as never, subscriptionSources.logs(chain as never, logQuery.read(range)));
      return sent;
    });
    for (let i = 0; i < 3; i++) chain.extend([log(i)]);
    await expect.poll(() => received[2]!.length).toBe(3);
    expect(received.map(({ length }) => length)).toEqual([1, 2, 3]);
  });

  it("end the connection when an event can't be read, since nobody would notice the gap", async () => {
    const chain = new FakeChain();
    const subscriptions = new Subscriptions({ subscribe: chain.subscribe } as never, { subscriptionCap: 1 });
    const { client, dismissed } = connect();
    const read = async () => {
      throw new TypeError("the store is closed");
    };
    subscriptions.add(client as never, { key: "broken", read });
    chain.extend();
    await expect.poll(() => dismissed).toEqual([true]);
  });

  it("end the connection when the node has fallen behind, so that the client uses another node", () => {
    const chain = new FakeChain();
    const subscriptions = new Subscriptions({ subscribe: chain.subscribe } as never, { subscriptionCap: 1 });
    const { client, dismissed } = connect();
    subscriptions.add(client as never, subscriptionSources.newHeads(chain as never));
    chain.tell({ type: "behind", reason: "others are 9 blocks ahead" });
    expect(dismissed).toEqual([true]);
  });

  it("with the same parameters share their work", async () => {
    const chain = new FakeChain();
    const subscriptions = new Subscriptions({ subscribe: chain.subscribe } as never, { subscriptionCap: 2 });
    const clients = [connect(), connect(), connect()];
    const [first] = clients.map(({ client }) =>
      subscriptions.add(client as never, subscriptionSources.newHeads(chain as never)),
    );
    expect(chain.listeners).toBe(1);
    chain.extend();
    const { client: late, sent } = connect();
    subscriptions.add(late as never, subscriptionSources.newHeads(chain as never));
    await expect.poll(() => clients.map((other) => other.sent.length)).toEqual([1, 1, 1]);
    expect(clients[0]!.sent[0]!.params.subscription).toBe(first);
    // The block was made before this client subscribed.
    expect(sent).toEqual([]);
  });

  it("end, and disconnect their clients, if events come faster than they can be read", () => {
    const chain = new FakeChain();
    const subscriptions = new Subscriptions({ subscribe: chain.subscribe } as never, { subscriptionCap: 2 });
    const { client, dismissed } = connect();
    subscriptions.add(client as never, { key: "stuck", read: () => new Promise(() => {}) });
    for (let i = 0; i < 1_000; i++) chain.announce([]);
    expect(dismissed).toEqual([]);
    chain.announce([]);
    expect(dismissed).toEqual([true]);
  });
});
