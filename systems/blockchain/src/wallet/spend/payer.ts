/** Sends, bumps and abandons payments. They are built one at a time, since two would select the same coins. */

import { defined } from "@coracle/base";
import { createSerialQueue } from "@coracle/base/async";
import { BlockchainError, messageOf } from "../../errors.ts";
import { hashText } from "../../primitives/hash.ts";
import { encodeTransaction, outPointKey, type Transaction, txid, txVsize } from "../../primitives/transaction.ts";
import { WalletError } from "../../wallet-error.ts";
import type { TxNote, WalletTx } from "../tx-store/wallet-tx.ts";
import type { AddressType, Payment, SendOptions, SentPayment } from "../types.ts";
import type { BuiltTransaction, PaymentOutput } from "./build.ts";
import type { Bump, BumpOptions } from "./bump.ts";
import { Planner, type PlannerDependencies, type PlanOptions, type SweepPlan } from "./planner.ts";
import type { WalletSigner } from "./signer.ts";
import type { SweepRecipient } from "./sweep.ts";

export interface PayerDependencies extends PlannerDependencies {
  readonly signer: WalletSigner;
  /** Makes sure that the wallet has change addresses of a type, if it can. */
  readonly provideChange: (type: AddressType) => Promise<void>;
  /** Excludes coins from later payments, or includes them again. */
  readonly lock: (outpoints: readonly string[], locked: boolean) => void;
  readonly save: () => Promise<void>;
}

/** Whether a built transaction is broadcast or only returned. */
export interface FinishOptions {
  /** Returns a PSBT, and sends nothing. */
  readonly asPsbt?: boolean | undefined;
  /** Whether to send the transaction. Default: true. */
  readonly send?: boolean | undefined;
}

export interface FinishedPayment {
  readonly complete: boolean;
  readonly txid: string | undefined;
  readonly psbt: string | undefined;
  readonly hex: string | undefined;
}

export class Payer {
  readonly planner: Planner;
  readonly #deps: PayerDependencies;
  readonly enqueue = createSerialQueue();

  constructor(deps: PayerDependencies) {
    this.#deps = deps;
    this.planner = new Planner(deps);
  }

  /** Waits for all queued payments. */
  async settled(): Promise<void> {
    await this.enqueue(async () => undefined);
  }

  send(payments: readonly Payment[], options: SendOptions): Promise<SentPayment> {
    return this.enqueue(async () => {
      this.#deps.keychain.requireOpen();
      const { built, fee } = await this.planner.payment(this.planner.outputsOf(payments, options), options);
      const transaction = await this.#deps.signer.sign(built);
      const { comment, onSigned } = options;
      return { ...(await this.#submit(transaction, built, { comment }, onSigned)), feeReason: fee.reason };
    });
  }

  /** Builds a payment and returns it unsigned. */
  fund(outputs: readonly PaymentOutput[], options: PlanOptions): Promise<BuiltTransaction> {
    return this.enqueue(async () => {
      if (options.changeType) await this.#deps.provideChange(options.changeType);
      const { built } = await this.planner.payment(outputs, options);
      await this.#reserve(built, options);
      return built;
    });
  }

  /** Builds a payment, and signs it as far as this wallet can. Sends it if it is complete. */
  pay(outputs: readonly PaymentOutput[], options: PlanOptions, finish: FinishOptions): Promise<FinishedPayment> {
    return this.enqueue(async () => {
      if (options.changeType) await this.#deps.provideChange(options.changeType);
      const { built } = await this.planner.payment(outputs, options);
      await this.#reserve(built, options);
      return this.#finish(built, finish);
    });
  }

  /** As `pay`, but spends all coins and leaves no change. */
  sweep(recipients: readonly SweepRecipient[], options: SweepPlan, finish: FinishOptions): Promise<FinishedPayment> {
    return this.enqueue(async () => {
      const built = await this.planner.sweep(recipients, options);
      await this.#reserve(built, options);
      return this.#finish(built, finish);
    });
  }

  bump(id: string, options: BumpOptions): Promise<SentPayment & { readonly oldFee: number }> {
    return this.enqueue(async () => {
      const { keychain, signer, save, view } = this.#deps;
      keychain.requireOpen();
      const built = await this.planner.bump(id, options);
      const wtx = this.planner.wtx(id);
      const { oldFee } = built;
      const onSigned = (sent: SentPayment) => options.onSigned?.({ ...sent, oldFee });
      const sent = await this.#submit(await signer.sign(built), built, { ...wtx.note, replaces: id }, onSigned);
      // Read again: a rescan may have replaced the transaction store meanwhile.
      view().txStore.note(this.planner.wtx(id), { replacedBy: sent.txid });
      await save();
      return { ...sent, oldFee };
    });
  }

  fundBump(id: string, options: BumpOptions): Promise<Bump> {
    return this.enqueue(async () => {
      const built = await this.planner.bump(id, options);
      await this.#reserve(built, {});
      return built;
    });
  }

  async abandon(id: string): Promise<void> {
    const wtx = this.planner.wtx(id);
    const { txStore } = this.#deps.view();
    const isLive = (one: WalletTx): boolean =>
      one.block !== undefined || one.inPool || txStore.childrenOf(one).some((child) => isLive(child));
    if (isLive(wtx)) throw new WalletError("not-abandonable", "Transaction not eligible for abandonment");
    txStore.abandon(wtx);
    await this.#deps.save();
  }

  /** Locks the inputs if asked to, and saves the wallet so that persistent locks and the change address last. */
  async #reserve(
    { coins, changeIndex }: BuiltTransaction,
    { lockCoins }: Pick<PlanOptions, "lockCoins">,
  ): Promise<void> {
    if (lockCoins)
      this.#deps.lock(
        coins.map(({ outpoint }) => outPointKey(outpoint)),
        true,
      );
    if (lockCoins || changeIndex !== undefined) await this.#deps.save();
  }

