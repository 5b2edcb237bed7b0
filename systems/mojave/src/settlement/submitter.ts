/**
 * The driver of the committer, the leader's task that publishes batches on Bitcoin. It follows Bitcoin, records the
 * commit and reveal pairs that `plan.ts` and `decide.ts` choose, and broadcasts them. Lives for one term and one key.
 */

import { addressOfKey, type Bytes } from "@coracle/evm";
import { hasBatch } from "../batch/batch.ts";
import { type Bitcoin, type BitcoinTip, TEST_CHAINS } from "../bitcoin/client.ts";
import { BitcoinError, isPruned, refusalKind } from "../bitcoin/errors.ts";
import { nextBlocks, startLocator } from "../bitcoin/follow.ts";
import { packageOf, rateOf } from "../fees/rate.ts";
import {
  CONFIRMATION_TARGET,
  decodeWait,
  encodeWait,
  isBumpDue,
  isOverdue,
  overdueText,
  type Wait,
  waitFor,
} from "../fees/wait.ts";
import { generationOf } from "../leader/key-history.ts";
import { keyHistoryIn, sealingOf } from "../leader/rotation.ts";
import type { Term } from "../leader/task.ts";
import { numberOf, recordNames, textIn } from "../records/names.ts";
import { bindOrder, type ForeignCommitment, foreignTo, locationOf, mayReplace, type Site } from "./authority.ts";
import { decodePair, encodePair, scriptIn } from "./commit-reveal.ts";
import { commitmentOf } from "./commitment.ts";
import { type Decision, decide, endsWithCommit, type Refusal, type SignDecision } from "./decide.ts";
import { type EarlierRollupSources, findEarlierRollup, UNSEEN } from "./earlier-rollup.ts";
import {
  type CommitterLedger,
  decodeLedger,
  encodeLedger,
  follow,
  heightOf,
  type LedgerContext,
  type MinedTransaction,
} from "./ledger.ts";
import {
  type ChainEnd,
  type Inscription,
  namesAfter,
  type PendingChain,
  type PendingInscription,
  pendingChainOf,
  type SignedInscription,
} from "./pending-chain.ts";
import { CommitmentPlanner } from "./plan.ts";
import { NO_PROGRESS } from "./progress.ts";
import { lentCoins } from "./reserve.ts";
import { findWallet, type Wallet } from "./sign.ts";
import { StopAdviser } from "./stop-adviser.ts";
import { foreignInMempool } from "./unconfirmed.ts";

export interface SubmitterOptions extends Partial<Pick<EarlierRollupSources, "unspentAt" | "vaults">> {
  readonly confirmations: number;
  readonly maxFeeRate: number;
  /** At the very first start, the height from which to look for the committer's coins. Default: 1000 below the tip. */
  readonly fromHeight?: number;
  /** Maximum size of the data in one reveal. Default: 96,000. */
  readonly maxPartBytes?: number | undefined;
  /** Undefined outside Kubernetes. */
  readonly site?: Site | undefined;
  /** Called whenever Bitcoin has been read to its tip, and does not contradict the rollup. */
  readonly onAgreed?: (() => void) | undefined;
}

/** How many blocks the first commitment waits for coins that a reorganisation removed. */
const FUNDING_LOST_AFTER_BLOCKS = 100;
/**
 * @limit mojave: past Bitcoin blocks that a new rollup searches for the committer's coins | earlier payments to the
 * committer are never found
 */
export const FIRST_SCAN_BLOCKS = 1000;
/** More decisions than a round ever needs: 12 pairs, each signed again a few times. */
const MAX_DECISIONS = 64;
/** How often a round reads again, because a block came while it looked at the mempool. */
const MAX_READINGS = 8;
/** Recorded reveals of spans duplicate block data, so they are deleted at this depth. They can be signed again. */
const SPAN_REVEAL_KEPT_BLOCKS = 100;

const OTHER_KEY =
  "The committer's coins are with a key that this rollup lacks. If the key was rotated after the backup that was " +
  "restored, see mojave-sequencer rebuild --help.";

