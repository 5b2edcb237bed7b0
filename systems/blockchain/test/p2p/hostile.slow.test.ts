/**
 * Peers that flood, lie, stall and take up connections. Their cost must be bounded, they must be disconnected, and the
 * node must go on serving others.
 */
import { randomBytes } from "node:crypto";
import { until } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import type { NodeChain } from "../../src/chain/chain.ts";
import { regtest } from "../../src/consensus/params.ts";
import { BlockchainError } from "../../src/errors.ts";
import { openMempool } from "../../src/mempool/open-mempool.ts";
import type { AcceptResult, Mempool } from "../../src/mempool/types.ts";
import { encodeFrame } from "../../src/p2p/wire/frame.ts";
import { INVENTORY } from "../../src/p2p/wire/types.ts";
import type { BlockHeader } from "../../src/primitives/block.ts";
import { type Transaction, txid } from "../../src/primitives/transaction.ts";
import { newTempDir } from "../support/temp-dir.ts";
import { extend, makeBlock, makeLine, OPEN_SCRIPT, type Parent } from "./support/blocks.ts";
import { anyScripts } from "./support/mempool.ts";
import { agree, emptyMempool, PORT, provideTestNodes, type TestNode } from "./support/node.ts";
import { RawPeer } from "./support/raw-peer.ts";

const nodes = provideTestNodes();

const headersOf = (from: Parent, count: number): BlockHeader[] => makeLine(from, count).map(({ header }) => header);
const isDiscouraged = ({ network }: TestNode): boolean => network.isDiscouraged("10.9.9.9");
const headerCount = ({ chain }: TestNode): number => (chain as NodeChain).headerCount;

/** Expects the attacked node to accept a block from a new honest node. */
async function servesOn(node: TestNode): Promise<void> {
  const honest = await nodes.add([node.host]);
  await until(() => agree([node, honest]), "the honest one in step");
  await extend(honest.chain, 1);
  await until(() => agree([node, honest]), "the block of the honest one");
}

/** Resolves when the node has handled everything that was sent before. */
async function handled(peer: RawPeer): Promise<void> {
  const nonce = BigInt(peer.received.length) + 1_000n;
  peer.send({ command: "ping", nonce });
  const isAnswered = (): boolean =>
    peer.received.some((message) => message.command === "pong" && message.nonce === nonce);
  await until(() => isAnswered() || peer.isClosed, "a pong");
}

describe("a flood of headers", () => {
  const chainOptions = { maxSideHeaders: 600, maxHeadersAhead: 600 };

  it("with little work stays within the header limit, and ends the connection", async () => {
    const node = await nodes.add([], { chainOptions, maxLowWorkHeaders: 800 });
    await extend(node.chain, 200);
    const raw = await RawPeer.greet(nodes.net, "10.9.9.9", node.host);
    for (let i = 0; i < 6 && !raw.isClosed; i++) {
      raw.send({ command: "headers", headers: headersOf(node.chain.genesis, 199) });
      await handled(raw);
      expect(headerCount(node)).toBeLessThanOrEqual(201 + chainOptions.maxSideHeaders);
    }
    expect(raw.isClosed).toBe(true);
    expect(isDiscouraged(node)).toBe(false);
    await servesOn(node);
  });

  it("with more work than the tip stays within the limits, and the node still syncs real blocks", async () => {
    const node = await nodes.add([], { chainOptions });
    await extend(node.chain, 5);
    const raw = await RawPeer.greet(nodes.net, "10.9.9.9", node.host);
    const fake = headersOf(node.chain.genesis, 1000);
    for (let at = 0; at < fake.length; at += 200) raw.send({ command: "headers", headers: fake.slice(at, at + 200) });
    await handled(raw);
    expect(node.chain.bestHeader.height).toBe(600);
    // Send side branches, each with more work than the blocks have, and together too many to be kept.
    for (let i = 0; i < 3; i++) {
      raw.send({ command: "headers", headers: headersOf(node.chain.genesis, 380) });
      await handled(raw);
      expect(headerCount(node)).toBeLessThanOrEqual(6 + 600 + chainOptions.maxSideHeaders);
    }
    await servesOn(node);
  });

  it("that don't connect ends the connection, and none is stored", async () => {
    const node = await nodes.add();
    await extend(node.chain, 1);
    const raw = await RawPeer.greet(nodes.net, "10.9.9.9", node.host);
    const stray = headersOf({ hash: Buffer.alloc(32, 7), height: 5, time: 1_700_000_000 }, 2000);
    for (let i = 0; i < 500 && !raw.isClosed; i++) {
      raw.send({ command: "headers", headers: stray });
      await handled(raw);
    }
    expect(raw.isClosed).toBe(true);
    expect(isDiscouraged(node)).toBe(false);
    expect(headerCount(node)).toBe(2);
    await servesOn(node);
  });

  it("with a gap in the chain is refused as non-continuous", async () => {
    const node = await nodes.add();
    const raw = await RawPeer.greet(nodes.net, "10.9.9.9", node.host);
    const genesis = node.chain.genesis;
    raw.send({ command: "headers", headers: [...headersOf(genesis, 2), ...headersOf(genesis, 2)] });
    await until(() => raw.isClosed, "the connection ended");
    expect(isDiscouraged(node)).toBe(true);
  });
});

