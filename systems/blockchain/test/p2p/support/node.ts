/** Nodes of a network inside the process: real chains, real messages, no sockets. */
import { cp } from "node:fs/promises";
import { join } from "node:path";
import { silentLogger } from "@coracle/pod";
import { until } from "@coracle/testing";
import { afterEach } from "vitest";
import { openChain } from "../../../src/chain/open-chain.ts";
import type { ChainOptions } from "../../../src/chain/options.ts";
import type { Chain } from "../../../src/chain/types.ts";
import { regtest } from "../../../src/consensus/params.ts";
import { consensusRules } from "../../../src/consensus/rules.ts";
import { createVerifier } from "../../../src/consensus/verifier.ts";
import { openFilters } from "../../../src/indexes/open-filters.ts";
import type { Mempool } from "../../../src/mempool/types.ts";
import { openNetwork, type PeerNetwork } from "../../../src/p2p/network.ts";
import type { NetworkOptions } from "../../../src/p2p/options.ts";
import { newTempDir } from "../../support/temp-dir.ts";
import { extend } from "./blocks.ts";
import { MemoryNet } from "./memory-net.ts";

export const PORT = 2001;

/** A mempool that accepts nothing and stays empty, for tests of blocks. */
export const emptyMempool = (): Mempool =>
  ({
    size: 0,
    sequence: 0,
    info: () => ({ minFeeRate: 1000, minRelayFeeRate: 1000, count: 0 }),
    get: () => undefined,
    getByWtxid: () => undefined,
    has: () => false,
    hasOrphan: () => false,
    keepOrphan: () => undefined,
    forgetOrphansOf: () => undefined,
    entries: () => [].values(),
    byAncestorRate: () => [].values(),
    subscribe: () => () => undefined,
  }) as unknown as Mempool;

export interface TestNode {
  readonly host: string;
  /** The folder of the chain's database. */
  readonly dir: string;
  readonly chain: Chain;
  readonly network: PeerNetwork;
  stop(): Promise<void>;
}

export type TestNodeOptions = Partial<NetworkOptions> & {
  readonly mempoolOf?: (chain: Chain) => Promise<Mempool>;
  readonly chainOptions?: Partial<ChainOptions>;
  readonly servesFilters?: boolean;
};

/** Call this once in a test file. Each test begins with an empty network. */
export function provideTestNodes(): TestNodes {
  const nodes = new TestNodes();
  afterEach(() => nodes.reset());
  return nodes;
}

class TestNodes {
  net = new MemoryNet();
  readonly nodes: TestNode[] = [];
  /** The reasons for which any node has punished a peer. */
  punishments: unknown[] = [];

  async add(dials: readonly string[] = [], options: TestNodeOptions = {}): Promise<TestNode> {
    return this.#open(`10.0.0.${this.nodes.length + 1}`, await newTempDir(), dials, options);
  }

  /** Stops the node if it runs, and starts it again with the chain on its disk. */
  async restart(node: TestNode, dials: readonly string[] = [], options: TestNodeOptions = {}): Promise<TestNode> {
    await node.stop();
    return this.#open(node.host, node.dir, dials, options);
  }

  /**
   * Starts a new node on a copy of the other one's disk as it is now. A kill or a snapshot of the volume leaves the
   * same.
   */
  async restore(node: TestNode, dials: readonly string[] = [], options: TestNodeOptions = {}): Promise<TestNode> {
    const dir = await newTempDir();
    await cp(node.dir, dir, { recursive: true });
    return this.#open(`10.0.0.${this.nodes.length + 1}`, dir, dials, options);
  }

  async #open(
    host: string,
    dir: string,
    dials: readonly string[],
    { mempoolOf, chainOptions, servesFilters, ...options }: TestNodeOptions,
  ): Promise<TestNode> {
    const verifier = createVerifier({ threads: 0 });
    const chain = await openChain({
      dir: join(dir, "chain"),
      network: regtest,
      rules: consensusRules(regtest, verifier),
      ...chainOptions,
    });
    const filters = servesFilters ? await openFilters(chain, dir, silentLogger) : undefined;
    // Until the index has caught up once, nodes don't answer questions about filters.
    if (filters) await until(() => filters.isSynced, "an index up to the tip");
    const network = await openNetwork({
      chain,
      filters,
      mempool: (await mempoolOf?.(chain)) ?? emptyMempool(),
      transports: this.net.transports(host),
      logger: {
        ...silentLogger,
        warn: (message, fields) => void (message === "peer misbehaves" && this.punishments.push(fields?.reason)),
      },
      host,
      port: PORT,
      externalHost: host,
      ...options,
      timing: { tickMs: 10, ...options.timing },
    });
    for (const dial of dials) network.addNode(dial, PORT);
    const stop = async (): Promise<void> => {
      await network.stop();
      await filters?.close();
      await chain.close();
      await verifier.close();
    };
    const node = { host, dir, chain, network, stop };
    this.nodes.push(node);
    return node;
  }

  async reset(): Promise<void> {
    for (const node of this.nodes.splice(0)) await node.stop();
    this.net = new MemoryNet();
    this.punishments = [];
  }
}

export const agree = (nodes: readonly TestNode[]): boolean =>
  nodes.every(({ chain }) => chain.tip.hash.equals(nodes[0]!.chain.tip.hash));

/** Mines one more block, because each node keeps the first of two branches with equal work until a block decides. */
export async function settle(nodes: readonly TestNode[]): Promise<void> {
  const [{ chain: first }] = nodes as [TestNode];
  await until(() => nodes.every(({ chain }) => chain.tip.work === first.tip.work), "as much work each");
  await extend(first, 1);
  await until(() => agree(nodes), "all in step");
}

/**
 * Options with which time runs faster, so that unreachable peers are soon dialled again. Timeouts of answers are longer
 * by the same factor, for slow machines.
 */
export const fastClock = (speed: number) => ({
  clock: { now: () => performance.now() * speed, wall: () => Date.now() },
  timing: {
    handshakeMs: 30_000 * speed,
    pingAnswerMs: 30_000 * speed,
    headers: { answerMs: 10_000 * speed, refreshMs: 100 * speed },
    downloads: { perPeer: 4, stallMs: 2000 * speed, contestedMs: 200 * speed, maxDelays: 2 },
  },
});