export class CommitmentSubmitter {
  readonly #term: Term;
  readonly #bitcoin: Bitcoin;
  readonly #wallet: Wallet;
  readonly #options: SubmitterOptions;
  readonly #planner: CommitmentPlanner;
  readonly #adviser: StopAdviser;
  readonly #ledgerContext: LedgerContext;
  #ledger: CommitterLedger | undefined;
  #lastRecorded: CommitterLedger | undefined;
  #earlierRollup: readonly ForeignCommitment[] | undefined;
  #fundingMissingSince: number | undefined;
  /** Whether a test chain was reset to its genesis, so that no old coin will return. */
  #isChainNew = false;
  /** The ids of transactions that Bitcoin has accepted since its last block. */
  readonly #acceptedTxids = new Set<string>();
  /** Decoded records, since decoding one takes a millisecond or more. */
  readonly #decoded = new Map<string, { readonly bytes: Bytes; readonly recorded: SignedInscription | undefined }>();

  constructor(term: Term, bitcoin: Bitcoin, wallet: Wallet, options: SubmitterOptions) {
    this.#term = term;
    this.#bitcoin = bitcoin;
    this.#wallet = wallet;
    this.#options = options;
    this.#planner = new CommitmentPlanner(term, wallet, options.maxPartBytes);
    this.#adviser = new StopAdviser(term, bitcoin);
    const wallets = [...(wallet.former ?? []), wallet].map((each) => each?.script);
    this.#ledgerContext = {
      wallets,
      keyHistory: keyHistoryIn(term.records),
      hasBatch: (batch) => hasBatch(term.records, batch),
    };
  }

  /** Whether its wallet is that of the sequencers' newest key. Otherwise it signs nothing more. */
  get isCurrent(): boolean {
    return generationOf(keyHistoryIn(this.#term.records)) === (this.#wallet.former?.length ?? 0);
  }

  /** Does everything that is possible now. Resolves with the problem that prevents more, if there is one. */
  async round(): Promise<string | undefined> {
    const { ledger, unconfirmed, tip } = await this.#read();
    if (tip.height < heightOf(ledger)) return this.#nodeIsBehind(ledger, tip);
    const stop = await this.#judge(ledger, [...(await this.#findEarlierRollup(ledger)), ...unconfirmed]);
    if (!stop) this.#options.onAgreed?.();
    if (!findWallet(this.#wallet, ledger.minedTransactions.at(-1)?.generation)) return OTHER_KEY;
    if (stop) return stop;
    for (let count = 0; count < MAX_DECISIONS; count++) {
      const pending = pendingChainOf(ledger, this.#recordedAfter, this.#wallet);
      const refused = await this.#send(pending);
      // The node may have forgotten the transaction that this one spends, so send all again in the next round.
      if (refused) this.#acceptedTxids.clear();
      // If a new block has come, it may contain what was just sent. Look again first.
      if (refused && (await this.#bitcoin.tip()).hash !== ledger.locator[0].hash) return undefined;
      // Another copy of the rollup may have been faster. It must not be outbid.
      if (refused && (await this.#unconfirmed(ledger)).some((each) => !mayReplace(this.#term.records, each)))
        return undefined;
      const wait = await this.#wait(ledger, pending);
      const isStuck = wait !== undefined && isBumpDue(wait, heightOf(ledger));
      const decision = await this.#decide(ledger, pending, refused, isStuck);
      if (decision && "problem" in decision) return decision.problem;
      if (decision) await this.#record(decision);
      if (isStuck) await this.#recordWait({ ...wait, reviewedAt: heightOf(ledger) });
      if (!decision) return wait && isOverdue(wait, heightOf(ledger)) ? this.#overdueText(pending) : undefined;
    }
    return undefined;
  }

  /** Since when unconfirmed transactions have waited with none of them mined. Undefined if there is none. */
  async #wait(ledger: CommitterLedger, { entries: [first] }: PendingChain): Promise<Wait | undefined> {
    const before = decodeWait(this.#term.records.get(recordNames.commitmentWait));
    const wait = first && waitFor(before, first.from?.txid ?? "", heightOf(ledger));
    if (wait !== before) await this.#recordWait(wait);
    return wait;
  }

  #recordWait(wait: Wait | undefined): Promise<void> {
    return this.#term.record([[recordNames.commitmentWait, wait && encodeWait(wait)]]);
  }

  #overdueText({ entries }: PendingChain): string {
    const rate = rateOf(packageOf(entries.flatMap(({ waiting }) => waiting)));
    return `${overdueText(`Batch ${entries[0]?.inscription.commitment.batch.number}`, rate, this.#options.maxFeeRate)}.`;
  }

  #nodeIsBehind({ locator }: CommitterLedger, tip: BitcoinTip): string {
    // A chain for tests that has begun anew looks behind until it reaches a known height, which may take days.
    const hasKnownBlock = locator.some(({ height }) => height > 0 && height <= tip.height);
    if (TEST_CHAINS.includes(tip.chain) && !hasKnownBlock) this.#options.onAgreed?.();
    return `The Bitcoin node ends at block ${tip.height}, and this rollup has seen ${locator[0].height}. Let it catch up, or set BITCOIN_URL to another.`;
  }

  /** Reads the blocks, and the mempool as it was at the last of them. */
  async #read() {
    for (let attempt = 0; attempt < MAX_READINGS; attempt++) {
      const ledger = await this.#follow();
      const unconfirmed = await this.#unconfirmed(ledger);
      const tip = await this.#bitcoin.tip();
      if (tip.hash === ledger.locator[0].hash || tip.height < heightOf(ledger)) return { ledger, unconfirmed, tip };
    }
    throw new BitcoinError("syncing", "The Bitcoin node gets new blocks faster than they are read.");
  }

  #unconfirmed(ledger: CommitterLedger): Promise<readonly ForeignCommitment[]> {
    const { records, chain } = this.#term;
    const last = ledger.minedTransactions.at(-1);
    const hasWallet = findWallet(this.#wallet, last?.generation) !== undefined;
    if (!hasWallet) return Promise.resolve([]);
    const ownEnd = pendingChainOf(ledger, this.#recordedAfter, this.#wallet).end;
    const hasSigned = Object.values(namesAfter(last)).some((name) => records.get(name));
    return foreignInMempool({ bitcoin: this.#bitcoin, records, chain: chain.reader, ledger, ownEnd, hasSigned });
  }

  /** Empty once a first ledger is recorded. */
  async #findEarlierRollup({ coins }: CommitterLedger): Promise<readonly ForeignCommitment[]> {
    const [{ records, chain, logger }, { unspentAt, vaults = [] }] = [this.#term, this.#options];
    if (records.get(recordNames.settlement)) return [];
    this.#earlierRollup ??= await findEarlierRollup({
      ...{ bitcoin: this.#bitcoin, unspentAt, chain: chain.reader, wallet: this.#wallet.script, coins, logger },
      account: addressOfKey(sealingOf(this.#term).key),
      vaults: chain.head.number === 0n ? vaults : [],
    });
    return this.#earlierRollup;
  }

  readonly #foreignAt = (mined: MinedTransaction | undefined): readonly ForeignCommitment[] =>
    [foreignTo(this.#term.chain.reader, mined?.unknownBatch, true) ?? []].flat();

  #lacksRotation({ minedTransactions }: CommitterLedger): boolean {
    return (minedTransactions.at(-1)?.generation ?? 0) > generationOf(keyHistoryIn(this.#term.records));
  }

  /** Records whether the sequencers must stop, and resolves with the reason if so. */
  async #judge(ledger: CommitterLedger, others: readonly ForeignCommitment[]): Promise<string | undefined> {
    const [{ records, record, chain, logger }, { site }] = [this.#term, this.#options];
    // The order also names the earlier ones, since a reorg may make any of them the last.
    const bound = bindOrder(records, [...ledger.minedTransactions.flatMap(this.#foreignAt), ...others], Date.now());
    if (bound.length > 0) await record(bound);
    if (bound[0]?.[1]) logger.warn("commitments on Bitcoin will be replaced, as an operator has ordered");
    const foreign = [...this.#foreignAt(ledger.minedTransactions.at(-1)), ...others];
    const facts = { records, height: chain.head.number, foreign, lacksRotation: this.#lacksRotation(ledger), site };
    const stop = await this.#adviser.whyStop(ledger, facts);
    if (!stop && ledger !== this.#lastRecorded) await this.#recordLedger(ledger);
    if (!stop && site && !records.get(recordNames.location))
      await record([[recordNames.location, Buffer.from(locationOf(site))]]);
    if (stop !== textIn(records, recordNames.stopped))
      await record([[recordNames.stopped, stop ? Buffer.from(stop) : undefined]]);
    return stop;
  }

  /**
   * The recorded ledger never passes a commitment that stops the sequencers. So each leader finds that again, and a
   * restore of these records can adopt it. The first ledger is recorded only once it has reached Bitcoin's tip.
   */
  async #follow(): Promise<CommitterLedger> {
    const isFirst = !this.#term.records.get(recordNames.settlement);
    let ledger = this.#ledger ?? (await this.#recordedLedger());
    for (;;) {
      const step = await nextBlocks(this.#bitcoin, ledger.locator).catch((error: unknown) => {
        // The node has pruned more since the first reading began, so the next round begins higher.
        if (isFirst && isPruned(error)) this.#ledger = undefined;
        throw error;
      });
      if (step.blocks.length === 0 && step.undoneAbove === undefined) break;
      if (step.undoneAbove !== undefined)
        this.#term.logger.warn("Bitcoin was reorganised", { from: step.undoneAbove + 1, was: heightOf(ledger) });
      if (step.undoneAbove !== undefined && step.undoneAbove <= 0) this.#isChainNew = ledger.chain !== "main";
      // Send everything again after each block, because the node may have restarted without its mempool.
      this.#acceptedTxids.clear();
      ledger = follow(ledger, step, this.#ledgerContext);
      const isAgreed = this.#foreignAt(ledger.minedTransactions.at(-1)).length === 0 && !this.#lacksRotation(ledger);
      if (!isFirst && isAgreed) await this.#recordLedger(ledger);
      this.#ledger = ledger;
    }
    this.#ledger = ledger;
    return ledger;
  }

  async #recordedLedger(): Promise<CommitterLedger> {
    const { confirmations } = this.#options;
    const recorded = this.#term.records.get(recordNames.settlement);
    this.#lastRecorded = recorded && { ...decodeLedger(recorded), confirmations };
    if (this.#lastRecorded) return this.#lastRecorded;
    const { chain, height, pruneHeight = 0 } = await this.#bitcoin.tip();
    const wanted = Math.max(1, this.#options.fromHeight ?? height - FIRST_SCAN_BLOCKS);
    const from = Math.max(wanted, pruneHeight);
    if (from > wanted)
      this.#term.logger.warn(`${UNSEEN}, as may older coins of the committer, because the Bitcoin node is pruned`, {
        from,
      });
    return { chain, confirmations, locator: await startLocator(this.#bitcoin, from), coins: [], minedTransactions: [] };
  }

  async #recordLedger(ledger: CommitterLedger): Promise<void> {
    const { records, record } = this.#term;
    const lastOldReveal =
      ledger.minedTransactions.findLast(({ height }) => heightOf(ledger) - height >= SPAN_REVEAL_KEPT_BLOCKS)
        ?.spanReveals ?? 0;
    const old: string[] = [];
    for (const [name] of lastOldReveal > 0 ? records.list("post/") : []) {
      if (numberOf(name) > lastOldReveal) break;
      old.push(name);
    }
    await record([[recordNames.settlement, encodeLedger(ledger)], ...old.map((name) => [name, undefined] as const)]);
    this.#lastRecorded = ledger;
  }

  /** Sends the transactions in order until one is refused. Those that Bitcoin already has may be sent again. */
  async #send({ entries }: PendingChain): Promise<Refusal | undefined> {
    for (const entry of entries)
      for (const transaction of entry.waiting) {
        if (this.#acceptedTxids.has(transaction.id)) continue;
        const unrelayed = transaction === entry.pair.commit ? await this.#testReveal(entry) : undefined;
        if (unrelayed) return unrelayed;
        const reason = await this.#bitcoin.send(transaction.raw);
        if (reason !== undefined) return { entry, transaction, reason };
        this.#acceptedTxids.add(transaction.id);
      }
    return undefined;
  }

  /** A commit's fee would be lost if the node took it, but not its reveal. */
  async #testReveal(entry: PendingInscription): Promise<Refusal | undefined> {
    const [, reason] = await this.#bitcoin.test(entry.waiting.map(({ raw }) => raw));
    return reason && refusalKind(reason) === "policy" ? { entry, transaction: entry.pair.reveal, reason } : undefined;
  }

  async #decide(
    ledger: CommitterLedger,
    pending: PendingChain,
    refused: Refusal | undefined,
    isStuck: boolean,
  ): Promise<Decision> {
    const { maxFeeRate } = this.#options;
    const { records } = this.#term;
    const height = heightOf(ledger);
    const next = refused || pending.hasMore ? undefined : await this.#next(pending);
    if (!this.isCurrent || (!refused && !isStuck && !next)) return undefined;
    const contested = (refused?.transaction ?? pending.entries.at(-1)?.pair.reveal)?.inputs[0];
    const decision = decide({
      ...{ ledger, pending, refused, isStuck, next, maxFeeRate, wallet: this.#wallet },
      market: await this.#bitcoin.feeMarket(CONFIRMATION_TARGET),
      inMempool: contested && (await this.#bitcoin.mempoolSpender(contested)),
      keepsReserve: records.get(recordNames.bridgeAddress) !== undefined,
      lent: lentCoins(records),
      earlier: this.#recordedAfter(pending.end)[0]?.pair,
      isFundingLost:
        this.#isChainNew ||
        (this.#fundingMissingSince !== undefined && height - this.#fundingMissingSince >= FUNDING_LOST_AFTER_BLOCKS),
    });
    this.#fundingMissingSince =
      decision && "isFundingUnavailable" in decision ? (this.#fundingMissingSince ?? height) : undefined;
    return decision;
  }

  /** If Bitcoin has a commit without its reveal, that reveal comes first, provided that its script is known. */
  async #next({ end, entries }: PendingChain): Promise<Inscription | undefined> {
    const known = end?.commitScript
      ? [...this.#recordedAfter(end).map(({ inscription }) => inscription), this.#planner.single(end)]
      : [];
    const committed = known.find((inscription) => inscription && endsWithCommit(inscription, end, this.#wallet));
    return committed ?? this.#planner.next(end ?? NO_PROGRESS, entries.length > 0);
  }

  async #record({ inscription, pair, from }: SignDecision): Promise<void> {
    const { single, span } = namesAfter(from);
    const [name, other] = inscription.isSpan ? [span, single] : [single, span];
    await this.#term.record([
      [name, encodePair(pair)],
      [other, undefined],
    ]);
    const part = inscription.commitment.span?.part;
    this.#term.logger.info("commitment signed", {
      batch: String(inscription.commitment.batch.number),
      transaction: pair.reveal.id,
      ...(part && { part: `${part.index + 1} of ${part.count}`, bytes: part.data.length }),
    });
  }

  readonly #recordedAfter = (end: ChainEnd | undefined): readonly SignedInscription[] =>
    Object.values(namesAfter(end)).flatMap((name) => this.#recorded(name) ?? []);

  #recorded(name: string): SignedInscription | undefined {
    const bytes = this.#term.records.get(name);
    if (!bytes) return undefined;
    const known = this.#decoded.get(name);
    if (known && Buffer.compare(known.bytes, bytes) === 0) return known.recorded;
    const pair = decodePair(bytes);
    const script = scriptIn(pair);
    const commitment = commitmentOf(script);
    const recorded = commitment && { pair, inscription: { commitment, script, isSpan: commitment.span !== undefined } };
    if (this.#decoded.size >= MAX_DECISIONS) this.#decoded.clear();
    this.#decoded.set(name, { bytes, recorded });
    return recorded;
  }
}
