/** Implements `WebBackend`, which the webserver's routes call, with the parts of a running node. */
import { isPruned } from "../../chain/prune/mode.ts";
import type { Chain } from "../../chain/types.ts";
import { difficultyOf } from "../../consensus/target.ts";
import { BlockchainError } from "../../errors.ts";
import type { Mempool } from "../../mempool/types.ts";
import type { Miner } from "../../miner/types.ts";
import type { Network } from "../../p2p/types.ts";
import { bytesFromHex } from "../../primitives/bytes.ts";
import { hashText } from "../../primitives/hash.ts";
import { decodeTransaction, type Transaction, txid } from "../../primitives/transaction.ts";
import type { Wallets } from "../../wallet/api.ts";
import type { WebBackend } from "../backend.ts";
import type { ConfirmedMnemonics } from "../confirmed-mnemonics.ts";
import type { ChainView, FeesView, MiningView, Page, PeerView, TransactionView } from "../views.ts";
import { addressPage, addressView, checkDepth, scriptOf } from "./addresses.ts";
import { blockPage, createBlockViews, transactionPage } from "./blocks.ts";
import { followNode } from "./events.ts";
import { indexPool } from "./pool-index.ts";
import { ExplorerSearch } from "./search.ts";
import { TransactionViews } from "./transactions.ts";

export interface NodeDependencies {
  readonly chain: Chain;
  readonly mempool: Mempool;
  readonly miner: Miner;
  readonly wallets: Wallets;
  readonly confirmedMnemonics: ConfirmedMnemonics;
  readonly network: Network;
  /** Why the background miner can't be started. Undefined if it can. */
  readonly noMining: string | undefined;
  /** In milliseconds since 1970. */
  readonly now: () => number;
}

/** `stop` only stops indexing the mempool. The chain, the miner and the other parts belong to the node. */
export interface NodeBackend extends WebBackend {
  stop(): void;
}

const HASH_RATE_BLOCKS = 120;
/** 0.1 coin per 1000 virtual bytes. Nobody pays more on purpose. */
const MAX_FEE_RATE = 10_000_000;

export function nodeBackend({
  chain,
  mempool,
  miner,
  wallets,
  confirmedMnemonics,
  network,
  noMining,
  now,
}: NodeDependencies): NodeBackend {
  const blocks = createBlockViews(chain);
  const explorer = new ExplorerSearch(chain, mempool);
  const pool = indexPool(mempool);
  const sources = { chain, pool, wallets };
  let isGenerating = false;

  return {
    network: chain.network.name,
    wallets,
    confirmedMnemonics,
    chain: () => chainView(chain, mempool, network),
    blocks: (request) => blockPage(chain, blocks, request),
    block: async (text) => {
      const entry = explorer.block(text);
      return entry && blocks.view(entry);
    },
    blockTransactions: async (text, { page, limit }) => {
      const entry = explorer.block(text);
      const block = entry && (await chain.block(entry));
      if (entry && isPruned(entry)) throw prunedBlock(chain);
      if (!entry || !block) return undefined;
      const positions = Array.from({ length: limit }, (_, index) => (page - 1) * limit + index);
      return {
        items: await new TransactionViews(chain).confirmed(block, entry, positions),
        page,
        limit,
        total: block.transactions.length,
      };
    },
    transactions: (request) => transactionPage(chain, request),
    transaction: (text) => explorer.transaction(text),
    mempool: async ({ page, limit }): Promise<Page<TransactionView>> => {
      checkDepth({ page, limit });
      const items = sliceOf(mempool.byAncestorRate(), (page - 1) * limit, limit);
      return { items: await new TransactionViews(chain).waiting(items), page, limit, total: mempool.size };
    },
    mempoolTransaction: async (text) => explorer.waiting(text),
    address: async (address) => addressView(sources, address),
    addressTransactions: (address, request) => addressPage(sources, address, request),
    search: (text) => explorer.anything(text),
    fees: () => feesView(mempool),
    mining: () => miningView(chain, mempool, miner),
    setMining: async (on) => {
      if (on && noMining !== undefined) throw new BlockchainError("rejected", noMining);
      if (on) miner.start();
      else await miner.stop();
      return miningView(chain, mempool, miner);
    },
    peers: () => peerViews(network, now()),
    broadcast: (hex) => broadcast(mempool, hex),
    generate: async ({ blocks: count, address, maxTries, signal }) => {
      const script = scriptOf(address, chain.network);
      if (isGenerating) throw new BlockchainError("busy", "this node is mining for another request: try again later");
      isGenerating = true;
      try {
        return (await miner.generate(count, script, { maxTries, signal })).map(hashText);
      } finally {
        isGenerating = false;
      }
    },
    notLive: () => (chain.state.kind === "failed" ? chain.state.message : undefined),
    notReady: () => notReady(chain, network),
    subscribe: (listener) => followNode({ chain, mempool, wallets, blocks }, listener),
    stop: pool.stop,
  };
}

