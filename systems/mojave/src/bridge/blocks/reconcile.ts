/**
 * Corrects the bridge's records after a rescan of Bitcoin (`rescan.ts`): which deposits exist, which withdrawals are
 * paid, and the total owed. A "spend" is a confirmed transaction from the bridge's coins, a "payment" is one of its
 * outputs to a user, and a "payout" is the bridge's own record of such a transaction. A withdrawal stays paid only if
 * 1. a spend has the inputs and the recipients of its payout, whatever its fee, or else
 * 2. a payment that is for no other withdrawal has its address and amount.
 */
import { createHash } from "node:crypto";
import { areEqual, type Bytes, fromHex, toHex } from "@coracle/evm";
import { type BitcoinTransaction, outpointOf, readTransaction } from "../../bitcoin/block.ts";
import { decodeMint, GWEI_PER_SATOSHI, origins } from "../../records/mints.ts";
import { numberOf, recordNames } from "../../records/names.ts";
import type { Records } from "../../records/records.ts";
import { type BridgeContext, commit } from "../context.ts";
import type { UncreditedDeposit } from "../deposits/deposits.ts";
import { FINAL_AFTER } from "../ledger/coins.ts";
import { nextIndexed } from "../ledger/cursors.ts";
import { Draft, decodeJson, encodeJson, PRESENT, walk, type YieldNow } from "../ledger/draft.ts";
import { fits, type Payment, paymentsIn, undoSpend } from "../ledger/payments.ts";
import {
  decodePayout,
  dropPayout,
  encodePayout,
  lastPayout,
  markPending,
  type NamedPayout,
  PAYOUTS_AT_ONCE,
  payoutIn,
  scannedHeight,
} from "../ledger/payout.ts";
import {
  type IndexedWithdrawal,
  reopenWithdrawal,
  type WithdrawalOutcome,
  withdrawalIn,
} from "../ledger/withdrawal-queue.ts";
import { WITHDRAWALS_ADDRESS } from "../withdrawals/withdrawals.ts";

/** A spend, as the rescan has recorded it. */
export interface RescannedSpend {
  readonly height: number;
  /** In satoshis. */
  readonly fee: string;
  /** In base64. */
  readonly raw: string;
  /** The script of the vault for its change, in hex. Default: the one with which the bridge began. */
  readonly vault?: string | undefined;
}

interface ConfirmedSpend {
  readonly id: string;
  readonly height: number;
  /** The outputs that are not matched to a withdrawal yet. */
  readonly payments: Payment[];
  /** The name of the payout record that it is matched to. */
  payout?: string;
}

interface PaidWithdrawal extends IndexedWithdrawal {
  /** The transaction that the records name for it. */
  readonly transaction: string | undefined;
}

const MAX_CHANGES = 2_000;

/** Prefixes of records: deposits that name no account, what the rescan found, and the outcomes of withdrawals. */
const UNNAMED_DEPOSITS = recordNames.uncredited("unnamed", "");
const RESCANNED_DEPOSITS = recordNames.rescanned("deposit", "");
const RESCANNED_SPENDS = recordNames.rescanned("spending", "");
const OUTCOMES = "ended/";

/** Safe to interrupt: only the last write, which ends the rescan, changes what is due or owed. */
export const reconcile = (context: BridgeContext): Promise<void> => new Reconciliation(context).run();

class Reconciliation {
  readonly #context: BridgeContext;
  readonly #source: { readonly records: Records; readonly yieldNow: YieldNow };
  /** Changes that are valid independently of each other, and so may be written in several batches. */
  readonly #corrections: Draft;
  /** Changes that must be written together with the end of the rescan. */
  readonly #draft: Draft;
  /** By the hash of their inputs and recipients (`payoutKeyOf`). */
  readonly #confirmedSpends = new Map<string, ConfirmedSpend>();
  /** The withdrawals that are marked paid, but for which no payment has been found yet. */
  readonly #unmatchedWithdrawals = new Map<bigint, PaidWithdrawal>();

  constructor(context: BridgeContext) {
    const { records, record } = context;
    this.#context = context;
    this.#corrections = new Draft(records);
    this.#draft = new Draft(records);
    const yieldNow = () =>
      this.#corrections.size > MAX_CHANGES ? record(this.#corrections.drainChanges()) : context.yieldNow();
    this.#source = { records, yieldNow };
  }

