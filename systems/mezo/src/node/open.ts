/**
 * Assembles a node: opens the EVM chain and its transaction pool, the bridge to Ethereum, and consensus, which calls
 * the chain through `EvmApplication`. A "revision" is the last number of the chain's id, and rises with each restore.
 */
import { type Pace, partOf } from "@coracle/base/integrity";
import {
  type Bft,
  type BftLogger,
  type BftOptions,
  type BftTiming,
  createKey,
  openBft,
  type StateSync,
  type Validator,
} from "@coracle/bft";
import {
  type Bytes,
  type Chain,
  ChainNode,
  type NodeService,
  openChain,
  type PoolLimits,
  withLagEvents,
} from "@coracle/evm";
import { hex } from "@scure/base";
import { identityFile } from "../bridge/identity-pin.ts";
import { MezoError } from "../errors.ts";
import { consensusStartOf } from "../genesis/consensus-start.ts";
import type { Genesis } from "../genesis/types.ts";
import type { Ed25519Key } from "../keys/node-keys.ts";
import { deletesArchive } from "../toml/environment.ts";
import { admission } from "./admission.ts";
import { EvmApplication } from "./application.ts";
import { Bridge, type BridgeOptions } from "./bridge.ts";
import { bridgeMethods } from "./bridge-methods.ts";
import { progressOf, syncStatusOf } from "./consensus.ts";
import { chainOptions } from "./evm-genesis.ts";
import { consensusFolder } from "./paths.ts";
import { SnapshotFiles, type SnapshotSettings } from "./snapshots.ts";
import { lagOf } from "./sync-status.ts";
import { TransactionGossip } from "./transaction-gossip.ts";
import { votersOf } from "./validators.ts";

/** Options that are passed on to consensus unchanged. */
type ConsensusOptions = Pick<
  BftOptions,
  | "limits"
  | "tls"
  | "connections"
  | "skipsPause"
  | "watchedHeights"
  | "halt"
  | "onBlock"
  | "holdsLock"
  | "onDamage"
  | "abstains"
>;

export interface MezoNodeOptions extends ConsensusOptions {
  readonly dir: string;
  readonly genesis: Genesis;
  readonly nodeKey: Ed25519Key;
  readonly validatorKey: Ed25519Key;
  readonly signStateFile?: string;
  readonly listen: { readonly host: string; readonly port: number };
  /** Each is `id@host:port`. */
  readonly peers: readonly string[];
  /** Begin with a peer's snapshot if there is no data yet. */
  readonly stateSync?: StateSync | undefined;
  /** Default: no snapshots are made. */
  readonly snapshots?: SnapshotSettings | undefined;
  readonly timing?: Partial<BftTiming>;
  readonly pool?: Partial<PoolLimits>;
  /** For how many blocks the state stays readable. */
  readonly keptStates?: number;
  /** Whether to forward transactions to peers. Default: true. */
  readonly broadcasts?: boolean;
  /** Opens the chain without checking its files. */
  readonly ignoresDamage?: boolean;
  readonly logger?: BftLogger;
  /** Called before consensus is opened, which may wait for a peer's snapshot. */
  readonly onChainOpen?: (chain: Chain) => void;
  /** Default: this node has no connection to Ethereum. */
  readonly bridge?: Omit<BridgeOptions, "chain" | "logger" | "onLocks">;
}

export interface MezoNode {
  readonly node: ChainNode;
  /** The interface for JSON-RPC. Transactions that arrive there are sent to all validators. */
  readonly service: NodeService;
  readonly bft: Bft;
  /** The public key that verifies its votes. */
  readonly publicKey: string;
  /** Call `run` to keep it connected to the sidecar. */
  readonly bridge: Bridge;
  /** Returns the coins that blocks have created out of nothing. Always 0 unless there is a fault. */
  readonly surplus: () => bigint;
  /** Checks the chain, the blocks of consensus, the sign state, the record of Ethereum and the snapshots. */
  scrub(pace: Pace): Promise<void>;
  stop(): Promise<void>;
}

/** States of pruned blocks can't be queried, so they are pruned too, but at least this many are kept. */
const MIN_KEPT_STATES = 1000;

