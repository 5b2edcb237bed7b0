import { silentLogger } from "@coracle/pod";
import { afterAll, afterEach, beforeEach, describe, expect, it } from "vitest";
import { depositsOf } from "../../src/bridge/deposits.ts";
import { connectEthereum } from "../../src/bridge/ethereum-node.ts";
import { LockFollower } from "../../src/bridge/lock-follower.ts";
import { MezoError } from "../../src/errors.ts";
import { bridge, fakeEthereum } from "./fake-ethereum.ts";

const { signal } = new AbortController();
let ethereum = await fakeEthereum();
let node = { close() {} };
const follow = async (options = {}, scheme = "http") => {
  node = await connectEthereum({ address: `${scheme}://${ethereum.host}/v3/secret`, requestsPerMinute: 1e6 });
  return new LockFollower({ node, bridge, network: "developer", batchSize: 10, logger: silentLogger, ...options });
};
const numbers = ({ events }) => events.range(undefined, undefined, 1000).map(({ sequence }) => Number(sequence));
/** Steps may fail on the way. */
async function steps(follower, count) {
  for (let step = 0; step < count; step++) await follower.step(signal).catch(() => undefined);
}

beforeEach(async () => {
  await ethereum.stop();
  ethereum = await fakeEthereum();
  for (let sequence = 1; sequence <= 5; sequence++) ethereum.lock(sequence, sequence * 20);
});
afterEach(async () => {
  node.close();
});
afterAll(() => ethereum.stop());

