/** Follows the rollup from Bitcoin alone. Such a node asks no sequencer, and has only the blocks that are settled. */

import { pause } from "@coracle/base/async";
import { type Address, type ChainNode, toChecksumAddress } from "@coracle/evm";
import type { Logger } from "@coracle/pod";
import type { Bitcoin } from "../bitcoin/client.ts";
import { BitcoinError } from "../bitcoin/errors.ts";
import { type BlockSource, confirmed } from "../bitcoin/follow.ts";
import { FEE_LIMIT_BLOCKS } from "../bridge/withdrawals/fee-limit.ts";
import { checkerStoreIn } from "../checks/accounting.ts";
import { depositScriptBefore } from "../checks/bitcoin.ts";
import type { Checker, CheckSettings } from "../checks/checker.ts";
import { resumeChecker } from "../checks/resume.ts";
import { vaultLookup } from "../custody/vault-lookup.ts";
import { BlockRejectedError, ConflictingChainError, MojaveError, messageOf } from "../errors.ts";
import { derive } from "../rebuild/derive.ts";
import { activationIn } from "../records/activation.ts";
import { Journal } from "../records/journal.ts";
import type { RecordStore } from "../records/records.ts";
import { finalityOf, markFinality } from "../settlement/finality.ts";
import { CommitmentReader, type MinedCommitment, type VaultLookup } from "../settlement/reader.ts";
import { type RollupProgress, rollupProgress, SILENCE_BLOCKS } from "./progress.ts";
import { SEALER } from "./sealers.ts";
import { Milestones, sinceVerified } from "./verified-commitments.ts";

export interface BitcoinFollowerOptions {
  readonly bitcoin: Bitcoin;
  /** A node can't undo blocks, so it takes only commitments that are this deep. */
  readonly confirmations: number;
  /** Bitcoin's height when the rollup began. Default: 0. */
  readonly fromHeight?: number | undefined;
  /** See `RollupIdentity.firstReveal`. */
  readonly firstReveal?: string | undefined;
  /** Default: 5 s. */
  readonly pollMs?: number;
  readonly node: ChainNode;
  readonly records: RecordStore;
  /** The sequencers' account. Undefined: the one that this folder has, or else the first with this genesis on Bitcoin. */
  readonly sealer: Address | undefined;
  /** Default: by the activation message. */
  readonly vaultBefore?: VaultLookup;
  /** What the answers of `vaultBefore` depend on. Bitcoin is read again if these change. */
  readonly vaultSettings?: readonly unknown[];
  readonly checks?: CheckSettings;
  /** For `oldestNeeded`. Default: `FEE_LIMIT_BLOCKS`. */
  readonly feeLimitBlocks?: number | undefined;
  /** Reads what `checks` depend on. It is called after the commitments are read, and before their blocks are judged. */
  readonly beforeChecks?: () => Promise<void>;
  readonly logger: Logger;
}

const NO_SEQUENCER_ADDRESS =
  "On Bitcoin's main network anybody can begin a rollup with this genesis. Name yours with --sequencer.address";

export const NO_COMMITMENT = "Bitcoin has no commitment of this rollup that is deep enough";

export class BitcoinFollower {
  /** Why the node lacks settled blocks (those whose commitment has enough confirmations). Undefined if it has all. */
  lag: string | undefined = "it is reading Bitcoin's blocks";
  /** Set once it runs. */
  checker: Checker | undefined;
  /** As of the last round. Undefined while its Bitcoin node fails. */
  progress: RollupProgress | undefined;
  /** False from its start until it has read Bitcoin once. Until then, `payableHeight` may be far too low. */
  hasRead = false;
  /** The last block that was committed up to `#deepHeight`. `progress` needs no earlier one. */
  oldestNeeded = 0n;
  /** If `lag` is only an overdue forced transaction: the last block that was committed before its deadline. */
  #beforeCensorship: bigint | undefined;
  readonly #options: BitcoinFollowerOptions;
  readonly #listeners = new Set<() => void>();
  /** The last Bitcoin block whose commitments were executed or found unusable, and the resulting `lag`. */
  #lastProcessed: { readonly hash: string | undefined; readonly lag: string | undefined } | undefined;

