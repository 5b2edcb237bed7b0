/** Assembles a full node: its chain, the peers that it syncs from, and what it serves to clients and other nodes. */

import { pause } from "@coracle/base/async";
import { type Address, type Bytes, ChainNode, type NodeService, type SyncProgress, withLagEvents } from "@coracle/evm";
import { type Logger, privateFolder } from "@coracle/pod";
import type { Checker, CheckStatus } from "../checks/checker.ts";
import { DepositRelay } from "../deposits/relay.ts";
import { ConflictingChainError } from "../errors.ts";
import type { FeedAddress } from "../feed/connect.ts";
import type { FeedSource, SubmitResult } from "../feed/source.ts";
import { addAccepted, hashOrThrow } from "../feed/submit.ts";
import { chainDirIn, type DamageOptions, openStores, type Stores } from "../integrity/stores.ts";
import { epochOf } from "../leader/epoch.ts";
import { keyHistoryIn } from "../leader/rotation.ts";
import type { Network } from "../network/network.ts";
import type { RecordStore } from "../records/records.ts";
import { warnOfUnknownRules } from "../rules/warn.ts";
import { SealedChain } from "./blocks.ts";
import { Follower } from "./follow.ts";
import { Forwarder } from "./forward.ts";
import type { BitcoinFollower } from "./from-bitcoin.ts";
import { type InitialSyncOptions, initialSync } from "./initial-sync.ts";
import { lagOf } from "./lag.ts";
import { followFinality, followWaiting, MinimumTip } from "./polling.ts";
import { type Profile, RECENT_STATES, restoreTrust } from "./profile.ts";
import { missedTakeover } from "./sealers.ts";
import { type Source, Sources } from "./sources.ts";
import { transferMethods } from "./transfers.ts";

export interface NodeOptions extends DamageOptions, Pick<InitialSyncOptions, "manyBlocks"> {
  readonly dir: string;
  readonly network: Network;
  /** Sequencers, or other nodes. */
  readonly bootnodes: readonly FeedAddress[];
  /** Takes the blocks from Bitcoin instead. */
  readonly fromBitcoin?: ((node: ChainNode, records: RecordStore) => BitcoinFollower) | undefined;
  /**
   * Opens the validation of blocks against Bitcoin ("the checks"). Calls `mayFollow` if blocks may be added before it
   * has finished. Resolves with undefined if the signal aborts.
   */
  readonly openChecker?:
    | ((
        node: ChainNode,
        records: RecordStore,
        signal: AbortSignal,
        mayFollow: () => void,
      ) => Promise<Checker | undefined>)
    | undefined;
  /** The sequencers' account. Undefined: the account that sealed the first block is remembered. */
  readonly sealer?: Address | undefined;
  /** See `BlockOptions.successor`. */
  readonly successor?: Address | undefined;
  /** How many of the newest blocks to keep. Default: all. */
  readonly retainedBlocks?: number | undefined;
  /** Heights from which on blocks are kept in any case. Asked with each new block. */
  readonly neededFrom?: (() => readonly bigint[]) | undefined;
  /** Whether to keep the states of all these blocks. Default: an archive stays one, so that none is lost by mistake. */
  readonly isArchive?: boolean | undefined;
  /** During a repair: what the node was before. */
  readonly inherited?: Profile | undefined;
  readonly logger: Logger;
}

const BITCOIN_POLL_MS = 5_000;
/** Sequencers switch the checks on within seconds of their first block, unless they lack Bitcoin or are told not to. */
const ACTIVATION_WAIT_MS = 30_000;
const READ_ONLY = "this node follows Bitcoin alone, and reaches no sequencer. Send the transaction to another node";

function historyOf({ isArchive, retainedBlocks }: NodeOptions): number | undefined {
  if (isArchive === undefined) return undefined;
  return isArchive ? retainedBlocks || Number.POSITIVE_INFINITY : RECENT_STATES;
}

/** Resolves once the chain is open. Call `run` to follow other nodes. */
export async function openNode(given: NodeOptions): Promise<MojaveNode> {
  const { dir, network, retainedBlocks, inherited = {}, onDamage, ignoreDamage, logger } = given;
  const options = { ...given, isArchive: given.isArchive ?? inherited.isArchive };
  await privateFolder(dir);
  const keepFrom = retainedBlocks
    ? (head: bigint) =>
        (given.neededFrom?.() ?? []).reduce((a, b) => (a < b ? a : b), head - BigInt(retainedBlocks) + 1n)
    : undefined;
  const history = historyOf(options);
  const stores = await openStores({ dir, genesis: network.genesis, keepFrom, history, onDamage, ignoreDamage, logger });
  try {
    restoreTrust(stores, inherited);
    const { limit, oldest } = stores.chain.stateHistory;
    logger.info("states are kept", { oldest: `${oldest}`, limit: Number.isFinite(limit) ? limit : "all" });
    return new MojaveNode(options, stores);
  } catch (error) {
    await stores.close();
    throw error;
  }
}

