/**
 * A wallet's ledger: its transactions ("rows"), and their outputs that pay the wallet ("credits").
 *
 * The ledger is a pure function of the events from chain and mempool. So a wallet that went through a reorganisation
 * shows the same as one that reads only the final chain. Balances are never updated; they are always calculated from
 * the rows (see balance.ts).
 *
 * Invariants:
 * 1. A row is in at most one block, which is on the active chain. A row in a block has no conflicts.
 * 2. For a row in no block, `conflicts` names every known block of the active chain in which another transaction
 *    spends one of its inputs.
 * 3. `#open` contains exactly the credits that no row in a block spends.
 */
import type { Block } from "../../primitives/block.ts";
import { hashKey } from "../../primitives/hash.ts";
import { isCoinbase, outPointKey, type Transaction, txid, wtxid } from "../../primitives/transaction.ts";
import type { Owned } from "../keys/ring.ts";
import type { Placed } from "../ports.ts";
import { type Credit, type InBlock, kept, type Note, type Row, rowOf } from "./row.ts";
import { Timeline } from "./timeline.ts";

export interface OwnCoin {
  readonly outpoint: string;
  readonly row: Row;
  readonly credit: Credit;
}

export type RowState = "confirmed" | "mempool" | "inactive" | "conflicted" | "abandoned";

/** How an event changed a row. Passed to listeners. */
export interface RowChange {
  readonly row: Row;
  readonly kind: "payment" | "confirmed" | "unconfirmed" | "dropped";
}

export interface LedgerOptions {
  readonly ownerOf: (script: Buffer) => Owned | undefined;
  /** Called for every key that receives a payment. May add scripts. */
  readonly onPaid?: (owner: Owned) => void;
  /** In milliseconds. */
  readonly now: () => number;
  /**
   * The most payments from others to keep after they left the mempool unconfirmed. Only the newest are kept: anyone can
   * create them at no cost, by replacing one with another.
   */
  readonly maxDropped?: number;
}

const MAX_DROPPED = 1_000;

export class Ledger {
  readonly #options: LedgerOptions;
  readonly #rows = new Map<string, Row>();
  /** All credits there have ever been, by outpoint. */
  readonly #coins = new Map<string, OwnCoin>();
  readonly #open = new Map<string, OwnCoin>();
  /** The rows that spend an outpoint, whether it is ours or not. */
  readonly #spenders = new Map<string, Set<Row>>();
  /** For each block, the rows in it and the rows that it conflicts with. */
  readonly #blocks = new Map<string, Row[]>();
  /** Payments from others that are in neither a block nor the mempool. */
  readonly #dropped = new Set<Row>();
  /** Payments of ours that the mempool has not had yet. */
  readonly #unsent = new Set<Row>();
  /** Caches which rows can no longer be confirmed. Cleared by every change. */
  #dead = new Map<string, boolean>();
  #version = 0;
  readonly timeline: Timeline = new Timeline(this);

  constructor(options: LedgerOptions) {
    this.#options = options;
  }

  /** In the order in which they were first seen. */
  rows(): IterableIterator<Row> {
    return this.#rows.values();
  }

  /** Increases with every change. */
  get version(): number {
    return this.#version;
  }

  get size(): number {
    return this.#rows.size;
  }

  row(key: string): Row | undefined {
    return this.#rows.get(key);
  }

  coin(outpoint: string): OwnCoin | undefined {
    return this.#coins.get(outpoint);
  }

  /** All coins that no transaction in a block has spent. */
  openCoins(): Iterable<OwnCoin> {
    return this.#open.values();
  }

  /** The rows that spend an outpoint and may still be confirmed. Excludes conflicted and abandoned ones. */
  spendersOf(outpoint: string): readonly Row[] {
    const spenders = this.#spenders.get(outpoint);
    if (!spenders) return [];
    return [...spenders].filter((row) => {
      const state = this.state(row);
      return state !== "conflicted" && state !== "abandoned";
    });
  }