describe("blocks from a hostile peer", () => {
  it("without a known parent are not kept, and a peer that keeps sending them is disconnected", async () => {
    const node = await nodes.add();
    const raw = await RawPeer.greet(nodes.net, "10.9.9.9", node.host);
    for (const block of makeLine({ hash: Buffer.alloc(32, 7), height: 5, time: 1_700_000_000 }, 60))
      raw.send({ command: "block", block });
    await until(() => raw.isClosed, "the connection ended");
    expect(headerCount(node)).toBe(1);
    await servesOn(node);
  });

  it("altered in transit get the sender disconnected, and do not mark the block invalid", async () => {
    const node = await nodes.add();
    await extend(node.chain, 1);
    const block = makeBlock(node.chain.tip);
    const raw = await RawPeer.greet(nodes.net, "10.9.9.9", node.host);
    raw.send({ command: "headers", headers: [block.header] });
    await raw.expect("getdata");
    raw.send({ command: "block", block: { ...block, transactions: [...block.transactions, ...block.transactions] } });
    await until(() => raw.isClosed, "the connection ended");
    expect(isDiscouraged(node)).toBe(true);
    expect(await node.chain.addBlock(block)).toMatchObject({ ok: true });
    expect(node.chain.tip.height).toBe(2);
  });
});

describe("messages from a hostile peer", () => {
  const COMMANDS = ["version", "inv", "getdata", "headers", "block", "tx", "addr", "addrv2", "getheaders", "ping"];

  it("with random payloads never crash the node", async () => {
    const node = await nodes.add();
    for (let i = 0; i < 100; i++) {
      const raw = await RawPeer.greet(nodes.net, `10.9.${i}.9`, node.host);
      const payload = randomBytes(1 + ((i * 37) % 400));
      raw.sendBytes(encodeFrame(regtest.magic, COMMANDS[i % COMMANDS.length] as string, payload));
      await handled(raw);
      raw.close();
    }
    expect(node.network.totals().messagesRefused).toBeGreaterThan(50);
    await servesOn(node);
  });

  it.each(["inv", "getdata", "notfound"])("%s with more than 50,000 items ends the connection", async (command) => {
    const node = await nodes.add();
    const raw = await RawPeer.greet(nodes.net, "10.9.9.9", node.host);
    const payload = Buffer.alloc(3 + 36 * 50_001, 1);
    payload.writeUInt8(0xfd, 0);
    payload.writeUInt16LE(50_001, 1);
    raw.sendBytes(encodeFrame(regtest.magic, command, payload));
    await until(() => raw.isClosed, "the connection ended");
  });

  it("whose replies are never read end the connection at the send queue's limit", async () => {
    const node = await nodes.add([], { maxQueueBytes: 200_000 });
    await extend(node.chain, 50);
    const transport = await nodes.net.transports("10.9.9.9").dial(node.host, PORT, new AbortController().signal);
    const raw = RawPeer.mute(transport);
    raw.sendVersion();
    raw.send({ command: "verack" });
    await until(() => node.network.peers()[0]?.isReady === true, "the handshake");
    const ask = {
      command: "getheaders",
      version: 70016,
      locator: [node.chain.genesis.hash],
      stop: Buffer.alloc(32),
    } as const;
    for (let i = 0; i < 100; i++) raw.send(ask);
    await until(() => node.network.peers().length === 0, "the connection ended");
    expect(node.network.totals().bytesSent).toBeLessThan(250_000);
    await servesOn(node);
  });
});

