/**
 * Pays withdrawals on Bitcoin, one transaction ("payout") at a time: the driver of `plan.ts` and `payout-step.ts`. Each
 * is recorded before it is broadcast, so the next leader sends the same bytes. A withdrawal counts as paid only once a
 * confirmed block has it (`payments.ts`). Coins are UTXOs. All candidates for the next payout spend one coin, the
 * "anchor" (`coins.ts`), so at most one confirms. A move transfers the coins to a new bridge address ("vault").
 */
import { areEqual, EMPTY } from "@coracle/evm";
import { parseOutpoint, readTransaction } from "../../bitcoin/block.ts";
import { refusalKind } from "../../bitcoin/errors.ts";
import { shortageText } from "../../fees/funding.ts";
import { targetRate } from "../../fees/rate.ts";
import {
  CONFIRMATION_TARGET,
  decodeWait,
  encodeWait,
  isBumpDue,
  isOverdue,
  overdueText,
  type Wait,
  waitFor,
} from "../../fees/wait.ts";
import { recordNames } from "../../records/names.ts";
import { lentCoinsChange } from "../../settlement/reserve.ts";
import type { RecentBlocks } from "../blocks/recent-blocks.ts";
import { type BridgeContext, commit } from "../context.ts";
import { coinAt, isUnspent } from "../ledger/coins.ts";
import { Draft, totalsIn } from "../ledger/draft.ts";
import {
  dropPayout,
  lastPayout,
  type NamedPayout,
  payoutIn,
  pendingPayouts,
  pendingSince,
  scannedHeight,
} from "../ledger/payout.ts";
import { KEY_INPUT_SIZE, type PendingWithdrawal, type PlannedTransaction, planPayout } from "../ledger/plan.ts";
import { activeScript, type Vault, vaultWith } from "../ledger/vaults.ts";
import type { Obstacle } from "../ledger/withdrawal-queue.ts";
import { problemIn, report } from "../problems.ts";
import { TransactionSigner } from "../transaction-signer.ts";
import { changeOf, planChild } from "../transactions/child.ts";
import { type ChildProposal, encodeChild } from "../transactions/child-proposal.ts";
import { VAULT_MOVE } from "../withdrawals/payout-tag.ts";
import { payableWithdrawals } from "./payable.ts";
import { PayoutCoins } from "./payout-coins.ts";
import { markAnchors, putPayout, refundOrDefer, setLimitExpiries, setObstacle } from "./payout-records.ts";
import { type BumpStep, decideBump, judgeBroadcast, nextInTurn } from "./payout-step.ts";
import { planOptionsOf, type Replacements, replacementsOf, type Way } from "./replacements.ts";
import { VaultMover } from "./vault-mover.ts";

/** For how many blocks a refund for lack of coins is reported as a problem, unless another withdrawal is paid. */
const RETURN_SHOWN_BLOCKS = 144;
const UNKNOWN_VAULT =
  "the coins have moved to a vault that the sequencers don't know. Set CUSTODY as the signers have it";

export class Payer {
  readonly #context: BridgeContext;
  readonly #recentBlocks: Pick<RecentBlocks, "isSpent">;
  readonly #coins: PayoutCoins;
  readonly #signer: TransactionSigner;
  readonly #mover: VaultMover | undefined;
  /** The inputs of the last plan that produced no transaction. Planning reads all coins, so it is not repeated. */
  #lastFailedPlanKey: string | undefined;
  /** The heights of both chains when all due withdrawals were last read for their fee limits. */
  #lastExpiriesKey: string | undefined;

  constructor(context: BridgeContext, recentBlocks: Pick<RecentBlocks, "isSpent">) {
    this.#context = context;
    this.#recentBlocks = recentBlocks;
    this.#coins = new PayoutCoins(context, recentBlocks);
    this.#signer = new TransactionSigner(context, "signers");
    this.#mover = context.vaults && new VaultMover(context, context.vaults.list);
  }

