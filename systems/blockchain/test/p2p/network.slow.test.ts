import { until } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import { blockHash } from "../../src/primitives/block.ts";
import { extend, makeBlock, makeLine } from "./support/blocks.ts";
import { agree, PORT, provideTestNodes } from "./support/node.ts";
import { RawPeer } from "./support/raw-peer.ts";

const nodes = provideTestNodes();

describe("nodes", () => {
  it("sync an existing chain from one or several peers", async () => {
    const first = await nodes.add();
    await extend(first.chain, 300);
    const second = await nodes.add([first.host]);
    await until(() => agree([first, second]), "the second node in step");
    const third = await nodes.add([first.host, second.host]);
    await until(() => agree([first, third]), "the third node in step");
    expect(third.chain.tip.height).toBe(300);
    expect(third.network.isSyncing).toBe(false);
  });

  it("relay new blocks over several hops, in both directions", async () => {
    const a = await nodes.add();
    const b = await nodes.add([a.host]);
    const c = await nodes.add([b.host]);
    await until(() => c.network.peers().some(({ isReady }) => isReady) && b.network.peers().length === 2);
    await extend(c.chain, 3);
    await until(() => agree([a, b, c]), "all in step");
    await extend(a.chain, 3);
    await until(() => agree([a, b, c]), "all in step again");
    expect(c.chain.tip.height).toBe(6);
  });

  it("agree on the branch with more work when a partition heals", async () => {
    const hosts = ["10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.4", "10.0.0.5"];
    for (const host of hosts) await nodes.add(hosts.filter((other) => other !== host));
    const all = nodes.nodes;
    await until(() => all.every(({ network }) => network.peers().filter(({ isReady }) => isReady).length >= 4));
    await extend(all[0]!.chain, 5);
    await until(() => agree(all), "all in step");
    nodes.net.partition(hosts.slice(0, 2), hosts.slice(2));
    await extend(all[0]!.chain, 8);
    await extend(all[4]!.chain, 12);
    const winner = all[4]!.chain.tip;
    await until(() => agree(all.slice(0, 2)) && agree(all.slice(2)), "each side in step");
    expect(agree(all)).toBe(false);
    nodes.net.heal();
    await until(() => agree(all), "all in step after the partition");
    expect(all[0]!.chain.tip.hash).toEqual(winner.hash);
  });

  it("drop connections to themselves", async () => {
    // The clock stands still, so nothing times out or is dialled again.
    const node = await nodes.add(["10.0.0.1"], { clock: { now: () => 0, wall: Date.now } });
    await until(() => node.network.totals().bytesReceived > 0, "the connection");
    await until(() => node.network.peers().length === 0 && nodes.net.connections === 0, "its end");
    await extend(node.chain, 1);
    const other = await nodes.add([node.host]);
    await until(() => agree([node, other]), "the other in step");
    expect(node.network.peers()).toHaveLength(1);
  });

  it("have one connection with a node that has two names", async () => {
    const a = await nodes.add();
    nodes.net.name("alias", a.host);
    const b = await nodes.add(["alias"]);
    await until(() => b.network.peers().some(({ isReady }) => isReady));
    b.network.addNode(a.host, 2001, { once: true });
    await extend(a.chain, 3);
    await until(() => agree([a, b]), "in step");
    expect(b.network.peers()).toHaveLength(1);
  });

  // Their random nonces decide which connection stays.
  it.each([1, 2, 3, 4])("have one connection after they dialled each other at the same moment (%i)", async () => {
    const [a, b] = [await nodes.add(), await nodes.add()];
    a.network.setNamed([{ host: b.host, port: PORT }]);
    b.network.setNamed([{ host: a.host, port: PORT }]);
    for (const { network } of [a, b]) network.tick();
    await until(() => [a, b].every(({ network }) => network.peers().some(({ isReady }) => isReady)), "connected");
    await until(() => nodes.net.connections === 1, "one connection");
    await extend(a.chain, 1);
    await until(() => agree([a, b]), "both in step");
    expect([a, b].map(({ network }) => network.peers().length)).toEqual([1, 1]);
  });

  it("discover each other through address gossip", async () => {
    const a = await nodes.add();
    const b = await nodes.add([a.host]);
    await until(() => a.network.knownAddresses().some(({ host }) => host === b.host), "b known to a");
    const c = await nodes.add([a.host]);
    await until(() => c.network.peers().length >= 2, "c connected to b as well");
    await a.stop();
    await extend(c.chain, 1);
    await until(() => agree([b, c]), "b and c in step without a");
  });

  it("sync to the better tip, also if the node that has it opened the connection", async () => {
    const a = await nodes.add();
    await extend(a.chain, 20);
    const b = await nodes.add();
    await extend(b.chain, 10);
    a.network.addNode(b.host, 2001);
    await until(() => agree([a, b]), "both in step");
    expect(b.chain.tip.height).toBe(20);
  });

  it("disconnect and refuse a banned address, and can turn networking off and on", async () => {
    const a = await nodes.add();
    const b = await nodes.add([a.host], { isActive: false });
    expect(b.network.isActive).toBe(false);
    b.network.setActive(true);
    await until(() => a.network.peers().length === 1);
    a.network.ban(b.host, 60_000);
    await until(() => a.network.peers().length === 0);
    expect(a.network.bans().map(({ address }) => address)).toEqual([b.host]);
    await extend(a.chain, 1);
    expect(agree([a, b])).toBe(false);
    a.network.clearBans();
    await until(() => agree([a, b]), "both in step");
    b.network.setActive(false);
    await until(() => a.network.peers().length === 0);
    expect(a.network.isActive).toBe(true);
    b.network.setActive(true);
    await until(() => a.network.peers().length === 1);
  });
});

