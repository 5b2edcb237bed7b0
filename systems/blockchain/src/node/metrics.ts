/** A node's metrics for Prometheus. Gauges are read at each scrape. */

import { Counter, Gauge, Histogram, type Registry } from "prom-client";
import type { Chain, ChainEntry } from "../chain/types.ts";
import { difficultyOf } from "../consensus/target.ts";
import type { Mempool } from "../mempool/types.ts";
import type { Miner } from "../miner/types.ts";
import type { Network } from "../p2p/types.ts";
import { hashText } from "../primitives/hash.ts";

export interface MetricSources {
  readonly chain: Chain;
  readonly mempool: Mempool;
  readonly miner: Miner;
  readonly network: Network;
}

interface MetricDefinition {
  readonly name: string;
  readonly help: string;
  value(node: MetricSources): number;
}

const readyPeerCount = ({ network }: MetricSources, isInbound: boolean): number =>
  network.peers().filter((peer) => peer.isReady && peer.isInbound === isInbound).length;

const GAUGES: readonly MetricDefinition[] = [
  { name: "height", help: "Height of the tip.", value: ({ chain }) => chain.tip.height },
  {
    name: "best_header_height",
    help: "Height of the best known header.",
    value: ({ chain }) => chain.bestHeader.height,
  },
  { name: "tip_time_seconds", help: "Timestamp of the tip's header.", value: ({ chain }) => chain.tip.time },
  { name: "difficulty", help: "Difficulty of the tip.", value: ({ chain }) => difficultyOf(chain.tip.bits) },
  {
    name: "syncing",
    help: "1 while a peer has blocks that this node lacks.",
    value: ({ network }) => Number(network.isSyncing),
  },
  { name: "peers_inbound", help: "Peers that connected to this node.", value: (node) => readyPeerCount(node, true) },
  { name: "peers_outbound", help: "Peers that this node connected to.", value: (node) => readyPeerCount(node, false) },
  { name: "bans", help: "Addresses that users have banned.", value: ({ network }) => network.bans().length },
  { name: "mempool_transactions", help: "Transactions waiting in the mempool.", value: ({ mempool }) => mempool.size },
  {
    name: "mempool_vbytes",
    help: "Virtual size of the transactions in the mempool.",
    value: ({ mempool }) => mempool.info().vbytes,
  },
  {
    name: "mempool_usage_bytes",
    help: "Memory that the mempool uses.",
    value: ({ mempool }) => mempool.info().usageBytes,
  },
  {
    name: "mempool_min_fee_rate",
    help: "Minimum fee of a transaction, in satoshis per 1000 virtual bytes.",
    value: ({ mempool }) => mempool.info().minFeeRate,
  },
  {
    name: "mining",
    help: "1 while this node mines.",
    value: ({ miner }) => Number(miner.status.isHashing),
  },
  { name: "hash_rate", help: "Hashes per second of this node.", value: ({ miner }) => miner.status.hashRate },
  {
    name: "chain_state",
    help: "State of the chain: 0 running, 1 disk full, 2 failed, 3 closed.",
    value: ({ chain }) => ["running", "disk-full", "failed", "closed"].indexOf(chain.state.kind),
  },
];

const COUNTERS: readonly MetricDefinition[] = [
  { name: "peer_sent_bytes_total", help: "Bytes sent to peers.", value: ({ network }) => network.totals().bytesSent },
  {
    name: "peer_received_bytes_total",
    help: "Bytes received from peers.",
    value: ({ network }) => network.totals().bytesReceived,
  },
  {
    name: "peer_messages_refused_total",
    help: "Messages that were malformed or broke a rule.",
    value: ({ network }) => network.totals().messagesRefused,
  },
  {
    name: "peers_banned_total",
    help: "Addresses discouraged for misbehaviour.",
    value: ({ network }) => network.totals().peersBanned,
  },
  { name: "blocks_found_total", help: "Blocks that this node mined.", value: ({ miner }) => miner.status.blocksFound },
  { name: "hashes_total", help: "Hashes computed.", value: ({ miner }) => miner.status.hashes },
];

/** Registers the metrics and starts to observe the node. Returns a function that stops it. */
export function observeNode(registry: Registry, node: MetricSources): () => void {
  for (const { name, help, value } of GAUGES) {
    new Gauge({
      name: `blockchain_${name}`,
      help,
      registers: [registry],
      collect() {
        this.set(value(node));
      },
    });
  }
  for (const { name, help, value } of COUNTERS) {
    new Counter({
      name: `blockchain_${name}`,
      help,
      registers: [registry],
      collect() {
        this.reset();
        this.inc(value(node));
      },
    });
  }
  observeDigest(registry, node.chain);
  return observeBlocks(registry, node.chain);
}

/** Each block that is shown makes a new series. */
const DIGEST_EVERY_BLOCKS = 100;

/** The label keeps nodes on different branches from being compared. */
function observeDigest(registry: Registry, chain: Chain): void {
  new Gauge({
    name: "blockchain_utxo_digest",
    help: "48 bits of the digest of the UTXO set after every hundredth block. All nodes must have the same for a block.",
    labelNames: ["block"],
    registers: [registry],
    collect() {
      this.reset();
      for (const { entry, digest } of chain.integrity.digests())
        if (entry.height % DIGEST_EVERY_BLOCKS === 0)
          this.set({ block: hashText(entry.hash) }, Number.parseInt(digest.slice(0, 12), 16));
    },
  });
}

function observeBlocks(registry: Registry, chain: Chain): () => void {
  const connected = counter(registry, "blocks_connected_total", "Blocks connected.");
  const disconnected = counter(registry, "blocks_disconnected_total", "Blocks disconnected by reorganisations.");
  const transactions = counter(registry, "transactions_confirmed_total", "Transactions in connected blocks.");
  const depth = new Histogram({
    name: "blockchain_reorganisation_depth",
    help: "Blocks that a reorganisation disconnected.",
    buckets: [1, 2, 3, 6, 10, 30, 100, 1000],
    registers: [registry],
  });
  const verification = new Histogram({
    name: "blockchain_block_verification_seconds",
    help: "Time to check the inputs and scripts of a block.",
    buckets: [0.001, 0.003, 0.01, 0.03, 0.1, 0.3, 1, 3, 10],
    registers: [registry],
  });
  let disconnectedCount = 0;
  const stops = [
    chain.subscribe(({ kind, block, verifyMs }) => {
      if (kind === "connected") {
        connected.inc();
        verification.observe(verifyMs / 1000);
        transactions.inc(block.transactions.length);
        return;
      }
      disconnectedCount++;
      disconnected.inc();
    }),
    chain.onSettled((_tip: ChainEntry, { reorganised }) => {
      if (reorganised) depth.observe(disconnectedCount);
      disconnectedCount = 0;
    }),
  ];
  return () => {
    for (const stop of stops) stop();
  };
}

const counter = (registry: Registry, name: string, help: string): Counter =>
  new Counter({ name: `blockchain_${name}`, help, registers: [registry] });