  /** Call this only when all blocks of Bitcoin have been read. */
  async pay(): Promise<void> {
    const { records, wallet, vaults } = this.#context;
    const refundProblem = problemIn(records, "returned");
    if (refundProblem && scannedHeight(records) >= refundProblem.height + RETURN_SHOWN_BLOCKS)
      await report(this.#context, "returned", undefined);
    // The records may lack the vault's signers, as after restoring an old backup.
    const known = vaults?.list ?? [{ ...wallet, inputSize: KEY_INPUT_SIZE }];
    const vault = vaultWith(known, activeScript(records, wallet.script));
    await report(this.#context, "vault", vault ? undefined : UNKNOWN_VAULT);
    if (!vault) return;
    await this.#setLimitExpiries();
    const [oldest] = pendingPayouts(records);
    if (oldest) return this.#follow(oldest, vault);
    await this.#endWait();
    if (!(await this.#moveToNewVault(vault))) await this.#payDue(vault);
  }

  async #setLimitExpiries(): Promise<void> {
    const { records, confirmations } = this.#context;
    const [settled, scanned] = [this.#context.settled() ?? -1n, scannedHeight(records)];
    const key = `${settled} ${scanned}`;
    if (key === this.#lastExpiriesKey) return;
    const draft = new Draft(records);
    // The margin is for a committer that has read further than the bridge, and for signers that lag.
    setLimitExpiries(draft, settled, scanned + confirmations);
    await commit(this.#context, draft);
    this.#lastExpiriesKey = key;
  }

  async #feeRate(): Promise<number> {
    const { bitcoin, maxFeeRate } = this.#context;
    return targetRate(await bitcoin.feeMarket(CONFIRMATION_TARGET), maxFeeRate);
  }

  /** Resolves with true if payouts must wait for a move of the coins. */
  async #moveToNewVault(vault: Vault): Promise<boolean> {
    const { records } = this.#context;
    if (!this.#mover?.isDue()) return false;
    const order = await this.#coins.order(records, vault);
    if (await this.#coins.awaitsUnknownPayout(order, await this.#coins.firstSpent(order))) return true;
    const feeRate = await this.#feeRate();
    const move = await this.#mover.next(order, feeRate);
    if (!move) return false;
    const draft = new Draft(records);
    markAnchors(draft, order);
    return this.#send(draft, recordNames.payout(lastPayout(records) + 1n), move, feeRate);
  }

  async #payDue(vault: Vault): Promise<void> {
    const { records, vaults } = this.#context;
    const withdrawals = payableWithdrawals(this.#context, vault);
    if (withdrawals.length === 0) return this.#signer.clear().then(() => report(this.#context, "payout", undefined));
    if (!this.#signer.isDue()) return;
    const feeRate = await this.#feeRate();
    const planKey = [scannedHeight(records), totalsIn(records).held, feeRate, ...numbersOf(withdrawals)].join();
    if (planKey === this.#lastFailedPlanKey) return;
    const order = await this.#coins.order(records, vault);
    const spent = await this.#coins.firstSpent(order);
    if (await this.#coins.awaitsUnknownPayout(order, spent)) return;
    const plan = planPayout({ ...order, ...planOptionsOf(this.#context, vault), feeRate, withdrawals });
    const last = lastPayout(records);
    const planned = nextInTurn(plan, payoutIn(records, recordNames.payout(last))?.numbers.length === 0);
    this.#lastFailedPlanKey = planned ? undefined : planKey;
    const draft = new Draft(records);
    if (planned) draft.delete(recordNames.bridgeProblem("returned"));
    if (planned) markAnchors(draft, order);
    // Multisig signers can't rule out that a payout was signed, so they accept a refund only for an invalid address.
    for (const each of withdrawals) this.#refundOrDefer(draft, each, plan.obstacles.get(each), !vaults && !spent);
    const isSent = planned && (await this.#send(draft, recordNames.payout(last + 1n), planned, feeRate));
    // Without a payout, still write the draft: it may contain refunds.
    if (!isSent) await commit(this.#context, draft);
  }

  #refundOrDefer(draft: Draft, withdrawal: PendingWithdrawal, obstacle: Obstacle | undefined, isAllKnown: boolean) {
    const { number, to } = withdrawal;
    if (refundOrDefer(draft, withdrawal, obstacle, isAllKnown))
      this.#context.logger.warn("a withdrawal can't be paid: returning its coins", { number: Number(number), to });
  }

  /** Gets a transaction signed, records it with the draft, and only then sends it. False if signers refuse. */
  async #send(draft: Draft, name: string, planned: PlannedTransaction, feeRate: number): Promise<boolean> {
    const { bitcoin, rollup, logger } = this.#context;
    // A consolidation ("merge") has only its change output.
    const kind = planned.tag.first === VAULT_MOVE ? "move" : planned.outputs.length > 1 ? "payout" : "merge";
    const signer = kind === "move" ? this.#mover?.signer : this.#signer;
    const transaction = await signer?.sign(planned, { kind, numbers: numbersOf(planned.withdrawals), feeRate });
    if (!transaction) return false;
    putPayout(draft, name, { ...planned, transaction, feeRate }, rollup.head());
    draft.set(recordNames.payoutWait, encodeWait({ ...this.#waitOf(name), reviewedAt: scannedHeight(draft) }));
    await commit(this.#context, draft);
    logger.info(`sending a ${kind}`, { payout: name, coins: planned.coins.length, feeRate });
    await bitcoin.send(transaction);
    return true;
  }

  /** Rebroadcasts a pending payout until it has enough confirmations, and reviews its fee if it is late. */
  async #follow(payout: NamedPayout, vault: Vault): Promise<void> {
    const { records, record, bitcoin, confirmations } = this.#context;
    const { name, spends } = payout;
    const height = scannedHeight(records);
    const hasCoins = spends.every((outpoint) => isUnspent(coinAt(records, outpoint)));
    // The height can fall if a test chain is reset.
    const isLate = Math.abs(height - (pendingSince(records, name) ?? 0)) >= confirmations - 1 + CONFIRMATION_TARGET;
    const reason = await bitcoin.send(payout.transaction);
    const verdict = judgeBroadcast({
      refusal: reason === undefined ? undefined : refusalKind(reason),
      hasCoins,
      isLate,
    });
    await report(this.#context, "payout", verdict === "refused" ? `Bitcoin refuses ${name}: ${reason}` : undefined);
    if (verdict === "dead") return this.#abandon(payout, reason);
    if (!hasCoins || spends.some((outpoint) => this.#recentBlocks.isSpent(outpoint))) return this.#endWait(payout);
    const wait = this.#waitOf(name);
    const isDue = isBumpDue(wait, height) || (verdict === "underbid" && wait.reviewedAt !== height);
    const next = encodeWait(isDue && this.#signer.isDue() ? await this.#review(payout, vault, wait) : wait);
    if (!areEqual(next, records.get(recordNames.payoutWait) ?? EMPTY)) await record([[recordNames.payoutWait, next]]);
  }

  #abandon({ name, spends }: NamedPayout, reason: string | undefined): Promise<void> {
    this.#context.logger.error("a payout can't be confirmed: planning it again", { payout: name, reason });
    const draft = new Draft(this.#context.records);
    dropPayout(draft, name, spends);
    return commit(this.#context, draft);
  }

  #waitOf(name: string): Wait {
    const { records } = this.#context;
    return waitFor(decodeWait(records.get(recordNames.payoutWait)), name, scannedHeight(records));
  }

  #endWait(payout?: NamedPayout): Promise<void> {
    const draft = new Draft(this.#context.records);
    for (const number of payout?.numbers ?? []) setObstacle(draft, number, undefined);
    for (const name of [recordNames.payoutWait, recordNames.lentCoins, recordNames.bridgeProblem("fee")])
      draft.delete(name);
    return commit(this.#context, draft);
  }

  /** Decides about a late payout's fee, and performs that. Resolves with its wait from then on. */
  async #review(payout: NamedPayout, vault: Vault, wait: Wait): Promise<Wait> {
    const { records, bitcoin, maxFeeRate, feeWallet } = this.#context;
    const [head = ""] = payout.spends;
    const market = await bitcoin.feeMarket(CONFIRMATION_TARGET);
    const parent = await bitcoin.mempoolSpender(parseOutpoint(head));
    const child = parent && (await bitcoin.mempoolSpender(changeOf(readTransaction(parent.raw))));
    const options = await replacementsOf(this.#context, { payout, vault, coins: this.#coins, mover: this.#mover });
    const recorded = { rate: payout.feeRate, missedBlocks: 1 };
    const funds = () => feeWallet?.();
    const step = decideBump({
      market,
      maxFeeRate,
      vault,
      head,
      recorded,
      parent,
      child,
      funds,
      replacers: options.ways,
    });
    const { isDone, problem } = await this.#perform(payout, step, options);
    const height = scannedHeight(records);
    // A wait for its own limit is no fault, and anybody can cause one.
    const since = step.kind === "defer" ? height - CONFIRMATION_TARGET : wait.since;
    const next = { ...wait, since, ...(isDone && { reviewedAt: height }) };
    const overdue = isOverdue(next, height) ? overdueText(payout.name, step.feeRate, maxFeeRate) : undefined;
    await report(this.#context, "fee", problem ?? overdue);
    return next;
  }

  async #perform({ name }: NamedPayout, step: BumpStep<Way>, options: Replacements): Promise<Outcome> {
    const { records, feeWallet } = this.#context;
    switch (step.kind) {
      case "keep":
        return { isDone: true };
      case "replace":
        return { isDone: await this.#send(step.way.draft, name, step.planned, step.feeRate) };
      case "child":
        return this.#sendChild(name, step);
      case "lack":
        return {
          isDone: true,
          problem: `${name} needs a child (CPFP), and ${shortageText(step, feeWallet?.().address ?? "")}`,
        };
      case "defer": {
        const draft = new Draft(records);
        for (const { number } of options.own) setObstacle(draft, number, "fee");
        // The pending payout may still confirm, so refund nothing that it could pay.
        for (const [each, obstacle] of options.obstaclesAt(step.bid)) this.#refundOrDefer(draft, each, obstacle, false);
        await commit(this.#context, draft);
        return { isDone: true, problem: options.moveProblemAt(step.bid) };
      }
    }
  }

  /** A child is not recorded: it changes no account, and the mempool shows whether another is needed. */
  async #sendChild(name: string, proposal: ChildProposal & { readonly feeRate: number }): Promise<Outcome> {
    const { bitcoin, record, feeWallet, logger } = this.#context;
    const { parent, sponsors, feeRate } = proposal;
    const child = planChild(parent, proposal);
    await record([lentCoinsChange(sponsors.map(({ outpoint }) => outpoint))]);
    const signed = await this.#signer.sign(child, {
      kind: "child",
      numbers: [],
      feeRate,
      child: encodeChild(proposal),
    });
    if (!signed || !feeWallet) return { isDone: false };
    logger.info("a payout can't be replaced: a child pays for it", { payout: name, feeRate });
    const reason = await bitcoin.send(feeWallet().sign(child, signed));
    return { isDone: true, problem: reason && `Bitcoin refuses the child (CPFP) of ${name}: ${reason}` };
  }
}

interface Outcome {
  /** False if signers have refused, so that the step is tried again before the next block. */
  readonly isDone: boolean;
  readonly problem?: string | undefined;
}

const numbersOf = (withdrawals: readonly PendingWithdrawal[]): number[] =>
  withdrawals.map(({ number }) => Number(number));
