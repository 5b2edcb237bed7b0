/** Compact blocks (BIP 152, version 2): building, requesting and sending them, and peers that lie about them. */
import { until } from "@coracle/testing";
import * as fc from "fast-check";
import { describe, expect, it, vi } from "vitest";
import { regtest } from "../../src/consensus/params.ts";
import { consensusRules } from "../../src/consensus/rules.ts";
import { createVerifier } from "../../src/consensus/verifier.ts";
import { openMempool } from "../../src/mempool/open-mempool.ts";
import type { Mempool } from "../../src/mempool/types.ts";
import { compactBlock, Reconstruction } from "../../src/p2p/compact/compact-block.ts";
import type { MessageOf } from "../../src/p2p/wire/types.ts";
import { type Block, blockHash, blockTotalSize, encodeBlock } from "../../src/primitives/block.ts";
import { siphash48 } from "../../src/primitives/siphash.ts";
import { type Transaction, txid, wtxid } from "../../src/primitives/transaction.ts";
import { runToEnd } from "../../src/time-slices.ts";
import { inputOf, transactionOf } from "../consensus/blocks.ts";
import { shortSlices } from "../rpc/support/turns.ts";
import { newTempDir } from "../support/temp-dir.ts";
import { extend, makeBlock, makeLine, OPEN_SCRIPT, parentOf } from "./support/blocks.ts";
import { anyScripts } from "./support/mempool.ts";
import { agree, provideTestNodes, type TestNode } from "./support/node.ts";
import { RawPeer } from "./support/raw-peer.ts";

const nodes = provideTestNodes();

/** Coinbases mature after so few blocks. */
const MATURITY = 2;
const network = { ...regtest, coinbaseMaturity: MATURITY };
const verifier = createVerifier({ threads: 0 });
const chainOptions = { network, rules: consensusRules(network, verifier) };
const FEE = 10_000;

function spend(coinbase: Transaction, padding = 0): Transaction {
  const prevout = { hash: txid(coinbase), index: 0 };
  const data = Buffer.concat([Buffer.from([0x6a]), Buffer.alloc(padding, 7)]);
  const paid = { value: coinbase.outputs[0]!.value - FEE, script: OPEN_SCRIPT };
  return transactionOf({ inputs: [inputOf(prevout)], outputs: [paid, { value: 0, script: data }] });
}

interface NodeWithPool extends TestNode {
  readonly mempool: Mempool;
}

async function nodeWithPool(dials: readonly string[] = []): Promise<NodeWithPool> {
  const dir = await newTempDir();
  let mempool: Mempool | undefined;
  const node = await nodes.add(dials, {
    chainOptions,
    mempoolOf: async (chain) => {
      const policy = { requireStandard: false };
      mempool = await openMempool({ chain, dir, policy, scripts: anyScripts });
      return mempool;
    },
  });
  return { ...node, mempool: mempool! };
}

/** Returns transactions that spend the chain's oldest coinbases, which are mature. */
async function payments({ chain }: TestNode, count: number, padding?: number): Promise<Transaction[]> {
  const made: Transaction[] = [];
  for (let height = 1; height <= count; height++)
    made.push(spend((await chain.block(chain.at(height)!))!.transactions[0]!, padding));
  return made;
}

/** Returns a node with mature coins, and a block of transactions on its tip. */
async function ready(count: number): Promise<{ node: NodeWithPool; txs: Transaction[]; block: Block; raw: RawPeer }> {
  const node = await nodeWithPool();
  await extend(node.chain, MATURITY + count);
  const txs = await payments(node, count);
  const raw = await RawPeer.greet(nodes.net, "10.9.9.9", node.host);
  raw.send({ command: "sendcmpct", announce: false, version: 2n });
  return { node, txs, block: makeBlock(node.chain.tip, txs), raw };
}

const compact = (block: Block, nonce = 5n) => ({ command: "cmpctblock" as const, ...compactBlock(block, nonce)! });
const isTip = ({ chain }: TestNode, block: Block): boolean => chain.tip.hash.equals(blockHash(block.header));
const askedForWhole = ({ received }: RawPeer): boolean =>
  received.some((message) => message.command === "getdata" && message.items.some(({ type }) => type === 0x40000002));
const last = (raw: RawPeer): MessageOf<"sendcmpct"> =>
  raw.received.findLast((message): message is MessageOf<"sendcmpct"> => message.command === "sendcmpct")!;

describe("short transaction ids (BIP 152)", () => {
  it("are SipHash-2-4's low 48 bits", () => {
    const bytes = (count: number): Buffer => Buffer.from(Array.from({ length: count }, (_, i) => i));
    // SipHash's authors publish 7127512f72f27cce for 32 bytes.
    expect(siphash48(bytes(16))(bytes(32)).toString(16)).toBe("512f72f27cce");
  });
});

