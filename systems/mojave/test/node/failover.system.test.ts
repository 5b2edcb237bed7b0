import { addressOfKey, type Bytes, randomAccounts, toHex } from "@coracle/evm";
import { silentLogger } from "@coracle/pod";
import { afterEach, expect, it } from "vitest";
import { type FeedServer, serveFeed } from "../../src/feed/serve.ts";
import { readNetwork } from "../../src/network/network.ts";
import { openNode } from "../../src/node/open.ts";
import { TestSequencers } from "../support/sequencers.ts";
import { paymentOf } from "../support/source.ts";

const HOST = "127.0.0.1";
const [payer, payee] = randomAccounts(2);
const ends: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end();
});

it("after a failover, a node follows the new leader and forwards pending transactions to it once", async () => {
  const { privateKey: key } = payer!;
  // All other tests have the default rules.
  const network = await readNetwork("testnet:osaka");
  const group = await TestSequencers.create({ key, network });
  ends.push(() => group[Symbol.asyncDispose]());
  await group.start("sequencer-0");
  await group.start("sequencer-1");
  const feeds = new Map<string, FeedServer>();
  for (const { id, feed } of group.members) feeds.set(id, await serveFeed(feed, { host: HOST, port: 0 }));
  ends.push(() => Promise.all([...feeds.values()].map((feed) => feed.stop())));
  const node = await openNode({
    dir: group.dirOf("node"),
    network,
    bootnodes: [...feeds.values()].map(({ port }) => ({ host: HOST, port })),
    logger: silentLogger,
  });
  const stopping = new AbortController();
  const running = node.run(stopping.signal);
  ends.push(async () => {
    stopping.abort();
    await running;
    await node.close();
  });
  const { chain } = node.node;
  await expect.poll(() => chain.state.account(addressOfKey(key))?.balance, { timeout: 60_000 }).toBeGreaterThan(0n);

  const hashes: Bytes[] = [];
  let isOver = false;
  const paying = (async () => {
    for (let nonce = 0n; !isOver; nonce++)
      hashes.push(await node.service.pool.add(paymentOf({ key, nonce, to: payee!.address })));
  })();
  await expect.poll(() => hashes.length, { timeout: 60_000 }).toBeGreaterThan(5);
  // On a busy machine the other sequencer may have fallen behind, and could not take over.
  const { id: leader } = await group.settled();
  await Promise.all([group.kill(leader), feeds.get(leader)!.stop()]);
  const [other] = group.members;
  const before = hashes.length;
  await expect.poll(() => hashes.length, { timeout: 60_000 }).toBeGreaterThan(before + 5);
  isOver = true;
  await paying;

  const paid = () => chain.state.account(payee!.address)?.balance;
  await expect.poll(paid, { timeout: 60_000 }).toBe(BigInt(hashes.length));
  for (const hash of hashes) expect(chain.reader.position(hash)).toBeDefined();
  const height = chain.head.number;
  expect(toHex(chain.reader.hashAt(height)!)).toBe(toHex(other!.node.chain.reader.hashAt(height)!));
}, 120_000);
