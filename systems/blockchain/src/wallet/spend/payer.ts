/**
 * Sends payments, raises their fees and abandons them. Payments run one at a time, since two at once would select the
 * same coins.
 */
import { BlockchainError, messageOf } from "../../errors.ts";
import { hashText } from "../../primitives/hash.ts";
import { encodeTransaction, outPointKey, type Transaction, txid, txVsize } from "../../primitives/transaction.ts";
import { WalletError } from "../../wallet-error.ts";
import type { Note, Row } from "../ledger/row.ts";
import type { AddressType, Payment, SendOptions, Sent } from "../types.ts";
import type { Built, PaymentOutput } from "./build.ts";
import type { Bump, BumpOptions } from "./bump.ts";
import { Planner, type PlannerParts, type PlanOptions, type SweepPlan } from "./planner.ts";
import type { WalletSigner } from "./signer.ts";
import type { Share } from "./sweep.ts";

export interface PayerParts extends PlannerParts {
  readonly signer: WalletSigner;
  /** Makes sure that the wallet has change addresses of a type, if it can. */
  readonly provideChange: (type: AddressType) => Promise<void>;
  /** Excludes coins from later payments, or includes them again. */
  readonly lock: (outpoints: readonly string[], locked: boolean) => void;
  readonly save: () => Promise<void>;
  /** Removes a payment that was never sent. */
  readonly takeBack: (row: Row) => void;
}

/** What becomes of a transaction that was built. */
export interface Finish {
  /** Returns a PSBT, and sends nothing. */
  readonly asPsbt?: boolean | undefined;
  /** Whether to send the transaction. Default: true. */
  readonly send?: boolean | undefined;
}

export interface Finished {
  /** Whether it has all signatures. */
  readonly complete: boolean;
  readonly txid: string | undefined;
  readonly psbt: string | undefined;
  readonly hex: string | undefined;
}

export class Payer {
  readonly planner: Planner;
  readonly #parts: PayerParts;
  #turn: Promise<unknown> = Promise.resolve();

  constructor(parts: PayerParts) {
    this.#parts = parts;
    this.planner = new Planner(parts);
  }

  /** Waits for the current payment. */
  async settled(): Promise<void> {
    await this.#turn.catch(() => undefined);
  }

  inTurn<T>(work: () => Promise<T>): Promise<T> {
    const turn = this.#turn.catch(() => undefined).then(work);
    this.#turn = turn;
    return turn;
  }

