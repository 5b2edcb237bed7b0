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
import {
  anchorsFirst,
  type Coin,
  type CoinOrder,
  coinAt,
  isUnspent,
  putCoin,
  unspentCoins,
  withFormerLargest,
} from "./coins.ts";
import { type Context, commit } from "./context.ts";
import { Draft, totalsIn } from "./ledger.ts";
import { markerIn, moveIn } from "./marker.ts";
import { Mover } from "./mover.ts";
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
import { type Claim, KEY_INPUT_SIZE, MAX_PAYMENTS, type Planned, plan, planMerge } from "./plan.ts";
import { problemChange, problemIn, report } from "./problems.ts";
import { dueFrom, dueIn, end, type IndexedWithdrawal, type Obstacle, putDue, takeUp, withdrawalIn } from "./queue.ts";
import { Signing } from "./signing.ts";
import {
  firstForSigners,
  headIn,
  type LineOrder,
  laterScripts,
  lineOrder,
  ownScript,
  type Vault,
  vaultWith,
} from "./vaults.ts";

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
  readonly #signing: Signing;
  readonly #mover: Mover | undefined;

  constructor(context: Context, arrivals: Pick<Arrivals, "isSpent">) {
    this.#context = context;
    this.#arrivals = arrivals;
    this.#signing = new Signing(context, "signers");
    this.#mover = context.vaults && new Mover(context, context.vaults.list);
  }

  /** Call this only when all blocks of Bitcoin have been read. */
  async pay(): Promise<void> {
    const { records } = this.#context;
    const returned = problemIn(records, "returned");
    if (returned && heightRead(records) >= returned.height + RETURN_SHOWN_BLOCKS)
      await report(this.#context, "returned", undefined);
    const isKnown = this.#vault !== undefined;
    const problem =
      "the coins have moved to a vault that the sequencers don't know. Set CUSTODY as the signers have it";
    await report(this.#context, "vault", isKnown ? undefined : problem);
    if (!isKnown) return;
    const [oldest] = pendingPayouts(records);
    if (oldest) await this.#follow(oldest);
    else if (!(await this.#move())) await this.#payDue();
    await this.#mover?.forward(() => this.#feeRate());
  }

  /** The vault that takes deposits. Undefined if the records lack its signers, as after restoring an old backup. */
  get #vault(): Vault | undefined {
    const { records, wallet, vaults } = this.#context;
    return vaultWith(vaults?.list ?? [{ ...wallet, inputSize: KEY_INPUT_SIZE }], ownScript(records, wallet.script));
  }

  /** What all plans have in common. */
  #terms(feeRate: number) {
    const { script: own, inputSize } = this.#vault as Vault;
    return { own, inputSize, feeRate, maxInputs: this.#context.maxInputs };
  }

  /** Resolves with true if payouts must wait for a move of the coins. */
  async #move(): Promise<boolean> {
    const { records, bitcoin } = this.#context;
    if (!this.#mover?.isDue()) return false;
    const order = await this.#coinOrder(records);
    if (await this.#awaitsUnknownPayout(order, await this.#firstSpent(order))) return true;
    const transaction = await this.#recordMove(
      recordNames.payout(lastPayout(records) + 1n),
      order,
      await this.#feeRate(),
    );
    if (transaction) await bitcoin.send(transaction);
    return transaction !== undefined;
  }

  async #recordMove(name: string, order: LineOrder, feeRate: number): Promise<Bytes | undefined> {
    const move = await this.#mover?.next(order, feeRate);
    if (!move) return undefined;
    this.#context.logger.info("moving coins to the last vault", { coins: move.coins.length, feeRate });
    const draft = new Draft(this.#context.records);
    anchor(draft, order);
    return this.#keep(draft, name, { ...move, feeRate });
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
    if (step < feeRate + MIN_INCREMENT || !this.#signing.isDue()) return undefined;
    const wanted = await this.#feeRate(step);
    if (moveIn(readTransaction(payout.transaction))) {
      const order = await this.#coinOrder(this.#context.records);
      const moved = this.#mover?.isDue() ? await this.#recordMove(payout.name, order, wanted) : undefined;
      return moved ?? this.#replace(payout, wanted);
    }
    return (
      (await this.#raise(payout, coins, wanted)) ??
      (await this.#replace(payout, wanted)) ??
      this.#raise(payout, coins, step)
    );
  }

  /** A version with the same coins, so only one of the two can be confirmed. Undefined if nobody can afford it. */
  async #raise(payout: NamedPayout, coins: readonly Coin[], feeRate: number): Promise<Bytes | undefined> {
    const { records, logger } = this.#context;
    const request = { ...this.#terms(feeRate), coins, required: coins.length, maxInputs: coins.length };
    const mergesFor = payout.numbers.length === 0 ? markerIn(readTransaction(payout.transaction))?.first : undefined;
    const claims = (mergesFor === undefined ? payout.numbers : [mergesFor])
      .toSorted((a, b) => Number(a - b))
      .flatMap((number) => (dueIn(records, number) && withdrawalIn(records, number)) ?? [])
      .map((withdrawal) => this.#claimOf(withdrawal));
    // Signers choose the coins anew. The head is always among them.
    const anew = this.#vault?.quorum && plan({ ...this.#terms(feeRate), ...(await this.#coinOrder(records)), claims });
    const same = () =>
      mergesFor === undefined ? plan({ ...request, claims }).payout : claims[0] && planMerge(request, claims[0]);
    const planned = anew ? (anew.payout ?? anew.merge) : same();
    if (!planned) return undefined;
    logger.info("a payout is not in a block yet: sending it again with a higher fee", { payout: payout.name, feeRate });
    return this.#record(new Draft(records), payout.name, planned, feeRate);
  }

  /** A payout for other withdrawals. It spends the same anchor, so only one of the two can be confirmed. */
  async #replace({ name, spends }: NamedPayout, feeRate: number): Promise<Bytes | undefined> {
    const { records, logger } = this.#context;
    const claims = this.#settledClaims();
    const situation = `${name} ${situationOf(records, claims, feeRate)}`;
    if (claims.length === 0 || situation === this.#fruitless) return undefined;
    const without = new Draft(records);
    dropPayout(without, name, spends);
    const order = await this.#coinOrder(without);
    const { payout, merge, obstacles } = plan({ ...order, ...this.#terms(feeRate), claims });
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
    const { records, bitcoin } = this.#context;
    const claims = this.#settledClaims();
    if (claims.length === 0) return this.#signing.clear().then(() => report(this.#context, "payout", undefined));
    if (!this.#signing.isDue()) return;
    const feeRate = await this.#feeRate();
    const situation = situationOf(records, claims, feeRate);
    if (situation === this.#fruitless) return;
    const order = await this.#coinOrder(records);
    const spent = await this.#firstSpent(order);
    if (await this.#awaitsUnknownPayout(order, spent)) return;
    const { payout, merge, obstacles } = plan({ ...order, ...this.#terms(feeRate), claims });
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
    const transaction = await this.#record(draft, recordNames.payout(last + 1n), planned, feeRate);
    // Returns need no signature.
    await (transaction ? bitcoin.send(transaction) : commit(this.#context, draft));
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
    const isOwn = [wallet.script, ...laterScripts(records)].some((script) => areEqual(withdrawal.script, script));
    // A payment to a vault that was signed before the coins moved there has lost its head to the move.
    const isCircular = isOwn && (this.#vault?.quorum || !dueIn(records, withdrawal.number)?.wasSigned);
    // After restoring a backup from before the first move, a new withdrawal can get a number that signers never pay.
    const isPassed = this.#vault?.quorum && withdrawal.number < firstForSigners(records);
    return {
      ...withdrawal,
      ...((isCircular || isPassed) && { script: EMPTY }),
      mergeFees: mergeFeesOf(records, withdrawal),
    };
  }

  async #coinOrder(records: Records): Promise<LineOrder> {
    const { wallet, maxInputs, pause } = this.#context;
    const { quorum, script: own } = this.#vault as Vault;
    if (quorum)
      return lineOrder({ coins: await unspentCoins(records, pause), own, head: headIn(records) }, wallet.script);
    const order = await anchorsFirst(records, pause);
    const required = Math.min(maxInputs, order.required + MAX_FORMER_LARGEST);
    return { ...(followsEarlierVersion(records) ? withFormerLargest(order, required) : order), left: [] };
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

  /**
   * Returns the coins of a withdrawal that can't be paid, unless a transaction for it may still be confirmed. Signers can't
   * know that none may, so they accept a return only for the address.
   */
  #noteObstacle(draft: Draft, claim: Claim, obstacle: Obstacle | undefined, areCoinsFree: boolean): void {
    const { number, from, satoshis, to, mergeFees } = claim;
    const due = dueIn(draft, number);
    const mustWait = this.#context.vaults || !areCoinsFree || due?.wasSigned || mergeFees > 0n;
    if (obstacle === undefined || (obstacle !== "address" && mustWait)) {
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

  /** Gets a transaction signed, and records it with the draft. Resolves with undefined if signers refuse. */
  async #record(draft: Draft, name: string, planned: Planned, feeRate: number): Promise<Bytes | undefined> {
    const kind = planned.outputs.length > 1 ? "payout" : "merge";
    const numbers = planned.claims.map(({ number }) => Number(number));
    const transaction = await this.#signing.sign(planned, { kind, numbers, feeRate });
    return transaction && this.#keep(draft, name, { ...planned, transaction, feeRate });
  }

  /** Only a transaction that is recorded may be sent. */
  async #keep(
    draft: Draft,
    name: string,
    signed: Planned & Pick<NamedPayout, "transaction" | "feeRate">,
  ): Promise<Bytes> {
    const { claims, coins, outputs, transaction, feeRate } = signed;
    const height = claims[0]?.height ?? this.#context.rollup.head();
    const numbers = outputs.length > 1 ? claims.map(({ number }) => number) : [];
    const spends = coins.map(({ outpoint }) => outpoint);
    draft.set(name, encodePayout({ numbers, height, transaction, spends, feeRate }));
    markPending(draft, name);
    for (const claim of claims) putDue(draft, claim.number, { wasSigned: true });
    for (const last of claims.slice(-1)) takeUp(draft, last);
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
