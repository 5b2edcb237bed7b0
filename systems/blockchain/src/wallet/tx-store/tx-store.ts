/**
 * A wallet's in-memory store of its transactions (`wtx`, as in Bitcoin Core), and their outputs that pay the wallet
 * ("credits"). Only old mining rewards stay on disk: see `OldRewards`.
 *
 * The transaction store is a pure function of the events from chain and mempool. So a wallet that went through a
 * reorganisation shows the same as one that reads only the final chain. Balances are never updated; they are always
 * calculated from the transactions (see balance.ts).
 *
 * Invariants:
 * 1. A transaction is in at most one block, which is on the active chain. A transaction in a block has no conflicts.
 * 2. For a transaction in no block, `conflicts` names every known block of the active chain in which another
 *    transaction spends one of its inputs.
 * 3. `#unspent` contains exactly the credits in memory that no transaction in a block spends.
 */
import type { Block } from "../../primitives/block.ts";
import { hashKey } from "../../primitives/hash.ts";
import { isCoinbase, outPointKey, type Transaction, txid, wtxid } from "../../primitives/transaction.ts";
import type { Steps } from "../../time-slices.ts";
import type { ConfirmedTransaction } from "../ports.ts";
import { DeadTransactions } from "./dead.ts";
import { newestFirst } from "./merge.ts";
import { OldRewards, rewardCoin } from "./old-rewards.ts";
import { MAX_DROPPED, type TxStoreOptions } from "./options.ts";
import { Screening } from "./screening.ts";
import { Timeline } from "./timeline.ts";
import type { BlockPosition, Credit, OwnCoin, TxChange, TxNote, TxState, WalletTx } from "./wallet-tx.ts";
import { copyBytes, outpointAt, parentOf, walletTxOf } from "./wallet-tx.ts";