describe("the sidecar's reader of Ethereum deposits", () => {
  it.each(["http", "ws"])("reads finalized blocks only, over %s", async (scheme) => {
    ethereum.finalized = 79;
    const follower = await follow({}, scheme);
    await follower.step(signal);
    expect(numbers(follower)).toEqual([1, 2, 3]);
    ethereum.finalized = 80;
    await follower.step(signal);
    expect(numbers(follower)).toEqual([1, 2, 3, 4]);
    expect(follower.finalizedBlock).toBe(80);
    expect(follower.failure).toBeUndefined();
  });

  it("waits while no block is finalized", async () => {
    ethereum.finalized = null;
    const follower = await follow();
    await follower.step(signal);
    expect(follower.failure).toBe("Ethereum has no finalized block yet");
  });

  it("splits log queries that the node refuses as too large, and looks back 220,000 blocks", async () => {
    ethereum.finalized = 300_050;
    ethereum.mostBlocks = 100_000;
    const follower = await follow({ batchSize: 100_000 });
    await follower.step(signal);
    expect(numbers(follower)).toEqual([3, 4, 5]);
    expect(follower.failure).toBeUndefined();
  });

  it.each([
    ["ten blocks", { mostBlocks: 10 }],
    ["one block", { mostBlocks: 1 }],
    ["two logs", { maxLogs: 2 }],
    ["two logs, without saying so", { maxLogs: 2, cutsLogs: true }],
  ])("reads from a node that answers for at most %s", async (_, limits) => {
    Object.assign(ethereum, limits);
    const follower = await follow({ batchSize: 1000 });
    await steps(follower, 8);
    for (let sequence = 6; sequence <= 10; sequence++) ethereum.lock(sequence, 100 + sequence);
    ethereum.finalized = 120;
    await steps(follower, 8);
    expect(numbers(follower)).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
    expect(follower.failure).toBeUndefined();
  });

  it("asks for fewer blocks after a request that took too long", async () => {
    const { request } = await connectEthereum({ address: `http://${ethereum.host}`, requestsPerMinute: 1e6 });
    const slow = async (method, params, signal) => {
      if (method !== "eth_getLogs" || params[0].toBlock - params[0].fromBlock < 30)
        return request(method, params, signal);
      throw new MezoError("unreachable", "no answer within 30 s");
    };
    const follower = await follow({ node: { request: slow }, batchSize: 1000 });
    await steps(follower, 3);
    expect(numbers(follower)).toEqual([1, 2, 3, 4, 5]);
  });

  it("reads further back when a validator needs an older deposit", async () => {
    ethereum.finalized = 300_050;
    ethereum.mostBlocks = 100_000;
    const follower = await follow({ batchSize: 100_000 });
    await follower.step(signal);
    expect(follower.notReady(3n)).toBeUndefined();
    expect(follower.notReady(1n)).toBe("the locks before number 3 are still being read");
    ethereum.hidden.add(2);
    await follower.step(signal);
    expect(follower.notReady(1n)).toContain("left out lock 2");
    expect([numbers(follower), follower.failure, follower.notReady(3n)]).toEqual([[3, 4, 5], undefined, undefined]);
    ethereum.hidden.clear();
    await follower.step(signal);
    expect(numbers(follower)).toEqual([1, 2, 3, 4, 5]);
    expect(follower.notReady(1n)).toBeUndefined();
  });

  it("stops searching for an old deposit that nobody asks for any more", async () => {
    Object.assign(ethereum, { hidden: new Set([5]) });
    const follower = await follow();
    await follower.step(signal);
    expect(follower.notReady(5n)).toBeDefined();
    await steps(follower, 10);
    ethereum.requests = [];
    await follower.step(signal);
    expect(ethereum.requests.map(({ method }) => method)).not.toContain("eth_getLogs");
  });

  it.each(["http", "ws"])("does not shrink its block range on rate limit errors, over %s", async (scheme) => {
    ethereum.finalized = 20;
    const follower = await follow({}, scheme);
    await follower.step(signal);
    Object.assign(ethereum, { finalized: 100, rateLimited: 3 });
    await expect(follower.step(signal)).rejects.toThrow("refuses so many requests");
    await steps(follower, 3);
    const ranges = ethereum.requests.filter(({ method }) => method === "eth_getLogs").slice(-4);
    expect(ranges.map(({ params: [{ fromBlock, toBlock }] }) => toBlock - fromBlock)).toEqual([80, 80, 80, 80]);
    expect(numbers(follower)).toHaveLength(5);
  });

  it("reads new deposits first during a long search for older ones", async () => {
    ethereum.finalized = 1500;
    ethereum.mostBlocks = 10;
    const follower = await follow();
    await follower.step(signal);
    follower.notReady(1n);
    ethereum.lock(6, ++ethereum.finalized);
    await follower.step(signal);
    expect(numbers(follower)).toEqual([6]);
    await steps(follower, 3);
    expect(numbers(follower)).toEqual([1, 2, 3, 4, 5, 6]);
  });

  it("finds an old deposit that is also the contract's last, and does not search for one that does not exist", async () => {
    ethereum.finalized = 400_200;
    ethereum.mostBlocks = 100_000;
    const follower = await follow({ batchSize: 100_000 });
    const asked = () => ethereum.requests.filter(({ method }) => method === "eth_getLogs").length;
    await follower.step(signal);
    const before = asked();
    expect(follower.notReady(6n)).toBeUndefined();
    await follower.step(signal);
    expect([asked(), numbers(follower)]).toEqual([before, []]);
    follower.notReady(5n);
    await follower.step(signal);
    expect(numbers(follower)).toContain(5);
  });

  it.each([2, 5])("reports that the logs omit deposit %i, and continues once they are complete", async (hidden) => {
    const follower = await follow();
    ethereum.finalized = 20;
    await follower.step(signal);
    ethereum.hidden.add(hidden);
    ethereum.finalized = 1000;
    await expect(follower.step(signal)).rejects.toThrow(`left out lock ${hidden}`);
    expect(follower.failure).toContain("lags behind");
    expect(numbers(follower)).toEqual([1]);
    ethereum.hidden.clear();
    await steps(follower, 2);
    expect(numbers(follower)).toEqual([1, 2, 3, 4, 5]);
  });

  it("finds a deposit that the node omitted at first, without scanning the whole chain", async () => {
    ethereum.logs = [{ sequence: 1, block: 20_000_000, amount: 1 }];
    Object.assign(ethereum, { finalized: 20_000_000, mostBlocks: 100, hidden: new Set([1]) });
    const follower = await follow({ batchSize: 100 });
    await follower.step(signal);
    expect(follower.notReady(1n)).toContain("still being read");
    ethereum.hidden.clear();
    await steps(follower, 4);
    expect(numbers(follower)).toEqual([1]);
  });

  it("finds deposits by number and by hash, and stays healthy when asked for a pruned one", async () => {
    ethereum.finalized = 90;
    ethereum.hidden.add(1);
    const follower = await follow();
    const { find } = depositsOf(follower);
    await follower.step(signal);
    const hash = `0x${(40).toString(16).padStart(64, "0")}`;
    expect(await find(hash)).toMatchObject([{ id: "2", transaction: hash, isFinal: true }]);
    expect([await find("5"), await find("6")]).toMatchObject([[{ id: "5", isFinal: false }], []]);
    await steps(follower, 12);
    await expect(find("1")).rejects.toThrow("lock 1 is being searched for");
    await follower.step(signal);
    expect(follower.failure).toBeUndefined();
    ethereum.hidden.clear();
    await find("1").catch(() => follower.step(signal));
    expect(await find("1")).toMatchObject([{ id: "1", amount: "1" }]);
  });

  it("reports a node that has stopped following Ethereum", async () => {
    ethereum.chainId = 1;
    let now = (ethereum.time + 900) * 1000;
    const follower = await follow({ network: "mainnet", now: () => now });
    await follower.step(signal);
    expect(follower.failure).toBeUndefined();
    now += 3_600_000;
    await follower.step(signal);
    expect(follower.failure).toContain("newest final block, 100, is of 2023-11-14T22:13:20.000Z");
  });

  it.each([
    [{ chainId: 1 }, "its chain id is 1, not 31337"],
    [{ genesisHash: `0x${"1".repeat(64)}` }, "its genesis block is 0x111"],
  ])("reads nothing while its Ethereum node serves another chain, with %j", async (other, message) => {
    const follower = await follow();
    await follower.step(signal);
    const { chainId, genesisHash } = ethereum;
    ethereum.lock(6, 101);
    Object.assign(ethereum, other, { finalized: 101 });
    await expect(follower.step(signal)).rejects.toThrow(message);
    expect([follower.identity, numbers(follower).length]).toEqual([undefined, 5]);
    Object.assign(ethereum, { chainId, genesisHash });
    await follower.step(signal);
    expect(numbers(follower)).toHaveLength(6);
  });

  it("reconnects after a lost connection, and continues where it was", async () => {
    const follower = await follow({}, "ws");
    await follower.step(signal);
    ethereum.cut();
    ethereum.lock(6, 101);
    ethereum.finalized = 101;
    // The first request may fail, because only then the lost connection is noticed.
    await expect
      .poll(() =>
        follower.step(signal).then(
          () => numbers(follower),
          () => [],
        ),
      )
      .toEqual([1, 2, 3, 4, 5, 6]);
  });

  it("stops if the node is on another network, and names both chain ids", async () => {
    const follower = await follow({ network: "sepolia" });
    await expect(follower.run(signal)).rejects.toThrow("is on chain 31337, but sepolia is chain 11155111");
  });

  it("waits for a contract that is not deployed yet", async () => {
    ethereum.code = "0x";
    const follower = await follow();
    await expect(follower.step(signal)).rejects.toThrow("There is no contract at 0xbbb");
    ethereum.code = "0x60";
    await follower.step(signal);
    expect(numbers(follower)).toHaveLength(5);
  });
});

