/**
 * Pays withdrawals on Bitcoin, one transaction at a time. Each is recorded before it is sent, so the next leader sends
 * the same bytes. Only reading Bitcoin's blocks makes a withdrawal paid (`payments.ts`).
 */
import type { Bytes } from "@coracle/evm";
import { parseOutpoint, readTransaction } from "../bitcoin/block.ts";
import { recordNames } from "../records/names.ts";
import { anchorsFirst, type Coin, type CoinOrder, coinAt, isUnspent } from "./coins.ts";
import { type Context, commit } from "./context.ts";
import { GWEI_PER_SATOSHI, origins } from "./credits.ts";
import { Draft } from "./ledger.ts";
import { markerIn } from "./marker.ts";
import { mergeFeesOf } from "./payments.ts";
import {
  dropPayout,
  encodePayout,
  heightRead,
  lastPayout,
  markPending,
  type NamedPayout,
  payoutIn,
  pendingPayouts,
} from "./payout.ts";
import { type Claim, MAX_PAYMENTS, type Planned, plan, planMerge } from "./plan.ts";
import { dueFrom, dueIn, end, type IndexedWithdrawal, type Obstacle, putDue, takeUp, withdrawalIn } from "./queue.ts";

/** The fee is estimated for confirmation within this many blocks, since payouts are not urgent. */
const WITHIN_BLOCKS = 6;
/** How many coins to ask Bitcoin about at once. */
const COINS_AT_ONCE = 16;
/** Nodes accept a replacement only if it pays noticeably more. */
const FEE_STEP = 1.5;
const MIN_INCREMENT = 1;
/** How many blocks must leave a payout out before anything is done about it. */
const MISSED_BLOCKS = 3;
const REFUSED = "Bitcoin refuses";

export class Payer {
  readonly #context: Context;
  /** The payout that this leader is waiting for, and since which height of Bitcoin. */
  #waiting: { readonly name: string; readonly since: number } | undefined;
  /** The situation in which nothing could be paid last time. Planning reads all coins, so it is not repeated. */
  #fruitless: string | undefined;

  constructor(context: Context) {
    this.#context = context;
  }

