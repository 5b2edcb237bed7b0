/**
 * Pays withdrawals on Bitcoin, one transaction ("payout") at a time, and bumps the fee of a late one. Each is recorded
 * before it is broadcast, so the next leader sends the same bytes. A withdrawal counts as paid only once a confirmed
 * block has it (`payments.ts`). Coins are UTXOs. All candidates for the next payout spend one coin, the "anchor"
 * (`coins.ts`), so at most one confirms. A move transfers the coins to a new bridge address ("vault").
 */

import type { Bytes } from "@coracle/evm";
import { parseOutpoint, readTransaction } from "../bitcoin/block.ts";
import { GWEI_PER_SATOSHI, origins } from "../records/mints.ts";
import { recordNames } from "../records/names.ts";
import type { Records } from "../records/records.ts";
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
import { type BridgeContext, commit } from "./context.ts";
import { Draft, totalsIn } from "./draft.ts";
import { payableWithdrawals, pendingWithdrawalOf } from "./payable.ts";
import {
  dropPayout,
  encodePayout,
  lastPayout,
  markPending,
  type NamedPayout,
  payoutIn,
  pendingPayouts,
  pendingSince,
  scannedHeight,
} from "./payout.ts";
import { payoutTagIn, vaultMoveIn } from "./payout-tag.ts";
import {
  KEY_INPUT_SIZE,
  type PendingWithdrawal,
  type PlannedTransaction,
  planConsolidation,
  planPayout,
} from "./plan.ts";
import { problemChange, problemIn, report } from "./problems.ts";
import type { RecentBlocks } from "./recent-blocks.ts";
import { TransactionSigner } from "./transaction-signer.ts";
import { VaultMover } from "./vault-mover.ts";
import { activeScript, lastChangeIn, type Vault, type VaultCoinOrder, vaultCoinOrder, vaultWith } from "./vaults.ts";
import { advanceLegacyCursor, dueIn, endWithdrawal, type Obstacle, putDue, withdrawalIn } from "./withdrawal-queue.ts";

/** The fee is estimated for confirmation within this many blocks, since payouts are not urgent. */
const WITHIN_BLOCKS = 6;
/** Maximum number of concurrent `gettxout` calls. */
const COINS_AT_ONCE = 16;
/** Nodes accept a replacement only if it pays noticeably more. */
const FEE_BUMP_FACTOR = 1.5;
const MIN_FEE_RATE_INCREMENT = 1;
/** The number of blocks that a payout must miss before its fee is bumped or it is abandoned. */
const MISSED_BLOCKS = 3;
/** For how many blocks a refund for lack of coins is reported as a problem, unless another withdrawal is paid. */
const RETURN_SHOWN_BLOCKS = 144;
/** See `withFormerLargest`. Each such coin adds an input's fee to the first payout after an upgrade. */
const MAX_FORMER_LARGEST = 4;

export class Payer {
  readonly #context: BridgeContext;
  readonly #recentBlocks: Pick<RecentBlocks, "isSpent">;
  /** The inputs of the last plan that produced no transaction. Planning reads all coins, so it is not repeated. */
  #lastFailedPlanKey: string | undefined;
  /** Whether this leader has verified once that none of the coins that it would use is spent. */
  #hasCheckedCoins = false;
  readonly #signer: TransactionSigner;
  readonly #mover: VaultMover | undefined;

  constructor(context: BridgeContext, recentBlocks: Pick<RecentBlocks, "isSpent">) {
    this.#context = context;
    this.#recentBlocks = recentBlocks;
    this.#signer = new TransactionSigner(context, "signers");
    this.#mover = context.vaults && new VaultMover(context, context.vaults.list);
  }

