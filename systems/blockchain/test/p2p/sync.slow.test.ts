/** A node that is interrupted while it downloads the chain must download the rest, and not be ready before that. */
import { until } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import { openDatabase } from "../../src/chain/store/database.ts";
import type { Chain } from "../../src/chain/types.ts";
import { readiness } from "../../src/node/health.ts";
import type { Block } from "../../src/primitives/block.ts";
import { blockHash } from "../../src/primitives/block.ts";
import { FaultyDatabase } from "../chain/support/faulty-database.ts";
import { TestClock } from "../chain/support/node.ts";
import { extend, makeLine, parentOf } from "./support/blocks.ts";
import { agree, PORT, provideTestNodes, type TestNode, type TestNodeOptions } from "./support/node.ts";
import { RawPeer } from "./support/raw-peer.ts";

const LENGTH = 60;
const REFRESHED_SOON = { answerMs: 10_000, refreshMs: 50 };
const CONTESTED_SOON = { perPeer: 16, stallMs: 600_000, contestedMs: 50, maxDelays: 2 };

const nodes = provideTestNodes();

const notReady = ({ chain, network }: TestNode): unknown => readiness(chain, network)();
const headersOf = (line: readonly Block[]) => line.map(({ header }) => header);
const add = async (chain: Chain, blocks: readonly Block[]): Promise<void> => {
  for (const block of blocks) await chain.addBlock(block);
};

async function sourceOf(length: number): Promise<{ readonly source: TestNode; readonly line: readonly Block[] }> {
  const source = await nodes.add();
  const line = makeLine(source.chain.genesis, length);
  await add(source.chain, line);
  return { source, line };
}

describe("a node that was stopped while syncing", () => {
  type Stage = (chain: Chain, line: readonly Block[]) => Promise<void>;

  async function interrupted(stage: Stage, options: TestNodeOptions = {}) {
    const { source, line } = await sourceOf(LENGTH);
    const fresh = await nodes.add([], options);
    await fresh.chain.addHeaders(headersOf(line));
    await stage(fresh.chain, line);
    // The newest headers may wait in memory, and some tests copy the files.
    await fresh.chain.makeDurable();
    return { source, fresh };
  }

  it.each<[string, number, Stage]>([
    ["with headers only", 0, async () => undefined],
    ["with half of the blocks", 30, (chain, line) => add(chain, line.slice(0, 30))],
    ["with one block missing", 9, (chain, line) => add(chain, [...line.slice(0, 9), ...line.slice(10)])],
    [
      "with every other block",
      1,
      (chain, line) =>
        add(
          chain,
          line.filter((_, i) => i % 2 === 0),
        ),
    ],
  ])("%s fetches the rest, and is not ready until then", async (_, height, stage) => {
    const { source, fresh } = await interrupted(stage);
    for (const again of [await nodes.restore(fresh), await nodes.restart(fresh)]) {
      expect(notReady(again)).toBe(`catching up: block ${height} of ${LENGTH}`);
      again.network.addNode(source.host, PORT);
      await until(() => agree([source, again]), "the rest of the chain");
      expect(notReady(again)).toBeUndefined();
    }
  });

  it("fetches the rest without indexes too, from an inbound peer", async () => {
    const chainOptions = { indexes: { transactions: false, scripts: false } };
    const { source, fresh } = await interrupted((chain, line) => add(chain, line.slice(0, 20)), { chainOptions });
    source.network.addNode((await nodes.restart(fresh, [], { chainOptions })).host, PORT);
    await until(() => agree([source, nodes.nodes.at(-1)!]), "the rest of the chain");
  });

  it("fetches blocks from a peer whose chain is shorter than the known headers", async () => {
    const { line, source } = await sourceOf(LENGTH);
    const behind = await nodes.add();
    // End this node's chain at a block whose hash is in the locator that it will be asked with.
    const end = source.chain
      .locator(source.chain.bestHeader.parent)
      .map((hash) => source.chain.entry(hash)?.height)[12]!;
    await add(behind.chain, line.slice(0, end));
    const fresh = await nodes.add();
    await fresh.chain.addHeaders(headersOf(line));
    const again = await nodes.restart(fresh, [behind.host]);
    await until(() => agree([behind, again]), "what the other has");
    expect(notReady(again)).toBe(`catching up: block ${end} of ${LENGTH}`);
  });
});

