/**
 * Which peers are disconnected and discouraged. The rules are those of Bitcoin Core 29, so that honest nodes that
 * disagree for a time can reconnect.
 */
import { randomBytes } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { silentLogger } from "@coracle/pod";
import { until } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import { regtest } from "../../src/consensus/params.ts";
import { readBans } from "../../src/node/ban-file.ts";
import { permissionsOf } from "../../src/p2p/permissions.ts";
import { encodeFrame } from "../../src/p2p/wire/frame.ts";
import { encodePayload } from "../../src/p2p/wire/messages.ts";
import { INVENTORY } from "../../src/p2p/wire/types.ts";
import { Random } from "../chain/support/random.ts";
import { newTempDir } from "../support/temp-dir.ts";
import { extend, makeBlock, makeLine, parentOf } from "./support/blocks.ts";
import { agree, PORT, provideTestNodes, settle, type TestNode } from "./support/node.ts";
import { RawPeer } from "./support/raw-peer.ts";

const nodes = provideTestNodes();

const REFRESHED_SOON = { headers: { answerMs: 10_000, refreshMs: 50 } };

/** Returns two nodes in sync. The second one dialled the first. */
async function pair(): Promise<readonly [TestNode, TestNode]> {
  const first = await nodes.add([], { timing: REFRESHED_SOON });
  const second = await nodes.add([first.host], { timing: REFRESHED_SOON });
  await extend(first.chain, 5);
  await until(() => agree([first, second]), "both in step");
  return [first, second];
}

describe("a block invalidated with invalidateblock", () => {
  it("causes no ban of peers that build on it, and the nodes converge after reconsiderblock", async () => {
    const [doubting, honest] = await pair();
    const { hash } = doubting.chain.at(3)!;
    await doubting.chain.invalidate(hash);
    await extend(honest.chain, 3);
    await until(() => doubting.network.isDiscouraged(honest.host), "the peer blamed for its blocks");
    expect([doubting.chain.tip.height, doubting.network.bans()]).toEqual([2, []]);
    await doubting.chain.reconsider(hash);
    await until(() => agree([doubting, honest]), "in step again");
    expect(doubting.chain.tip.height).toBe(8);
  });

  it("does not get a peer disconnected or discouraged for sending it again", async () => {
    const [doubting, honest] = await pair();
    await doubting.chain.invalidate(doubting.chain.at(3)!.hash);
    const [peer] = doubting.network.peers();
    const raw = await RawPeer.greet(nodes.net, "10.9.9.9", doubting.host);
    raw.send({ command: "headers", headers: [honest.chain.header(honest.chain.at(3)!)] });
    raw.send({ command: "block", block: (await honest.chain.block(honest.chain.at(3)!))! });
    raw.send({ command: "ping", nonce: 5n });
    await raw.expect("pong");
    expect(doubting.network.peers().map(({ id }) => id)).toContain(peer!.id);
    expect([raw.isClosed, doubting.network.isDiscouraged("10.9.9.9")]).toEqual([false, false]);
  });

  it.each([1, 2, 3])(
    "on randomly chosen nodes causes no lasting chain split after reconsiderblock (seed %i)",
    async (seed) => {
      const random = new Random(seed);
      const hosts = ["10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.4"];
      for (const host of hosts)
        await nodes.add(
          hosts.filter((other) => other < host),
          { timing: REFRESHED_SOON },
        );
      await extend(nodes.nodes[0]!.chain, 6);
      await until(() => agree(nodes.nodes), "all in step");
      const doubted: (readonly [TestNode, Buffer])[] = [];
      for (let i = 0; i < 12; i++) {
        const node = random.pick(nodes.nodes);
        if (random.chance(0.4) && node.chain.tip.height > 2) {
          const { hash } = node.chain.at(node.chain.tip.height - random.below(2))!;
          await node.chain.invalidate(hash);
          doubted.push([node, hash]);
        } else await extend(node.chain, 1 + random.below(2));
      }
      for (const [node, hash] of random.shuffled(doubted)) await node.chain.reconsider(hash);
      await settle(nodes.nodes);
      expect(nodes.nodes.flatMap(({ network }) => network.bans())).toEqual([]);
    },
  );
});