export class TxStore {
  readonly #options: TxStoreOptions;
  readonly #wtxs = new Map<string, WalletTx>();
  /** The credits of these transactions, by outpoint. */
  readonly #coins = new Map<string, OwnCoin>();
  readonly #unspent = new Map<string, OwnCoin>();
  /** The transactions that spend an outpoint, whether it is ours or not. */
  readonly #spenders = new Map<string, Set<WalletTx>>();
  /** For each block, the transactions in it and the transactions that it conflicts with. */
  readonly #blocks = new Map<string, WalletTx[]>();
  /** Payments from others that are in neither a block nor the mempool. */
  readonly #dropped = new Set<WalletTx>();
  /** Payments of ours that the mempool has not had yet. */
  readonly #unsent = new Set<WalletTx>();
  readonly dead = new DeadTransactions(this.#wtxs);
  readonly oldRewards: OldRewards;
  #version = 0;
  /** The pre-filtered transactions of the block that is about to be connected or disconnected. */
  #screening: Screening | undefined;
  readonly timeline: Timeline = new Timeline(this);

  constructor(options: TxStoreOptions) {
    this.#options = options;
    this.oldRewards = new OldRewards(options.rewards);
  }

  /** Those in memory, in the order in which they were first seen. */
  wtxs(): IterableIterator<WalletTx> {
    return this.#wtxs.values();
  }

  /** `wtxs`, and each script's first old reward: enough to know which scripts were paid, and since when. */
  withFirstRewards(): readonly WalletTx[] {
    return [...this.oldRewards.firsts(), ...this.#wtxs.values()];
  }

  /** Increases with every change. */
  get version(): number {
    return this.#version;
  }

  get size(): number {
    return this.#wtxs.size + this.oldRewards.count() - this.oldRewards.loadedCount;
  }

  wtx(key: string): WalletTx | undefined {
    return this.#wtxs.get(key) ?? this.oldRewards.find(key);
  }

  coin(outpoint: string): OwnCoin | undefined {
    const known = this.#coins.get(outpoint);
    const reward = known ? undefined : this.oldRewards.find(parentOf(outpoint));
    return reward && rewardCoin(reward).outpoint === outpoint ? rewardCoin(reward) : known;
  }

  /** All coins in memory that no transaction in a block has spent. */
  unspentCoins(): Iterable<OwnCoin> {
    return this.#unspent.values();
  }

  /** The transactions that spend an outpoint and may still be confirmed. Excludes conflicted and abandoned ones. */
  spendersOf(outpoint: string): readonly WalletTx[] {
    const spenders = this.#spenders.get(outpoint);
    if (!spenders) return [];
    return [...spenders].filter((wtx) => {
      const state = this.state(wtx);
      return state !== "conflicted" && state !== "abandoned";
    });
  }

  state(wtx: WalletTx): TxState {
    if (wtx.block) return "confirmed";
    if (wtx.abandoned) return "abandoned";
    if (this.dead.has(wtx)) return "conflicted";
    return wtx.inPool ? "mempool" : "inactive";
  }

  /** The value of our inputs in a transaction, and whether all its inputs are ours. */
  debitOf(wtx: WalletTx): { readonly value: number; readonly all: boolean } {
    let value = 0;
    let foreign = 0;
    for (const outpoint of wtx.inputs) {
      const coin = this.#coins.get(outpoint);
      if (coin) value += coin.credit.value;
      else foreign++;
    }
    return { value, all: wtx.inputs.length > 0 && foreign === 0 };
  }

  /** Pre-filters a block's transactions so that applying the block is fast. See `Screening`. */
  screen({ transactions }: Block, scriptsVersion: () => number): Steps<void> {
    const conflicts = ({ inputs }: Transaction): boolean =>
      this.#spenders.size > 0 && inputs.some(({ prevout }) => this.#spenders.has(outPointKey(prevout)));
    this.#screening = new Screening(scriptsVersion);
    return this.#screening.screen(transactions, (tx) => this.#isRelevant(tx) || conflicts(tx));
  }

  connect(block: Block, height: number, hash: Buffer): TxChange[] {
    const changes: TxChange[] = [];
    const hashCopy = copyBytes(hash);
    for (const [index, transaction] of block.transactions.entries()) {
      if (this.#screening?.isUnrelated(transaction)) continue;
      const position = { hash: hashCopy, height, time: block.header.time, index };
      const change = this.#confirm(transaction, position);
      if (change) changes.push(change);
    }
    this.#screening = undefined;
    return changes;
  }

  /** As `connect`, for one transaction from the index. Transactions must be passed in the order of the chain. */
  replay({ transaction, height, blockHash, blockTime, index }: ConfirmedTransaction): void {
    // Another descriptor with the same script may have taken it as an old reward.
    if (index === 0 && this.oldRewards.find(hashKey(txid(transaction)))) return;
    this.#confirm(transaction, { hash: copyBytes(blockHash), height, time: blockTime, index });
  }

  disconnect(block: Block, hash: Buffer): TxChange[] {
    this.#screening = undefined;
    const blockKey = hashKey(hash);
    const touched = this.#blocks.get(blockKey);
    if (!touched) return [];
    this.#blocks.delete(blockKey);
    this.#changed();
    const transactions = new Map(block.transactions.map((one) => [hashKey(txid(one)), one]));
    const changes: TxChange[] = [];
    for (const wtx of touched) {
      wtx.conflicts?.delete(blockKey);
      if (!wtx.block?.hash.equals(hash)) continue;
      wtx.block = undefined;
      wtx.transaction = transactions.get(wtx.key);
      this.#restoreSpentCoins(wtx);
      if (!wtx.inPool) this.#trackDropped(wtx);
      changes.push({ wtx, kind: "unconfirmed" });
    }
    return changes;
  }

  poolAdded(transaction: Transaction): TxChange | undefined {
    if (this.#screening?.isUnrelated(transaction) || !this.#isRelevant(transaction)) return undefined;
    const known = this.#wtxs.get(hashKey(txid(transaction)));
    const wtx = known ?? this.#add(transaction);
    const isNew = this.#unsent.delete(wtx) || !known;
    this.#changed();
    // Even if it is still in a block: the mempool may hear first that this block is being disconnected.
    wtx.inPool = true;
    wtx.abandoned = false;
    wtx.transaction = transaction;
    this.#dropped.delete(wtx);
    return isNew ? { wtx, kind: "payment" } : undefined;
  }

  poolRemoved(transaction: Transaction): TxChange | undefined {
    const wtx = this.#wtxs.get(hashKey(txid(transaction)));
    if (!wtx?.inPool) return undefined;
    this.#changed();
    wtx.inPool = false;
    if (wtx.block) return undefined;
    this.#trackDropped(wtx);
    return { wtx, kind: "dropped" };
  }

  /** Restores a transaction of ours from the wallet file. It may be in neither a block nor the mempool. */
  restore(transaction: Transaction, facts: { readonly received: number; readonly abandoned: boolean }): WalletTx {
    const known = this.#wtxs.get(hashKey(txid(transaction)));
    if (known?.block) return known;
    this.#changed();
    const wtx = known ?? this.#add(transaction, facts.received);
    if (!known) this.#unsent.add(wtx);
    wtx.transaction = transaction;
    wtx.abandoned = facts.abandoned;
    return wtx;
  }

  /** Whether it came from `restore`, and has been in neither the mempool nor a block since. */
  isUnsent(wtx: WalletTx): boolean {
    return this.#unsent.has(wtx);
  }

  note(wtx: WalletTx, note: TxNote): void {
    wtx.note = { ...wtx.note, ...note };
  }

  /** Abandons a transaction and its descendants. The caller checks that none is in a block or the mempool. */
  abandon(wtx: WalletTx): void {
    this.#changed();
    wtx.abandoned = true;
    for (const child of this.childrenOf(wtx)) if (!child.abandoned && !child.block) this.abandon(child);
  }

  childrenOf(wtx: WalletTx): readonly WalletTx[] {
    const children = wtx.credits.flatMap(({ vout }) => [...(this.#spenders.get(outpointAt(wtx, vout)) ?? [])]);
    return [...new Set(children)];
  }

  /** Other transactions that spend one of its inputs. */
  conflictsOf(wtx: WalletTx): readonly WalletTx[] {
    const conflicts = wtx.inputs.flatMap((outpoint) => [...(this.#spenders.get(outpoint) ?? [])]);
    return [...new Set(conflicts)].filter((conflict) => conflict !== wtx);
  }

  /** Moves the rewards of `oldest`'s script, up to this height, to `oldRewards`. */
  releaseRewards(oldest: WalletTx, height: number): void {
    this.#changed();
    const isSpent = (wtx: WalletTx): boolean => this.childrenOf(wtx).length > 0;
    for (const wtx of this.oldRewards.takeOver(oldest, height, (key) => this.#wtxs.get(key), isSpent))
      this.discard(wtx);
  }

  /** Takes the rewards above this height out of `oldRewards`, and puts them in their places among the others. */
  restoreRewardsAbove(height: number): void {
    const ordered = [...newestFirst(this, { minHeight: height + 1 })].reverse();
    this.oldRewards.truncate(height);
    this.#changed();
    for (const wtx of ordered)
      if (this.#wtxs.delete(wtx.key)) this.#wtxs.set(wtx.key, wtx);
      else this.#addReward(wtx);
  }

  #changed(): void {
    this.#version += 1;
    this.dead.clear();
  }

  #isRelevant(transaction: Transaction): boolean {
    if (transaction.outputs.some(({ script }) => this.#options.ownerOf(script))) return true;
    return transaction.inputs.some(({ prevout }) => this.coin(outPointKey(prevout)));
  }

  #confirm(transaction: Transaction, position: BlockPosition): TxChange | undefined {
    this.#markConflicts(transaction, position);
    if (!this.#isRelevant(transaction)) return undefined;
    const known = this.#wtxs.get(hashKey(txid(transaction)));
    if (known?.block) return undefined;
    const wtx = known ?? this.#add(transaction, position.time);
    this.#changed();
    this.#addToBlock(hashKey(position.hash), wtx);
    wtx.block = position;
    wtx.inPool = false;
    wtx.abandoned = false;
    wtx.transaction = undefined;
    wtx.witnessKey = hashKey(wtxid(transaction));
    wtx.conflicts = undefined;
    this.#dropped.delete(wtx);
    this.#unsent.delete(wtx);
    for (const outpoint of wtx.inputs) this.#unspent.delete(outpoint);
    return { wtx, kind: "confirmed" };
  }

  /** Marks all other transactions that spend these inputs as conflicted. */
  #markConflicts(transaction: Transaction, position: BlockPosition): void {
    if (isCoinbase(transaction)) return;
    const key = hashKey(txid(transaction));
    for (const { prevout } of transaction.inputs)
      for (const conflict of this.#spenders.get(outPointKey(prevout)) ?? [])
        if (conflict.key !== key && !conflict.block) this.#markConflicted(conflict, position);
  }

  #markConflicted(conflict: WalletTx, { hash, height }: BlockPosition): void {
    this.#changed();
    conflict.conflicts ??= new Map();
    conflict.conflicts.set(hashKey(hash), height);
    this.#addToBlock(hashKey(hash), conflict);
  }

  #add(transaction: Transaction, received = Math.floor(this.#options.now() / 1000)): WalletTx {
    const wtx = walletTxOf(transaction, this.#options.ownerOf, received);
    for (const key of wtx.parents) this.#addReward(this.#wtxs.has(key) ? undefined : this.oldRewards.load(key));
    wtx.note = this.#options.noteOf?.(wtx.key) ?? wtx.note;
    this.#wtxs.set(wtx.key, wtx);
    // The pre-filter did not expect this transaction, so its results for the coming block no longer hold.
    if (!this.#screening?.isRelated(wtx.key)) this.#screening = undefined;
    for (const { owner } of wtx.credits) this.#options.onPaid?.(owner);
    for (const credit of wtx.credits) this.#addCoin(wtx, credit);
    for (const outpoint of wtx.inputs) this.#addSpender(wtx, outpoint);
    return wtx;
  }

  #addReward(wtx: WalletTx | undefined): void {
    if (!wtx?.block) return;
    this.#wtxs.set(wtx.key, wtx);
    this.#addToBlock(hashKey(wtx.block.hash), wtx);
    for (const credit of wtx.credits) this.#addCoin(wtx, credit);
  }

  #addCoin(wtx: WalletTx, credit: Credit): void {
    const outpoint = outpointAt(wtx, credit.vout);
    const coin = { outpoint, wtx, credit };
    this.#coins.set(outpoint, coin);
    const spenders = [...(this.#spenders.get(outpoint) ?? [])];
    if (!spenders.some(({ block }) => block)) this.#unspent.set(outpoint, coin);
  }

  #addSpender(wtx: WalletTx, outpoint: string): void {
    const spenders = this.#spenders.get(outpoint) ?? new Set();
    spenders.add(wtx);
    this.#spenders.set(outpoint, spenders);
    for (const { block } of spenders) if (block) this.#markConflicted(wtx, block);
  }

  /** Makes the coins available again that a transaction spent. Called when the transaction is no longer in a block. */
  #restoreSpentCoins(wtx: WalletTx): void {
    for (const outpoint of wtx.inputs) {
      const coin = this.#coins.get(outpoint);
      if (coin) this.#unspent.set(outpoint, coin);
    }
  }

  #addToBlock(blockKey: string, wtx: WalletTx): void {
    const wtxs = this.#blocks.get(blockKey);
    if (wtxs) wtxs.push(wtx);
    else this.#blocks.set(blockKey, [wtx]);
  }

  #trackDropped(wtx: WalletTx): void {
    if (this.debitOf(wtx).value > 0) return;
    this.#dropped.add(wtx);
    const max = this.#options.maxDropped ?? MAX_DROPPED;
    for (const oldest of this.#dropped) {
      if (this.#dropped.size <= max) return;
      this.#forget(oldest);
    }
  }

  /** Removes a payment from others that has left the mempool. Keeps it if a transaction of ours spends from it. */
  #forget(wtx: WalletTx): void {
    this.#dropped.delete(wtx);
    if (this.childrenOf(wtx).length === 0) this.discard(wtx);
  }

  /** Removes every trace of a transaction. It must be in no block, or be an unspent reward. */
  discard(wtx: WalletTx): void {
    this.#changed();
    this.#wtxs.delete(wtx.key);
    this.#unsent.delete(wtx);
    for (const { vout } of wtx.credits) {
      this.#coins.delete(outpointAt(wtx, vout));
      this.#unspent.delete(outpointAt(wtx, vout));
    }
    for (const outpoint of wtx.inputs) this.#removeSpender(wtx, outpoint);
    for (const blockKey of wtx.block ? [hashKey(wtx.block.hash)] : (wtx.conflicts?.keys() ?? [])) {
      const others = (this.#blocks.get(blockKey) ?? []).filter((other) => other !== wtx);
      if (others.length > 0) this.#blocks.set(blockKey, others);
      else this.#blocks.delete(blockKey);
    }
  }

  #removeSpender(wtx: WalletTx, outpoint: string): void {
    const spenders = this.#spenders.get(outpoint);
    spenders?.delete(wtx);
    if (spenders?.size === 0) this.#spenders.delete(outpoint);
  }
}
