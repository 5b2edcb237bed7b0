/** Bitcoin's own protocol with bcoin, an independent implementation: blocks and payments in both directions. */
import { program, until } from "@coracle/testing";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { decodeBase58check } from "../../src/address/base58check.ts";
import { pubKeyHashScript } from "../../src/address/scripts.ts";
import { createVerifier } from "../../src/consensus/verifier.ts";
import { openMempool } from "../../src/mempool/open-mempool.ts";
import { scriptVerifier } from "../../src/mempool/verify.ts";
import { tcpTransports } from "../../src/p2p/net/tcp.ts";
import { hashFromText, hashText } from "../../src/primitives/hash.ts";
import { type Transaction, txid } from "../../src/primitives/transaction.ts";
import { payment } from "../chain/support/blocks.ts";
import { Bcoin } from "./support/bcoin.ts";
import { extend, makeBlock } from "./support/blocks.ts";
import { provideTestNodes, type TestNode } from "./support/node.ts";

const path = program("bcoin");
const BOUND_MS = 120_000;

const nodes = provideTestNodes();
let bcoin: Bcoin;

async function openNode(): Promise<TestNode & { mempool: Awaited<ReturnType<typeof openMempool>> }> {
  const verifier = createVerifier({ threads: 0 });
  let mempool: Awaited<ReturnType<typeof openMempool>> | undefined;
  const node = await nodes.add([], {
    transports: tcpTransports,
    host: "127.0.0.1",
    externalHost: undefined,
    port: 0,
    mempoolOf: async (chain) => {
      mempool = await openMempool({ chain, scripts: scriptVerifier(verifier) });
      return mempool;
    },
  });
  return { ...node, mempool: mempool! };
}

const tipOf = (node: TestNode): string => hashText(node.chain.tip.hash);
const inStep = async (node: TestNode): Promise<boolean> => (await bcoin.rpc("getbestblockhash")) === tipOf(node);

/** bcoin's regtest has its own address prefixes, but the hashes in them mean the same. */
const scriptOf = (address: string): Buffer => pubKeyHashScript(decodeBase58check(address).payload);

const spend = (from: Transaction, value: number, script: Buffer): Transaction =>
  payment([{ hash: txid(from), index: 0 }], [{ value, script }]);

describe.skipIf(path === undefined)("with a bcoin peer", { timeout: BOUND_MS * 2 }, () => {
  beforeEach(async () => {
    bcoin = await Bcoin.start(path!);
  }, BOUND_MS);
  afterEach(() => bcoin?.stop());

  it("the node syncs bcoin's chain and mempool, and bcoin accepts the node's block", async () => {
    const address = await bcoin.wallet<string>("getnewaddress", "default");
    await bcoin.rpc("generatetoaddress", 120, address);
    const node = await openNode();
    node.network.addNode("127.0.0.1", bcoin.port);
    await until(() => inStep(node), "we in step with bcoin");
    expect(node.chain.tip.height).toBe(120);

    const payee = await bcoin.wallet<string>("getnewaddress", "default");
    const paid = await bcoin.wallet<string>("sendtoaddress", payee, 1.5);
    const hash = hashFromText(paid)!;
    await until(() => node.mempool.has(hash), "the payment here");
    const entry = node.mempool.get(hash)!;
    const block = makeBlock(node.chain.tip, [entry.tx], 50e8 + entry.fee);
    expect(await node.chain.addBlock(block)).toMatchObject({ ok: true });
    await until(() => inStep(node), "bcoin in step with us");
    expect(await bcoin.rpc("getblockcount")).toBe(121);
    expect(node.mempool.has(hash)).toBe(false);
  });

  it("bcoin syncs the node's chain, and the node follows the blocks that bcoin adds", async () => {
    const node = await openNode();
    const first = makeBlock(node.chain.tip);
    await node.chain.addBlock(first);
    await extend(node.chain, 109);
    const address = await bcoin.wallet<string>("getnewaddress", "default");
    const payment = spend(first.transactions[0]!, 7e8, scriptOf(address));
    await node.chain.addBlock(makeBlock(node.chain.tip, [payment]));
    await extend(node.chain, 489);
    expect(node.chain.tip.height).toBe(600);

    await bcoin.rpc("addnode", `127.0.0.1:${node.network.port}`, "add");
    await until(() => inStep(node), "bcoin in step with us");
    expect(await bcoin.rpc("getblockcount")).toBe(600);

    await bcoin.rpc("generatetoaddress", 3, address);
    await until(() => inStep(node), "we in step with bcoin");
    expect(node.chain.tip.height).toBe(603);
    await expect.poll(() => bcoin.wallet<number>("getbalance")).toBeGreaterThanOrEqual(7);
  });

  it("bcoin reorganises to the node's branch, which has more work", async () => {
    const node = await openNode();
    await extend(node.chain, 12);
    const address = await bcoin.wallet<string>("getnewaddress", "default");
    await bcoin.rpc("generatetoaddress", 5, address);
    await bcoin.rpc("addnode", `127.0.0.1:${node.network.port}`, "add");
    await until(() => inStep(node), "bcoin on our branch");
    expect(await bcoin.rpc("getblockcount")).toBe(12);
  });
});