  async run(): Promise<void> {
    const [draft, { record, logger }] = [this.#draft, this.#context];
    const [deposited, paid] = [await this.#reconcileDeposits(), await this.#sumPaidWithdrawals()];
    if (paid !== undefined) draft.totals.owed = deposited - paid;
    await this.#readConfirmedSpends();
    const unconfirmedPayouts = await this.#matchPayouts();
    await this.#matchPayments();
    await this.#recordHeights();
    for (const payout of unconfirmedPayouts) this.#undo(payout);
    for (const number of this.#unmatchedWithdrawals.keys()) {
      logger.warn("Bitcoin has no payment for a withdrawal that counted as paid", { number: Number(number) });
      reopenWithdrawal(draft, number);
    }
    draft.delete(recordNames.rescanLocator);
    if (this.#corrections.size > 0) await record(this.#corrections.drainChanges());
    await commit(this.#context, draft);
  }

  /** Resolves with the sum of all deposits, as `applyDeposit` and `undoDeposit` count it. */
  async #reconcileDeposits(): Promise<bigint> {
    const [corrections, source] = [this.#corrections, this.#source];
    const isFound = (id: string) => corrections.get(recordNames.rescanned("deposit", id)) !== undefined;
    let sum = 0n;
    await walk(source, "credit/", (_, value) => {
      const { origin, to, gwei, source: id } = decodeMint(value);
      if (origin !== origins.bitcoin) return;
      if (!areEqual(to, WITHDRAWALS_ADDRESS)) sum += gwei / GWEI_PER_SATOSHI;
      if (isFound(id)) corrections.delete(recordNames.uncredited("undone", id));
      else corrections.set(recordNames.uncredited("undone", id), PRESENT);
    });
    await walk(source, UNNAMED_DEPOSITS, (name) => isFound(txidInName(name)) || corrections.delete(name));
    await walk(source, RESCANNED_DEPOSITS, (name, value) => {
      if (corrections.get(recordNames.refund(txidInName(name)))) return;
      const { to, satoshis } = decodeJson<UncreditedDeposit>(value);
      // A deposit that names an account was counted above, by its mint.
      if (to !== "") return;
      sum += BigInt(satoshis);
      corrections.set(recordNames.uncredited("unnamed", txidInName(name)), value);
    });
    return sum;
  }

  /** Resolves with the sum of the paid withdrawals. Undefined if one has no record, because its block was pruned. */
  async #sumPaidWithdrawals(): Promise<bigint | undefined> {
    let [sum, isComplete] = [0n, true];
    await walk(this.#source, OUTCOMES, (name, value) => {
      const outcome = decodeJson<WithdrawalOutcome>(value);
      if (outcome.state !== "paid") return;
      const withdrawal = withdrawalIn(this.#draft, numberOf(name));
      if (withdrawal)
        this.#unmatchedWithdrawals.set(withdrawal.number, { ...withdrawal, transaction: outcome.transaction });
      else isComplete = false;
      sum += withdrawal?.satoshis ?? 0n;
    });
    return isComplete ? sum : undefined;
  }

  #readConfirmedSpends(): Promise<void> {
    const { records, wallet } = this.#context;
    const read = (_: string, value: Bytes) => {
      const { height, fee, raw, vault } = decodeJson<RescannedSpend>(value);
      const transaction = readTransaction(Buffer.from(raw, "base64"));
      const vaultScript = vault ? fromHex(vault) : wallet.script;
      const payments = [...paymentsIn(transaction, BigInt(fee), vaultScript, nextIndexed(records).number)];
      this.#confirmedSpends.set(payoutKeyOf(transaction), { id: transaction.id, height, payments });
    };
    return walk(this.#source, RESCANNED_SPENDS, read, PAYOUTS_AT_ONCE);
  }

  /** Applies rule 1. Resolves with the payouts that are recorded as confirmed, but match no spend. */
  async #matchPayouts(): Promise<readonly NamedPayout[]> {
    const { records } = this.#context;
    const payouts: { name: string; numbers: readonly bigint[]; payoutKey: string }[] = [];
    const read = (name: string, value: Bytes) => {
      const { numbers, transaction } = decodePayout(value);
      if (!records.get(recordNames.pending(name)))
        payouts.push({ name, numbers, payoutKey: payoutKeyOf(readTransaction(transaction)) });
    };
    await walk(this.#source, "payout/", read, PAYOUTS_AT_ONCE);
    const undone: NamedPayout[] = [];
    // Of two payouts with the same coins, the later one was made after Bitcoin had undone the other.
    for (const [index, { name, numbers, payoutKey }] of payouts.reverse().entries()) {
      if (index % PAYOUTS_AT_ONCE === 0) await this.#source.yieldNow();
      const spending = this.#confirmedSpends.get(payoutKey);
      if (!spending || spending.payout) {
        undone.push(payoutIn(records, name) as NamedPayout);
        continue;
      }
      spending.payout = name;
      for (const withdrawal of numbers.flatMap((number) => this.#unmatchedWithdrawals.get(number) ?? [])) {
        const script = toHex(withdrawal.script);
        const sameScript = spending.payments.filter((payment) => payment.script === script);
        this.#markMatched(
          withdrawal,
          spending,
          sameScript.find((payment) => fits(records, payment, withdrawal)) ?? sameScript[0],
        );
      }
    }
    return undone;
  }

  /** Applies rule 2, in two passes: first only with the txid recorded for each withdrawal, then with any spend. */
  async #matchPayments(): Promise<void> {
    const { records } = this.#context;
    const unmatchedSpends = [...this.#confirmedSpends.values()].filter(({ payments }) => payments.length > 0);
    for (const isNamed of [true, false])
      for (const withdrawal of this.#unmatchedWithdrawals.values()) {
        await this.#source.yieldNow();
        const isMatch = (payment: Payment) => fits(records, payment, withdrawal);
        const spending = unmatchedSpends.find(
          ({ id, payments }) => (!isNamed || id === withdrawal.transaction) && payments.some(isMatch),
        );
        if (!spending) continue;
        this.#markMatched(withdrawal, spending, spending.payments.find(isMatch));
        this.#addToPayout(withdrawal, spending);
      }
  }

  #markMatched({ number }: PaidWithdrawal, { id, payments }: ConfirmedSpend, payment: Payment | undefined): void {
    if (payment) payments.splice(payments.indexOf(payment), 1);
    this.#unmatchedWithdrawals.delete(number);
    this.#corrections.set(
      recordNames.ended(number),
      encodeJson({ state: "paid", transaction: id } satisfies WithdrawalOutcome),
    );
  }

  /** Links the withdrawal to a payout record, so that it is reopened if a reorganisation removes the transaction. */
  #addToPayout({ number, height }: PaidWithdrawal, spending: ConfirmedSpend): void {
    const draft = this.#draft;
    spending.payout ??= recordNames.payout(lastPayout(draft) + 1n);
    const { raw } = decodeJson<RescannedSpend>(draft.get(recordNames.rescanned("spending", spending.id)) as Bytes);
    const transaction = Buffer.from(raw, "base64");
    const spends = readTransaction(transaction).inputs.map(outpointOf);
    const payout = payoutIn(draft, spending.payout) ?? { numbers: [], height, transaction, spends, feeRate: 0 };
    draft.set(spending.payout, encodePayout({ ...payout, numbers: [...payout.numbers, number] }));
  }