  state(row: Row): RowState {
    if (row.block) return "confirmed";
    if (row.abandoned) return "abandoned";
    if (this.#isDead(row)) return "conflicted";
    return row.inPool ? "mempool" : "inactive";
  }

  /** The value of our inputs in a row, and whether all its inputs are ours. */
  debitOf(row: Row): { readonly value: number; readonly all: boolean } {
    let value = 0;
    let foreign = 0;
    for (const outpoint of row.inputs) {
      const coin = this.#coins.get(outpoint);
      if (coin) value += coin.credit.value;
      else foreign++;
    }
    return { value, all: row.inputs.length > 0 && foreign === 0 };
  }

  connect(block: Block, height: number, hash: Buffer): RowChange[] {
    const changes: RowChange[] = [];
    const own = kept(hash);
    for (const [index, transaction] of block.transactions.entries()) {
      const position = { hash: own, height, time: block.header.time, index };
      const change = this.#confirm(transaction, position);
      if (change) changes.push(change);
    }
    return changes;
  }

  /** As `connect`, for one transaction from the index. Transactions must be passed in the order of the chain. */
  replay({ transaction, height, blockHash, blockTime, index }: Placed): void {
    this.#confirm(transaction, { hash: kept(blockHash), height, time: blockTime, index });
  }

  disconnect(block: Block, hash: Buffer): RowChange[] {
    const blockKey = hashKey(hash);
    const touched = this.#blocks.get(blockKey);
    if (!touched) return [];
    this.#blocks.delete(blockKey);
    this.#changed();
    const transactions = new Map(block.transactions.map((one) => [hashKey(txid(one)), one]));
    const changes: RowChange[] = [];
    for (const row of touched) {
      row.conflicts?.delete(blockKey);
      if (!row.block?.hash.equals(hash)) continue;
      row.block = undefined;
      row.transaction = transactions.get(row.key);
      this.#reopen(row);
      if (!row.inPool) this.#noteDropped(row);
      changes.push({ row, kind: "unconfirmed" });
    }
    return changes;
  }

  /** A transaction entered the mempool. */
  poolAdded(transaction: Transaction): RowChange | undefined {
    if (!this.#concerns(transaction)) return undefined;
    const known = this.#rows.get(hashKey(txid(transaction)));
    const row = known ?? this.#add(transaction);
    const isNew = this.#unsent.delete(row) || !known;
    this.#changed();
    // Set this even if the row is still in a block. The block may be about to be disconnected, and the mempool may
    // learn of that first.
    row.inPool = true;
    row.abandoned = false;
    row.transaction = transaction;
    this.#dropped.delete(row);
    return isNew ? { row, kind: "payment" } : undefined;
  }

  poolRemoved(transaction: Transaction): RowChange | undefined {
    const row = this.#rows.get(hashKey(txid(transaction)));
    if (!row?.inPool) return undefined;
    this.#changed();
    row.inPool = false;
    if (row.block) return undefined;
    this.#noteDropped(row);
    return { row, kind: "dropped" };
  }

  /** Restores a transaction of ours from the wallet file. It may be in neither a block nor the mempool. */
  restore(transaction: Transaction, facts: { readonly received: number; readonly abandoned: boolean }): Row {
    const known = this.#rows.get(hashKey(txid(transaction)));
    if (known?.block) return known;
    this.#changed();
    const row = known ?? this.#add(transaction, facts.received);
    if (!known) this.#unsent.add(row);
    row.transaction = transaction;
    row.abandoned = facts.abandoned;
    return row;
  }

  note(row: Row, note: Note): void {
    row.note = { ...row.note, ...note };
  }

  /**
   * Abandons a row and all its descendants. The caller must have checked that none of them is in a block or the
   * mempool.
   */
  abandon(row: Row): void {
    this.#changed();
    row.abandoned = true;
    for (const child of this.childrenOf(row)) if (!child.abandoned && !child.block) this.abandon(child);
  }

  childrenOf(row: Row): readonly Row[] {
    const children = row.credits.flatMap(({ vout }) => [...(this.#spenders.get(outpointAt(row, vout)) ?? [])]);
    return [...new Set(children)];
  }

  /** Other rows that spend one of its inputs. */
  conflictsOf(row: Row): readonly Row[] {
    const conflicts = row.inputs.flatMap((outpoint) => [...(this.#spenders.get(outpoint) ?? [])]);
    return [...new Set(conflicts)].filter((conflict) => conflict !== row);
  }

  /**
   * The height of the lowest block that keeps a row from being confirmed, because of its own inputs or those of an
   * unconfirmed ancestor. Undefined if there is none.
   */
  conflictHeight(row: Row): number | undefined {
    if (row.conflicts && row.conflicts.size > 0) return Math.min(...row.conflicts.values());
    for (const key of row.parents) {
      const parent = this.#rows.get(key);
      if (parent && !parent.block && this.#isDead(parent)) return this.conflictHeight(parent);
    }
    return undefined;
  }

  #changed(): void {
    this.#version += 1;
    this.#dead.clear();
  }

  #concerns(transaction: Transaction): boolean {
    if (transaction.outputs.some(({ script }) => this.#options.ownerOf(script))) return true;
    return transaction.inputs.some(({ prevout }) => this.#coins.has(outPointKey(prevout)));
  }

  #confirm(transaction: Transaction, position: InBlock): RowChange | undefined {
    this.#conflict(transaction, position);
    if (!this.#concerns(transaction)) return undefined;
    const known = this.#rows.get(hashKey(txid(transaction)));
    if (known?.block) return undefined;
    const row = known ?? this.#add(transaction, position.time);
    this.#changed();
    this.#touch(hashKey(position.hash), row);
    row.block = position;
    row.inPool = false;
    row.abandoned = false;
    row.transaction = undefined;
    row.witnessKey = hashKey(wtxid(transaction));
    row.conflicts = undefined;
    this.#dropped.delete(row);
    this.#unsent.delete(row);
    for (const outpoint of row.inputs) this.#open.delete(outpoint);
    return { row, kind: "confirmed" };
  }

  /** Marks all other rows that spend these inputs as conflicted. */
  #conflict(transaction: Transaction, position: InBlock): void {
    if (isCoinbase(transaction)) return;
    const key = hashKey(txid(transaction));
    for (const { prevout } of transaction.inputs)
      for (const conflict of this.#spenders.get(outPointKey(prevout)) ?? [])
        if (conflict.key !== key && !conflict.block) this.#conflictWith(conflict, position);
  }

  #conflictWith(conflict: Row, { hash, height }: InBlock): void {
    this.#changed();
    conflict.conflicts ??= new Map();
    conflict.conflicts.set(hashKey(hash), height);
    this.#touch(hashKey(hash), conflict);
  }

  #add(transaction: Transaction, received = Math.floor(this.#options.now() / 1000)): Row {
    const row = rowOf(transaction, this.#options.ownerOf, received);
    this.#rows.set(row.key, row);
    for (const { owner } of row.credits) this.#options.onPaid?.(owner);
    for (const credit of row.credits) this.#addCoin(row, credit);
    for (const outpoint of row.inputs) this.#addSpender(row, outpoint);
    return row;
  }

  #addCoin(row: Row, credit: Credit): void {
    const outpoint = outpointAt(row, credit.vout);
    const coin = { outpoint, row, credit };
    this.#coins.set(outpoint, coin);
    const spenders = [...(this.#spenders.get(outpoint) ?? [])];
    if (!spenders.some(({ block }) => block)) this.#open.set(outpoint, coin);
  }

  #addSpender(row: Row, outpoint: string): void {
    const spenders = this.#spenders.get(outpoint) ?? new Set();
    spenders.add(row);
    this.#spenders.set(outpoint, spenders);
    for (const { block } of spenders) if (block) this.#conflictWith(row, block);
  }

  /** Makes the coins available again that a row spent. Called when the row is no longer in a block. */
  #reopen(row: Row): void {
    for (const outpoint of row.inputs) {
      const coin = this.#coins.get(outpoint);
      if (coin) this.#open.set(outpoint, coin);
    }
  }

  #touch(blockKey: string, row: Row): void {
    const rows = this.#blocks.get(blockKey);
    if (rows) rows.push(row);
    else this.#blocks.set(blockKey, [row]);
  }

  /**
   * Whether a row can no longer be confirmed. That is so for a coinbase whose block is not active, for a row with
   * conflicts, and for descendants of such rows or of abandoned ones.
   */
  #isDead(row: Row): boolean {
    const known = this.#dead.get(row.key);
    if (known !== undefined) return known;
    // Transactions can't form cycles. This entry only prevents an endless recursion if a damaged file contains one.
    this.#dead.set(row.key, false);
    const dead =
      row.isCoinbase ||
      (row.conflicts !== undefined && row.conflicts.size > 0) ||
      row.parents.some((key) => {
        const parent = this.#rows.get(key);
        return parent !== undefined && !parent.block && (parent.abandoned || this.#isDead(parent));
      });
    this.#dead.set(row.key, dead);
    return dead;
  }

  #noteDropped(row: Row): void {
    if (this.debitOf(row).value > 0) return;
    this.#dropped.add(row);
    const max = this.#options.maxDropped ?? MAX_DROPPED;
    for (const oldest of this.#dropped) {
      if (this.#dropped.size <= max) return;
      this.#forget(oldest);
    }
  }

  /** Removes a payment from others that has left the mempool. Keeps it if a row of ours spends from it. */
  #forget(row: Row): void {
    this.#dropped.delete(row);
    if (this.childrenOf(row).length === 0) this.discard(row);
  }

  /** Removes every trace of a row. It must not be in a block. */
  discard(row: Row): void {
    this.#changed();
    this.#rows.delete(row.key);
    this.#unsent.delete(row);
    for (const { vout } of row.credits) {
      this.#coins.delete(outpointAt(row, vout));
      this.#open.delete(outpointAt(row, vout));
    }
    for (const outpoint of row.inputs) this.#unspend(row, outpoint);
    for (const blockKey of row.conflicts?.keys() ?? []) {
      const others = (this.#blocks.get(blockKey) ?? []).filter((other) => other !== row);
      this.#blocks.set(blockKey, others);
    }
  }

  #unspend(row: Row, outpoint: string): void {
    const spenders = this.#spenders.get(outpoint);
    spenders?.delete(row);
    if (spenders?.size === 0) this.#spenders.delete(outpoint);
  }
}

export const outpointAt = ({ txid: hash }: Row, index: number): string => outPointKey({ hash, index });