/** Resolves with the id of the transaction. */
async function broadcast(mempool: Mempool, hex: string): Promise<string> {
  const tx = decoded(hex);
  const result = await mempool.submit(tx, { maxFeeRate: MAX_FEE_RATE, keepOrphan: false });
  if (result.ok) return hashText(result.entry.txid);
  const detail = result.kind === "rejected" && result.detail !== "" ? `: ${result.detail}` : "";
  // If the transaction is already in the pool, report success: the client may have sent it twice.
  if (mempool.has(txid(tx))) return hashText(txid(tx));
  throw new BlockchainError("rejected", `${result.reason}${detail}`);
}

const prunedBlock = ({ pruning }: Chain): BlockchainError =>
  new BlockchainError(
    "pruned",
    `This node has pruned the transactions of the blocks up to ${pruning.last}. Ask a node that keeps all blocks.`,
  );

function sliceOf<T>(all: Iterable<T>, first: number, count: number): T[] {
  const found: T[] = [];
  let index = 0;
  for (const each of all) {
    if (index >= first + count) break;
    if (index++ >= first) found.push(each);
  }
  return found;
}

function chainView(chain: Chain, mempool: Mempool, network: Network): ChainView {
  const { tip, bestHeader } = chain;
  return {
    chain: chain.network.name,
    height: tip.height,
    difficulty: difficultyOf(tip.bits),
    total_blocks: tip.height + 1,
    total_transactions: tip.chainTransactionCount,
    mempool_size: mempool.size,
    mempool_vsize: mempool.info().vbytes,
    last_block_hash: hashText(tip.hash),
    last_block_timestamp: tip.time,
    synced: !network.isSyncing,
    headers: bestHeader.height,
  };
}

function miningView(chain: Chain, mempool: Mempool, miner: Miner): MiningView {
  const { status } = miner;
  return {
    blocks: chain.tip.height,
    currentblocksize: Math.ceil((status.lastTemplate?.weight ?? 0) / 4),
    currentblocktx: status.lastTemplate?.transactionCount ?? 0,
    difficulty: difficultyOf(chain.tip.bits),
    networkhashps: networkHashRate(chain),
    pooledtx: mempool.size,
    chain: chain.network.name,
    warnings: chain.state.kind === "running" || chain.state.kind === "closed" ? "" : chain.state.message,
    hashps: Math.round(status.hashRate),
    mining: status.isHashing,
    background: status.isRunning,
  };
}

/** The last blocks' work over their time span. Leaves out genesis, whose time is far older. */
function networkHashRate(chain: Chain): number {
  const { tip } = chain;
  const first = chain.ancestor(tip, Math.max(1, tip.height - HASH_RATE_BLOCKS));
  if (first === undefined || first.time >= tip.time) return 0;
  return Number(tip.work - first.work) / (tip.time - first.time);
}

/** Converts the mempool's rates, which are per 1000 virtual bytes. */
function feesView(mempool: Mempool): FeesView {
  const minimum = mempool.info().minFeeRate / 1000;
  const within = (blocks: number): number => {
    const { feeRate } = mempool.estimateFee(blocks);
    return Math.max(minimum, (feeRate ?? 0) / 1000);
  };
  return { minimum, fast: within(2), normal: within(6), slow: within(24) };
}

const peerViews = (network: Network, nowMs: number): PeerView[] =>
  network
    .peers()
    .filter(({ isReady }) => isReady)
    .map((peer) => ({
      address: `${peer.name ?? peer.host}:${peer.port}`,
      inbound: peer.isInbound,
      agent: peer.userAgent,
      height: peer.bestHeight ?? peer.startHeight,
      ping_ms: peer.pingMs ?? null,
      connected_seconds: Math.max(0, Math.floor((nowMs - peer.connectedAt) / 1000)),
      bytes_sent: peer.bytesSent,
      bytes_received: peer.bytesReceived,
    }));

/** Only known blocks that are still missing make a node unready. A chain without new blocks is ready. */
function notReady({ state, tip, bestHeader, snapshot }: Chain, network: Network): string | undefined {
  if (state.kind === "closed") return "it is stopping";
  if (state.kind !== "running") return state.message;
  if (snapshot.isAwaited) return "it waits for its snapshot";
  return network.isSyncing ? `it has ${tip.height} of ${bestHeader.height} blocks` : undefined;
}

function decoded(hex: string): Transaction {
  const bytes = bytesFromHex(hex);
  if (!bytes) throw new BlockchainError("bad-request", "the transaction is not hexadecimal");
  try {
    return decodeTransaction(bytes);
  } catch (cause) {
    throw new BlockchainError("bad-request", "the bytes are not a transaction", { cause });
  }
}