describe("a hostile peer", () => {
  it("is disconnected for a wrong magic but not for a bad checksum, and other peers still sync", async () => {
    const a = await nodes.add();
    const b = await nodes.add([a.host]);
    const raw = await RawPeer.greet(nodes.net, "10.9.9.9", a.host);
    raw.sendBytes(Buffer.from("this is not a message of any network".repeat(4)));
    await until(() => raw.isClosed, "the connection ended");
    const bad = await RawPeer.greet(nodes.net, "10.9.9.8", a.host);
    bad.sendBytes(Buffer.from("fabfb5da76657261636b0000000000000500000000000000aabbccddee", "hex"));
    // A damaged message is only ignored, as in Bitcoin Core.
    bad.send({ command: "ping", nonce: 9n });
    await bad.expect("pong");
    expect([a.network.totals().messagesRefused, a.network.isDiscouraged("10.9.9.8")]).toEqual([1, false]);
    await extend(b.chain, 2);
    await until(() => agree([a, b]), "both in step");
  });

  it("that sends an invalid block with valid proof of work is discouraged, and the tip stays", async () => {
    const a = await nodes.add();
    await extend(a.chain, 2);
    const raw = await RawPeer.greet(nodes.net, "10.9.9.9", a.host);
    const greedy = makeBlock(a.chain.tip, [], 51e8);
    raw.send({ command: "headers", headers: [greedy.header] });
    const asked = await raw.expect("getdata");
    expect(asked.items[0]?.hash).toEqual(blockHash(greedy.header));
    raw.send({ command: "block", block: greedy });
    await until(() => raw.isClosed, "the connection ended");
    expect(a.network.isDiscouraged("10.9.9.9")).toBe(true);
    expect(a.chain.tip.height).toBe(2);
    const honest = await nodes.add([a.host]);
    await extend(honest.chain, 1);
    await until(() => agree([a, honest]), "in step with the honest one");
  });

  it("that announces a better chain and withholds its blocks does not stall the sync from others", async () => {
    const a = await nodes.add([], { timing: { tickMs: 10, downloads: { perPeer: 16, stallMs: 300, maxDelays: 2 } } });
    await extend(a.chain, 1);
    const raw = await RawPeer.greet(nodes.net, "10.9.9.9", a.host);
    raw.send({ command: "headers", headers: makeLine(a.chain.tip, 30).map(({ header }) => header) });
    await raw.expect("getdata");
    expect(a.network.isSyncing).toBe(true);
    const honest = await nodes.add([a.host]);
    await until(() => agree([a, honest]));
    await extend(honest.chain, 3);
    await until(() => agree([a, honest]), "in step with the honest one");
    await until(() => raw.isClosed, "the other let go");
    expect(a.network.isSyncing).toBe(false);
  });

  it("that announces an oversized message is disconnected before its payload is read", async () => {
    const a = await nodes.add();
    const raw = await RawPeer.greet(nodes.net, "10.9.9.9", a.host);
    const header = Buffer.alloc(24);
    header.write("fabfb5da", "hex");
    header.write("inv", 4, "latin1");
    header.writeUInt32LE(3_900_000, 16);
    raw.sendBytes(header);
    await until(() => raw.isClosed, "the connection ended");
    expect(a.network.totals().messagesRefused).toBe(1);
  });

  it("that floods the node with unconnected headers is disconnected", async () => {
    const a = await nodes.add();
    const raw = await RawPeer.greet(nodes.net, "10.9.9.9", a.host);
    const stray = makeLine({ hash: Buffer.alloc(32, 7), height: 5, time: 1_700_000_000 }, 1);
    for (let i = 0; i < 60; i++) raw.send({ command: "headers", headers: stray.map(({ header }) => header) });
    await until(() => raw.isClosed, "the connection ended");
    expect(a.chain.bestHeader.height).toBe(0);
  });

  it("is not answered before the handshake is over", async () => {
    const a = await nodes.add();
    await extend(a.chain, 1);
    const raw = await RawPeer.dial(nodes.net, "10.9.9.9", a.host);
    raw.sendVersion();
    raw.send({ command: "getblocks", version: 70016, locator: [], stop: Buffer.alloc(32) });
    raw.send({ command: "ping", nonce: 1n });
    const other = await RawPeer.greet(nodes.net, "10.9.9.8", a.host);
    other.send({ command: "ping", nonce: 5n });
    await other.expect("pong");
    await raw.expect("verack");
    expect(raw.received.map(({ command }) => command)).toEqual(["version", "wtxidrelay", "sendaddrv2", "verack"]);
  });
});