export class MojaveNode {
  readonly node: ChainNode;
  readonly stores: Stores;
  readonly #options: NodeOptions;
  readonly #records: RecordStore;
  readonly #blocks: SealedChain;
  readonly #follower: Follower;
  readonly #sources: Sources;
  readonly #following = new Set<Promise<void>>();
  readonly #forwarder: Forwarder;
  readonly #deposits: DepositRelay;
  /** The lowest priority fee to suggest to wallets. */
  readonly #tip = new MinimumTip();
  readonly #fromBitcoin: BitcoinFollower | undefined;
  #running: Promise<unknown> = Promise.resolve();
  #hasBeenReady = false;

  constructor(options: NodeOptions, stores: Stores) {
    const { chain, records } = stores;
    this.stores = stores;
    this.node = new ChainNode(chain);
    this.#options = options;
    this.#records = records;
    this.#blocks = new SealedChain({ ...options, chain, records });
    this.#follower = new Follower({ ...options, blocks: this.#blocks });
    this.#sources = new Sources({
      addresses: options.bootnodes,
      network: { chainId: chain.reader.chainId, genesisHash: chain.genesisHash },
      found: (source) => {
        this.#following.add(this.#follower.follow(source));
        this.#following.add(followWaiting(source, (raw) => addAccepted(this.node, raw)));
      },
    });
    // Use only sources with valid blocks: others would accept transactions too.
    this.#forwarder = new Forwarder(() => this.sources.map(({ client }) => client));
    this.#deposits = new DepositRelay({
      chainId: chain.reader.chainId,
      peers: () => this.sources.map(({ client }) => client.deposits),
      sequencers: () => {
        const first = this.#blocks.sealer;
        return first && !missedTakeover(records, first) ? { first, keyHistory: keyHistoryIn(records) } : undefined;
      },
    });
    warnOfUnknownRules(chain, options.logger);
    this.#fromBitcoin = options.fromBitcoin?.(this.node, records);
  }

  /** The peers that answer with valid blocks. */
  get sources(): readonly Source[] {
    return this.#sources.all.filter(({ height }) => height !== undefined);
  }

  /** The height of the newest block that any source has. */
  get highest(): bigint | undefined {
    const heights = this.sources.flatMap(({ height }) => height ?? []);
    return heights.length === 0 ? undefined : heights.reduce((max, height) => (height > max ? height : max));
  }

  get hasOtherBranch(): boolean {
    return this.#sources.all.some(({ failure }) => failure instanceof ConflictingChainError);
  }

  /** Whether a copy may be replacing the chain. */
  get isSyncingAnew(): boolean {
    return !this.#fromBitcoin && this.node.chain.head.number === 0n;
  }

  get behind(): bigint {
    const missingBlocks = (this.highest ?? 0n) - this.node.chain.head.number;
    return missingBlocks > 0n ? missingBlocks : 0n;
  }

  /** Why the node does not follow the chain. Undefined if it does. */
  get lag(): string | undefined {
    const { forks, head } = this.node.chain;
    const upgradeNeeded = forks.upgradeNeededAt(head.number + 1n);
    if (upgradeNeeded) return upgradeNeeded;
    if (this.#fromBitcoin) return this.#fromBitcoin.lag;
    const { checker, sealer } = this.#blocks;
    const takeover = checker && missedTakeover(this.#records, sealer);
    if (takeover) return takeover;
    const rejection = checker?.rejection ?? checker?.lastRejection;
    if (rejection?.code === "invalid") return rejection.message;
    // A block may wait for a moment, while this node asks Bitcoin.
    const lag = this.#lagBehindSources;
    return lag && (rejection?.message ?? lag);
  }

  /** Why the node is not ready. An expected stall counts only at first, or all nodes would turn unready at once. */
  readiness(): string | undefined {
    const reason = this.lag ?? (this.#hasBeenReady ? undefined : this.#expectedStall);
    this.#hasBeenReady ||= reason === undefined;
    return reason;
  }

  /** Why blocks are about to stall: the checker admits none during its first read of Bitcoin. */
  get #expectedStall(): string | undefined {
    const phase = this.#blocks.checker?.phase;
    if (phase === "first-read") return "it is reading Bitcoin's blocks";
    const { reader } = this.node.chain;
    const hash = reader.hashAt(1n);
    const first = hash && reader.header(hash);
    const isNew = first && Math.abs(Date.now() - Number(first.timestamp) * 1000) < ACTIVATION_WAIT_MS;
    return phase === "inactive" && isNew ? "the rollup is new, and has not switched the checks on yet" : undefined;
  }

  /** What the node has checked against Bitcoin. */
  get checks(): CheckStatus {
    const checker = this.#fromBitcoin?.checker ?? this.#blocks.checker;
    if (checker) return checker.status;
    return this.#fromBitcoin || this.#options.openChecker
      ? { state: "waiting", reason: "it is reading its own blocks" }
      : { state: "off", reason: "this node has no Bitcoin node: set --bitcoin.url" };
  }

  get #lagBehindSources(): string | undefined {
    const { number: height, timestamp } = this.node.chain.head;
    const { highest, hasOtherBranch } = this;
    const status = { height, time: Number(timestamp) * 1000, highest, hasOtherBranch };
    const { silentMs } = this.#follower;
    return lagOf({ ...status, silentMs, areSourcesDown: this.#sources.areDown }, Date.now());
  }

  /** What this node serves to other nodes that follow it. */
  get feed(): FeedSource {
    const { chain } = this.node;
    return {
      chain,
      node: this.node,
      dir: chainDirIn(this.#options.dir),
      records: this.#records,
      epoch: () => epochOf(chain.head),
      minimumTip: () => this.#tip.value,
      deposits: this.#deposits.pass,
      submit: (raw) => Promise.all(raw.map((each) => this.#submit(each))),
      subscribe: (listener) => chain.subscribe(listener),
    };
  }

  /** The backend of JSON-RPC. Transactions are forwarded to the sequencers. */
  get service(): NodeService {
    const { service } = this.node;
    const add: NodeService["pool"]["add"] = async (raw, sender) => hashOrThrow(await this.#submit(raw, sender));
    const subscribe = withLagEvents(service.subscribe, () => this.lag);
    return {
      ...service,
      pool: { ...service.pool, add, minimumTip: async () => this.#tip.value },
      extension: this.#deposits.extend(
        transferMethods(this.stores, () => this.#fromBitcoin?.checker ?? this.#blocks.checker),
      ),
      mirroredPool: this.node.pool,
      network: { peerCount: async () => this.sources.length, syncing: async () => this.#progress },
      subscribe: (listener) => {
        const unsubscribes = [
          subscribe(listener),
          // The RPC thread sees new finality tags only with an event, and the next block may be an hour away.
          this.#fromBitcoin?.subscribe(() => listener({ type: "head", disconnected: [], connected: [] })),
        ];
        return () => {
          for (const unsubscribe of unsubscribes) unsubscribe?.();
        };
      },
    };
  }

  async run(signal: AbortSignal): Promise<void> {
    const running = this.#fromBitcoin?.run(signal) ?? this.#follow(signal);
    this.#running = running;
    await running;
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const { seals } = await initialSync({ ...this.#options, chain: this.node.chain, records: this.#records }, signal);
    this.#blocks.resume();
    let checking: Promise<void> | undefined;
    // Wait until the checker lets blocks be added, which may be before it has indexed all old ones.
    await new Promise<void>((mayFollow, reject) => {
      checking = this.#check(signal, mayFollow);
      checking.catch(reject);
    });
    const sources = () => this.sources;
    const polling = [followFinality(this.node.chain, sources, signal), this.#tip.follow(sources, signal)];
    await Promise.all([seals, this.#sources.run(signal), checking, ...polling]);
    await Promise.all(this.#following);
  }

  async #check(signal: AbortSignal, mayFollow: () => void): Promise<void> {
    // Don't await between these two lines: the checker would miss a block that came meanwhile.
    const checker = await this.#options.openChecker?.(this.node, this.#records, signal, mayFollow);
    this.#blocks.checker = checker;
    mayFollow();
    try {
      for (; checker && !signal.aborted; await pause(BITCOIN_POLL_MS, signal)) await checker.update();
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }

  /** Call this after the signal of `run` has aborted. */
  async close(): Promise<void> {
    // Ignore an error here: the caller of `run` gets it.
    await this.#running.catch(() => undefined);
    await this.#records.flush();
    await this.stores.close();
  }

  get #progress(): SyncProgress | undefined {
    const currentBlock = this.node.chain.head.number;
    if (this.behind === 0n || this.lag === undefined) return undefined;
    return { startingBlock: currentBlock, currentBlock, highestBlock: currentBlock + this.behind };
  }

  async #submit(raw: Bytes, sender?: Address): Promise<SubmitResult> {
    if (this.#fromBitcoin) return { error: { code: -32000, message: READ_ONLY } };
    const submitted = await this.#forwarder.submit(raw);
    if ("hash" in submitted) addAccepted(this.node, raw, sender);
    return submitted;
  }
}