describe("transactions from a hostile peer", () => {
  const orphan = (n: number): Transaction => ({
    version: 2,
    inputs: [{ prevout: { hash: randomBytes(32), index: n }, script: Buffer.alloc(8), sequence: 0, witness: [] }],
    outputs: [{ value: 1000, script: OPEN_SCRIPT }],
    lockTime: 0,
  });

  it("that are orphans are kept up to a limit of 100, and their sender stays connected", async () => {
    const dir = await newTempDir();
    let mempool: Mempool | undefined;
    const policy = { requireStandard: false };
    const node = await nodes.add([], {
      mempoolOf: async (chain) => {
        mempool = await openMempool({ chain, dir, policy, scripts: anyScripts });
        return mempool;
      },
    });
    await extend(node.chain, 1);
    const raw = await RawPeer.greet(nodes.net, "10.9.9.9", node.host);
    for (let i = 0; i < 500; i++) raw.send({ command: "tx", transaction: orphan(i) });
    await handled(raw);
    expect(mempool?.info().orphanCount).toBe(100);
    const asked = raw.received.flatMap((message) => (message.command === "getdata" ? message.items : []));
    expect(asked.length).toBeLessThanOrEqual(500);
    expect(raw.isClosed).toBe(false);
    await servesOn(node);
  });

  it("stripped of their witness do not block the complete transaction", async () => {
    const sent: Transaction[] = [];
    const submit = async (tx: Transaction): Promise<AcceptResult> => {
      sent.push(tx);
      return { ok: false, kind: "rejected", reason: "no witness", detail: "", isInvalid: false, lacksWitness: true };
    };
    const node = await nodes.add([], { mempoolOf: async () => ({ ...emptyMempool(), submit }) });
    await extend(node.chain, 1);
    const raw = await RawPeer.greet(nodes.net, "10.9.9.9", node.host);
    const stripped = orphan(0);
    const { version, inputs, outputs, lockTime } = stripped;
    const whole = {
      version,
      outputs,
      lockTime,
      inputs: inputs.map((input) => ({ ...input, witness: [Buffer.of(1)] })),
    };
    for (const transaction of [stripped, whole]) raw.send({ command: "tx", transaction });
    await handled(raw);
    expect(sent).toHaveLength(2);
  });

  it("rejected for nonstandard inputs are not requested again by txid", async () => {
    const submit = async (): Promise<AcceptResult> => {
      return { ok: false, kind: "rejected", reason: "bad-txns-nonstandard-inputs", detail: "", isInvalid: false };
    };
    const node = await nodes.add([], { mempoolOf: async () => ({ ...emptyMempool(), submit }) });
    await extend(node.chain, 1);
    const raw = await RawPeer.greet(nodes.net, "10.9.9.9", node.host);
    const { inputs, ...rest } = orphan(0);
    const transaction = { ...rest, inputs: inputs.map((input) => ({ ...input, witness: [Buffer.of(1)] })) };
    raw.send({ command: "tx", transaction });
    await handled(raw);
    const known = { type: INVENTORY.transaction, hash: txid(transaction) };
    const other = { type: INVENTORY.transaction, hash: txid(orphan(1)) };
    raw.send({ command: "inv", items: [known, other] });
    expect((await raw.expect("getdata")).items.map(({ hash }) => hash)).toEqual([other.hash]);
  });

  it("that exceed the capacity for checking are ignored, and their sender is not punished", async () => {
    let asked = 0;
    const submit = async (): Promise<never> => {
      asked++;
      throw new BlockchainError("busy", "too many scripts wait to be checked");
    };
    const node = await nodes.add([], { mempoolOf: async () => ({ ...emptyMempool(), submit }) });
    await extend(node.chain, 1);
    const raw = await RawPeer.greet(nodes.net, "10.9.9.9", node.host);
    const transaction = orphan(0);
    for (let i = 0; i < 2; i++) raw.send({ command: "tx", transaction });
    await handled(raw);
    expect([asked, raw.isClosed]).toEqual([2, false]);
  });
});

