/**
 * Pays withdrawals on Bitcoin, one transaction at a time. Each is recorded before it is sent, so the next leader sends
 * the same bytes. Only reading Bitcoin's blocks makes a withdrawal paid (`payments.ts`).
 */
import { areEqual, type Bytes, EMPTY } from "@coracle/evm";
import { parseOutpoint, readTransaction } from "../bitcoin/block.ts";
import { GWEI_PER_SATOSHI, origins } from "../records/credits.ts";
import { recordNames } from "../records/names.ts";
import type { Records } from "../records/records.ts";
import type { Arrivals } from "./arrivals.ts";
import { anchorsFirst, type Coin, type CoinOrder, coinAt, isUnspent, putCoin, withFormerLargest } from "./coins.ts";
import { type Context, commit } from "./context.ts";
import { Draft, totalsIn } from "./ledger.ts";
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
  pendingSince,
} from "./payout.ts";
import { type Claim, MAX_PAYMENTS, type Planned, plan, planMerge } from "./plan.ts";
import { problemChange, problemIn, report } from "./problems.ts";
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
/** For how many blocks a withdrawal that was returned for lack of coins stays a problem, unless another is paid. */
const RETURN_SHOWN_BLOCKS = 144;
/** Each costs the first withdrawals after an upgrade the fee of an input. */
const MAX_FORMER_LARGEST = 4;

export class Payer {
  readonly #context: Context;
  readonly #arrivals: Pick<Arrivals, "isSpent">;
  /** The situation of the last plan. Planning reads all coins, so a plan that led to nothing is not repeated. */
  #fruitless: string | undefined;
  /** Whether this term has once found none of the coins spent. */
  #hasCheckedCoins = false;

  constructor(context: Context, arrivals: Pick<Arrivals, "isSpent">) {
    this.#context = context;
    this.#arrivals = arrivals;
  }