  async #recordHeights(): Promise<void> {
    const draft = this.#draft;
    const finalHeight = scannedHeight(draft) - FINAL_AFTER;
    const heights = new Map<string, number>();
    for (const { height, payout } of this.#confirmedSpends.values())
      if (payout) heights.set(recordNames.mined(height, payout), height);
    await walk(this.#source, "mined/", (name) => heights.has(name) || draft.delete(name));
    for (const [name, height] of heights) if (height >= finalHeight) draft.set(name, PRESENT);
  }

  /**
   * Makes an unconfirmed payout pending again, as after a reorganisation. Drops it instead if one of its withdrawals
   * has another payment, or if the very same transaction has paid another withdrawal.
   */
  #undo(payout: NamedPayout): void {
    const { name, numbers, spends, transaction } = payout;
    const draft = this.#draft;
    const isConfirmed = draft.get(recordNames.rescanned("spending", readTransaction(transaction).id)) !== undefined;
    if (!isConfirmed) undoSpend(draft, payout);
    const isDue = numbers.length > 0 && numbers.every((number) => this.#unmatchedWithdrawals.has(number));
    if (isDue && !isConfirmed) markPending(draft, name);
    else dropPayout(draft, name, spends);
  }
}

const txidInName = (name: string): string => name.slice(name.indexOf("/") + 1);

/** The same for all versions of a payout that differ only in their fee. */
function payoutKeyOf({ inputs, outputs }: BitcoinTransaction): string {
  const fields = [...inputs.map(outpointOf), ...outputs.map(({ script }) => toHex(script))];
  return createHash("sha256").update(fields.join()).digest("base64");
}