  /** Call this only when all blocks of Bitcoin have been read. */
  async pay(): Promise<void> {
    const { records } = this.#context;
    const refundProblem = problemIn(records, "returned");
    if (refundProblem && scannedHeight(records) >= refundProblem.height + RETURN_SHOWN_BLOCKS)
      await report(this.#context, "returned", undefined);
    const isVaultKnown = this.#vault !== undefined;
    const unknownVault =
      "the coins have moved to a vault that the sequencers don't know. Set CUSTODY as the signers have it";
    await report(this.#context, "vault", isVaultKnown ? undefined : unknownVault);
    if (!isVaultKnown) return;
    const [oldest] = pendingPayouts(records);
    if (oldest) await this.#rebroadcast(oldest);
    else if (!(await this.#moveToNewVault())) await this.#payDue();
    await this.#mover?.forward(() => this.#feeRate());
  }

  /** The vault that takes deposits. Undefined if the records lack its signers, as after restoring an old backup. */
  get #vault(): Vault | undefined {
    const { records, wallet, vaults } = this.#context;
    return vaultWith(vaults?.list ?? [{ ...wallet, inputSize: KEY_INPUT_SIZE }], activeScript(records, wallet.script));
  }

  #planOptions(feeRate: number) {
    const { script: vaultScript, inputSize } = this.#vault as Vault;
    return { vaultScript, inputSize, feeRate, maxInputs: this.#context.maxInputs };
  }

  /** Resolves with true if payouts must wait for a move of the coins. */
  async #moveToNewVault(): Promise<boolean> {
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

  async #recordMove(name: string, order: VaultCoinOrder, feeRate: number): Promise<Bytes | undefined> {
    const move = await this.#mover?.next(order, feeRate);
    if (!move) return undefined;
    this.#context.logger.info("moving coins to the last vault", { coins: move.coins.length, feeRate });
    const draft = new Draft(this.#context.records);
    markAnchors(draft, order);
    return this.#recordSigned(draft, name, { ...move, feeRate });
  }

  /** Rebroadcasts a pending payout until it has enough confirmations, and bumps its fee if it is late. */
  async #rebroadcast(payout: NamedPayout): Promise<void> {
    const { records, bitcoin, logger } = this.#context;
    const { name, spends } = payout;
    const coins = spends.map((outpoint) => coinAt(records, outpoint)).filter(isUnspent);
    const hasCoins = coins.length === spends.length;
    const isLate = this.#hasMissedBlocks(name);
    const isMined = spends.some((outpoint) => this.#recentBlocks.isSpent(outpoint));
    const replacement = isLate && hasCoins && !isMined ? await this.#replaceByFee(payout, coins) : undefined;
    const refusal = await bitcoin.send(replacement ?? payout.transaction);
    // If the records have the coins, a version of the payout has spent them in a block that still lacks confirmations.
    const isExpected = refusal === undefined || (refusal.includes("missing") && hasCoins);
    await report(this.#context, "payout", isExpected ? undefined : `Bitcoin refuses ${name}: ${refusal}`);
    // Bitcoin has undone one of its coins, or an earlier version has made it larger than nodes relay.
    const canNeverConfirm = refusal !== undefined && ((isLate && !hasCoins) || refusal.includes("tx-size"));
    if (!canNeverConfirm) return;
    logger.error("a payout can't be confirmed: planning it again", { payout: name, reason: refusal });
    const draft = new Draft(records);
    dropPayout(draft, name, spends);
    await commit(this.#context, draft);
  }

  /**
   * Whether `MISSED_BLOCKS` blocks since the payout was recorded are confirmed. Counts blocks, not time: while none is
   * mined, no fee is high enough. The height can fall if a test chain is reset.
   */
  #hasMissedBlocks(name: string): boolean {
    const { records, confirmations } = this.#context;
    return Math.abs(scannedHeight(records) - (pendingSince(records, name) ?? 0)) >= confirmations - 1 + MISSED_BLOCKS;
  }

  /**
   * Replaces a late payout by one with a higher fee, and returns that. Tries in order: the same withdrawals at the
   * estimated fee rate, other withdrawals at that rate, and the same ones at the smallest bump.
   */
  async #replaceByFee(payout: NamedPayout, coins: readonly Coin[]): Promise<Bytes | undefined> {
    const { feeRate } = payout;
    const minBumpRate = Math.min(
      Math.max(feeRate * FEE_BUMP_FACTOR, feeRate + MIN_FEE_RATE_INCREMENT),
      this.#context.maxFeeRate,
    );
    if (minBumpRate < feeRate + MIN_FEE_RATE_INCREMENT || !this.#signer.isDue()) return undefined;
    const targetRate = await this.#feeRate(minBumpRate);
    if (vaultMoveIn(readTransaction(payout.transaction))) {
      const order = await this.#coinOrder(this.#context.records);
      const moved = this.#mover?.isDue() ? await this.#recordMove(payout.name, order, targetRate) : undefined;
      return moved ?? this.#replaceWithOthers(payout, targetRate);
    }
    return (
      (await this.#bumpFee(payout, coins, targetRate)) ??
      (await this.#replaceWithOthers(payout, targetRate)) ??
      this.#bumpFee(payout, coins, minBumpRate)
    );
  }

  /** Re-signs with the same coins, so only one version can confirm. Undefined if no withdrawal can afford it. */
  async #bumpFee(payout: NamedPayout, coins: readonly Coin[], feeRate: number): Promise<Bytes | undefined> {
    const { records, logger } = this.#context;
    const request = { ...this.#planOptions(feeRate), coins, required: coins.length, maxInputs: coins.length };
    // A consolidation pays nobody. Its tag names the withdrawal that bears its fee.
    const consolidatesFor =
      payout.numbers.length === 0 ? payoutTagIn(readTransaction(payout.transaction))?.first : undefined;
    const withdrawals = (consolidatesFor === undefined ? payout.numbers : [consolidatesFor])
      .toSorted((a, b) => Number(a - b))
      .flatMap((number) => (dueIn(records, number) && withdrawalIn(records, number)) ?? [])
      .map((withdrawal) => pendingWithdrawalOf(this.#context, this.#vault, withdrawal));
    // Multisig signers select the coins themselves. Their selection always includes the previous payout's change.
    const replanned =
      this.#vault?.quorum &&
      planPayout({ ...this.#planOptions(feeRate), ...(await this.#coinOrder(records)), withdrawals });
    const planWithSameCoins = () =>
      consolidatesFor === undefined
        ? planPayout({ ...request, withdrawals }).payout
        : withdrawals[0] && planConsolidation(request, withdrawals[0]);
    const planned = replanned ? (replanned.payout ?? replanned.consolidation) : planWithSameCoins();
    if (!planned) return undefined;
    logger.info("a payout is not in a block yet: sending it again with a higher fee", { payout: payout.name, feeRate });
    return this.#signAndRecord(new Draft(records), payout.name, planned, feeRate);
  }

  /** A payout for other withdrawals. It spends the same anchor, so only one of the two can be confirmed. */
  async #replaceWithOthers({ name, spends }: NamedPayout, feeRate: number): Promise<Bytes | undefined> {
    const { records, logger } = this.#context;
    const withdrawals = payableWithdrawals(this.#context, this.#vault);
    const planKey = `${name} ${planKeyOf(records, withdrawals, feeRate)}`;
    if (withdrawals.length === 0 || planKey === this.#lastFailedPlanKey) return undefined;
    const withoutPayout = new Draft(records);
    dropPayout(withoutPayout, name, spends);
    const order = await this.#coinOrder(withoutPayout);
    const { payout, consolidation, obstacles } = planPayout({ ...order, ...this.#planOptions(feeRate), withdrawals });
    const planned = payout ?? consolidation;
    const draft = planned ? withoutPayout : new Draft(records);
    const areCoinsFree = false; // The payout being replaced may still confirm, so refund nothing that it could pay.
    for (const withdrawal of withdrawals)
      this.#refundOrDefer(draft, withdrawal, obstacles.get(withdrawal), areCoinsFree);
    this.#lastFailedPlanKey = planned ? undefined : planKey;
    if (!planned) return commit(this.#context, draft).then(() => undefined);
    logger.info("a payout's withdrawals can't afford its fee: others go first", { payout: name, feeRate });
    markAnchors(draft, order);
    return this.#signAndRecord(draft, name, planned, feeRate);
  }

  /** The node's estimate or `atLeast`, whichever is higher, capped at `maxFeeRate`. */
  async #feeRate(atLeast = 0): Promise<number> {
    const { bitcoin, maxFeeRate } = this.#context;
    return Math.min(Math.max(await bitcoin.feeRate(WITHIN_BLOCKS), atLeast), maxFeeRate);
  }

  async #payDue(): Promise<void> {
    const { records, bitcoin } = this.#context;
    const withdrawals = payableWithdrawals(this.#context, this.#vault);
    if (withdrawals.length === 0) return this.#signer.clear().then(() => report(this.#context, "payout", undefined));
    if (!this.#signer.isDue()) return;
    const feeRate = await this.#feeRate();
    const planKey = planKeyOf(records, withdrawals, feeRate);
    if (planKey === this.#lastFailedPlanKey) return;
    const order = await this.#coinOrder(records);
    const spent = await this.#firstSpent(order);
    if (await this.#awaitsUnknownPayout(order, spent)) return;
    const { payout, consolidation, obstacles } = planPayout({ ...order, ...this.#planOptions(feeRate), withdrawals });
    const last = lastPayout(records);
    // Consolidations and payouts take turns, so that neither kind of withdrawal holds up the other.
    const wasConsolidation = payoutIn(records, recordNames.payout(last))?.numbers.length === 0;
    const planned = wasConsolidation ? (payout ?? consolidation) : (consolidation ?? payout);
    const draft = new Draft(records);
    if (planned) draft.delete(recordNames.bridgeProblem("returned"));
    for (const withdrawal of withdrawals)
      this.#refundOrDefer(draft, withdrawal, obstacles.get(withdrawal), spent === undefined);
    this.#lastFailedPlanKey = planned ? undefined : planKey;
    if (!planned) return commit(this.#context, draft);
    markAnchors(draft, order);
    const transaction = await this.#signAndRecord(draft, recordNames.payout(last + 1n), planned, feeRate);
    // Without a signature, still write the draft: it may contain refunds.
    await (transaction ? bitcoin.send(transaction) : commit(this.#context, draft));
  }

  async #coinOrder(records: Records): Promise<VaultCoinOrder> {
    const { wallet, maxInputs, yieldNow } = this.#context;
    const { quorum, script: vaultScript } = this.#vault as Vault;
    if (quorum)
      return vaultCoinOrder(
        { coins: await unspentCoins(records, yieldNow), vaultScript, head: lastChangeIn(records) },
        wallet.script,
      );
    const order = await anchorsFirst(records, yieldNow);
    const required = Math.min(maxInputs, order.required + MAX_FORMER_LARGEST);
    return { ...(followsEarlierVersion(records) ? withFormerLargest(order, required) : order), unmoved: [] };
  }

  /**
   * The first coin that an unknown transaction spends. After a restore, a payout that the records lack may still be
   * unconfirmed. It spends the anchor, unless an earlier version made it. The records can't show whether such a version
   * led after the backup, so each new leader first checks up to `maxInputs` coins.
   */
  async #firstSpent({ coins, required }: CoinOrder): Promise<Coin | undefined> {
    const { records, bitcoin, maxInputs } = this.#context;
    const isAnchorEnough = this.#hasCheckedCoins && coins[0]?.isAnchor && !followsEarlierVersion(records);
    const toCheck = coins.slice(0, isAnchorEnough ? required : maxInputs);
    for (let first = 0; first < toCheck.length; first += COINS_AT_ONCE) {
      const chunk = toCheck.slice(first, first + COINS_AT_ONCE);
      const spent = await Promise.all(chunk.map(({ outpoint }) => bitcoin.isSpent(parseOutpoint(outpoint))));
      if (spent.includes(true)) return chunk[spent.indexOf(true)];
    }
    this.#hasCheckedCoins = true;
    return undefined;
  }

  /**
   * Whether to wait for a payout that the records lack. Nobody bumps its fee, so if it is not mined and the next payout
   * is sure to conflict with it, the next one goes ahead instead.
   */
  async #awaitsUnknownPayout({ coins, required }: CoinOrder, spent: Coin | undefined): Promise<boolean> {
    const isMined = spent !== undefined && this.#recentBlocks.isSpent(spent.outpoint);
    const isSureToConflict =
      !spent || (coins.indexOf(spent) < required && !followsEarlierVersion(this.#context.records));
    const problem = `they wait for a transaction that the records lack, as after a restore. It spends ${spent?.outpoint}, and is in no block yet`;
    await report(this.#context, "payout", isMined || isSureToConflict ? undefined : problem);
    return isMined || !isSureToConflict;
  }

  /**
   * Refunds a withdrawal that can't be paid, unless a transaction for it may still confirm; then it only records why.
   * Multisig signers can't rule that out, so they accept a refund only for an invalid address.
   */
  #refundOrDefer(
    draft: Draft,
    withdrawal: PendingWithdrawal,
    obstacle: Obstacle | undefined,
    areCoinsFree: boolean,
  ): void {
    const { number, from, satoshis, to, consolidationFees } = withdrawal;
    const due = dueIn(draft, number);
    const mustWait = this.#context.vaults || !areCoinsFree || due?.wasSigned || consolidationFees > 0n;
    if (obstacle === undefined || (obstacle !== "address" && mustWait)) {
      if (due?.obstacle !== obstacle) putDue(draft, number, { ...due, obstacle });
      return;
    }
    this.#context.logger.warn("a withdrawal can't be paid: returning its coins", { number: Number(number), to });
    const gwei = satoshis * GWEI_PER_SATOSHI;
    const mint = draft.addMint({ origin: origins.returned, to: from, gwei, source: String(number) });
    endWithdrawal(draft, number, { state: "returned", credit: String(mint) });
    advanceLegacyCursor(draft, withdrawal);
    const problem = `number ${number} was returned, because the bridge has fewer coins on Bitcoin than its ${satoshis} satoshis`;
    if (obstacle === "coins") draft.set(...problemChange(draft, "returned", problem));
  }

  /** Gets a transaction signed, and records it with the draft. Resolves with undefined if signers refuse. */
  async #signAndRecord(
    draft: Draft,
    name: string,
    planned: PlannedTransaction,
    feeRate: number,
  ): Promise<Bytes | undefined> {
    // A consolidation ("merge") has only its change output.
    const kind = planned.outputs.length > 1 ? "payout" : "merge";
    const numbers = planned.withdrawals.map(({ number }) => Number(number));
    const transaction = await this.#signer.sign(planned, { kind, numbers, feeRate });
    return transaction && this.#recordSigned(draft, name, { ...planned, transaction, feeRate });
  }

  /** Only a transaction that is recorded may be sent. */
  async #recordSigned(
    draft: Draft,
    name: string,
    signed: PlannedTransaction & Pick<NamedPayout, "transaction" | "feeRate">,
  ): Promise<Bytes> {
    const { withdrawals, coins, outputs, transaction, feeRate } = signed;
    const height = withdrawals[0]?.height ?? this.#context.rollup.head();
    const numbers = outputs.length > 1 ? withdrawals.map(({ number }) => number) : [];
    const spends = coins.map(({ outpoint }) => outpoint);
    draft.set(name, encodePayout({ numbers, height, transaction, spends, feeRate }));
    markPending(draft, name);
    for (const withdrawal of withdrawals) putDue(draft, withdrawal.number, { wasSigned: true });
    for (const last of withdrawals.slice(-1)) advanceLegacyCursor(draft, last);
    await commit(this.#context, draft);
    return transaction;
  }
}

const planKeyOf = (records: Records, withdrawals: readonly PendingWithdrawal[], feeRate: number): string =>
  [scannedHeight(records), totalsIn(records).held, feeRate, ...withdrawals.map(({ number }) => number)].join();

/** Whether an earlier version made the last payout. A restore may then have lost another of that version's payouts. */
function followsEarlierVersion(records: Records): boolean {
  const last = payoutIn(records, recordNames.payout(lastPayout(records)));
  return last ? !payoutTagIn(readTransaction(last.transaction)) : records.get(recordNames.bridgeUpgraded) !== undefined;
}

/** Marks the required coins as anchors, so that any replacement of the payout spends them too. */
function markAnchors(draft: Draft, { coins, required }: CoinOrder): void {
  for (const coin of coins.slice(0, required)) putCoin(draft, { ...coin, isAnchor: true });
}
