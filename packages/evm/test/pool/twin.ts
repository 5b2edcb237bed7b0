import { toHex } from "../../src/bytes/hex.ts";
import { costOf, type PoolTransaction, tipAt } from "../../src/pool/entry.ts";

interface Item {
  transaction: PoolTransaction;
  size: number;
  order: number;
}

/** A simple and slow pool with the same rules. It has a single list and computes everything anew each time. */
export class NaivePool {
  items: Item[] = [];
  #order = 0;
  readonly #limits: { transactions: number; bytes: number; perSender: number };
  readonly #account: (address: Uint8Array) => { nonce: bigint; balance: bigint };

  constructor(limits: NaivePool["#limits"], account: NaivePool["#account"]) {
    this.#limits = limits;
    this.#account = account;
  }

  of(sender: Uint8Array): Item[] {
    return this.items
      .filter((item) => toHex(item.transaction.sender) === toHex(sender))
      .sort((a, b) => Number(a.transaction.nonce - b.transaction.nonce));
  }

  pendingOf(sender: Uint8Array): Item[] {
    const all = this.of(sender);
    const { nonce } = this.#account(sender);
    const gap = all.findIndex((item, index) => item.transaction.nonce !== nonce + BigInt(index));
    return gap < 0 ? all : all.slice(0, gap);
  }

  add(transaction: PoolTransaction, size: number, baseFee: bigint): boolean {
    const account = this.#account(transaction.sender);
    const own = this.of(transaction.sender);
    const old = own.find((item) => item.transaction.nonce === transaction.nonce);
    const others = own.filter((item) => item !== old);
    const cost = [...others.map((item) => item.transaction), transaction].reduce((sum, one) => sum + costOf(one), 0n);
    if (transaction.nonce < account.nonce || cost > account.balance) return false;
    if (old && !isTenthMore(old.transaction, transaction)) return false;
    if (!old && own.length >= this.#limits.perSender) return false;
    const before = this.items;
    const added = { transaction, size, order: this.#order++ };
    this.items = [...this.items.filter((item) => item !== old), added];
    while (this.items.length > this.#limits.transactions || sum(this.items) > this.#limits.bytes) {
      const worst = this.#worst(baseFee);
      this.items = this.items.filter((item) => item !== worst);
      if (worst !== added) continue;
      this.items = before;
      return false;
    }
    return true;
  }

  #worst(baseFee: bigint): Item | undefined {
    const lasts = this.#senders().map((sender) => {
      const all = this.of(sender);
      const pending = this.pendingOf(sender);
      const last = all.at(-1) as Item;
      const isPending = pending.length === all.length;
      const tips = (isPending ? pending : [last]).map((item) => tipAt(item.transaction, baseFee));
      return { last, isPending, worth: tips.reduce((a, b) => (a < b ? a : b)) };
    });
    lasts.sort(
      (a, b) => Number(a.isPending) - Number(b.isPending) || Number(a.worth - b.worth) || b.last.order - a.last.order,
    );
    return lasts[0]?.last;
  }

  advance(): void {
    this.items = this.items.filter(({ transaction }) => {
      const { nonce, balance } = this.#account(transaction.sender);
      return transaction.nonce >= nonce && costOf(transaction) <= balance;
    });
  }

  best(baseFee: bigint): PoolTransaction[] {
    const queues = this.#senders().map((sender) => this.pendingOf(sender));
    const order: PoolTransaction[] = [];
    for (;;) {
      const heads = queues
        .flatMap((queue) => queue[0] ?? [])
        .filter(({ transaction }) => tipAt(transaction, baseFee) >= 0n)
        .sort((a, b) => Number(tipAt(b.transaction, baseFee) - tipAt(a.transaction, baseFee)) || a.order - b.order);
      const first = heads[0];
      if (!first) return order;
      order.push(first.transaction);
      queues.find((queue) => queue[0] === first)?.shift();
    }
  }

  #senders(): Uint8Array[] {
    return [...new Map(this.items.map(({ transaction: { sender } }) => [toHex(sender), sender])).values()];
  }
}

const sum = (items: Item[]) => items.reduce((total, { size }) => total + size, 0);
const isTenthMore = (old: PoolTransaction, next: PoolTransaction) =>
  next.maxFeePerGas * 10n >= old.maxFeePerGas * 11n &&
  next.maxPriorityFeePerGas * 10n >= old.maxPriorityFeePerGas * 11n;
