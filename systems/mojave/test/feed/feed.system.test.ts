import { decodeBlock, hashHeader, keccak256, randomAccounts, toHex } from "@coracle/evm";
import { createEndpoint } from "@coracle/wire";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { DepositRelay } from "../../src/deposits/relay.ts";
import { connectFeed, type FeedClient } from "../../src/feed/connect.ts";
import { CopySender } from "../../src/feed/copies.ts";
import { type FeedNetwork, methods, networkName, PROTOCOL, SOURCE } from "../../src/feed/protocol.ts";
import { type FeedServer, serveFeed } from "../../src/feed/serve.ts";
import { WaitingTransactions } from "../../src/feed/waiting.ts";
import { epochOf } from "../../src/leader/epoch.ts";
import { sealerOf } from "../../src/leader/seal.ts";
import { recordNames } from "../../src/records/names.ts";
import { payment, type TestSource, testSource } from "../support/source.ts";
import { tempDir } from "../support/temporary.ts";

const dir = tempDir();
const [sealer] = randomAccounts(1);
let source: TestSource;
let server: FeedServer;
let client: FeedClient;
let network: FeedNetwork;

beforeAll(async () => {
  source = await testSource({ dir, key: sealer.privateKey });
  source.lead(3);
  source.mine(70);
  network = { chainId: 1729n, genesisHash: source.chain.genesisHash };
  server = await serveFeed(source, { host: "127.0.0.1", port: 0 });
  client = connectFeed({ host: "127.0.0.1", port: server.port }, network);
});

afterAll(async () => {
  await client.stop();
  await server.stop();
  await source.close();
});

describe("the block feed server", () => {
  it("returns signed blocks from a given height, then new ones as they are produced", async () => {
    const { height, epoch, blocks } = await client.blocks(2n);
    expect([height, epoch, blocks.length]).toEqual([70n, 3, 64]);
    const { header } = decodeBlock(blocks[0].block);
    expect([header.number, epochOf(header)]).toEqual([2n, 3]);
    expect(sealerOf(hashHeader(header), 1729n, blocks[0].seal)).toEqual(sealer.address);
    const coming = client.blocks(71n);
    const [asked] = await Promise.all([client.blocks(70n), client.blocks(69n)]);
    expect(asked.blocks).toHaveLength(1);
    source.mine();
    expect((await coming).blocks.map(({ block }) => decodeBlock(block).header.number)).toEqual([71n]);
  });

  it("returns an empty answer to a long poll when there is no new block", async () => {
    expect(await client.blocks(source.chain.head.number + 1n)).toMatchObject({ blocks: [], epoch: 3 });
  });

  it("accepts each transaction once, and says why it refuses one", async () => {
    const raw = payment(0n);
    const answers = await client.submit([raw, raw, Uint8Array.of(1)]);
    expect(answers.slice(0, 2)).toEqual([{ hash: keccak256(raw) }, { hash: keccak256(raw) }]);
    expect(answers[2].error).toMatchObject({ code: -32000, message: expect.any(String) });
    expect(source.node.pool.size.all).toBe(1);
  });

  it("refuses followers of another chain, and tells them why", async () => {
    const other = { ...network, genesisHash: new Uint8Array(32) };
    const stranger = connectFeed({ host: "127.0.0.1", port: server.port }, other);
    await expect(stranger.blocks(1n)).rejects.toThrow(toHex(network.genesisHash));
    await stranger.stop();
  });
});

/** What bounds the answer to each request, and its time. */
const BOUNDS: Readonly<Record<string, () => Promise<void> | void>> = {
  blocks: async () => expect((await client.blocks(1n)).blocks).toHaveLength(64),
  submit: async () => {
    const many = Array.from({ length: 1001 }, () => Uint8Array.of(1));
    await expect(client.submit(many)).rejects.toMatchObject({ code: "unreachable", message: /1000 transactions/ });
  },
  waiting: () => {
    const announced = (count: number, encoded: Uint8Array) => {
      const subscribe = (listener: (event: object) => void) =>
        listener({ type: "pending", transactions: Array(count).fill(encoded) });
      return new WaitingTransactions({ pool: { get: () => ({ encoded }) }, service: { subscribe } } as never).since(0n)
        .raw.length;
    };
    expect(announced(300, new Uint8Array(1))).toBe(256);
    expect(announced(300, new Uint8Array(1 << 20))).toBeLessThanOrEqual(8);
  },
  // A copy is a stream that waits for its reader.
  copy: async () => {
    const copies = new CopySender(source);
    const sent = await Promise.allSettled([1, 2, 3].map(() => copies.send(async () => {})));
    expect(sent.map(({ status }) => status)).toEqual(["fulfilled", "fulfilled", "rejected"]);
  },
  seals: async () => {
    source.records.write(
      Array.from({ length: 600 }, (_, i) => [recordNames.seal(BigInt(1000 + i)), Uint8Array.of(1)] as const),
    );
    expect(await client.seals(1000n)).toHaveLength(512);
  },
  deposits: async () => {
    let fail = () => {};
    const silence = new Promise<Uint8Array>((_, reject) => {
      fail = () => reject(new TypeError("the sequencer is gone"));
    });
    const relay = new DepositRelay({ chainId: 1729n, peers: () => [() => silence], sequencers: () => undefined });
    Object.assign(source, { deposits: relay.pass });
    await expect(client.deposits(new Uint8Array(513).fill(1))).rejects.toThrow("no request for a deposit address");
    const requests = Array.from({ length: 51 }, () => relay.pass(Uint8Array.of(1)).catch(({ message }) => message));
    expect(await requests.pop()).toContain("too many requests");
    fail();
    expect(new Set(await Promise.all(requests))).toEqual(new Set(["the sequencer is gone"]));
  },
  // These two answer with numbers that the source has at hand.
  finality: async () => expect(Object.keys(await client.finality())).toEqual(["safe", "finalized"]),
  tip: async () => expect(await client.tip()).toBe(0n),
};

it("every request of the feed has a test of its resource limit", () => {
  expect(Object.keys(BOUNDS).sort()).toEqual(Object.values(methods).sort());
});

it.each(Object.entries(BOUNDS))("the feed's request %s stays within its resource limit", (_, check) => check());

describe("the block feed client", () => {
  it("refuses answers that are invalid", async () => {
    const liar = createEndpoint({
      protocol: PROTOCOL,
      cluster: networkName(network),
      id: SOURCE,
      host: "127.0.0.1",
      handlers: { request: async () => Buffer.from("c20102", "hex") },
    });
    await liar.start();
    const listener = connectFeed({ host: "127.0.0.1", port: liar.port }, network);
    await expect(listener.blocks(1n)).rejects.toMatchObject({ code: "invalid" });
    await expect(listener.submit([payment(0n)])).rejects.toMatchObject({ code: "invalid" });
    await listener.stop();
    await liar.stop();
  });

  it("fails with `unreachable` if the connection is refused", async () => {
    const nobody = connectFeed({ host: "127.0.0.1", port: 1 }, network);
    await expect(nobody.submit([payment(0n)])).rejects.toMatchObject({ code: "unreachable" });
    await nobody.stop();
  });
});