describe("reconstructing a compact block", () => {
  const genesisLike = { hash: Buffer.alloc(32), height: 0, time: 1 };
  const block = makeBlock(
    genesisLike,
    makeLine(genesisLike, 20).map(({ transactions }) => spend(transactions[0]!)),
  );
  const poolOf = (txs: readonly Transaction[]) => txs.map((tx) => ({ tx, wtxid: wtxid(tx) }));

  it("yields the original block, whichever of its transactions the mempool has", async () => {
    const strangers = makeLine(genesisLike, 5).map(({ transactions }) => transactions[0]!);
    await fc.assert(
      fc.property(
        fc.subarray([...block.transactions.slice(1)]),
        fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }),
        (had, nonce) => {
          const begun = runToEnd(Reconstruction.begin(compactBlock(block, nonce)!, poolOf([...strangers, ...had])));
          if (!(begun instanceof Reconstruction)) throw expect.unreachable(begun);
          expect(begun.missing).toHaveLength(20 - had.length);
          const rest = begun.missing.map((place) => block.transactions[place]!);
          expect(begun.complete(rest)).toEqual(block);
          expect(begun.complete([...rest, block.transactions[0]!])).toBeUndefined();
        },
      ),
      { numRuns: 100 },
    );
  });

  it("requests a transaction if two in the mempool match its short id", () => {
    const [, first] = block.transactions;
    const twice = [...poolOf([first!]), { tx: block.transactions[2]!, wtxid: wtxid(first!) }];
    const begun = runToEnd(Reconstruction.begin(compactBlock(block, 1n)!, twice));
    expect(begun instanceof Reconstruction && begun.missing).toHaveLength(20);
  });

  it("fails if two of its short ids are equal, or its indexes are invalid", () => {
    const body = compactBlock(block, 1n)!;
    const shortIds = [body.shortIds[1]!, ...body.shortIds.slice(1)];
    expect(runToEnd(Reconstruction.begin({ ...body, shortIds }, []))).toBe("ambiguous");
    const [coinbase] = body.prefilled;
    expect(runToEnd(Reconstruction.begin({ ...body, prefilled: [{ ...coinbase!, index: 21 }] }, []))).toBe("malformed");
    expect(runToEnd(Reconstruction.begin({ ...body, shortIds: [], prefilled: [] }, []))).toBe("malformed");
  });
});

