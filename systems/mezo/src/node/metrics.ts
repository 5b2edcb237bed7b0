/** The node's metrics. If a metric means the same as in CometBFT, it has the name that CometBFT's dashboards use. */

import type { StoredBlock } from "@coracle/bft";
import { splitRlpList } from "@coracle/evm";
import { Counter, Gauge, Histogram, type Registry } from "prom-client";
import { validatorAddress } from "../comet/format/encodings.ts";
import type { MezoNode } from "./open.ts";

export interface MetricsOptions {
  readonly registry: Registry;
  readonly namespace: string;
  /** Returns undefined while the node is being opened. */
  readonly node: () => MezoNode | undefined;
  readonly isCatchingUp: () => boolean;
  /** Whether a decided block has failed on this node, which is not repaired yet. */
  readonly hasDiverged: () => boolean;
  /** The public key of this node's votes. */
  readonly publicKey: string;
}

/** Gauges whose values are read at each scrape. */
const GAUGES: Readonly<Record<string, readonly [help: string, value: (node: MezoNode) => number]>> = {
  consensus_height: ["Height that is being decided", ({ bft }) => bft.status().height + 1],
  consensus_rounds: ["Current consensus round", ({ bft }) => Math.max(0, bft.status().round)],
  consensus_latest_block_height: ["Height of the newest block", ({ bft }) => bft.status().height],
  consensus_validators: ["Number of validators", ({ bft }) => bft.chain.validators.members.length],
  consensus_validators_power: ["Power of all validators", ({ bft }) => bft.chain.validators.total],
  p2p_peers: ["Number of connected peers", ({ bft }) => bft.status().peers.length],
  mempool_size: ["Transactions that wait for a block", ({ node }) => node.pool.size.all],
  mempool_size_bytes: ["Size of the transactions in the mempool", ({ node }) => node.pool.size.bytes],
};

const LABELS = ["validator_address"] as const;

/** Returns a function that must be called with each new block. */
export function registerMetrics(options: MetricsOptions): (stored: StoredBlock) => void {
  const { registry, namespace, node, isCatchingUp, publicKey } = options;
  const optionsOf = (name: string, help: string) => ({ name: `${namespace}_${name}`, help, registers: [registry] });
  const scrapedGauge = (name: string, help: string, value: () => number) =>
    new Gauge({
      ...optionsOf(name, help),
      collect() {
        this.set(value());
      },
    });
  const differs: Gauge = new Gauge({
    name: "mezo_result_differs",
    help: "1 from when a decided block is not valid on this node until the node is repaired",
    registers: [registry],
    collect: () => differs.set(Number(options.hasDiverged())),
  });
  for (const [name, [help, value]] of Object.entries(GAUGES))
    scrapedGauge(name, help, () => {
      const opened = node();
      return opened ? value(opened) : 0;
    });
  scrapedGauge("blocksync_syncing", "1 while the node is behind its chain", () => Number(isCatchingUp()));

  const gauge = (name: string, help: string) => new Gauge(optionsOf(`consensus_${name}`, help));
  const validatorGauge = (name: string, help: string) =>
    new Gauge({ ...optionsOf(`consensus_${name}`, help), labelNames: LABELS });
  const missing = gauge("missing_validators", "Validators that did not sign the last block");
  const missingPower = gauge("missing_validators_power", "Voting power of the missing validators");
  const byzantine = gauge("byzantine_validators", "Validators with double-vote evidence in the newest block");
  const byzantinePower = gauge(
    "byzantine_validators_power",
    "Voting power of the validators with double-vote evidence in the newest block",
  );
  const doubleVotes = new Counter(
    optionsOf("consensus_double_votes_total", "Double votes proven in blocks since the start"),
  );
  const bytes = gauge("block_size_bytes", "Size of the newest block");
  const transactions = gauge("num_txs", "Transactions in the newest block");
  const total = new Counter(optionsOf("consensus_total_txs", "Transactions in all blocks since the start"));
  const interval = new Histogram({
    ...optionsOf("consensus_block_interval_seconds", "Time between two blocks"),
    buckets: [0.5, 1, 2, 3, 4, 5, 7.5, 10, 15, 30, 60, 300],
  });
  const ownPower = validatorGauge("validator_power", "Power of this node's validator");
  const lastSigned = validatorGauge("validator_last_signed_height", "Last height that this validator signed");
  const missed = validatorGauge("validator_missed_blocks", "Blocks that this validator missed since the start");
  const address = validatorAddress(publicKey);

  return ({ block, before }) => {
    const { header, payload, lastCommit, evidence } = block;
    const { members } = before.lastValidators;
    const signers = new Set(lastCommit?.signatures.map(({ validator }) => validator));
    const absent = lastCommit ? members.filter((member) => !signers.has(member.publicKey)) : [];
    const accused = members.filter((member) => evidence.some(({ first }) => first.validator === member.publicKey));
    missing.set(absent.length);
    missingPower.set(powerOf(absent));
    byzantine.set(accused.length);
    byzantinePower.set(powerOf(accused));
    doubleVotes.inc(evidence.length);
    bytes.set(payload.length);
    const count = transactionCountOf(payload);
    transactions.set(count);
    total.inc(count);
    if (before.time > 0) interval.observe((header.time - before.time) / 1000);
    const self = members.find((member) => member.publicKey === publicKey);
    if (!self) return;
    ownPower.set({ validator_address: address }, self.power);
    if (!lastCommit) return;
    if (signers.has(publicKey)) lastSigned.set({ validator_address: address }, lastCommit.height);
    else missed.inc({ validator_address: address });
  };
}

const powerOf = (members: readonly { readonly power: number }[]): number =>
  members.reduce((sum, { power }) => sum + power, 0);

/** Returns the number of transactions, which are the second item of an encoded block. */
function transactionCountOf(payload: Uint8Array): number {
  const [, transactions] = splitRlpList(payload);
  return transactions ? splitRlpList(transactions).length : 0;
}
