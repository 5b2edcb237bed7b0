/** Notifications, as a client with the real ZeroMQ library gets them. */
import { silentLogger } from "@coracle/pod";
import { libraries } from "@coracle/testing";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { encodeBlock } from "../../src/primitives/block.ts";
import { hashText } from "../../src/primitives/hash.ts";
import { encodeTransaction, txid } from "../../src/primitives/transaction.ts";
import { Notifier } from "../../src/zmq/notifier.ts";
import { TOPICS, type TopicName } from "../../src/zmq/topics.ts";
import { spend, TestNode } from "../chain/support/node.ts";

interface ZmqSocket extends AsyncIterable<readonly Buffer[]> {
  /** In milliseconds; -1 is none. */
  receiveTimeout: number;
  connect(address: string): void;
  subscribe(...topics: string[]): void;
  unsubscribe(...topics: string[]): void;
  receive(): Promise<readonly Buffer[]>;
  close(): void;
}
interface ZmqLibrary {
  readonly Subscriber: new (options?: object) => ZmqSocket;
}

const zmq = libraries("zeromq")?.("zeromq") as ZmqLibrary | undefined;
const ANY_PORT = "tcp://127.0.0.1:*";

let node: TestNode;
let notifier: Notifier;
const sockets: ZmqSocket[] = [];
beforeEach(async () => {
  node = await TestNode.open();
  const notifications = (Object.keys(TOPICS) as TopicName[]).map((topic) => ({
    topic,
    address: ANY_PORT,
    highWaterMark: 1000,
  }));
  notifier = await Notifier.open({ ...node, notifications, isSyncing: () => false, logger: silentLogger });
});
afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.close();
  await notifier.close();
  await node[Symbol.asyncDispose]();
});

/** Opens a socket, and mines blocks until it hears the newest one: a subscription takes a moment. */
async function listen(...topics: readonly string[]): Promise<ZmqSocket> {
  const socket = new (zmq as ZmqLibrary).Subscriber({ receiveTimeout: 100 });
  sockets.push(socket);
  socket.connect(notifier.notifications[0]!.address);
  socket.subscribe(...topics, "sequence");
  const blockTopics = ["hashblock", "rawblock"].filter((name) => topics.some((topic) => name.startsWith(topic)));
  for (;;) {
    await node.mine(1);
    const ends = [`sequence ${hashText(node.chain.tip.hash)}C`, ...blockTopics];
    try {
      // In this order, so that a late message about an earlier block is not taken for one about this block.
      for (const end of ends) while (!read(await socket.receive()).text.startsWith(end));
      socket.receiveTimeout = -1;
      return socket;
    } catch {
      // Nothing came in time: the next block tries again.
    }
  }
}

/** The topic and the body, as text. */
function read([topic, body, count]: readonly Buffer[]): { readonly text: string; readonly count: number } {
  const name = topic!.toString();
  if (name !== "sequence") return { text: `${name} ${body!.toString("hex")}`, count: count!.readUInt32LE() };
  const label = body!.toString("latin1", 32, 33);
  const sequence = body!.length > 33 ? body!.readBigUInt64LE(33) : "";
  return { text: `${name} ${body!.toString("hex", 0, 32)}${label}${sequence}`, count: count!.readUInt32LE() };
}

async function heard(socket: ZmqSocket, count: number): Promise<string[]> {
  const texts: string[] = [];
  while (texts.length < count) texts.push(read(await socket.receive()).text);
  return texts;
}

describe.skipIf(!zmq)("a ZeroMQ subscriber", () => {
  it("receives transactions and blocks in the order of the events", async () => {
    const [coin] = await node.matureCoins(1);
    const socket = await listen("hash", "raw");
    const tx = spend([coin!], [{ value: 49e8, owner: 1 }]);
    const id = hashText(txid(tx));
    const raw = encodeTransaction(tx).toString("hex");
    const before = node.mempool.sequence;
    expect(node.mempool.accept(tx)).toMatchObject({ ok: true });
    expect(await heard(socket, 3)).toEqual([`hashtx ${id}`, `rawtx ${raw}`, `sequence ${id}A${before + 1}`]);

    await node.mine(1);
    const { tip } = node.chain;
    const block = (await node.chain.block(tip))!;
    const [coinbase] = block.transactions;
    const ofCoinbase = [`hashtx ${hashText(txid(coinbase!))}`, `rawtx ${encodeTransaction(coinbase!).toString("hex")}`];
    const ofBlock = [...ofCoinbase, `hashtx ${id}`, `rawtx ${raw}`];
    const hash = hashText(tip.hash);
    expect(await heard(socket, 7)).toEqual([
      ...ofBlock,
      `sequence ${hash}C`,
      `hashblock ${hash}`,
      `rawblock ${encodeBlock(block).toString("hex")}`,
    ]);

    // The block that is the tip again is not new, but its transaction is back in the mempool.
    await node.chain.invalidate(tip.hash);
    expect(await heard(socket, 8)).toEqual([
      ...ofBlock,
      `sequence ${hash}D`,
      `hashtx ${id}`,
      `rawtx ${raw}`,
      `sequence ${id}A${node.mempool.sequence}`,
    ]);
    expect(node.mempool.remove(txid(tx))).toBe(true);
    expect(await heard(socket, 1)).toEqual([`sequence ${id}R${node.mempool.sequence}`]);
  });

  it("receives its subscribed topics with consecutive sequence numbers", async () => {
    const socket = await listen("hashblock");
    await node.mine(1);
    const first = read(await socket.receive());
    socket.unsubscribe("sequence");
    await node.mine(3);
    expect(first.text).toMatch(/^sequence/);
    let last = read(await socket.receive());
    const { count } = last;
    for (let i = 1; i < 4; i++) {
      do last = read(await socket.receive());
      while (!last.text.startsWith("hashblock"));
      expect(last.count).toBe(count + i);
    }
    expect(last.text).toBe(`hashblock ${hashText(node.chain.tip.hash)}`);
  });
});