/** Opens the chain and consensus. Call `bft.start` to let the node take part. */
export async function openNode(options: MezoNodeOptions): Promise<MezoNode> {
  const { dir, genesis, nodeKey, validatorKey, pool: limits, keptStates, broadcasts = true, ...rest } = options;
  const {
    snapshots = { interval: 0, keepRecent: 0 },
    bridge: ethereum,
    ignoresDamage,
    onChainOpen,
    ...consensus
  } = rest;
  const chainDir = `${dir}/evm`;
  const retained = options.limits?.retainedBlocks ?? Number.MAX_SAFE_INTEGER;
  const keepFrom = retained < Number.MAX_SAFE_INTEGER ? (head: bigint) => head - BigInt(retained) + 1n : undefined;
  // The number of blocks whose state is kept.
  const history = keptStates && Math.min(keptStates, keepFrom ? Math.max(retained, MIN_KEPT_STATES) : keptStates);
  const record = identityFile(`${dir}/ethereum.json`);
  await record.read();
  const chain = await openChain({
    dir: chainDir,
    ...chainOptions(genesis),
    history,
    keepsArchive: history === keptStates && !deletesArchive(),
    keepFrom,
    ignoresDamage,
    onDamage: options.onDamage,
    onMigration: () => options.logger?.info({}, "verifying the chain of an earlier release, and adding checksums"),
  });
  const { limit, oldest } = chain.stateHistory;
  options.logger?.info({ oldest: Number(oldest), limit: Number.isFinite(limit) ? limit : "all" }, "states are kept");
  if (history !== undefined && limit > history)
    options.logger?.warn({}, "this node stays an archive despite `pruning`. To delete old states, set ARCHIVE=false");
  const { height: firstHeight, appHash = chain.genesisHash, revision, validators } = consensusStartOf(genesis);
  const snapshotFiles = new SnapshotFiles({
    ...snapshots,
    dir: `${dir}/snapshots`,
    chainDir,
    chain,
    logger: options.logger,
  });
  try {
    onChainOpen?.(chain);
    const node = new ChainNode(chain, { ...(limits && { limits }) });
    const publicKey = hex.encode(validatorKey.publicKey);
    if (Number(chain.head.number) === firstHeight - 1) requireSameValidators(validators, votersOf(chain.state));
    const beginsPaused = Number(genesis.app_state.bridge.paused_revision) === revision;
    const bridge = new Bridge({
      chain,
      record,
      ethereumChainId: Number(genesis.app_state.bridge.source_chain_id) || undefined,
      depositStart: BigInt(genesis.app_state.bridge.assets_locked_sequence_tip ?? 0),
      isRestored: beginsPaused || Boolean(genesis.app_hash),
      isBehind: () => !bft || lagOf(syncStatusOf({ bft }), Date.now()) !== undefined,
      logger: options.logger,
      onLocks: () => bft?.wake(),
      ...ethereum,
    });
    const admit = admission({
      chain,
      watch: bridge.watch,
      waiting: () => node.pool.content().pending,
    });
    const gossip = new TransactionGossip(node, broadcasts, admit);
    const application = new EvmApplication({
      node,
      submit: (raw, senderOf, context) => gossip.addFromPeer(raw, senderOf, context),
      publicKey,
      revision,
      beginsPaused,
      chainDir,
      extensionAfter: (state) => bridge.extensionAfter(state),
      logger: options.logger,
    });
    let bft: Bft | undefined;
    bft = await openBft({
      ...consensus,
      halt: { ...consensus.halt, isDue: (height) => isLastKnownBlock(chain, height, options.logger) },
      dir: `${dir}/${consensusFolder(revision)}`,
      genesis: {
        chainId: genesis.chain_id,
        // Only the first validators. Blocks contain all later changes.
        validators,
        appHash,
        initialHeight: firstHeight,
      },
      // Peers can't send blocks from before this revision's first height, so a node that lacks them needs a snapshot.
      stateSync: options.stateSync ?? (Number(chain.head.number) < firstHeight - 1 ? {} : undefined),
      nodeKey: createKey(nodeKey.seed),
      // The node votes only while the validator pool contains this key.
      validatorKey: createKey(validatorKey.seed),
      application: Object.assign(application, {
        snapshots: snapshotFiles,
        lastHeight: async () => chain.head.number,
        isIdle: () => node.pool.size.pending === 0 && bridge.pending === 0,
      }),
    });
    const opened = bft;
    const stop = async (): Promise<void> => {
      await snapshotFiles.stop();
      await opened.stop().finally(() => chain.close());
    };
    const scrub = async (pace: Pace): Promise<void> => {
      await record.read();
      await chain.scrub(partOf(pace, 0, 0.7));
      await opened.scrub(partOf(pace, 0.7, 1));
      await snapshotFiles.scrub(pace);
    };
    const { service } = node;
    service.subscribe(({ type }) => type === "pending" && opened.wake());
    gossip.begin(opened);
    const pool = { ...service.pool, add: async (raw: Bytes, sender?: Bytes) => gossip.add(raw, sender) };
    const subscribe = withLagEvents(service.subscribe, () => lagOf(syncStatusOf({ bft: opened }), Date.now()));
    const network = {
      peerCount: async () => opened.status().peers.length,
      syncing: async () => progressOf({ bft: opened }),
    };
    return {
      node,
      bft: opened,
      publicKey,
      bridge,
      surplus: () => application.surplus,
      service: { ...service, pool, mirroredPool: node.pool, network, subscribe, extension: bridgeMethods(bridge) },
      scrub,
      stop,
    };
  } catch (error) {
    await snapshotFiles.stop();
    await chain.close();
    throw error;
  }
}

/** Whether the block after this one has a rule that this version lacks. Logs why the node halts then. */
function isLastKnownBlock({ forks }: Chain, height: number, logger: BftLogger | undefined): boolean {
  const reason = forks.upgradeNeededAt(BigInt(height + 1));
  if (reason) logger?.warn({}, reason);
  return reason !== undefined;
}

/** In a genesis that was edited by hand, validators that the state lacks would vote, and could never be removed. */
function requireSameValidators(inGenesis: readonly Validator[], inState: readonly Validator[]): void {
  const keysOf = (validators: readonly Validator[]) =>
    validators
      .map(({ publicKey }) => publicKey)
      .sort()
      .join();
  if (keysOf(inGenesis) !== keysOf(inState))
    throw new MezoError(
      "invalid",
      "The genesis file names different validators than the state in it. Nothing was started.",
    );
}