  constructor(options: BitcoinFollowerOptions) {
    this.#options = options;
  }

  /** Why no withdrawal may be paid. */
  get payoutLag(): string | undefined {
    const { forks, head } = this.#options.node.chain;
    return forks.upgradeNeededAt(head.number + 1n) ?? (this.#beforeCensorship === undefined ? this.lag : undefined);
  }

  /** The last block whose withdrawals may be paid. Censors gain nothing from later blocks, and users keep their exit. */
  get payableHeight(): bigint {
    const { finalized } = finalityOf(this.#options.node.chain);
    return this.#beforeCensorship !== undefined && this.#beforeCensorship < finalized
      ? this.#beforeCensorship
      : finalized;
  }

  /** Calls the listener whenever `safe` and `finalized` may have changed. */
  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Follows until the signal aborts. Rejects only if this node fails, as with a full disk. */
  async run(signal: AbortSignal): Promise<void> {
    const { node, records, confirmations, fromHeight, firstReveal, logger, pollMs = 5_000 } = this.#options;
    // The folder's tags may be from commitments that no longer count, or from other nodes.
    this.#setFinalized(0n);
    const bitcoin = confirmed(this.#options.bitcoin.until(signal), confirmations);
    const sequencer = this.#options.sealer ?? records.get(SEALER);
    const rollup = { chainId: node.chain.reader.chainId, genesisHash: node.chain.genesisHash, sequencer, firstReveal };
    const { vaultBefore = this.#vaultLookup(bitcoin) } = this.#options;
    const settings = [
      this.#options.sealer,
      fromHeight,
      firstReveal,
      confirmations,
      ...(this.#options.vaultSettings ?? []),
    ];
    const reader = new CommitmentReader(
      bitcoin,
      { ...rollup, vaultBefore },
      fromHeight,
      new Journal(records, "commitments", settings),
    );
    const milestones = new Milestones(reader, node.chain, new Journal(records, "milestones", settings));
    const checker = await resumeChecker(
      { ...this.#options.checks, bitcoin: this.#options.bitcoin, node, records },
      signal,
    );
    this.checker = checker;
    if (!checker) return;
    const round = async (): Promise<string | undefined> => {
      if (!sequencer && (await bitcoin.tip()).chain === "main") return NO_SEQUENCER_ADDRESS;
      await this.#read(reader);
      const hash = reader.lastBlock?.hash;
      if (!this.#lastProcessed || this.#lastProcessed.hash !== hash)
        this.#lastProcessed = {
          hash,
          lag: await this.#deriveBlocks(reader, bitcoin, checker, signal).catch(unusableReason),
        };
      return this.#lastProcessed.lag;
    };
    for (; !signal.aborted; await pause(pollMs, signal)) {
      let isBitcoinRead = true;
      const lag = await round().catch((error: unknown) => {
        isBitcoinRead = error instanceof BlockRejectedError;
        if (isTransient(error) || signal.aborted) return messageOf(error);
        throw error;
      });
      if (lag !== undefined && lag !== this.lag && !signal.aborted) logger.warn("not following", { reason: lag });
      const isCurrent = isBitcoinRead && checker.failure === undefined;
      if (isCurrent) await milestones.update();
      const beforeCensorship = isCurrent ? await this.#heightBeforeCensorship(reader, checker, lag) : undefined;
      // Nothing yields from here on, so that a signer sees all of these from one round.
      this.lag = lag;
      this.progress = isCurrent ? rollupProgress(reader, milestones, checker.overdue?.height) : undefined;
      this.#beforeCensorship = beforeCensorship;
      this.hasRead ||= isBitcoinRead;
      this.oldestNeeded = this.progress?.committedBy(this.#deepHeight(reader)) ?? this.oldestNeeded;
    }
  }

  /** Asks the checker first. Anybody can write a false takeover, and a pruned node has no blocks for a rescan. */
  #vaultLookup(bitcoin: BlockSource): VaultLookup {
    const store = checkerStoreIn(this.#options.records);
    const rescan = vaultLookup(bitcoin, () => activationIn(store));
    return async (height, commitments) => {
      await this.checker?.update();
      const activation = this.checker?.failure === undefined ? activationIn(store) : undefined;
      return (activation && depositScriptBefore(store, activation, height)) ?? rescan(height, commitments);
    };
  }

  async #heightBeforeCensorship(reader: CommitmentReader, checker: Checker, lag: string | undefined) {
    const { overdue, rejection, lastRejection, status } = checker;
    const isOnlyFault = !rejection && (!lastRejection || lastRejection.forcedId) && lag === status.reason;
    if (!overdue || !isOnlyFault) return undefined;
    const deadline = overdue.due + (status.confirmations ?? 1);
    return (await sinceVerified(reader, this.#options.node.chain, deadline)).height;
  }

  /** Twice as deep as the oldest commitment that a fee limit or a takeover depends on, and so deeper than any reorg. */
  #deepHeight({ lastBlock }: CommitmentReader): number {
    const { feeLimitBlocks = FEE_LIMIT_BLOCKS } = this.#options;
    return (lastBlock?.height ?? 0) - 2 * Math.max(feeLimitBlocks, SILENCE_BLOCKS);
  }

  #setFinalized(height: bigint): void {
    markFinality(this.#options.node.chain, { safe: height, finalized: height });
    for (const listener of this.#listeners) listener();
  }

  /** After an error, `finalized` may only fall: a partial read can disprove a commitment, but not confirm one. */
  async #read(reader: CommitmentReader): Promise<void> {
    try {
      await reader.update();
    } catch (error) {
      const { chain } = this.#options.node;
      const { height } = await sinceVerified(reader, chain);
      if (height < finalityOf(chain).finalized) this.#setFinalized(height);
      this.#lastProcessed = undefined;
      throw error;
    }
  }

  async #deriveBlocks(reader: CommitmentReader, bitcoin: BlockSource, checker: Checker, signal: AbortSignal) {
    const { node, records, logger } = this.#options;
    const { height: verifiedHeight, commitments } = await sinceVerified(reader, node.chain);
    this.#setFinalized(verifiedHeight);
    const verified = (height: bigint, commitment: MinedCommitment) => {
      this.#setFinalized(height);
      // A first round over a long chain may be pruned while it goes on.
      if (commitment.height <= this.#deepHeight(reader)) this.oldestNeeded = height;
    };
    const last = commitments.at(-1);
    if (!last) return NO_COMMITMENT;
    const before = node.chain.head.number;
    if (!records.get(SEALER)) records.write([[SEALER, last.sequencer]]);
    await this.#options.beforeChecks?.();
    await derive({ bitcoin, node, checker, verified, signal }, commitments);
    const fields = { height: String(last.batch.last), sequencer: toChecksumAddress(last.sequencer) };
    if (node.chain.head.number > before) logger.info("blocks from Bitcoin", { ...fields, transaction: last.txid });
    // Report lag while any forced transaction is overdue: a censor could keep a backlog for ever.
    const { state, reason } = checker.status;
    return state === "off" ? undefined : reason;
  }
}

/** Whether to try again without a new block of Bitcoin. */
const isTransient = (error: unknown): boolean =>
  error instanceof BitcoinError || (error instanceof BlockRejectedError && error.code === "missing");

/** Turns the error of an unusable commitment into a `lag` text, since a later commitment may replace it. */
function unusableReason(error: unknown): string {
  if (error instanceof ConflictingChainError) return `${error.message} Empty this node's folder`;
  if (error instanceof MojaveError && !isTransient(error)) return error.message;
  throw error;
}
