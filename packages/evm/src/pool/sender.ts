import type { Account } from "../types.ts";
import { type Entry, type PoolTransaction, tipAt } from "./entry.ts";

/**
 * One sender's transactions by nonce. The first `pendingCount` follow the account's nonce without a gap and can be in
 * the next block. The others wait for a missing one.
 */
export class SenderQueue<T extends PoolTransaction> {
  readonly address: string;
  readonly #entries: Entry<T>[] = [];
  #nonce: bigint;
  #balance: bigint;
  #pendingCount = 0;
  /** `#nonce` plus `#pendingCount`. It is kept, because converting a number to a bigint is slow. */
  #nextNonce: bigint;
  #totalCost = 0n;
  /** Cached for one base fee, because a full pool needs it for each new transaction. */
  #lowestTip: { readonly baseFee: bigint; tip: bigint } | undefined;

  constructor(address: string, account: Pick<Account, "nonce" | "balance">) {
    this.address = address;
    this.#nonce = this.#nextNonce = account.nonce;
    this.#balance = account.balance;
  }

  get entries(): readonly Entry<T>[] {
    return this.#entries;
  }

  get pendingCount(): number {
    return this.#pendingCount;
  }

  get totalCost(): bigint {
    return this.#totalCost;
  }

  get balance(): bigint {
    return this.#balance;
  }

  /** The account's nonce after the last block. */
  get nonce(): bigint {
    return this.#nonce;
  }

  /** The nonce for the sender's next transaction. */
  get nextNonce(): bigint {
    return this.#nextNonce;
  }

  get last(): Entry<T> | undefined {
    return this.#entries.at(-1);
  }

  at(nonce: bigint): Entry<T> | undefined {
    const entry = this.#entries[this.#indexOf(nonce)];
    return entry?.transaction.nonce === nonce ? entry : undefined;
  }

  /** Inserts a transaction at its nonce. Returns the one that it replaces, if any. */
  put(entry: Entry<T>): Entry<T> | undefined {
    const { nonce } = entry.transaction;
    const index = this.#indexOf(nonce);
    const replaced = this.#entries[index]?.transaction.nonce === nonce ? this.#entries[index] : undefined;
    if (index === this.#entries.length) this.#entries.push(entry);
    else this.#entries.splice(index, replaced ? 1 : 0, entry);
    this.#totalCost += entry.cost - (replaced?.cost ?? 0n);
    if (replaced) this.#lowestTip = undefined;
    else this.#promote();
    return replaced;
  }

  remove(entry: Entry<T>): void {
    const index = this.#indexOf(entry.transaction.nonce);
    if (this.#entries[index] !== entry) return;
    this.#entries.splice(index, 1);
    this.#totalCost -= entry.cost;
    if (index >= this.#pendingCount) return;
    this.#pendingCount = index;
    this.#nextNonce = entry.transaction.nonce;
    this.#lowestTip = undefined;
  }

  /** Updates the account after a block. Drops and returns the transactions that were mined or are now unaffordable. */
  update(account: Pick<Account, "nonce" | "balance">): readonly Entry<T>[] {
    this.#nonce = this.#nextNonce = account.nonce;
    this.#balance = account.balance;
    const isGone = (entry: Entry<T>) => entry.transaction.nonce < account.nonce || entry.cost > account.balance;
    const dropped = this.#entries.filter(isGone);
    if (dropped.length > 0) {
      const kept = this.#entries.filter((entry) => !isGone(entry));
      this.#entries.length = 0;
      for (const entry of kept) this.#entries.push(entry);
      for (const entry of dropped) this.#totalCost -= entry.cost;
    }
    this.#pendingCount = 0;
    this.#lowestTip = undefined;
    this.#promote();
    return dropped;
  }

  /** The lowest tip among the pending transactions. Eviction ranks the last one by it, as it needs all before it. */
  lowestTip(baseFee: bigint): bigint {
    if (this.#lowestTip?.baseFee !== baseFee) {
      const tips = this.#entries.slice(0, this.#pendingCount).map(({ transaction }) => tipAt(transaction, baseFee));
      this.#lowestTip = { baseFee, tip: tips.reduce((low, tip) => (tip < low ? tip : low), tips[0] ?? 0n) };
    }
    return this.#lowestTip.tip;
  }

  /** Makes queued transactions pending, up to the next nonce gap. */
  #promote(): void {
    for (;;) {
      const next = this.#entries[this.#pendingCount];
      if (next?.transaction.nonce !== this.nextNonce) return;
      if (this.#lowestTip && this.#pendingCount > 0) {
        const tip = tipAt(next.transaction, this.#lowestTip.baseFee);
        if (tip < this.#lowestTip.tip) this.#lowestTip.tip = tip;
      } else this.#lowestTip = undefined;
      this.#pendingCount++;
      this.#nextNonce++;
    }
  }

  /** Returns the index at which this nonce is or should be inserted. New transactions mostly come last. */
  #indexOf(nonce: bigint): number {
    const last = this.#entries.at(-1);
    if (last === undefined || last.transaction.nonce < nonce) return this.#entries.length;
    let low = 0;
    let high = this.#entries.length - 1;
    while (low < high) {
      const middle = (low + high) >> 1;
      const at = this.#entries[middle]?.transaction.nonce ?? 0n;
      if (at < nonce) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
