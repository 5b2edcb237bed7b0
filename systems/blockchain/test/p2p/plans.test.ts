/** The decisions of the peer network. The tests pass the time in. */
import { describe, expect, it } from "vitest";
import { BanList } from "../../src/p2p/bans.ts";
import { KnownPeers } from "../../src/p2p/net/known-peers.ts";
import { TransactionRequests } from "../../src/p2p/relay/requests.ts";
import { BlockDownloads } from "../../src/p2p/sync/downloads.ts";
import { HeaderSync } from "../../src/p2p/sync/header-sync.ts";

describe("header sync", () => {
  const timing = { answerMs: 100, refreshMs: 1000 };

  const asked = (sync: HeaderSync, nowMs: number): number[] => {
    const peers: number[] = [];
    for (let step = sync.step(nowMs); step; step = sync.step(nowMs)) if (step.kind === "ask") peers.push(step.peer);
    return peers;
  };

  it("asks each peer once, syncs from one to its tip, then asks the others", () => {
    const sync = new HeaderSync(timing);
    for (const peer of [1, 2, 3]) sync.add(peer);
    expect(asked(sync, 0)).toEqual([1, 2, 3]);
    expect(sync.answered(2, true, 10)).toBe(true);
    expect(sync.answered(1, true, 20)).toBe(false);
    expect(sync.answered(3, false, 20)).toBe(false);
    expect(sync.answered(2, true, 50)).toBe(true);
    expect(asked(sync, 120)).toEqual([]);
    expect(sync.answered(2, false, 130)).toBe(false);
    expect(asked(sync, 130)).toEqual([1]);
    expect(sync.answered(1, false, 140)).toBe(false);
    expect(sync.isComplete).toBe(true);
    expect(asked(sync, 200)).toEqual([]);
    expect(asked(sync, 1020)).toEqual([3]);
  });

  it("does not wait for silent peers, and extends its deadlines after the node itself was paused", () => {
    const sync = new HeaderSync(timing);
    sync.add(1);
    sync.add(2);
    expect(asked(sync, 0)).toEqual([1, 2]);
    expect(sync.answered(2, true, 90)).toBe(true);
    sync.resetTimeouts(5000);
    expect(sync.step(5050)).toBeUndefined();
    expect(sync.answered(2, true, 5060)).toBe(true);
    expect(sync.step(5100)).toEqual({ kind: "too-slow", peer: 1 });
    expect(sync.step(5100)).toEqual({ kind: "ask", peer: 1 });
    sync.remove(2);
    expect(sync.answered(1, true, 5110)).toBe(true);
  });

  it("switches to another peer when the sync peer stalls", () => {
    const sync = new HeaderSync(timing);
    sync.add(1);
    sync.add(2);
    asked(sync, 0);
    sync.answered(1, true, 10);
    sync.answered(2, true, 10);
    expect(sync.step(110)).toEqual({ kind: "too-slow", peer: 1 });
    sync.remove(1);
    expect(sync.step(110)).toEqual({ kind: "ask", peer: 2 });
  });
});

describe("block downloads", () => {
  const wanted = Array.from({ length: 10 }, (_, n) => ({ key: `b${n}`, height: n }));
  const timing = { perPeer: 4, stallMs: 100, maxDelays: 2 };
  const all = (peer: number) => ({ peer, has: () => true });

  it("are spread over peers, limited per peer, and never requested twice", () => {
    const downloads = new BlockDownloads(timing);
    const plan = downloads.plan(wanted, [all(1), all(2)], 0);
    expect([plan.get(1)?.length, plan.get(2)?.length]).toEqual([4, 4]);
    expect(downloads.plan(wanted, [all(1), all(2)], 0).size).toBe(0);
    downloads.received("b0", 1, 10);
    expect(downloads.inFlight).toBe(7);
    const next = downloads.plan(wanted.slice(1), [all(1), all(2)], 10);
    expect([...next]).toEqual([[1, [wanted[8]]]]);
  });

  it.each(["a large block", "a stall"])("are more at once from a sole source of small blocks, until %s", (end) => {
    const downloads = new BlockDownloads(timing);
    const deliver = (isSmall: boolean) => {
      downloads.claim("earlier", 1, 0);
      downloads.received("earlier", 1, 0, { isSmall });
    };
    for (let count = 0; count < 15; count++) deliver(true);
    expect(downloads.roomOf([1])).toBe(4);
    deliver(true);
    expect([downloads.roomOf([1]), downloads.roomOf([1, 2])]).toEqual([16, 8]);
    expect(downloads.plan(wanted, [all(1)], 0).get(1)).toEqual(wanted);
    if (end === "a stall") downloads.releaseTimedOut(100);
    else deliver(false);
    expect(downloads.roomOf([1])).toBe(end === "a stall" ? 4 : 0);
  });

  it("go only to peers that have the block", () => {
    const downloads = new BlockDownloads(timing);
    const low = { peer: 1, has: ({ height }: { height: number }) => height < 2 };
    const plan = downloads.plan(wanted.slice(0, 4), [low, all(2)], 0);
    expect(plan.get(1)?.every(({ height }) => height < 2)).toBe(true);
  });

  it("move from a stalling peer to another, and give up on the peer at its second stall", () => {
    const downloads = new BlockDownloads(timing);
    downloads.plan(wanted.slice(0, 2), [all(1)], 0);
    downloads.received("b0", 1, 90);
    expect(downloads.releaseTimedOut(150)).toEqual([]);
    expect(downloads.releaseTimedOut(190)).toEqual([{ peer: 1, keys: ["b1"], shouldDisconnect: false }]);
    expect([...downloads.plan(wanted.slice(1, 2), [all(1), all(2)], 200).keys()]).toEqual([2]);
    downloads.remove(2);
    downloads.plan(wanted.slice(1, 2), [all(1)], 300);
    expect(downloads.releaseTimedOut(400)).toEqual([{ peer: 1, keys: ["b1"], shouldDisconnect: true }]);
  });

  it("never count a peer as late that has no request pending", () => {
    const downloads = new BlockDownloads(timing);
    downloads.plan(wanted.slice(0, 1), [all(1)], 0);
    downloads.received("b0", 1, 10);
    expect(downloads.releaseTimedOut(1_000_000)).toEqual([]);
  });
});

