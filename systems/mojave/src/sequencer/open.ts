/**
 * Opens one sequencer: the chain, the key-value records, and the replicated log that changes both. The caller supplies
 * the leader election and the other sequencers (`peers`); see member.ts.
 */

import { join } from "node:path";
import { type Bytes, type Candidate, ChainNode, type NodeService } from "@coracle/evm";
import {
  type DataGuard,
  type DataGuardOptions,
  guardData,
  type LeaderElection,
  type MemberLog,
  type PeerDirectory,
  type ReplicatedLogOptions,
} from "@coracle/lease-log";
import { type Logger, logSink, privateFolder } from "@coracle/pod";
import type { BitcoinAddress } from "../bitcoin/rpc.ts";
import { rollupOf } from "../bridge/ledger/rollup.ts";
import { withTransfers } from "../bridge/status/methods.ts";
import { withDeposits } from "../deposits/methods.ts";
import { answerRelayed } from "../deposits/relay.ts";
import { DepositService } from "../deposits/service.ts";
import type { FeedSource, SubmitResult } from "../feed/source.ts";
import { hashOrThrow } from "../feed/submit.ts";
import { chainDirIn, openStores, STORE_FOLDERS } from "../integrity/stores.ts";
import { MAX_BUSY_BLOCKS } from "../leader/batches.ts";
import { BitcoinGate } from "../leader/gate.ts";
import { IdleTracker } from "../leader/idle.ts";
import type { Network } from "../network/network.ts";
import type { RecordStore } from "../records/records.ts";
import { suggestedTip } from "../settlement/fees.ts";
import { SEQUENCER_VERSION } from "./command.ts";
import { openOnceFollowing } from "./inherit-gate.ts";
import { submissionMethods } from "./methods.ts";
import { propose } from "./propose.ts";
import { Retention } from "./retention.ts";
import { SequencerState } from "./state.ts";
import { Submission, type SubmissionOptions } from "./submission.ts";

export interface SequencerOptions
  extends Pick<SubmissionOptions, "forward" | "maxTransactionGas">,
    Pick<DataGuardOptions, "restart" | "ignoreDamage" | "skipEntry">,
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
  /** Returns the address of another sequencer's JSON-RPC. */
  readonly rpcUrlOf?: (id: string) => string | undefined;
  readonly bitcoin?: BitcoinAddress | undefined;
  /** Whether Bitcoin may have this rollup even if the disk is empty. Default: false. */
  readonly mayBeOnBitcoin?: boolean | undefined;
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
  readonly log: MemberLog;
  readonly guard: DataGuard;
  readonly state: SequencerState;
  readonly idleTracker: IdleTracker;
  readonly gate: BitcoinGate;
  readonly service: NodeService;
  readonly deposits: DepositService;
  readonly feed: FeedSource;
  /** Resolves once every in-sync sequencer has the block. Rejects in the same way as `propose`. */
  addBlock(candidate: Candidate, encoded: Bytes, seal: Bytes): Promise<void>;
  /** Accepts transactions from another sequencer. Rejects with `not-leader` unless this one leads. */
  take(raw: readonly Bytes[]): Promise<readonly SubmitResult[]>;
  /** Closes the stores. Stop the log first, and everything that uses them. Stop the guard afterwards. */
  close(): Promise<void>;
}

const NO_PEERS: PeerDirectory = { peers: () => [], subscribe: () => () => undefined };

/** States to keep beyond one batch's length: a proof needs the state before its batch, some time after that ends. */
const SPARE_STATES = 744;

export const logDirIn = (dir: string): string => join(dir, "log");

/** Locks the folder. The guard reports on the data also while that can't be opened. */
export async function guardSequencer(options: SequencerOptions): Promise<DataGuard> {
  const { id, dir, lease, peers, host, replicationPort, proof, tls, restart, ignoreDamage, skipEntry } = options;
  await privateFolder(dir);
  return guardData({
    ...{ id, dir, host, proof, tls, restart, ignoreDamage, skipEntry },
    stateFiles: [...STORE_FOLDERS, "checkpoints"],
    listen: peers !== undefined,
    peers: peers ?? NO_PEERS,
    port: replicationPort,
    cluster: lease,
    logger: logSink(options.logger),
  });
}

