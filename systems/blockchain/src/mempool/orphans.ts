/**
 * Orphan transactions, whose parents are not known yet. Anyone can invent them at no cost, so only a few small ones are
 * kept, and only for a while.
 */
import { hashKey } from "../primitives/hash.ts";
import { outPointKey, type Transaction, txWeight, wtxid } from "../primitives/transaction.ts";
import type { Sender } from "./types.ts";

const MAX_WEIGHT = 400_000;
const EXPIRY_SECONDS = 20 * 60;

export interface Orphan {
  readonly tx: Transaction;
  readonly until: number;
  readonly sender: Sender | undefined;
}

export class Orphans {
  readonly #limit: number;
  /** By wtxid, in order of arrival. */
  readonly #all = new Map<string, Orphan>();
  /** Wtxids of orphans, by the key of a transaction id that they spend from. */
  readonly #byParent = new Map<string, Set<string>>();

  constructor(limit: number) {
    this.#limit = limit;
  }

  get size(): number {
    return this.#all.size;
  }

  has(wtxid: Buffer): boolean {
    return this.#all.has(hashKey(wtxid));
  }

  /** Adds an orphan. Drops the oldest if there are too many, and returns how many were dropped. */
  add(tx: Transaction, now: number, sender?: Sender): number {
    const key = hashKey(wtxid(tx));
    if (this.#limit === 0 || this.#all.has(key) || txWeight(tx) > MAX_WEIGHT) return 0;
    this.expire(now);
    const dropped = [...this.#all.keys()].slice(0, Math.max(0, this.#all.size + 1 - this.#limit));
    for (const oldest of dropped) this.#remove(oldest);
    this.#all.set(key, { tx, until: now + EXPIRY_SECONDS, sender });
    for (const parent of parentsOf(tx)) {
      const children = this.#byParent.get(parent) ?? new Set();
      this.#byParent.set(parent, children.add(key));
    }
    return dropped.length;
  }

  /** Drops the orphans that this peer sent, and returns how many. */
  forgetOf(sender: number): number {
    return this.#removeWhere((orphan) => orphan.sender?.id === sender);
  }

  /** Removes and returns the orphans that spend from this transaction, since all their inputs may be known now. */
  takeChildren(txid: Buffer): Orphan[] {
    const keys = [...(this.#byParent.get(hashKey(txid)) ?? [])];
    return keys.flatMap((key) => this.#remove(key) ?? []);
  }

  /** Drops the orphans that a block's transactions double-spend (`spends`: `outPointKey`s). Returns how many. */
  forgetSpenders(transactions: readonly { readonly spends: readonly string[] }[]): number {
    if (this.#all.size === 0) return 0;
    const keysOf = ({ tx }: Orphan): string[] => tx.inputs.map(({ prevout }) => outPointKey(prevout));
    const orphanInputs = new Set([...this.#all.values()].flatMap(keysOf));
    const spent = new Set<string>();
    for (const { spends } of transactions) for (const key of spends) if (orphanInputs.has(key)) spent.add(key);
    return spent.size === 0 ? 0 : this.#removeWhere((orphan) => keysOf(orphan).some((key) => spent.has(key)));
  }

  expire(now: number): void {
    for (const [key, { until }] of this.#all) if (until <= now) this.#remove(key);
  }

  #removeWhere(isGone: (orphan: Orphan) => boolean): number {
    const before = this.#all.size;
    for (const [key, orphan] of this.#all) if (isGone(orphan)) this.#remove(key);
    return before - this.#all.size;
  }

  #remove(key: string): Orphan | undefined {
    const orphan = this.#all.get(key);
    if (!orphan) return undefined;
    this.#all.delete(key);
    for (const parent of parentsOf(orphan.tx)) {
      const children = this.#byParent.get(parent);
      children?.delete(key);
      if (children?.size === 0) this.#byParent.delete(parent);
    }
    return orphan;
  }
}

const parentsOf = (tx: Transaction): Set<string> => new Set(tx.inputs.map(({ prevout }) => hashKey(prevout.hash)));