describe("a peer", () => {
  const invalidHeader = ({ chain }: TestNode) => ({ ...makeBlock(chain.tip).header, bits: 0x1d00ffff });

  it("that sends an invalid block is discouraged, also if only a reorganisation reveals it", async () => {
    const node = await nodes.add();
    const { genesis } = node.chain;
    const tip = await extend(node.chain, 1);
    const side = makeBlock(genesis);
    const greedy = makeBlock(parentOf(side, 1), [], 51e8);
    const raw = await RawPeer.greet(nodes.net, "10.9.9.9", node.host);
    raw.send({ command: "headers", headers: [side.header, greedy.header] });
    await raw.expect("getdata");
    for (const block of [side, greedy]) raw.send({ command: "block", block });
    await until(() => raw.isClosed, "the end");
    expect([node.network.isDiscouraged("10.9.9.9"), node.chain.tip]).toEqual([true, tip]);
  });

  it("that sent a block which turns out invalid only when another follows is discouraged", async () => {
    const node = await nodes.add();
    const { genesis } = node.chain;
    const tip = await extend(node.chain, 1);
    const greedy = makeBlock(genesis, [], 51e8);
    const following = makeBlock(parentOf(greedy, 1));
    const raw = await RawPeer.greet(nodes.net, "10.9.9.9", node.host);
    for (const block of [greedy, following]) {
      raw.send({ command: "headers", headers: [block.header] });
      await raw.expect("getdata");
      raw.send({ command: "block", block });
    }
    await until(() => raw.isClosed && node.chain.tip === tip, "the end, and the old tip again");
    expect(node.network.isDiscouraged("10.9.9.9")).toBe(true);
  });

  it("that was added manually stays connected although it misbehaves", async () => {
    const accepted: RawPeer[] = [];
    await nodes.net.transports("10.9.9.9").listen("", PORT, (transport) => accepted.push(RawPeer.mute(transport)));
    const node = await nodes.add(["10.9.9.9"], { encrypts: false });
    await until(() => accepted.length === 1, "dialled");
    const [raw] = accepted;
    raw!.sendVersion();
    raw!.send({ command: "verack" });
    await until(() => node.network.peers()[0]?.isReady === true, "the handshake");
    raw!.send({ command: "headers", headers: [invalidHeader(node)] });
    await until(() => node.network.peers()[0]?.misbehaviour === 100, "noticed");
    expect([node.network.peers()[0]?.isReady, node.network.isDiscouraged("10.9.9.9")]).toEqual([true, false]);
  });

  it("with the noban permission is not asked again for a block that it sent mutated", async () => {
    const node = await nodes.add([], { permissions: permissionsOf(["noban@10.9.9.9"]) });
    const raw = await RawPeer.greet(nodes.net, "10.9.9.9", node.host);
    const [block] = makeLine(node.chain.genesis, 1);
    raw.send({ command: "headers", headers: [block!.header] });
    await raw.expect("getdata");
    raw.send({
      command: "block",
      block: { ...block!, transactions: [...block!.transactions, ...block!.transactions] },
    });
    const count = (name: string): number => raw.received.filter(({ command }) => command === name).length;
    for (const nonce of [1n, 2n]) {
      raw.send({ command: "ping", nonce });
      await until(() => count("pong") === Number(nonce), "the answer, when all before is done");
    }
    expect(count("getdata")).toBe(1);
    raw.send({ command: "block", block: block! });
    await until(() => node.chain.tip.height === 1, "the right copy");
  });

  it("that announces transactions to a blocks-only node is disconnected, unless it may relay", async () => {
    const permissions = permissionsOf(["relay@10.9.9.8"]);
    const node = await nodes.add([], { takesTransactions: false, permissions });
    const [stranger, friend] = await Promise.all(
      ["10.9.9.9", "10.9.9.8"].map((host) => RawPeer.greet(nodes.net, host, node.host)),
    );
    const items = [{ type: INVENTORY.witnessTransactionId, hash: randomBytes(32) }];
    for (const raw of [stranger!, friend!]) raw.send({ command: "inv", items });
    await friend!.expect("getdata");
    await until(() => stranger!.isClosed, "the end");
    expect(friend!.isClosed).toBe(false);
  });

  it("on localhost is disconnected for misbehaviour, but not discouraged", async () => {
    const node = await nodes.add();
    const raw = await RawPeer.greet(nodes.net, "127.0.0.1", node.host);
    raw.send({ command: "headers", headers: [invalidHeader(node)] });
    await until(() => raw.isClosed, "the end");
    expect(node.network.isDiscouraged("127.0.0.1")).toBe(false);
  });

  it("is no longer discouraged after an unban, after clearing all bans, or after the ban time", async () => {
    let nowMs = 0;
    const clock = { now: () => nowMs, wall: () => 1.7e12 + nowMs };
    const node = await nodes.add([], { banMs: 1000, clock });
    const misbehave = async (): Promise<void> => {
      const raw = await RawPeer.greet(nodes.net, "10.9.9.9", node.host);
      raw.send({ command: "headers", headers: [invalidHeader(node)] });
      await until(() => raw.isClosed, "the end");
      expect(node.network.isDiscouraged("10.9.9.9")).toBe(true);
    };
    await misbehave();
    expect([node.network.unban("10.9.9.9"), node.network.unban("10.9.9.9")]).toEqual([true, false]);
    await misbehave();
    node.network.clearBans();
    expect(node.network.isDiscouraged("10.9.9.9")).toBe(false);
    await misbehave();
    nowMs += 1000;
    expect(node.network.isDiscouraged("10.9.9.9")).toBe(false);
    expect(node.network.totals().peersBanned).toBe(3);
  });

  it.each(["wtxidrelay", "sendaddrv2"] as const)("that sends %s after verack is disconnected", async (command) => {
    const node = await nodes.add();
    const raw = await RawPeer.greet(nodes.net, "10.9.9.9", node.host);
    raw.send({ command });
    await until(() => raw.isClosed, "the end");
    expect(node.network.isDiscouraged("10.9.9.9")).toBe(false);
  });

  it("may send longer and unknown messages, as later protocol versions do", async () => {
    const node = await nodes.add();
    const raw = await RawPeer.greet(nodes.net, "10.9.9.9", node.host);
    const [block] = makeLine(node.chain.genesis, 1);
    const longer = Buffer.concat([encodePayload({ command: "feefilter", feeRate: 5n }), Buffer.alloc(20)]);
    raw.sendBytes(encodeFrame(regtest.magic, "feefilter", longer));
    raw.sendBytes(encodeFrame(regtest.magic, "sendheaders", Buffer.alloc(4)));
    raw.sendBytes(encodeFrame(regtest.magic, "addrv2", randomBytes(3)));
    raw.sendBytes(encodeFrame(regtest.magic, "new", Buffer.alloc(4)));
    raw.send({ command: "headers", headers: [block!.header] });
    await raw.expect("getdata");
    expect(node.network.peers()[0]?.feeFilter).toBe(5);
  });
});

it("reading the ban file drops automatic bans of earlier versions, and keeps manual ones", async () => {
  const dir = await newTempDir();
  const path = join(dir, "bans.json");
  const ban = (address: string, reason: string) => ({ address, createdMs: 1, untilMs: 9e15, reason });
  const bans = [ban("10.0.0.7", "headers: bad-prevblk"), ban("10.0.0.8", "manually added")];
  await writeFile(path, JSON.stringify(bans));
  expect(await readBans(path, silentLogger)).toEqual([bans[1]]);
  expect(JSON.parse(await readFile(path, "utf8"))).toEqual(bans);
});