describe("a received compact block", () => {
  it("is connected without a request if the mempool has it all, and enables high-bandwidth mode", async () => {
    const { node, txs, block, raw } = await ready(5);
    for (const tx of txs) expect(node.mempool.accept(tx).ok).toBe(true);
    raw.send(compact(block));
    await until(() => isTip(node, block), "the block");
    await until(() => last(raw).announce, "sendcmpct");
    expect(raw.received.some(({ command }) => command === "getblocktxn" || command === "getdata")).toBe(false);
    expect(node.mempool.size).toBe(0);
  });

  it("is matched with a large mempool in slices, and not requested meanwhile", async () => {
    const { node, txs, block, raw } = await ready(2);
    for (const tx of txs) node.mempool.accept(tx);
    const entries = [...node.mempool.entries()];
    const stranger = { ...entries[0]!, wtxid: Buffer.alloc(32) };
    const order: string[] = [];
    vi.spyOn(node.mempool, "entries").mockImplementation(function* () {
      setImmediate(() => {
        order.push("tick");
        node.network.tick();
      });
      for (let i = 0; i < 5_000; i++) yield stranger;
      order.push("matched");
      yield* entries;
    });
    shortSlices();
    raw.send(compact(block));
    await until(() => last(raw).announce, "sendcmpct");
    expect(isTip(node, block)).toBe(true);
    expect(order).toEqual(["tick", "matched"]);
    expect(raw.received.some(({ command }) => command === "getdata")).toBe(false);
  });

  it("is completed by getblocktxn for the transactions that the mempool lacks", async () => {
    const { node, txs, block, raw } = await ready(5);
    for (const tx of [txs[0]!, txs[2]!, txs[4]!]) node.mempool.accept(tx);
    raw.send(compact(block));
    const { hash, indexes } = await raw.expect("getblocktxn");
    expect(indexes).toEqual([2, 4]);
    raw.send({ command: "blocktxn", hash, transactions: indexes.map((index) => block.transactions[index]!) });
    await until(() => isTip(node, block), "the block");
    expect(askedForWhole(raw)).toBe(false);
  });

  it("is completed although the peer's next one, which lacks transactions too, comes before the answer", async () => {
    const { node, txs, raw } = await ready(2);
    const first = makeBlock(node.chain.tip, [txs[0]!]);
    const second = makeBlock(parentOf(first, node.chain.tip.height + 1), [txs[1]!]);
    for (const block of [first, second]) raw.send(compact(block));
    const { hash } = await raw.expect("getblocktxn");
    raw.send({ command: "blocktxn", hash, transactions: [txs[0]!] });
    raw.send({ command: "ping", nonce: 1n });
    await raw.expect("pong");
    expect(isTip(node, first)).toBe(true);
    expect((await raw.expect("getdata")).items).toEqual([{ type: 0x40000002, hash: blockHash(second.header) }]);
  });

  it("is fetched in full if reconstruction fails, and the peer stays connected", async () => {
    const { node, txs, block, raw } = await ready(3);
    node.mempool.accept(txs[0]!);
    raw.send(compact(block));
    const { hash } = await raw.expect("getblocktxn");
    raw.send({ command: "blocktxn", hash, transactions: [block.transactions[3]!, block.transactions[2]!] });
    await until(() => askedForWhole(raw), "getdata");
    raw.send({ command: "block", block });
    await until(() => isTip(node, block), "the block");
    expect(raw.isClosed).toBe(false);
  });

  it("is requested if a peer announces one new header, but full blocks are if it announces several", async () => {
    const { node, block, raw } = await ready(1);
    raw.send({ command: "headers", headers: [block.header] });
    const { items } = await raw.expect("getdata");
    expect(items.map(({ type }) => type)).toEqual([4]);
    raw.send(compact(block));
    const { hash } = await raw.expect("getblocktxn");
    raw.send({ command: "blocktxn", hash, transactions: block.transactions.slice(1) });
    await until(() => isTip(node, block), "the block");
    const line = makeLine(node.chain.tip, 3);
    raw.send({ command: "headers", headers: line.map(({ header }) => header) });
    await until(() => askedForWhole(raw), "getdata of whole blocks");
  });

  it("whose sender disconnects before blocktxn is fetched from another peer", async () => {
    const { node, block, raw } = await ready(2);
    raw.send(compact(block));
    await raw.expect("getblocktxn");
    const other = await RawPeer.greet(nodes.net, "10.9.9.8", node.host, { nonce: 5n });
    raw.close();
    other.send({ command: "headers", headers: [block.header] });
    await until(() => askedForWhole(other), "getdata");
    other.send({ command: "block", block });
    await until(() => isTip(node, block), "the block");
  });

  it.each([
    [
      "a prefilled index out of range",
      (block: Block) => ({ ...compact(block), prefilled: [{ index: 9, transaction: block.transactions[0]! }] }),
    ],
    ["a header without work", (block: Block) => ({ ...compact(block), header: { ...block.header, bits: 0x1d00ffff } })],
  ])("with %s ends the connection", async (_, spoil) => {
    const { node, block, raw } = await ready(1);
    raw.send(spoil(block));
    await until(() => raw.isClosed, "the end");
    expect(node.network.isDiscouraged("10.9.9.9")).toBe(true);
  });

  it("with an unknown parent causes only one getheaders and no disconnect, even 299 times in a row", async () => {
    const { node, raw } = await ready(1);
    const line = makeLine(node.chain.tip, 300);
    const questions = () => raw.received.filter(({ command }) => command === "getheaders").length;
    const before = questions();
    for (const block of line.slice(1)) raw.send(compact(block));
    raw.send({ command: "ping", nonce: 77n });
    await until(() => raw.received.some((message) => message.command === "pong" && message.nonce === 77n), "pong");
    expect([raw.isClosed, questions() - before]).toEqual([false, 1]);
    raw.send({ command: "headers", headers: line.map(({ header }) => header) });
    await until(() => askedForWhole(raw), "getdata of the blocks");
    raw.send(compact(makeLine({ ...node.chain.tip, hash: Buffer.alloc(32, 7) }, 1)[0]!));
    await until(() => questions() - before === 2, "a question about another gap");
  });

  it("whose blocktxn lacks the requested transactions ends the connection", async () => {
    const { node, block, raw } = await ready(2);
    raw.send(compact(block));
    const { hash } = await raw.expect("getblocktxn");
    raw.send({ command: "blocktxn", hash, transactions: [] });
    await until(() => raw.isClosed, "the end");
    expect(node.network.isDiscouraged("10.9.9.9")).toBe(true);
  });

  it("enables high-bandwidth mode for at most three peers, and the oldest loses it", async () => {
    const node = await nodeWithPool();
    await extend(node.chain, 1);
    const raws: RawPeer[] = [];
    for (let i = 0; i < 4; i++) {
      const raw = await RawPeer.greet(nodes.net, `10.9.9.${i}`, node.host, { nonce: BigInt(i + 1) });
      raw.send({ command: "sendcmpct", announce: false, version: 2n });
      const block = makeBlock(node.chain.tip);
      raw.send(compact(block));
      await until(() => isTip(node, block), "the block");
      await until(() => last(raw).announce, "sendcmpct");
      raws.push(raw);
    }
    await until(() => !last(raws[0]!).announce, "the first told to stop");
    expect(raws.map((raw) => last(raw).announce)).toEqual([false, true, true, true]);
  });
});

