/**
 * Reads the bridge's locks (deposits) from Ethereum's logs. Validators get only those in finalized blocks, which
 * Ethereum can't undo. The contract's `sequence()` says which locks exist, and logs are read until all are found.
 *
 * Each `step` advances three searches: for locks that became final after this process started (newer), for those from
 * before (older: 30 days back, further on request), and for those that are not final yet (confirming).
 */

import { pause } from "@coracle/base/async";
import type { Logger } from "@coracle/pod";
import { codeOf, MezoError, messageOf } from "../errors.ts";
import { readHead, readSequence, reservesQuery, stalenessOf } from "./contract-state.ts";
import type { EthereumNode } from "./ethereum-node.ts";
import { type LockedEvent, LockedEvents } from "./events.ts";
import { differenceOf, type EthereumIdentity, readChainId, readGenesisHash, readIdentity } from "./identity.ts";
import { LockSearch } from "./lock-search.ts";
import { LogRanges } from "./log-ranges.ts";
import { ASSETS_LOCKED } from "./logs.ts";
import { NETWORKS, type Network } from "./networks.ts";
import { PrunedStates } from "./pruned-states.ts";

export interface LockFollowerOptions {
  readonly node: EthereumNode;
  readonly bridge: string;
  readonly network: Network;
  /** The number of blocks to request at once if the node refuses to answer for all. Fewer, if it refuses that too. */
  readonly batchSize: number;
  readonly logger: Pick<Logger, "info" | "warn">;
  readonly events?: LockedEvents;
  /** In milliseconds since 1970. Default: `Date.now`. */
  readonly now?: () => number;
}

/** The contract in a finalized block. */
export interface FinalState {
  readonly block: number;
  /** The sequence number of its newest lock. */
  readonly sequence: bigint;
  readonly tbtcBalance: bigint;
}

/** The number of Ethereum blocks in about 30 days. Older ones are read only if somebody needs them. */
const LOOK_BACK_BLOCKS = 220_000;
const MAX_LOOK_BACK_FAILURES = 10;
const MAX_PAUSE_MS = 60_000;
/** Maximum number of requests per search in one step, so that no search starves the others. */
const MAX_REQUESTS = 50;

export class LockFollower {
  readonly events: LockedEvents;
  readonly #options: LockFollowerOptions;
  readonly #ranges: LogRanges;
  /** Separate, so that a provider that refuses old blocks does not shrink the ranges for new ones. */
  readonly #olderRanges: LogRanges;
  readonly #states: PrunedStates;
  #identity: EthereumIdentity | undefined;
  #identityMismatch: string | undefined;
  #final: FinalState | undefined;
  /** The first finalized state that was read. It divides the older locks from the newer ones. */
  #firstFinal: FinalState | undefined;
  #newerSearch: { readonly search: LockSearch; readonly found: LockedEvent[] } | undefined;
  #olderSearch: LockSearch | undefined;
  #confirming: readonly LockedEvent[] = [];
  #failure: string | undefined = "nothing read yet";
  #staleness: string | undefined;
  /**
   * The lowest sequence number below all known locks that a validator needs. Cleared at each step: validators ask every
   * second, and stop once they have caught up from their peers.
   */
  #neededByValidator: bigint | undefined;
  /** The same for a user's query. */
  #requestedByUser: bigint | undefined;
  /** Why the search for older locks has failed. Reported only to callers that need such locks. */
  #olderFailure: string | undefined;
  #lookBackFailures = 0;

  constructor(options: LockFollowerOptions) {
    this.#options = options;
    this.events = options.events ?? new LockedEvents();
    this.#states = new PrunedStates(options.node);
    const filter = { address: options.bridge, topics: [ASSETS_LOCKED] };
    this.#ranges = new LogRanges(options.node, filter, options.batchSize);
    this.#olderRanges = new LogRanges(options.node, filter, options.batchSize);
  }

  /** What is wrong, or undefined if everything works. Events that were read before stay valid. */
  get failure(): string | undefined {
    return this.#failure;
  }

  /** Set while the node's newest final block is too old. */
  get staleness(): string | undefined {
    return this.#staleness;
  }

  /** The identity that was read first. Undefined before that, and while the node serves another chain. */
  get identity(): EthereumIdentity | undefined {
    return this.#identityMismatch === undefined ? this.#identity : undefined;
  }

  get final(): FinalState | undefined {
    return this.#final;
  }

  /** The number of the last finalized block that was read. */
  get finalizedBlock(): number | undefined {
    return this.#final?.block;
  }

