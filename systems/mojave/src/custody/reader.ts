/**
 * A multisig signer's index of the bridge's coins, deposits and payouts. It is read from Bitcoin alone. The
 * coins are in memory, and the transactions in a journal. A vault is one of the bridge's addresses, and a move a transfer from one to the next.
 */

import { areEqual, type Bytes } from "@coracle/evm";
import { type BitcoinBlock, type BitcoinTransaction, eachTransaction, outpointOf } from "../bitcoin/block.ts";
import { BitcoinError } from "../bitcoin/errors.ts";
import { type BlockLocator, type BlockSource, blockByBlock, startLocator } from "../bitcoin/follow.ts";
import { accountIn, receivedIn } from "../bridge/deposits/deposits.ts";
import { lateDepositsIn } from "../bridge/deposits/late-deposits.ts";
import { type Coin, sumOf } from "../bridge/ledger/coins.ts";
import { type Payment, paymentsIn } from "../bridge/ledger/payments.ts";
import { extendsPayoutChain, isAt } from "../bridge/ledger/vaults.ts";
import type { LateDeposit } from "../bridge/transactions/vault-moves.ts";
import { type PayoutTag, payoutTagIn, vaultMoveIn } from "../bridge/withdrawals/payout-tag.ts";
import { Journal } from "../records/journal.ts";

export interface Deposit {
  readonly id: string;
  /** Undefined if it names no account, or several. */
  readonly to: Bytes | undefined;
  readonly satoshis: bigint;
  readonly height: number;
}

/** A transaction that spends the bridge's coins, and is no move. */
export interface VaultSpend {
  /** The position of the vault that took deposits at the time, in `scripts`. */
  readonly vault: number;
  readonly tag: PayoutTag | undefined;
  readonly fee: bigint;
  /** A consolidation has none. */
  readonly payments: readonly Payment[];
}

/** Is told what a transaction means for the bridge's debt. */
export interface VaultListener {
  onDeposit(deposit: Deposit): void;
  onSpend(spend: VaultSpend): void;
}

/** The bridge's state as of a Bitcoin block. */
export class VaultState {
  /** The scripts of all vaults so far. The last one takes deposits now. */
  readonly scripts: Bytes[];
  /** By `ID:INDEX`. Only the unspent ones. */
  readonly coins = new Map<string, Coin>();
  /** Unspent deposits to former vaults, by `ID:INDEX`. */
  readonly late = new Map<string, LateDeposit>();
  /** The change output of the bridge's last transaction, which the next one must spend. */
  head: string | undefined;
  /** The first withdrawal that the signers pay, as the first move has named it. */
  firstWithdrawal = 0n;

  constructor(first: Bytes) {
    this.scripts = [first];
  }

  /** From the fields of one that was serialized. */
  static from(fields: VaultState): VaultState {
    return Object.assign(new VaultState(fields.scripts[0] as Bytes), fields);
  }

  get vaultScript(): Bytes {
    return this.scripts.at(-1) as Bytes;
  }

  /** Returns whether the transaction concerns the bridge. */
  applyTransaction(transaction: BitcoinTransaction, height: number, listener?: VaultListener): boolean {
    const { id, inputs, outputs } = transaction;
    const spends = inputs.map(outpointOf);
    const spent = spends.flatMap((outpoint) => this.coins.get(outpoint) ?? []);
    const forwarded = spends.filter((outpoint) => this.late.delete(outpoint));
    if (spent.length > 0) this.#spend(transaction, spent, listener);
    const received = receivedIn(transaction, this.vaultScript);
    for (const coin of received) this.coins.set(coin.outpoint, { ...coin, height, script: this.vaultScript });
    if (spent.length > 0) return true;
    const to = received.length > 0 ? accountIn(outputs) : undefined;
    if (received.length > 0)
      listener?.onDeposit({ id, to: to && Uint8Array.from(to), satoshis: sumOf(received), height });
    const late = lateDepositsIn(transaction, this.scripts.slice(0, -1), height);
    for (const coin of late) this.late.set(coin.outpoint, coin);
    return received.length + late.length + forwarded.length > 0;
  }