/**
 * Resolves once the sequencer follows the log. The election may then make it the leader. With damaged data, it first
 * waits until an intact leader grants a repair.
 */
export async function openSequencer(guard: DataGuard, options: SequencerOptions): Promise<Sequencer> {
  const sequencer = await guard.open(() => openData(guard, options));
  try {
    await sequencer.log.start();
    return sequencer;
  } catch (error) {
    await sequencer.close();
    throw error;
  }
}

async function openData(guard: DataGuard, options: SequencerOptions): Promise<Sequencer> {
  const { id, dir, network, election, isTemporary = false, ignoreDamage, logger } = options;
  const chainDir = chainDirIn(dir);
  let retention: Retention | undefined; // Needs the chain, which needs `keepFrom`, so it is set below.
  const keepFrom = options.retainedBlocks ? (head: bigint) => retention?.keepFrom(head) ?? 0n : undefined;
  const stores = await openStores({
    ...{ dir, isTemporary, keepFrom, ignoreDamage, logger },
    genesis: network.genesis,
    history: (options.batchBlocks ?? MAX_BUSY_BLOCKS) + SPARE_STATES,
    onDamage: (damage) => guard.onDamage(damage),
  });
  const { chain, records, queue } = stores;
  const close = async () => {
    await retention?.stop();
    await stores.close();
  };
  try {
    const node = new ChainNode(chain);
    const state = new SequencerState({ chainDir, node, records, queue });
    const blocks = BigInt(options.retainedBlocks ?? 0);
    retention = new Retention({ blocks, chain, records, checkpoints: state.checkpoints, logger });
    const log = await guard.openLog({
      arbiter: election,
      stateMachine: state,
      mode: "sync",
      minInSync: options.minInSync,
      fastFailover: options.fastFailover,
      commandsVersion: SEQUENCER_VERSION,
      isFull: options.isFull,
      metrics: options.metrics,
      timing: { bootstrapWaitMs: Infinity, ...options.timing },
    });
    const mayBeEmptied = () => options.mayBeOnBitcoin === true && chain.head.number === 0n;
    const gate = new BitcoinGate(records, options.bitcoin !== undefined, { mayBeEmptied });
    openOnceFollowing(gate, log, chain);
    const submission = new Submission({ ...options, node, log, records, gate });
    const deposits = new DepositService({
      ...{ records, gate, bitcoin: options.bitcoin, isReplaying: () => log.isReplaying() },
      record: (changes) => propose(log, { kind: "records", changes }),
    });
    const leaderUrl = () => {
      const { primary = id } = log.status();
      return primary === id ? undefined : options.rpcUrlOf?.(primary);
    };
    const methods = withDeposits(submissionMethods(submission), deposits, leaderUrl);
    return {
      id,
      node,
      records,
      log,
      guard,
      state,
      idleTracker: new IdleTracker(chain, records),
      gate,
      deposits,
      service: serviceOf(node, submission, records, methods),
      feed: {
        chain,
        node,
        dir: chainDir,
        records,
        epoch: () => log.status().epoch,
        minimumTip: () => suggestedTip(records),
        deposits: answerRelayed(methods, records, chain.reader.chainId),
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

function serviceOf(
  node: ChainNode,
  submission: Submission,
  records: RecordStore,
  methods: NonNullable<NodeService["extension"]>,
): NodeService {
  const { service } = node;
  const add: NodeService["pool"]["add"] = async (raw, sender) => hashOrThrow(await submission.submitOne(raw, sender));
  const extension = withTransfers(methods, { records, rollup: rollupOf(node.chain) });
  const pool = { ...service.pool, add, minimumTip: async () => suggestedTip(records) };
  return { ...service, pool, mirroredPool: node.pool, extension };
}
