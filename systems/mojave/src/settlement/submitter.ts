/**
 * The driver of the committer, the leader's task that publishes batches on Bitcoin. It follows Bitcoin, records the
 * commit and reveal pairs that `plan.ts` and `decide.ts` choose, and broadcasts them. Lives for one term and one key.
 */
import type { Bytes } from "@coracle/evm";
import { hasBatch } from "../batch/batch.ts";
import type { Bitcoin } from "../bitcoin/client.ts";
import { refusalKind } from "../bitcoin/errors.ts";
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
import { keyHistoryIn } from "../leader/rotation.ts";
import type { Term } from "../leader/task.ts";
import { numberOf, recordNames } from "../records/names.ts";
import { decodePair, encodePair, scriptIn } from "./commit-reveal.ts";
import { commitmentOf } from "./commitment.ts";
import { type Decision, decide, endsWithCommit, type Refusal, type SignDecision } from "./decide.ts";
import { type CommitterLedger, decodeLedger, encodeLedger, follow, heightOf, type LedgerContext } from "./ledger.ts";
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

export interface SubmitterOptions {
  readonly confirmations: number;
  readonly maxFeeRate: number;
  /** At the very first start, the height from which to look for the committer's coins. Default: 1000 below the tip. */
  readonly fromHeight?: number;
  /** Maximum size of the data in one reveal. Default: 96,000. */
  readonly maxPartBytes?: number | undefined;
}

/** How many blocks the first commitment waits for coins that a reorganisation removed. */
const FUNDING_LOST_AFTER_BLOCKS = 100;
export const FIRST_SCAN_BLOCKS = 1000;
/** More decisions than a round ever needs: 12 pairs, each signed again a few times. */
const MAX_DECISIONS = 64;
/** Recorded reveals of spans duplicate block data, so they are deleted at this depth. They can be signed again. */
const SPAN_REVEAL_KEPT_BLOCKS = 100;

const FORMER_ROLLUP =
  "Bitcoin has the blocks of an earlier rollup with this key, which a commitment of this one would replace. " +
  "To go on with that rollup, see mojave-sequencer rebuild --help. To begin another, use a new key.";

const OTHER_KEY =
  "The committer's coins are with a key that this rollup lacks. If the key was rotated after the backup that was " +
  "restored, see mojave-sequencer rebuild --help.";

export class CommitmentSubmitter {
  readonly #term: Term;
  readonly #bitcoin: Bitcoin;
  readonly #wallet: Wallet;
  readonly #options: SubmitterOptions;
  readonly #planner: CommitmentPlanner;
  readonly #ledgerContext: LedgerContext;
  #ledger: CommitterLedger | undefined;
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
    const ledger = await this.#follow();
    if (this.#isFormerRollup(ledger)) return FORMER_ROLLUP;
    if (!findWallet(this.#wallet, ledger.minedTransactions.at(-1)?.generation)) return OTHER_KEY;
    for (let count = 0; count < MAX_DECISIONS; count++) {
      const pending = pendingChainOf(ledger, this.#recordedAfter, this.#wallet);
      const refused = await this.#send(pending);
      // The node may have forgotten the transaction that this one spends, so send all again in the next round.
      if (refused) this.#acceptedTxids.clear();
      // If a new block has come, it may contain what was just sent. Look again first.
      if (refused && (await this.#bitcoin.tip()).hash !== ledger.locator[0].hash) return undefined;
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

  /** The first ledger is recorded only once it has reached Bitcoin's tip, and has shown no earlier rollup. */
  async #follow(): Promise<CommitterLedger> {
    const isFirst = !this.#term.records.get(recordNames.settlement);
    let ledger = this.#ledger ?? (await this.#recordedLedger());
    for (;;) {
      const step = await nextBlocks(this.#bitcoin, ledger.locator);
      if (step.blocks.length === 0 && step.undoneAbove === undefined) break;
      if (step.undoneAbove !== undefined)
        this.#term.logger.warn("Bitcoin was reorganised", { from: step.undoneAbove + 1, was: heightOf(ledger) });
      if (step.undoneAbove !== undefined && step.undoneAbove <= 0) this.#isChainNew = ledger.chain !== "main";
      // Send everything again after each block, because the node may have restarted without its mempool.
      this.#acceptedTxids.clear();
      ledger = follow(ledger, step, this.#ledgerContext);
      if (isFirst) this.#ledger = ledger;
      else await this.#recordLedger(ledger);
    }
    if (isFirst && !this.#isFormerRollup(ledger)) await this.#recordLedger(ledger);
    this.#ledger = ledger;
    return ledger;
  }

  /** Whether Bitcoin has an earlier rollup with this key, as after the sequencers have lost all their disks. */
  #isFormerRollup({ minedTransactions }: CommitterLedger): boolean {
    const last = minedTransactions.at(-1);
    return last?.hasData === true && last.batch === 0n && !this.#term.records.get(recordNames.settlement);
  }

  async #recordedLedger(): Promise<CommitterLedger> {
    const { confirmations } = this.#options;
    const recorded = this.#term.records.get(recordNames.settlement);
    if (recorded) return { ...decodeLedger(recorded), confirmations };
    const { chain, height } = await this.#bitcoin.tip();
    const from = this.#options.fromHeight ?? height - FIRST_SCAN_BLOCKS;
    return { chain, confirmations, locator: await startLocator(this.#bitcoin, from), coins: [], minedTransactions: [] };
  }

  #recordLedger(ledger: CommitterLedger): Promise<void> {
    const { records, record } = this.#term;
    const lastOldReveal =
      ledger.minedTransactions.findLast(({ height }) => heightOf(ledger) - height >= SPAN_REVEAL_KEPT_BLOCKS)
        ?.spanReveals ?? 0;
    const old: string[] = [];
    for (const [name] of lastOldReveal > 0 ? records.list("post/") : []) {
      if (numberOf(name) > lastOldReveal) break;
      old.push(name);
    }
    return record([[recordNames.settlement, encodeLedger(ledger)], ...old.map((name) => [name, undefined] as const)]);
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