  /** Call this only when all blocks of Bitcoin have been read. */
  async pay(): Promise<void> {
    const { records } = this.#context;
    const returned = problemIn(records, "returned");
    if (returned && heightRead(records) >= returned.height + RETURN_SHOWN_BLOCKS)
      await report(this.#context, "returned", undefined);
    const [oldest] = pendingPayouts(records);
    await (oldest ? this.#follow(oldest) : this.#payDue());
  }

  /** Sends a payout again until it has enough confirmations. */
  async #follow(payout: NamedPayout): Promise<void> {
    const { records, bitcoin, logger } = this.#context;
    const { name, spends } = payout;
    const coins = spends.map((outpoint) => coinAt(records, outpoint)).filter(isUnspent);
    const hasCoins = coins.length === spends.length;
    const isLate = this.#hasMissedBlocks(name);
    const isMined = spends.some((outpoint) => this.#arrivals.isSpent(outpoint));
    const newer = isLate && hasCoins && !isMined ? await this.#hurry(payout, coins) : undefined;
    const refusal = await bitcoin.send(newer ?? payout.transaction);
    // If the records have the coins, a version of the payout has spent them in a block that still lacks confirmations.
    const isExpected = refusal === undefined || (refusal.includes("missing") && hasCoins);
    await report(this.#context, "payout", isExpected ? undefined : `Bitcoin refuses ${name}: ${refusal}`);
    // Bitcoin has undone one of its coins, or an earlier version has made it larger than nodes relay.
    const isHopeless = refusal !== undefined && ((isLate && !hasCoins) || refusal.includes("tx-size"));
    if (!isHopeless) return;
    logger.error("a payout can't be confirmed: planning it again", { payout: name, reason: refusal });
    const draft = new Draft(records);
    dropPayout(draft, name, spends);
    await commit(this.#context, draft);
  }

  /**
   * Whether some blocks have come since the payout was recorded, and have their confirmations. Time would be no measure:
   * while there are no blocks, no fee is high enough. The height falls if a test chain begins anew.
   */
  #hasMissedBlocks(name: string): boolean {
    const { records, confirmations } = this.#context;
    return Math.abs(heightRead(records) - (pendingSince(records, name) ?? 0)) >= confirmations - 1 + MISSED_BLOCKS;
  }

  /**
   * Records a transaction with a higher fee in the place of a late payout, and returns it. If none of its withdrawals
   * can afford what Bitcoin asks, others go first. If there are no others, the fee rises by one step.
   */
  async #hurry(payout: NamedPayout, coins: readonly Coin[]): Promise<Bytes | undefined> {
    const { feeRate } = payout;
    const step = Math.min(Math.max(feeRate * FEE_STEP, feeRate + MIN_INCREMENT), this.#context.maxFeeRate);
    if (step < feeRate + MIN_INCREMENT) return undefined;
    const wanted = await this.#feeRate(step);
    return (
      (await this.#raise(payout, coins, wanted)) ??
      (await this.#replace(payout, wanted)) ??
      this.#raise(payout, coins, step)
    );
  }

  /** A version with the same coins, so only one of the two can be confirmed. Undefined if nobody can afford it. */
  async #raise(payout: NamedPayout, coins: readonly Coin[], feeRate: number): Promise<Bytes | undefined> {
    const { records, wallet, logger } = this.#context;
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

  /** A payout for other withdrawals. It spends the same anchor, so only one of the two can be confirmed. */
  async #replace({ name, spends }: NamedPayout, feeRate: number): Promise<Bytes | undefined> {
    const { records, wallet, maxInputs, logger } = this.#context;
    const claims = this.#settledClaims();
    const situation = `${name} ${situationOf(records, claims, feeRate)}`;
    if (claims.length === 0 || situation === this.#fruitless) return undefined;
    const without = new Draft(records);
    dropPayout(without, name, spends);
    const order = await this.#coinOrder(without);
    const { payout, merge, obstacles } = plan({ ...order, claims, own: wallet.script, feeRate, maxInputs });
    const planned = payout ?? merge;
    const draft = planned ? without : new Draft(records);
    for (const claim of claims) this.#noteObstacle(draft, claim, obstacles.get(claim), false);
    this.#fruitless = planned ? undefined : situation;
    if (!planned) return commit(this.#context, draft).then(() => undefined);
    logger.info("a payout's withdrawals can't afford its fee: others go first", { payout: name, feeRate });
    anchor(draft, order);
    return this.#record(draft, name, planned, feeRate);
  }

  /** Bitcoin's estimate or `atLeast`, whichever is higher, but never more than the ceiling. */
  async #feeRate(atLeast = 0): Promise<number> {
    const { bitcoin, maxFeeRate } = this.#context;
    return Math.min(Math.max(await bitcoin.feeRate(WITHIN_BLOCKS), atLeast), maxFeeRate);
  }

  async #payDue(): Promise<void> {
    const { records, bitcoin, wallet, maxInputs } = this.#context;
    const claims = this.#settledClaims();
    if (claims.length === 0) return report(this.#context, "payout", undefined);
    const feeRate = await this.#feeRate();
    const situation = situationOf(records, claims, feeRate);
    if (situation === this.#fruitless) return;
    const order = await this.#coinOrder(records);
    const spent = await this.#firstSpent(order);
    if (await this.#awaitsUnknownPayout(order, spent)) return;
    const { payout, merge, obstacles } = plan({ ...order, claims, own: wallet.script, feeRate, maxInputs });
    const last = lastPayout(records);
    // Merges and payouts take turns, so that neither kind of withdrawal holds up the other.
    const wasMerge = payoutIn(records, recordNames.payout(last))?.numbers.length === 0;
    const planned = wasMerge ? (payout ?? merge) : (merge ?? payout);
    const draft = new Draft(records);
    if (planned) draft.delete(recordNames.bridgeProblem("returned"));
    for (const claim of claims) this.#noteObstacle(draft, claim, obstacles.get(claim), spent === undefined);
    this.#fruitless = planned ? undefined : situation;
    if (!planned) return commit(this.#context, draft);
    anchor(draft, order);
    await bitcoin.send(await this.#record(draft, recordNames.payout(last + 1n), planned, feeRate));
  }

  /**
   * The oldest withdrawals that may be paid, and are in no payout. Those that could not be paid before take no place from
   * the others.
   */
  #settledClaims(): readonly Claim[] {
    const { records } = this.#context;
    const settled = this.#context.settled() ?? -1n;
    const sent = new Set(pendingPayouts(records).flatMap(({ numbers }) => numbers));
    const due: IndexedWithdrawal[] = [];
    let freeSlots = MAX_PAYMENTS;
    for (const withdrawal of dueFrom(records)) {
      if (withdrawal.height > settled || freeSlots === 0) break;
      if (sent.has(withdrawal.number)) continue;
      if (!withdrawal.obstacle) freeSlots--;
      due.push(withdrawal);
    }
    return due.map((withdrawal) => this.#claimOf(withdrawal));
  }

  /** A payment to the bridge itself would belong to nobody, so its address counts as none. */
  #claimOf(withdrawal: IndexedWithdrawal): Claim {
    const { records, wallet } = this.#context;
    const isCircular = areEqual(withdrawal.script, wallet.script) && !dueIn(records, withdrawal.number)?.wasSigned;
    return { ...withdrawal, ...(isCircular && { script: EMPTY }), mergeFees: mergeFeesOf(records, withdrawal) };
  }

  async #coinOrder(records: Records): Promise<CoinOrder> {
    const { maxInputs, pause } = this.#context;
    const order = await anchorsFirst(records, pause);
    if (!followsEarlierVersion(records)) return order;
    return withFormerLargest(order, Math.min(maxInputs, order.required + MAX_FORMER_LARGEST));
  }

  /**
   * The first coin that a transaction which is unknown here spends. After a restore, a payout that the records lack may
   * still wait for its block or for confirmations. It spends the anchor, unless an earlier version made it. The records
   * can't know whether one led after the backup, so each term begins by asking about more coins.
   */
  async #firstSpent({ coins, required }: CoinOrder): Promise<Coin | undefined> {
    const { records, bitcoin, maxInputs } = this.#context;
    const isAnchorEnough = this.#hasCheckedCoins && coins[0]?.isAnchor && !followsEarlierVersion(records);
    const suspects = coins.slice(0, isAnchorEnough ? required : maxInputs);
    for (let first = 0; first < suspects.length; first += COINS_AT_ONCE) {
      const some = suspects.slice(first, first + COINS_AT_ONCE);
      const spent = await Promise.all(some.map(({ outpoint }) => bitcoin.isSpent(parseOutpoint(outpoint))));
      if (spent.includes(true)) return some[spent.indexOf(true)];
    }
    this.#hasCheckedCoins = true;
    return undefined;
  }

  /**
   * Nobody raises the fee of a payout that the records lack. So the next one competes with it, if that is safe: if only one
   * of the two can be confirmed.
   */
  async #awaitsUnknownPayout({ coins, required }: CoinOrder, spent: Coin | undefined): Promise<boolean> {
    const isMined = spent !== undefined && this.#arrivals.isSpent(spent.outpoint);
    const mayCompete = !spent || (coins.indexOf(spent) < required && !followsEarlierVersion(this.#context.records));
    const problem = `they wait for a transaction that the records lack, as after a restore. It spends ${spent?.outpoint}, and is in no block yet`;
    await report(this.#context, "payout", isMined || mayCompete ? undefined : problem);
    return isMined || !mayCompete;
  }

  /** Returns the coins of a withdrawal that can't be paid, unless a transaction for it may still be confirmed. */
  #noteObstacle(draft: Draft, claim: Claim, obstacle: Obstacle | undefined, areCoinsFree: boolean): void {
    const { number, from, satoshis, to, mergeFees } = claim;
    const due = dueIn(draft, number);
    if (obstacle === undefined || (obstacle !== "address" && (!areCoinsFree || due?.wasSigned || mergeFees > 0n))) {
      if (due?.obstacle !== obstacle) putDue(draft, number, { ...due, obstacle });
      return;
    }
    this.#context.logger.warn("a withdrawal can't be paid: returning its coins", { number: Number(number), to });
    const gwei = satoshis * GWEI_PER_SATOSHI;
    const credit = draft.addCredit({ origin: origins.returned, to: from, gwei, source: String(number) });
    end(draft, number, { state: "returned", credit: String(credit) });
    takeUp(draft, claim);
    const problem = `number ${number} was returned, because the bridge has fewer coins on Bitcoin than its ${satoshis} satoshis`;
    if (obstacle === "coins") draft.set(...problemChange(draft, "returned", problem));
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
}

const situationOf = (records: Records, claims: readonly Claim[], feeRate: number): string =>
  [heightRead(records), totalsIn(records).held, feeRate, ...claims.map(({ number }) => number)].join();

/** Whether the last payout is an earlier version's. A restore may then have lost another of its payouts. */
function followsEarlierVersion(records: Records): boolean {
  const last = payoutIn(records, recordNames.payout(lastPayout(records)));
  return last ? !markerIn(readTransaction(last.transaction)) : records.get(recordNames.bridgeUpgraded) !== undefined;
}

/** Whatever replaces a payout must spend the coins that it had to spend. */
function anchor(draft: Draft, { coins, required }: CoinOrder): void {
  for (const coin of coins.slice(0, required)) putCoin(draft, { ...coin, isAnchor: true });
}
