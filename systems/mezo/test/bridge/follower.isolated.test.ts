import { silentLogger } from "@coracle/pod";
import { afterAll, afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { connectEthereum } from "../../src/bridge/ethereum-node.ts";
import { Follower } from "../../src/bridge/follower.ts";
import { bridge, fakeEthereum } from "./fake-ethereum.ts";

const { signal } = new AbortController();
let ethereum = await fakeEthereum();
let node = { close() {} };
const follow = async (options = {}, scheme = "http") => {
  node = await connectEthereum({ address: `${scheme}://${ethereum.host}/v3/secret`, requestsPerMinute: 1e6 });
  return new Follower({ node, bridge, network: "developer", batchSize: 10, logger: silentLogger, ...options });
};
const numbers = ({ events }) => events.range(undefined, undefined, 1000).map(({ sequence }) => Number(sequence));

beforeEach(async () => {
  await ethereum.stop();
  ethereum = await fakeEthereum();
  for (let sequence = 1; sequence <= 5; sequence++) ethereum.lock(sequence, sequence * 20);
});
afterEach(async () => {
  node.close();
});
afterAll(() => ethereum.stop());

describe("the follower", () => {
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

  it("waits while nothing is final", async () => {
    ethereum.finalized = null;
    const follower = await follow();
    await follower.step(signal);
    expect(follower.failure).toBe("Ethereum has no finalized block yet");
  });

  it("asks in parts where the node refuses more, and looks back 220,000 blocks", async () => {
    ethereum.finalized = 220_050;
    ethereum.mostBlocks = 100_000;
    const follower = await follow({ batchSize: 100_000 });
    await follower.step(signal);
    expect(numbers(follower)).toEqual([3, 4, 5]);
    const asked = ethereum.requests.filter(({ method }) => method === "eth_getLogs").map(({ params: [it] }) => it);
    expect(asked.map(({ fromBlock, toBlock }) => [Number(fromBlock), Number(toBlock)])).toEqual([
      [50, 220_050],
      [50, 100_049],
      [100_050, 200_049],
      [200_050, 220_050],
    ]);
  });

  it("reads further back when a validator needs an older lock", async () => {
    ethereum.finalized = 220_050;
    const follower = await follow();
    await follower.step(signal);
    expect(numbers(follower)).toEqual([3, 4, 5]);
    expect(follower.notReady(3n)).toBeUndefined();
    expect(follower.notReady(1n)).toBe("the locks before number 3 are still being read");
    ethereum.hidden.add(2);
    await expect(follower.step(signal)).rejects.toThrow("number 3 follows 1");
    expect(numbers(follower)).toEqual([3, 4, 5]);
    ethereum.hidden.clear();
    await follower.step(signal);
    expect(numbers(follower)).toEqual([1, 2, 3, 4, 5]);
    expect(follower.notReady(1n)).toBeUndefined();
  });

  it("reads new locks first while it reads older ones for long", async () => {
    let now = 0;
    const clock = vi.spyOn(Date, "now").mockImplementation(() => {
      now += 2000;
      return now;
    });
    ethereum.finalized = 220_050;
    const follower = await follow();
    await follower.step(signal);
    follower.notReady(1n);
    const found = [];
    for (let sequence = 6; sequence <= 9; sequence++) {
      ethereum.finalized += 10;
      ethereum.lock(sequence, ethereum.finalized);
      await follower.step(signal);
      found.push(numbers(follower));
    }
    clock.mockRestore();
    expect(found).toEqual([
      [2, 3, 4, 5, 6],
      [2, 3, 4, 5, 6, 7],
      [1, 2, 3, 4, 5, 6, 7, 8],
      [1, 2, 3, 4, 5, 6, 7, 8, 9],
    ]);
  });

  it("finds an old lock that no newer one follows, and does not search for one that does not exist", async () => {
    ethereum.finalized = 220_200;
    const follower = await follow();
    const asked = () => ethereum.requests.filter(({ method }) => method === "eth_getLogs").length;
    await follower.step(signal);
    const before = asked();
    expect(follower.notReady(6n)).toBeUndefined();
    await follower.step(signal);
    expect(asked()).toBe(before);
    follower.notReady(5n);
    await follower.step(signal);
    expect(numbers(follower)).toEqual([5]);
  });

  it("refuses a gap, keeps what it has, and goes on when the node tells all", async () => {
    const follower = await follow();
    ethereum.finalized = 20;
    await follower.step(signal);
    ethereum.hidden.add(2);
    ethereum.finalized = 100;
    await expect(follower.step(signal)).rejects.toThrow("number 3 follows 1");
    expect(follower.failure).toContain("left out locks");
    expect(numbers(follower)).toEqual([1]);
    ethereum.hidden.clear();
    await follower.step(signal);
    expect(numbers(follower)).toEqual([1, 2, 3, 4, 5]);
  });

  it("finds a lock that a lagging node did not have yet", async () => {
    const follower = await follow();
    ethereum.hidden.add(5);
    await follower.step(signal);
    expect(numbers(follower)).toEqual([1, 2, 3, 4]);
    ethereum.hidden.clear();
    ethereum.finalized = 101;
    await follower.step(signal);
    expect(numbers(follower)).toEqual([1, 2, 3, 4, 5]);
  });

  it("connects again after a loss, and goes on where it was", async () => {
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

  it("ends on another network, and says which", async () => {
    const follower = await follow({ network: "sepolia" });
    await expect(follower.run(signal)).rejects.toThrow("is on chain 31337, but sepolia is chain 11155111");
  });

  it("waits for a contract that is not there yet", async () => {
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
  it.each(nonsense)("that answers %j changes nothing", async (text) => {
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

  it("that sends no JSON over WebSocket is left at once", async () => {
    const follower = await follow({}, "ws");
    ethereum.instead = { eth_chainId: "nope" };
    await expect(follower.step(signal)).rejects.toThrow("it sent something else than JSON-RPC");
    ethereum.instead = {};
    await follower.step(signal);
    expect(numbers(follower)).toHaveLength(5);
  });

  it("that is away is named by its host alone, since its address may hold a key", async () => {
    const follower = await follow();
    const { host } = ethereum;
    await ethereum.stop();
    ethereum = { stop: async () => {} };
    const error = await follower.step(signal).catch((thrown) => thrown);
    expect(error.message).toContain(`The Ethereum node at ${host} does not answer`);
    expect(error.message).not.toContain("secret");
  });

  it("has an address of a known kind", async () => {
    for (const address of ["", "localhost:8545", "ftp://secret@x"]) {
      const refused = connectEthereum({ address, requestsPerMinute: 1 });
      await expect(refused).rejects.toThrow(/^The Ethereum node's address must begin with/);
    }
  });
});