  async #finish(built: BuiltTransaction, { asPsbt = false, send = true }: FinishOptions): Promise<FinishedPayment> {
    const { signer, keychain } = this.#deps;
    const updated = await signer.psbtOf(built.transaction);
    const { psbt, complete, transaction } = await signer.process(updated, { sign: keychain.isOpen });
    if (!transaction) return { complete, psbt, txid: undefined, hex: undefined };
    if (send && !asPsbt)
      return {
        complete,
        txid: (await this.#submit(transaction, built, {})).txid,
        psbt: undefined,
        hex: undefined,
      };
    return { complete, txid: hashText(txid(transaction)), psbt, hex: encodeTransaction(transaction).toString("hex") };
  }

  /** Saves the transaction before sending it, so that no crash can make the wallet forget a payment. */
  async #submit(
    transaction: Transaction,
    built: BuiltTransaction,
    note: TxNote,
    onSigned?: (sent: SentPayment) => Promise<void> | undefined,
  ): Promise<SentPayment> {
    const { save, lock } = this.#deps;
    const sent = { txid: hashText(txid(transaction)), fee: built.fee, vsize: txVsize(transaction) };
    // Call this before the wallet stores the payment. Otherwise any other save of the wallet could write it to disk,
    // and it would be broadcast after a crash.
    await onSigned?.(sent);
    // `view` throws if a rescan began since the payment was planned: the rescan would lose the payment.
    const { txStore, config } = this.planner.view();
    const wtx = txStore.restore(transaction, { received: Math.floor(config.now() / 1000), abandoned: false });
    txStore.note(wtx, defined(note));
    try {
      await save();
    } catch (error) {
      // Ignore another error: if the disk itself failed, the file never contained the transaction.
      if (this.#discardIfUnsent(wtx)) await save().catch(() => undefined);
      throw rejected(error);
    }
    try {
      await config.pool.submit(transaction);
    } catch (error) {
      // If this save fails, the next start may still send the payment, so its error must not become `rejected`.
      if (this.#discardIfUnsent(wtx)) await save();
      throw rejected(error);
    }
    lock(wtx.inputs, false); // Spent coins need no lock.
    return sent;
  }

  /** Returns false if the payment went out after all. */
  #discardIfUnsent({ key }: WalletTx): boolean {
    const { txStore } = this.#deps.view();
    const wtx = txStore.wtx(key);
    if (!wtx || wtx.block || wtx.inPool) return false;
    txStore.discard(wtx);
    return true;
  }
}

function rejected(error: unknown): unknown {
  if (!(error instanceof BlockchainError)) return error;
  return new WalletError("rejected", messageOf(error), { cause: error });
}