describe("many connections", () => {
  it("from one address do not lock out other peers", async () => {
    const node = await nodes.add([], { maxInbound: 20 });
    const crowd: RawPeer[] = [];
    for (let i = 0; i < 100; i++) crowd.push(await RawPeer.dial(nodes.net, "10.9.9.9", node.host));
    await until(() => crowd.filter(({ isClosed }) => !isClosed).length <= 10, "most of them refused");
    await servesOn(node);
  });

  it("from many addresses do not lock out other peers, with or without a handshake", async () => {
    const node = await nodes.add([], { maxInbound: 12 });
    const crowd: RawPeer[] = [];
    for (let i = 0; i < 40; i++) crowd.push(await RawPeer.greet(nodes.net, `10.9.9.${i}`, node.host));
    for (let i = 0; i < 40; i++) crowd.push(await RawPeer.dial(nodes.net, `10.9.8.${i}`, node.host));
    await until(() => crowd.filter(({ isClosed }) => !isClosed).length <= 12, "no more than there are places");
    await servesOn(node);
  });

  it("from one address stay open if one of them misbehaves, but new ones then need a free inbound slot", async () => {
    const node = await nodes.add([], { maxInbound: 10 });
    const good = await RawPeer.greet(nodes.net, "10.9.9.9", node.host);
    const misbehave = async (): Promise<void> => {
      const bad = await RawPeer.greet(nodes.net, "10.9.9.9", node.host, { nonce: 4711n });
      bad.send({ command: "headers", headers: [{ ...headersOf(node.chain.genesis, 1)[0]!, bits: 0x1d00ffff }] });
      await until(() => bad.isClosed, "the bad one gone");
    };
    for (let i = 0; i < 3; i++) await misbehave();
    expect([isDiscouraged(node), node.network.bans()]).toEqual([true, []]);
    await handled(good);
    expect(good.isClosed).toBe(false);
    for (let i = 0; i < 8; i++) await RawPeer.greet(nodes.net, `10.9.8.${i}`, node.host);
    const late = await RawPeer.dial(nodes.net, "10.9.9.9", node.host);
    await until(() => late.isClosed, "kept out");
  });
});

it("a peer from service discovery that builds on an invalid block is disconnected, but not discouraged", async () => {
  const node = await nodes.add();
  const named = await nodes.add();
  node.network.setNamed([{ host: named.host, port: PORT }]);
  await until(() => node.network.peers().some(({ isReady }) => isReady), "connected");
  const [block] = makeLine(node.chain.genesis, 1);
  // Both nodes accept the block at first. Then only the node under test marks it as invalid.
  await named.chain.addBlock(block!);
  await until(() => agree([node, named]), "in step");
  await node.chain.invalidate(node.chain.tip.hash);
  await extend(named.chain, 1);
  await until(() => node.network.peers().length === 0, "disconnected");
  expect(node.network.isDiscouraged(named.host)).toBe(false);
});
