/**
 * Opens one sequencer: the chain, the key-value records, and the replicated log that changes both. The caller supplies
 * the leader election and the other sequencers (`peers`); see member.ts.
 */
import { join } from "node:path";
import { type Bytes, type Candidate, ChainNode, type NodeService, openChain, WriteQueue } from "@coracle/evm";
import {
  type LeaderElection,
  type OpenReplicatedLog,
  openReplicatedLog,
  type PeerDirectory,
  type ReplicatedLogOptions,
} from "@coracle/lease-log";
import { type Logger, logSink, privateFolder } from "@coracle/pod";
import { withTransfers } from "../bridge/methods.ts";
import { rollupOf } from "../bridge/rollup.ts";
import type { FeedSource, SubmitResult } from "../feed/source.ts";
import { hashOrThrow } from "../feed/submit.ts";
import { MAX_BUSY_BLOCKS } from "../leader/batches.ts";
import { IdleTracker } from "../leader/idle.ts";
import type { Network } from "../network/network.ts";
import type { RecordStore } from "../records/records.ts";
import { openRecords } from "../records/store.ts";
import { suggestedTip } from "../settlement/fees.ts";
import { SEQUENCER_VERSION } from "./command.ts";
import { submissionMethods } from "./methods.ts";
import { propose } from "./propose.ts";
import { Retention } from "./retention.ts";
import { SequencerState } from "./state.ts";
import { Submission, type SubmissionOptions } from "./submission.ts";

export interface SequencerOptions
  extends Pick<SubmissionOptions, "forward" | "maxTransactionGas">,
    Pick<ReplicatedLogOptions, "proof" | "tls" | "timing" | "minInSync" | "fastFailover" | "isFull" | "metrics"> {
  readonly id: string;
  readonly dir: string;
  readonly network: Network;
  /** The name of the Lease that decides who leads. The other sequencers' log must have the same name. */
  readonly lease: string;
  readonly election: LeaderElection;
  /** Undefined if this sequencer is alone. It then opens no port for others. */
  readonly peers: PeerDirectory | undefined;
  readonly host: string;
  readonly replicationPort: number;
  /** How many of the newest blocks to keep at least. Default: all. */
  readonly retainedBlocks?: number | undefined;
  /** Maximum number of blocks per batch. Default: 256. */
  readonly batchBlocks?: number | undefined;
  /** Whether the data may be lost when the machine stops, as in tests. */
  readonly isTemporary?: boolean;
  readonly logger: Logger;
}

export interface Sequencer {
  readonly id: string;
  readonly node: ChainNode;
  readonly records: RecordStore;
  readonly log: OpenReplicatedLog;
  readonly state: SequencerState;
  readonly idleTracker: IdleTracker;
  readonly service: NodeService;
  readonly feed: FeedSource;
  /** Resolves once every in-sync sequencer has the block. Rejects in the same way as `propose`. */
  addBlock(candidate: Candidate, encoded: Bytes, seal: Bytes): Promise<void>;
  /** Accepts transactions from another sequencer. Rejects with `not-leader` unless this one leads. */
  take(raw: readonly Bytes[]): Promise<readonly SubmitResult[]>;
  /** Closes the stores. Stop the log first, and everything that uses them. */
  close(): Promise<void>;
}

const NO_PEERS: PeerDirectory = { peers: () => [], subscribe: () => () => undefined };

/** States to keep beyond one batch's length: a proof needs the state before its batch, some time after that ends. */
const SPARE_STATES = 744;

export const chainDirIn = (dir: string): string => join(dir, "chain");
export const recordsDirIn = (dir: string): string => join(dir, "records");
export const logDirIn = (dir: string): string => join(dir, "log");

/** Resolves once the sequencer follows the log. The election may then make it the leader. */
export async function openSequencer(options: SequencerOptions): Promise<Sequencer> {
  const { id, dir, network, lease, election, peers, host, replicationPort: port, logger } = options;
  await privateFolder(dir);
  const chainDir = chainDirIn(dir);
  const { genesis } = network;
  const { isTemporary = false } = options;
  const queue = new WriteQueue();
  let retention: Retention | undefined; // Needs the chain, which needs `keepFrom`, so it is set below.
  const keepFrom = options.retainedBlocks ? (head: bigint) => retention?.keepFrom(head) ?? 0n : undefined;
  const chain = await openChain({
    dir: chainDir,
    genesis,
    history: (options.batchBlocks ?? MAX_BUSY_BLOCKS) + SPARE_STATES,
    isTemporary,
    queue,
    keepFrom,
  });
  const records = openRecords(recordsDirIn(dir), { isTemporary, queue });
  const close = async () => {
    await retention?.stop();
    await records.close();
    await chain.close();
  };
  try {
    const node = new ChainNode(chain);
    let openedLog: OpenReplicatedLog | undefined;
    const isLeading = () => openedLog?.status().role === "primary";
    const state = new SequencerState({ chainDir, node, records, isLeading, queue });
    const blocks = BigInt(options.retainedBlocks ?? 0);
    retention = new Retention({ blocks, chain, records, checkpoints: state.checkpoints, logger });
    const log = await openReplicatedLog({
      id,
      dir: logDirIn(dir),
      arbiter: election,
      listen: peers !== undefined,
      peers: peers ?? NO_PEERS,
      proof: options.proof,
      tls: options.tls,
      stateMachine: state,
      mode: "sync",
      minInSync: options.minInSync,
      fastFailover: options.fastFailover,
      commandsVersion: SEQUENCER_VERSION,
      isFull: options.isFull,
      cluster: lease,
      host,
      port,
      logger: logSink(logger),
      metrics: options.metrics,
      timing: options.timing,
    });
    openedLog = log;
    await log.start();
    const submission = new Submission({ ...options, node, log, records });
    return {
      id,
      node,
      records,
      log,
      state,
      idleTracker: new IdleTracker(chain, records),
      service: serviceOf(node, submission, records),
      feed: {
        chain,
        node,
        dir: chainDir,
        records,
        epoch: () => log.status().epoch,
        minimumTip: () => suggestedTip(records),
        submit: (raw) => submission.submit(raw),
        subscribe: (listener) => chain.subscribe(listener),
      },
      addBlock: async (candidate, block, seal) => {
        state.expect(candidate);
        await propose(log, { kind: "block", block, seal });
        // A slow disk slows the blocks down. Otherwise they would pile up in memory.
        await chain.settled();
      },
      take: (raw) => submission.take(raw),
      close,
    };
  } catch (error) {
    await close();
    throw error;
  }
}

function serviceOf(node: ChainNode, submission: Submission, records: RecordStore): NodeService {
  const { service } = node;
  const add: NodeService["pool"]["add"] = async (raw, sender) => hashOrThrow(await submission.submitOne(raw, sender));
  const extension = withTransfers(submissionMethods(submission), { records, rollup: rollupOf(node.chain) });
  const pool = { ...service.pool, add, minimumTip: async () => suggestedTip(records) };
  return { ...service, pool, mirroredPool: node.pool, extension };
}