  /** The locks in blocks that are not final yet. A reorg may remove them and reuse their sequence numbers. */
  get confirming(): readonly LockedEvent[] {
    return this.#confirming.filter(({ sequence }) => sequence > (this.#final?.sequence ?? 0n));
  }

  /**
   * Returns why locks from number `first` on can't be served yet, or undefined if they can. If older locks are needed,
   * the next step reads further back. That happens after a restore from an old backup, or a long pause of minting.
   *
   * Later failures don't matter, because the events that were read stay valid.
   */
  notReady(first?: bigint): string | undefined {
    if (!this.#final) return this.#failure;
    if (first === undefined || first >= this.#oldestSequence) return undefined;
    if (this.#neededByValidator === undefined || first < this.#neededByValidator) this.#neededByValidator = first;
    return this.#olderFailure ?? `the locks before number ${this.#oldestSequence} are still being read`;
  }

  /** Requests an older lock for a user's query. It is no failure if the node has deleted its log. */
  requestOlder(sequence: bigint): void {
    if (sequence < (this.#requestedByUser ?? this.#oldestSequence)) this.#requestedByUser = sequence;
  }

  /**
   * Follows Ethereum until `signal` aborts. Rejects only with MezoError `config`, if the node belongs to another
   * network than the configured one from the start.
   */
  async run(signal: AbortSignal): Promise<void> {
    const { network, logger } = this.#options;
    const { pollMs } = NETWORKS[network];
    let pauseMs: number = pollMs;
    while (!signal.aborted) {
      try {
        await this.step(signal);
        pauseMs = this.#newerSearch || (this.#neededByValidator !== undefined && !this.#olderFailure) ? 0 : pollMs;
      } catch (error) {
        if (signal.aborted) return;
        if (codeOf(error) === "config") throw error;
        pauseMs = Math.min(Math.max(pauseMs * 2, pollMs), 5 * pollMs, MAX_PAUSE_MS);
        logger.warn("Ethereum could not be read; trying again", { reason: messageOf(error), pauseMs });
      }
      await pause(pauseMs, signal);
    }
  }

  /** Reads up to the newest finalized block, or a part of the way. The next call continues where this one ended. */
  async step(signal: AbortSignal): Promise<void> {
    const { node, network, now = Date.now } = this.#options;
    try {
      const identity = await this.#identify(signal);
      const head = await readHead(node, "finalized", signal);
      this.#staleness = head && stalenessOf(head, NETWORKS[network].maxFinalAgeMs, now());
      if (head) await this.#readFinal(identity, head.number, signal);
      await this.#readNewer(signal);
      await this.#readOlder(signal).catch((error: unknown) => {
        this.#requestedByUser = undefined;
        this.#lookBackFailures++;
        this.#olderFailure = messageOf(error);
      });
      // These locks are only shown to people, so a failure must not delay the others.
      await this.#readConfirming(signal).catch(() => signal.throwIfAborted());
      this.#failure = head ? this.#staleness : "Ethereum has no finalized block yet";
    } catch (error) {
      this.#failure = messageOf(error);
      throw error;
    }
  }

  /** The sequence number of the oldest known lock or, if there is none, of the first one to come. */
  get #oldestSequence(): bigint {
    return this.events.first?.sequence ?? (this.#firstFinal?.sequence ?? 0n) + 1n;
  }

  get #newestSequence(): bigint {
    return this.events.last?.sequence ?? this.#firstFinal?.sequence ?? 0n;
  }

  /** Checks the node's chain in every step, because the node behind a URL can change unnoticed. */
  async #identify(signal: AbortSignal): Promise<EthereumIdentity> {
    const { node, network, bridge } = this.#options;
    const chainId = await readChainId(node, signal);
    const expected = NETWORKS[network].chainId ?? chainId;
    if (!this.#identity && chainId !== expected)
      throw new MezoError(
        "config",
        `The Ethereum node is on chain ${chainId}, but ${network} is chain ${expected}. Set the right network.`,
      );
    this.#identity ??= await readIdentity(node, bridge, signal);
    const first = this.#identity;
    const genesisHash = await readGenesisHash(node, signal);
    this.#identityMismatch = differenceOf(first, { ...first, chainId, genesisHash });
    if (this.#identityMismatch === undefined) return first;
    throw new MezoError(
      "invalid",
      `The Ethereum node has changed to another chain: ${this.#identityMismatch}. Nothing is read until it is back.`,
    );
  }

  async #readFinal(identity: EthereumIdentity, block: number, signal: AbortSignal): Promise<void> {
    if (block <= (this.#final?.block ?? -1)) return;
    const query = reservesQuery(this.#options.node, identity, signal);
    const { sequence, tbtcBalance } = await this.#states.read(identity, block, query, signal);
    const before = this.#final?.sequence ?? 0n;
    if (sequence < before)
      throw new MezoError("invalid", `The Ethereum node counts ${sequence} final locks, after it counted ${before}.`);
    // Keep the values only if the node is still on the same chain.
    await this.#identify(signal);
    this.#final = { block, sequence, tbtcBalance };
    this.#firstFinal ??= this.#final;
  }

  async #readNewer(signal: AbortSignal): Promise<void> {
    for (let requests = 0; requests < MAX_REQUESTS; requests++) {
      if (!this.#final || this.#final.sequence <= this.#newestSequence) return;
      const { sequence, block } = this.#final;
      this.#newerSearch ??= { search: this.#createSearch(sequence, this.events.last?.block ?? 0, block), found: [] };
      const { search, found } = this.#newerSearch;
      const next = await this.#nextVerifiedLocks(search, this.#newestSequence + 1n, signal).catch((error: unknown) => {
        // If the count was computed from logs that lacked one, that lock is in a later block than this search covers.
        if (codeOf(error) === "invalid" && found.length === 0) this.#newerSearch = undefined;
        throw error;
      });
      for (const event of next) found.push(event);
      if (search.nextSequence > this.#newestSequence) continue;
      this.#newerSearch = undefined;
      const events = this.events.add(found);
      this.#options.logger.info("locked in the bridge", { events, last: String(this.#newestSequence), block });
    }
  }

  async #readOlder(signal: AbortSignal): Promise<void> {
    const needed = this.#neededByValidator;
    this.#neededByValidator = undefined;
    for (let requests = 0; requests < MAX_REQUESTS; requests++) {
      if (this.#requestedByUser !== undefined && this.#requestedByUser >= this.#oldestSequence)
        this.#requestedByUser = undefined;
      const isAsked = (needed !== undefined && needed < this.#oldestSequence) || this.#requestedByUser !== undefined;
      if (!this.#firstFinal || this.#oldestSequence === 1n || !(isAsked || this.#isLookingBack(this.#firstFinal))) {
        this.#olderFailure = undefined;
        return;
      }
      const highestBlock = this.events.first?.block ?? this.#firstFinal.block;
      if (this.#olderSearch?.nextSequence !== this.#oldestSequence - 1n)
        this.#olderSearch = this.#createSearch(this.#oldestSequence - 1n, 0, highestBlock, this.#olderRanges);
      const found = await this.#nextVerifiedLocks(this.#olderSearch, 1n, signal);
      if (found.length === 0) continue;
      this.events.addOlder(found);
      this.#olderFailure = undefined;
    }
  }

  /** Whether the initial scan of the last 30 days is still running. It also ends once old locks were evicted. */
  #isLookingBack(start: FinalState): boolean {
    const { nextSequence, cursor } = this.#olderSearch ?? { nextSequence: start.sequence, cursor: start.block };
    const isWorking = this.#lookBackFailures < MAX_LOOK_BACK_FAILURES;
    return isWorking && nextSequence === this.#oldestSequence - 1n && cursor >= start.block - LOOK_BACK_BLOCKS;
  }

  /** Logs don't say which chain they are from. So they count only if the node is still the right one afterwards. */
  async #nextVerifiedLocks(
    search: LockSearch,
    lowestSequence: bigint,
    signal: AbortSignal,
  ): Promise<readonly LockedEvent[]> {
    const found = await search.next(lowestSequence, signal);
    try {
      if (found.length > 0) await this.#identify(signal);
      return found;
    } catch (error) {
      if (search === this.#olderSearch) this.#olderSearch = undefined;
      else this.#newerSearch = undefined;
      throw error;
    }
  }

  async #readConfirming(signal: AbortSignal): Promise<void> {
    const { node, bridge } = this.#options;
    const head = await readHead(node, "latest", signal);
    if (!head || !this.#final) return;
    const { sequence, block } = this.#final;
    const search = this.#createSearch(await readSequence(node, bridge, head.number, signal), block + 1, head.number);
    let found: readonly LockedEvent[] = [];
    for (let requests = 0; requests < MAX_REQUESTS && search.nextSequence > sequence; requests++)
      found = found.concat(await search.next(sequence + 1n, signal));
    this.#confirming = found.toReversed();
  }

  #createSearch(sequence: bigint, lowestBlock: number, highestBlock: number, ranges = this.#ranges): LockSearch {
    return new LockSearch({ ranges, bridge: this.#options.bridge, sequence, lowestBlock, highestBlock });
  }
}