describe("transaction requests", () => {
  const item = (key: string) => ({ key, type: 1, hash: Buffer.from(key) });

  it("go to one peer at a time, and to the next after a timeout", () => {
    const requests = new TransactionRequests({ answerMs: 100, perPeer: 2, perTransaction: 2 });
    expect([1, 2, 3].map((peer) => requests.announced(item("a"), peer))).toEqual([true, true, false]);
    expect([...requests.plan(0).keys()]).toEqual([1]);
    expect(requests.plan(50).size).toBe(0);
    expect([...requests.plan(100).keys()]).toEqual([2]);
    expect(requests.plan(200).size).toBe(0);
    expect(requests.size).toBe(0);
  });

  it("are limited per peer, and a finished request frees its slot", () => {
    const requests = new TransactionRequests({ answerMs: 100, perPeer: 2, perTransaction: 2 });
    expect(["a", "b", "c"].map((key) => requests.announced(item(key), 1))).toEqual([true, true, false]);
    requests.plan(0);
    requests.settled("a");
    expect(requests.announced(item("c"), 1)).toBe(true);
  });

  it("move to the next peer when the first disconnects", () => {
    const requests = new TransactionRequests();
    requests.announced(item("a"), 1);
    requests.announced(item("a"), 2);
    requests.plan(0);
    requests.remove(1);
    expect([...requests.plan(1).keys()]).toEqual([2]);
  });
});

describe("the address book of peers", () => {
  it("dials configured addresses first, with backoff, and drops gossiped ones that keep failing", () => {
    const knownPeers = new KnownPeers();
    knownPeers.add("gossip", 1, "gossip");
    knownPeers.setNamed([{ host: "a", port: 1 }]);
    expect(knownPeers.due(0, 5, () => false).map(({ host }) => host)).toEqual(["a", "gossip"]);
    for (let i = 0; i < 10; i++) {
      knownPeers.failed("a", 1, 0);
      knownPeers.failed("gossip", 1, 0);
    }
    expect(knownPeers.has("gossip", 1)).toBe(false);
    expect(knownPeers.due(29_999, 5, () => false)).toEqual([]);
    expect(knownPeers.due(30_000, 5, () => false)).toHaveLength(1);
    knownPeers.succeeded("a", 1, 0, 9n);
    expect(knownPeers.due(0, 5, () => false)).toHaveLength(1);
    knownPeers.setNamed([]);
    expect(knownPeers.size).toBe(0);
  });

  it("holds at most 1,000 gossiped addresses", () => {
    const knownPeers = new KnownPeers();
    for (let i = 0; i < 5000; i++) knownPeers.add(`10.0.${i >> 8}.${i & 255}`, 1, "gossip");
    expect(knownPeers.size).toBe(1000);
  });
});

describe("bans", () => {
  it("expire, and a shorter ban does not replace a longer one", () => {
    let now = 0;
    const bans = new BanList(() => now);
    bans.add("a", 100, "");
    bans.add("a", 50, "");
    now = 99;
    expect(bans.isBanned("a")).toBe(true);
    now = 100;
    expect(bans.isBanned("a")).toBe(false);
    expect(bans.list()).toEqual([]);
  });
});

it("an address of addnode is due even if no outbound slot is free", () => {
  const knownPeers = new KnownPeers();
  for (const source of ["gossip", "named", "manual"]) knownPeers.add(source, 1, source);
  const dueWith = (slots: number) => knownPeers.due(0, slots, () => false).map(({ host }) => host);
  expect([dueWith(0), dueWith(1)]).toEqual([["manual"], ["manual", "named"]]);
});