  send(payments: readonly Payment[], options: SendOptions): Promise<Sent> {
    return this.inTurn(async () => {
      this.#parts.keychain.requireOpen();
      const { built, fee } = await this.planner.payment(this.planner.outputsOf(payments, options), options);
      const transaction = await this.#parts.signer.sign(built);
      const { comment, onSigned } = options;
      return { ...(await this.#submit(transaction, built, { comment }, onSigned)), feeReason: fee.reason };
    });
  }

  /** Builds a payment and returns it unsigned. */
  fund(outputs: readonly PaymentOutput[], options: PlanOptions): Promise<Built> {
    return this.inTurn(async () => {
      if (options.changeType) await this.#parts.provideChange(options.changeType);
      const { built } = await this.planner.payment(outputs, options);
      await this.#reserve(built, options);
      return built;
    });
  }

  /** Builds a payment, and signs it as far as this wallet can. Sends it if it is complete. */
  pay(outputs: readonly PaymentOutput[], options: PlanOptions, finish: Finish): Promise<Finished> {
    return this.inTurn(async () => {
      if (options.changeType) await this.#parts.provideChange(options.changeType);
      const { built } = await this.planner.payment(outputs, options);
      await this.#reserve(built, options);
      return this.#finish(built, finish);
    });
  }

  /** As `pay`, but spends all coins and leaves no change. */
  sweep(shares: readonly Share[], options: SweepPlan, finish: Finish): Promise<Finished> {
    return this.inTurn(async () => {
      const built = await this.planner.sweep(shares, options);
      await this.#reserve(built, options);
      return this.#finish(built, finish);
    });
  }

  bump(id: string, options: BumpOptions): Promise<Sent & { readonly oldFee: number }> {
    return this.inTurn(async () => {
      const { keychain, signer, save, view } = this.#parts;
      keychain.requireOpen();
      const built = await this.planner.bump(id, options);
      const row = this.planner.row(id);
      const { oldFee } = built;
      const onSigned = (sent: Sent) => options.onSigned?.({ ...sent, oldFee });
      const sent = await this.#submit(await signer.sign(built), built, { ...row.note, replaces: id }, onSigned);
      // Read again: a search of the chain may have replaced the ledger meanwhile.
      view().ledger.note(this.planner.row(id), { replacedBy: sent.txid });
      await save();
      return { ...sent, oldFee };
    });
  }

  /** The replacement, unsigned. */
  fundBump(id: string, options: BumpOptions): Promise<Bump> {
    return this.inTurn(() => this.planner.bump(id, options));
  }

  async abandon(id: string): Promise<void> {
    const row = this.planner.row(id);
    const { ledger } = this.#parts.view();
    const stands = (one: Row): boolean =>
      one.block !== undefined || one.inPool || ledger.childrenOf(one).some((child) => stands(child));
    if (stands(row)) throw new WalletError("not-abandonable", "Transaction not eligible for abandonment");
    ledger.abandon(row);
    await this.#parts.save();
  }

  /** Remembers the change address, and keeps the coins from later payments if that was asked. */
  async #reserve({ coins, changeIndex }: Built, { lockCoins }: Pick<PlanOptions, "lockCoins">): Promise<void> {
    if (lockCoins)
      this.#parts.lock(
        coins.map(({ outpoint }) => outPointKey(outpoint)),
        true,
      );
    if (lockCoins || changeIndex !== undefined) await this.#parts.save();
  }

  async #finish(built: Built, { asPsbt = false, send = true }: Finish): Promise<Finished> {
    const { signer, keychain } = this.#parts;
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
    built: Built,
    note: Note,
    onSigned?: (sent: Sent) => Promise<void> | undefined,
  ): Promise<Sent> {
    const { save, lock } = this.#parts;
    const sent = { txid: hashText(txid(transaction)), fee: built.fee, vsize: txVsize(transaction) };
    // Before the wallet knows the payment: whatever else saves the wallet would save it too, and it would be sent after
    // a crash.
    await onSigned?.(sent);
    // A search of the chain that began since the payment was planned would forget it.
    const { ledger, config } = this.planner.view();
    const row = ledger.restore(transaction, { received: Math.floor(config.now() / 1000), abandoned: false });
    ledger.note(row, definedOf(note));
    try {
      await save();
    } catch (error) {
      // Ignore another error: if the disk itself failed, the file never contained the transaction.
      if (this.#takeBack(row)) await save().catch(() => undefined);
      throw rejected(error);
    }
    try {
      await config.pool.submit(transaction);
    } catch (error) {
      // If this fails, the file still has the payment, and the next start may send it. So its error must not say that the
      // payment was refused.
      if (this.#takeBack(row)) await save();
      throw rejected(error);
    }
    lock(row.inputs, false);
    return sent;
  }

  /** Returns false if the payment went out after all. */
  #takeBack({ key }: Row): boolean {
    const { view, takeBack } = this.#parts;
    const row = view().ledger.row(key);
    if (!row || row.block || row.inPool) return false;
    takeBack(row);
    return true;
  }
}

function rejected(error: unknown): unknown {
  if (!(error instanceof BlockchainError)) return error;
  return new WalletError("rejected", messageOf(error), { cause: error });
}

/** Removes keys whose value is undefined. */
const definedOf = (note: Note): Note =>
  Object.fromEntries(Object.entries(note).filter(([, value]) => value !== undefined));