  #spend(transaction: BitcoinTransaction, spent: readonly Coin[], listener: VaultListener | undefined): void {
    const { id, inputs, outputs } = transaction;
    const [move, vault] = [vaultMoveIn(transaction), this.scripts.length - 1];
    const isHandover = move !== undefined && !areEqual(move.script, this.vaultScript);
    for (const { outpoint } of spent) this.coins.delete(outpoint);
    // Whoever has an earlier vault's keys can spend what is left there, but that is no payout and no move.
    if (!spent.some((coin) => isAt(coin, this.vaultScript, this.vaultScript))) return;
    if (isHandover || extendsPayoutChain(this.head, spent))
      this.head = outpointOf({ txid: id, index: outputs.length - 1 });
    if (isHandover && vault === 0) this.firstWithdrawal = move.firstWithdrawal;
    if (isHandover) this.scripts.push(move.script);
    if (move || spent.length < inputs.length) return;
    const fee = outputs.reduce((rest, { value }) => rest - value, sumOf(spent));
    listener?.onSpend({
      vault,
      tag: payoutTagIn(transaction),
      fee,
      payments: paymentsIn(transaction, fee, this.vaultScript, 0n),
    });
  }
}

export interface AppliedTransaction {
  readonly transaction: BitcoinTransaction;
  readonly height: number;
  /** The script that takes deposits after it. */
  readonly vaultScript: Bytes;
}

export type VaultJournal = Journal<AppliedTransaction, BlockLocator>;

/** The state after the first `count` transactions. */
interface Summary {
  readonly count: number;
  readonly state: VaultState;
}

/** A start replays at most this many transactions. */
const SUMMARY_EVERY = 1_000;

export class VaultReader {
  /** It is updated synchronously for each block, so readers never see part of a block. */
  state: VaultState;
  /** The transactions that have changed the state. Only this reader changes it. */
  readonly journal: VaultJournal;
  readonly #bitcoin: BlockSource;
  readonly #fromHeight: number;
  /** The number of transactions in the last summary. */
  #summarized = 0;

  /** `first` is the script with which the bridge began. */
  constructor(bitcoin: BlockSource, first: Bytes, fromHeight: number, journal: VaultJournal = new Journal()) {
    this.state = new VaultState(first);
    this.#bitcoin = bitcoin;
    this.#fromHeight = fromHeight;
    this.journal = journal;
    this.#replay();
  }

  /** Of the last block that was read. */
  get height(): number | undefined {
    return this.journal.position?.[0].height;
  }

  /** Reads up to the tip. After an error, the next call goes on from where this one was. */
  async update(): Promise<void> {
    const { journal } = this;
    journal.position ??= await startLocator(this.#bitcoin, this.#fromHeight);
    for await (const { undoneAbove, blocks, locator } of blockByBlock(this.#bitcoin, journal.position, journal)) {
      if (undoneAbove !== undefined) this.#undoAbove(undoneAbove);
      for (const block of blocks) if (block.height >= this.#fromHeight) this.#applyBlock(block);
      journal.save(locator);
      if (journal.length - this.#summarized < SUMMARY_EVERY) continue;
      this.#summarized = journal.length;
      journal.saveSummary("state", { count: journal.length, state: this.state } satisfies Summary);
    }
  }

  /** Reads up to the tip, and resolves with the script that took deposits before the block at this height. */
  async vaultBefore(height: number): Promise<Bytes> {
    await this.update();
    if ((this.height ?? 0) < height - 1)
      throw new BitcoinError("syncing", `The Bitcoin node no longer has a block at height ${height - 1}.`);
    const count = this.journal.countWhile((applied) => applied.height < height);
    return this.journal.get(count - 1)?.vaultScript ?? (this.state.scripts[0] as Bytes);
  }

  #undoAbove(height: number): void {
    const kept = this.journal.countWhile((applied) => applied.height <= height);
    if (kept === this.journal.length) return;
    this.journal.truncate(kept);
    this.#replay();
  }

  #replay(): void {
    const summary = this.journal.summary<Summary>("state");
    this.state = summary ? VaultState.from(summary.state) : new VaultState(this.state.scripts[0] as Bytes);
    this.#summarized = summary?.count ?? 0;
    for (let index = this.#summarized; index < this.journal.length; index++) {
      const { transaction, height } = this.journal.get(index) as AppliedTransaction;
      this.state.applyTransaction(transaction, height);
    }
  }

  /** Like the leader, it leaves out the coinbase. */
  #applyBlock(block: BitcoinBlock): void {
    const { height } = block;
    const [, ...transactions] = eachTransaction(block);
    for (const transaction of transactions) {
      if (!this.state.applyTransaction(transaction, height)) continue;
      this.journal.push({ transaction: withoutWitnesses(transaction), height, vaultScript: this.state.vaultScript });
    }
  }
}

/** A copy. Views would keep the whole block in memory. */
const withoutWitnesses = ({ id, inputs, outputs, lockTime }: BitcoinTransaction): BitcoinTransaction => ({
  ...{ id, lockTime, bytes: new Uint8Array() },
  inputs: inputs.map((input) => ({ ...input, witness: [] })),
  outputs: outputs.map(({ value, script }) => ({ value, script: Uint8Array.from(script) })),
});