describe("a compact block that the node serves", () => {
  it("is sent near the tip and completed by blocktxn, while deeper blocks are sent in full", async () => {
    const { node, block, raw } = await ready(3);
    await node.chain.addBlock(block);
    const hash = blockHash(block.header);
    raw.send({ command: "getdata", items: [{ type: 4, hash }] });
    const { shortIds, prefilled } = await raw.expect("cmpctblock");
    expect([shortIds.length, prefilled.map(({ index }) => index)]).toEqual([3, [0]]);
    raw.send({ command: "getblocktxn", hash, indexes: [1, 3] });
    const { transactions } = await raw.expect("blocktxn");
    expect(transactions.map(txid)).toEqual([block.transactions[1]!, block.transactions[3]!].map(txid));
    await extend(node.chain, 6);
    raw.send({ command: "getdata", items: [{ type: 4, hash }] });
    expect(encodeBlock((await raw.expect("block")).block)).toEqual(encodeBlock(block));
    await extend(node.chain, 6);
    raw.received.splice(0);
    raw.send({ command: "getblocktxn", hash, indexes: [1] });
    await raw.expect("block");
  });

  it("as the last of a getblocks batch is followed by an inv of the tip, so that syncing continues", async () => {
    const node = await nodes.add();
    const tip = await extend(node.chain, 502);
    const raw = await RawPeer.greet(nodes.net, "10.9.9.9", node.host);
    raw.send({ command: "getblocks", version: 70016, locator: [], stop: Buffer.alloc(32) });
    const { items } = await raw.expect("inv");
    expect(items).toHaveLength(500);
    raw.received.splice(0);
    raw.send({ command: "getdata", items: [{ type: 4, hash: items[499]!.hash }] });
    await raw.expect("cmpctblock");
    expect((await raw.expect("inv")).items).toEqual([{ type: 2, hash: tip.hash }]);
  });

  it("is sent unrequested to peers in high-bandwidth mode, once they are known to have the parent", async () => {
    const { node, raw } = await ready(1);
    raw.send({ command: "sendcmpct", announce: true, version: 2n });
    raw.send({ command: "headers", headers: [node.chain.header(node.chain.tip)] });
    await until(
      () => node.network.peers()[0]?.wantsCompact === true && node.network.peers()[0]?.bestHeight !== undefined,
    );
    const tip = await extend(node.chain, 1);
    const { header } = await raw.expect("cmpctblock");
    expect(blockHash(header)).toEqual(tip.hash);
  });

  it("ends the connection if getblocktxn asks for an index out of range", async () => {
    const { node, raw } = await ready(1);
    raw.send({ command: "getblocktxn", hash: node.chain.tip.hash, indexes: [1] });
    await until(() => raw.isClosed, "the end");
    expect(node.network.isDiscouraged("10.9.9.9")).toBe(true);
  });
});

it("compact blocks relay a 150 kB block in under 5 kB if the peer has its transactions", async () => {
  const a = await nodeWithPool();
  await extend(a.chain, 30 + MATURITY);
  const b = await nodeWithPool([a.host]);
  await until(() => agree([a, b]), "in step");
  const txs = await payments(a, 30, 5000);
  for (const tx of txs) a.mempool.accept(tx);
  await until(() => b.mempool.size === txs.length, "the transactions at the other");
  const before = b.network.totals().bytesReceived;
  const block = makeBlock(a.chain.tip, txs);
  await a.chain.addBlock(block);
  await until(() => agree([a, b]), "in step again");
  expect(blockTotalSize(block)).toBeGreaterThan(150_000);
  expect(b.network.totals().bytesReceived - before).toBeLessThan(5000);
  // `a`, which was asked for this block, is told to send the next one unasked.
  await until(() => b.network.peers()[0]?.announcesCompact === true && a.network.peers()[0]?.wantsCompact === true);
  await extend(a.chain, 1);
  await until(() => agree([a, b]), "in step by an announcement");
});