  /** Call this only when all confirmed blocks of Bitcoin have been read. */
  async pay(): Promise<void> {
    const [oldest] = pendingPayouts(this.#context.records);
    if (oldest) return this.#follow(oldest);
    this.#waiting = undefined;
    await this.#reportRefusal(undefined);
    await this.#payDue();
  }

  /** Sends a payout again until it has enough confirmations. */
  async #follow(payout: NamedPayout): Promise<void> {
    const { records, bitcoin, logger } = this.#context;
    const { name, spends } = payout;
    const coins = spends.map((outpoint) => coinAt(records, outpoint)).filter(isUnspent);
    const hasCoins = coins.length === spends.length;
    const isLate = await this.#hasMissedBlocks(name);
    const raised = isLate && hasCoins ? await this.#raise(payout, coins) : undefined;
    const refusal = await bitcoin.send(raised ?? payout.transaction);
    const isMissingCoins = refusal?.includes("missing") ?? false;
    // If the records have the coins, a version of the payout has spent them in a block that still lacks confirmations.
    await this.#reportRefusal(refusal && !(isMissingCoins && hasCoins) ? `${REFUSED} ${name}: ${refusal}` : undefined);
    // Bitcoin has undone one of its coins, or an earlier version has made it larger than nodes relay.
    const isHopeless = refusal !== undefined && ((isLate && !hasCoins) || refusal.includes("tx-size"));
    if (!isHopeless) return;
    logger.error("a payout can't be confirmed: planning it again", { payout: name, reason: refusal });
    const draft = new Draft(records);
    dropPayout(draft, name, spends);
    await commit(this.#context, draft);
  }

  /**
   * Whether some blocks have come since this was first asked with this name, and have their confirmations. Counting
   * begins again afterwards. Time would be no measure: while there are no blocks, no fee is high enough.
   */
  async #hasMissedBlocks(name: string): Promise<boolean> {
    const { records, bitcoin } = this.#context;
    if (this.#waiting?.name !== name) this.#waiting = { name, since: (await bitcoin.tip()).height };
    if (heightRead(records) < this.#waiting.since + MISSED_BLOCKS) return false;
    this.#waiting = undefined;
    return true;
  }

  /**
   * Records a version of the payout with a higher fee, and returns it. It spends the same coins, so only one of the two
   * can be confirmed. Undefined if the fee can't rise.
   */
  async #raise(payout: NamedPayout, coins: readonly Coin[]): Promise<Bytes | undefined> {
    const { records, wallet, logger } = this.#context;
    const feeRate = await this.#feeRate(Math.max(payout.feeRate * FEE_STEP, payout.feeRate + MIN_INCREMENT));
    if (feeRate < payout.feeRate + MIN_INCREMENT) return undefined;
    const request = { coins, required: coins.length, maxInputs: coins.length, own: wallet.script, feeRate };
    const mergesFor = payout.numbers.length === 0 ? markerIn(readTransaction(payout.transaction))?.first : undefined;
    const claims = (mergesFor === undefined ? payout.numbers : [mergesFor])
      .toSorted((a, b) => Number(a - b))
      .flatMap((number) => (dueIn(records, number) && withdrawalIn(records, number)) ?? [])
      .map((withdrawal) => this.#claimOf(withdrawal));
    const planned =
      mergesFor === undefined ? plan({ ...request, claims }).payout : claims[0] && planMerge(request, claims[0]);
    if (!planned) return undefined;
    logger.info("a payout is not in a block yet: sending it again with a higher fee", { payout: payout.name, feeRate });
    return this.#record(new Draft(records), payout.name, planned, feeRate);
  }

  /** Bitcoin's estimate or `atLeast`, whichever is higher, but never more than the ceiling. */
  async #feeRate(atLeast = 0): Promise<number> {
    const { bitcoin, maxFeeRate } = this.#context;
    return Math.min(Math.max(await bitcoin.feeRate(WITHIN_BLOCKS), atLeast), maxFeeRate);
  }

  async #payDue(): Promise<void> {
    const { records, bitcoin, wallet, maxInputs, pause } = this.#context;
    const claims = this.#settledClaims();
    if (claims.length === 0) return;
    const feeRate = await this.#feeRate();
    const draft = new Draft(records);
    const situation = [draft.totals.held, feeRate, ...claims.map(({ number }) => number)].join();
    if (situation === this.#fruitless) return;
    const order = await anchorsFirst(records, pause);
    if (!(await this.#areCoinsFree(order))) return;
    const { payout, merge, obstacles } = plan({ ...order, claims, own: wallet.script, feeRate, maxInputs });
    const last = lastPayout(records);
    // Merges and payouts take turns, so that neither kind of withdrawal holds up the other.
    const wasMerge = payoutIn(records, recordNames.payout(last))?.numbers.length === 0;
    const planned = wasMerge ? (payout ?? merge) : (merge ?? payout);
    if (planned) draft.delete(recordNames.bridgeProblem);
    for (const claim of claims) this.#noteObstacle(draft, claim, obstacles.get(claim));
    this.#fruitless = planned ? undefined : situation;
    if (!planned) return commit(this.#context, draft);
    await bitcoin.send(await this.#record(draft, recordNames.payout(last + 1n), planned, feeRate));
  }

  /** The oldest withdrawals that may be paid. Those that could not be paid before take no place from the others. */
  #settledClaims(): readonly Claim[] {
    const settled = this.#context.settled() ?? -1n;
    const due: IndexedWithdrawal[] = [];
    let places = MAX_PAYMENTS;
    for (const withdrawal of dueFrom(this.#context.records)) {
      if (withdrawal.height > settled || places === 0) break;
      if (!withdrawal.obstacle) places--;
      due.push(withdrawal);
    }
    return due.map((withdrawal) => this.#claimOf(withdrawal));
  }

  #claimOf(withdrawal: IndexedWithdrawal): Claim {
    return { ...withdrawal, mergeFees: mergeFeesOf(this.#context.records, withdrawal) };
  }

  /**
   * Whether no transaction that is unknown here spends the bridge's coins. After a restore, a payout that the records
   * lack may still wait for its block or for confirmations. It spends the anchor, unless an earlier version made it.
   */
  async #areCoinsFree({ coins, required }: CoinOrder): Promise<boolean> {
    const { bitcoin, maxInputs } = this.#context;
    const suspects = coins.slice(0, coins[0]?.isAnchor ? required : maxInputs);
    for (let first = 0; first < suspects.length; first += COINS_AT_ONCE) {
      const some = suspects.slice(first, first + COINS_AT_ONCE);
      const spent = await Promise.all(some.map(({ outpoint }) => bitcoin.isSpent(parseOutpoint(outpoint))));
      if (spent.includes(true)) return false;
    }
    return true;
  }

  /** Returns the coins of a withdrawal that can't be paid, unless a transaction for it may still be confirmed. */
  #noteObstacle(draft: Draft, claim: Claim, obstacle: Obstacle | undefined): void {
    const { number, from, satoshis, to, mergeFees } = claim;
    const due = dueIn(draft, number);
    if (obstacle === undefined || (obstacle !== "address" && (due?.wasSigned || mergeFees > 0n))) {
      if (due?.obstacle !== obstacle) putDue(draft, number, { ...due, obstacle });
      return;
    }
    this.#context.logger.warn("a withdrawal can't be paid: returning its coins", { number: Number(number), to });
    const gwei = satoshis * GWEI_PER_SATOSHI;
    const credit = draft.addCredit({ origin: origins.returned, to: from, gwei, source: String(number) });
    end(draft, number, { state: "returned", credit: String(credit) });
    takeUp(draft, claim);
    const problem = `number ${number} was returned, because the bridge has fewer coins on Bitcoin than its ${satoshis} satoshis`;
    if (obstacle === "coins") draft.set(recordNames.bridgeProblem, Buffer.from(problem));
  }

  /** Signs a transaction, and records it with the draft. Only then may it be sent. */
  async #record(draft: Draft, name: string, planned: Planned, feeRate: number): Promise<Bytes> {
    const { claims, coins, outputs } = planned;
    const transaction = await this.#context.wallet.sign(planned);
    const numbers = outputs.length > 1 ? claims.map(({ number }) => number) : [];
    const spends = coins.map(({ outpoint }) => outpoint);
    draft.set(name, encodePayout({ numbers, height: (claims[0] as Claim).height, transaction, spends, feeRate }));
    markPending(draft, name);
    for (const claim of claims) putDue(draft, claim.number, { wasSigned: true });
    takeUp(draft, claims.at(-1) as Claim);
    await commit(this.#context, draft);
    return transaction;
  }

  /** Records the refusal, so that every sequencer's status shows it. */
  async #reportRefusal(refusal: string | undefined): Promise<void> {
    const { records, record, logger } = this.#context;
    const found = records.get(recordNames.bridgeProblem);
    const known = found && Buffer.from(found).toString();
    if (refusal === known || (!refusal && !known?.startsWith(REFUSED))) return;
    if (refusal) logger.warn("Bitcoin refuses a payout", { reason: refusal });
    await record([[recordNames.bridgeProblem, refusal ? Buffer.from(refusal) : undefined]]);
  }
}