describe("an Ethereum node", () => {
  const nonsense = [
    "",
    "[]",
    "nope",
    '{"id":3}',
    '{"id":3,"result":5}',
    '{"id":3,"result":[null]}',
    '{"id":3,"result":[{}]}',
  ];
  it.each(nonsense)("that answers %j causes an error, and no deposit is added", async (text) => {
    const follower = await follow();
    ethereum.finalized = 20;
    await follower.step(signal);
    ethereum.finalized = 100;
    ethereum.instead = { eth_getLogs: text };
    await expect(follower.step(signal)).rejects.toMatchObject({ name: "MezoError" });
    ethereum.instead = { eth_getBlockByNumber: text };
    await expect(follower.step(signal)).rejects.toMatchObject({ name: "MezoError" });
    expect(numbers(follower)).toEqual([1]);
  });

  it("that sends non-JSON over WebSocket fails the request, and the next one works", async () => {
    const follower = await follow({}, "ws");
    ethereum.instead = { eth_chainId: "nope" };
    await expect(follower.step(signal)).rejects.toThrow("it sent something else than JSON-RPC");
    ethereum.instead = {};
    await follower.step(signal);
    expect(numbers(follower)).toHaveLength(5);
  });

  it("that is down is named by its host alone in errors, since its URL may hold an API key", async () => {
    const follower = await follow();
    const { host } = ethereum;
    await ethereum.stop();
    ethereum = { stop: async () => {} };
    const error = await follower.step(signal).catch((thrown) => thrown);
    expect(error.message).toContain(`The Ethereum node at ${host} does not answer`);
    expect(error.message).not.toContain("secret");
  });

  it("is refused if its URL has no supported scheme", async () => {
    for (const address of ["", "localhost:8545", "ftp://secret@x"]) {
      const refused = connectEthereum({ address, requestsPerMinute: 1 });
      await expect(refused).rejects.toThrow(/^The Ethereum node's address must begin with/);
    }
  });
});