describe("block download", () => {
  it("continues after the peer restarts", async () => {
    const { source } = await sourceOf(300);
    const fresh = await nodes.add([source.host]);
    await until(() => fresh.chain.tip.height > 50, "some blocks");
    const again = await nodes.restart(source);
    expect(notReady(fresh)).toContain("of 300");
    await until(() => agree([again, fresh]), "the rest of the chain");
  });

  it("switches to a branch that takes the lead meanwhile", async () => {
    const { source, line } = await sourceOf(300);
    const fresh = await nodes.add([source.host]);
    await until(() => fresh.chain.tip.height > 50, "some blocks");
    await add(source.chain, makeLine(parentOf(line[99]!, 100), 220));
    expect(source.chain.tip.height).toBe(320);
    await until(() => agree([source, fresh]), "the other branch");
  });

  it("includes a branch with as much work as the tip, without switching to it", async () => {
    const { source } = await sourceOf(20);
    const other = await nodes.add();
    const tip = await extend(other.chain, 20);
    other.network.addNode(source.host, PORT);
    await until(() => source.chain.entry(tip.hash)?.hasBlock === true, "the other branch");
    expect(source.chain.tip).not.toBe(source.chain.entry(tip.hash));
  });

  it("follows a branch that a peer announces, though it withholds a better one", async () => {
    const node = await nodes.add();
    const tip = await extend(node.chain, 1);
    const raw = await RawPeer.greet(nodes.net, "10.9.9.9", node.host);
    const asked = (): readonly string[] =>
      raw.received.flatMap((message) =>
        message.command === "getdata" ? message.items.map(({ hash }) => hash.toString("hex")) : [],
      );
    const withheld = makeLine(node.chain.genesis, 4);
    raw.send({ command: "headers", headers: headersOf(withheld) });
    await until(() => asked().length === 4, "the better one is wanted");
    const [next] = makeLine(tip, 1) as [Block];
    raw.send({ command: "headers", headers: [next.header] });
    await until(() => asked().at(-1) === blockHash(next.header).toString("hex"), "the other one too");
    raw.send({ command: "block", block: next });
    await until(() => node.chain.tip.height === 2, "a new tip");
  });

  it("moves to other peers when one stalls", async () => {
    const { source, line } = await sourceOf(40);
    const fresh = await nodes.add([], { timing: { downloads: CONTESTED_SOON } });
    const silent = await RawPeer.greet(nodes.net, "10.9.9.9", fresh.host);
    silent.send({ command: "headers", headers: headersOf(line) });
    await silent.expect("getdata");
    fresh.network.addNode(source.host, PORT);
    await until(() => agree([source, fresh]), "the blocks of the other");
  });

  it("stops at blocks from the future, and resumes once the clock has caught up", async () => {
    const ahead = new TestClock();
    ahead.jump(10_000_000);
    const source = await nodes.add([], { chainOptions: { clock: ahead } });
    const old = await extend(source.chain, 20);
    await add(source.chain, makeLine({ ...old, hash: old.hash, height: 20, time: ahead.now() / 1000 }, 5));
    expect(source.chain.tip.height).toBe(25);
    const clock = new TestClock();
    const fresh = await nodes.add([source.host], { chainOptions: { clock }, timing: { headers: REFRESHED_SOON } });
    await until(() => fresh.chain.tip.height === 20, "the blocks that are not from the future");
    clock.jump(ahead.now() - clock.now());
    await until(() => agree([source, fresh]), "the others");
  });

  it("pauses while the disk is full, and resumes when there is space", async () => {
    const { source, line } = await sourceOf(40);
    const clock = new TestClock();
    let disk: FaultyDatabase | undefined;
    const open = async (): Promise<FaultyDatabase> => {
      disk = new FaultyDatabase(await openDatabase({ dir: `${source.dir}/other`, cacheBytes: 2 ** 20 }));
      return disk;
    };
    const timing = { headers: REFRESHED_SOON, downloads: CONTESTED_SOON };
    const fresh = await nodes.add([], { chainOptions: { open, clock }, timing });
    const raw = await RawPeer.greet(nodes.net, "10.9.9.9", fresh.host);
    raw.send({ command: "headers", headers: [line[0]!.header] });
    await raw.expect("getdata");
    disk!.free = 0;
    disk!.failWrites = new Error("IO error: No space left on device");
    raw.send({ command: "block", block: line[0]! });
    await until(() => fresh.chain.state.kind === "disk-full", "the disk found full");
    for (let i = 0; i < 20; i++) fresh.network.tick();
    expect(raw.received.filter(({ command }) => command === "getdata")).toHaveLength(1);
    disk!.failWrites = undefined;
    disk!.free = undefined;
    clock.advance(2000);
    fresh.network.addNode(source.host, PORT);
    await until(() => agree([source, fresh]), "the chain");
  });

  it("does not ask a peer again for blocks that it answered with notfound", async () => {
    const node = await nodes.add();
    const line = makeLine(node.chain.genesis, 5);
    const raw = await RawPeer.greet(nodes.net, "10.9.9.9", node.host);
    raw.send({ command: "headers", headers: headersOf(line) });
    await raw.expect("getdata");
    const items = line.map(({ header }) => ({ type: 2, hash: blockHash(header) }));
    for (let i = 0; i < 10; i++) {
      raw.send({ command: "notfound", items });
      raw.send({ command: "ping", nonce: BigInt(i) });
      await until(() => raw.received.filter(({ command }) => command === "pong").length > i, "a pong");
      node.network.tick();
    }
    expect(raw.received.filter(({ command }) => command === "getdata")).toHaveLength(1);
  });
});

it("a node whose outbound slots all hold stale peers replaces one with a peer on a better chain", async () => {
  let nowMs = 0;
  const clock = { now: () => nowMs, wall: () => Date.now() };
  const [stale, better] = [await nodes.add(), await nodes.add()];
  await extend(stale.chain, 5);
  await extend(better.chain, 20);
  const node = await nodes.add([], { maxOutbound: 1, clock });
  node.network.setNamed([{ host: stale.host, port: PORT }]);
  await until(() => agree([stale, node]), "in step with the first");
  node.network.setNamed([stale, better].map(({ host }) => ({ host, port: PORT })));
  const advance = (): boolean => {
    nowMs += 1000;
    node.network.tick();
    return agree([better, node]);
  };
  await until(advance, "the better chain");
  // The other may dial this node afterwards, which takes no place.
  const dialled = () => node.network.peers().filter(({ isInbound }) => !isInbound);
  await until(() => advance() && dialled().length === 1, "one place taken, as before");
  expect(dialled()[0]?.name).toBe(better.host);
});
