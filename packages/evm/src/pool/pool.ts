/**
 * The transaction pool (mempool). As in geth, a transaction is pending if it can be in the next block, and queued if it
 * waits behind a gap in its sender's nonces.
 */
import { toHex } from "../bytes/hex.ts";
import type { Account, Address, Hash } from "../types.ts";
import { TransactionsByPrice } from "./best.ts";
import { costOf, type Entry, type PoolTransaction } from "./entry.ts";
import { PoolError } from "./errors.ts";
import { EvictionQueue } from "./evict.ts";
import { defaultLimits, type PoolLimits } from "./limits.ts";
import { SenderQueue } from "./sender.ts";
import { type PoolHead, validateStateless } from "./validate.ts";

/** Returns an account's state after the newest block. */
export type ReadAccount = (address: Address) => Account | undefined;

const emptyAccount: Pick<Account, "nonce" | "balance"> = { nonce: 0n, balance: 0n };

export interface AddResult<T extends PoolTransaction> {
  /** Transactions that can now be in the next block: the new one, and those that waited for it. */
  readonly pending: readonly T[];
  readonly replaced: T | undefined;
}

/** Is told of each change as it happens. `nextNonce` is the sender's after the change. */
export interface PoolWatcher<T extends PoolTransaction> {
  added(entry: Entry<T>, nextNonce: bigint): void;
  /** The sender has lost transactions, or its account has changed. `nextNonce` is undefined if it has none left. */
  changed(sender: string, nextNonce: bigint | undefined, removed: readonly Entry<T>[]): void;
}

/**
 * Transactions that wait for a block. It contains only transactions that are valid after the newest block, so call
 * `advance` for each new block. If it refuses something, it throws a `PoolError` and is unchanged. Callers give the
 * time, in milliseconds since 1970.
 */
export class Pool<T extends PoolTransaction = PoolTransaction> {
  readonly #limits: PoolLimits;
  readonly #readAccount: ReadAccount;
  #head: PoolHead;
  readonly #senders = new Map<string, SenderQueue<T>>();
  readonly #byHash = new Map<string, Entry<T>>();
  readonly #watchers = new Set<PoolWatcher<T>>();
  #bytes = 0;
  #pendingCount = 0;
  #nextOrder = 0;
  /** Created when the pool is full for the first time at the current base fee. */
  #evictions: EvictionQueue<T> | undefined;

  constructor(head: PoolHead, account: ReadAccount, limits: Partial<PoolLimits> = {}) {
    this.#head = head;
    this.#readAccount = account;
    this.#limits = { ...defaultLimits, ...limits };
  }

  /** The number of transactions, how many of them can be in the next block, and their total size. */
  get size(): { readonly all: number; readonly pending: number; readonly bytes: number } {
    return { all: this.#byHash.size, pending: this.#pendingCount, bytes: this.#bytes };
  }

  get(hash: Hash): T | undefined {
    return this.#byHash.get(toHex(hash))?.transaction;
  }

  /** Returns the nonce for the sender's next transaction. */
  nextNonce(address: Address): bigint {
    return this.#senders.get(toHex(address))?.nextNonce ?? this.#readAccount(address)?.nonce ?? 0n;
  }

  /** Returns transactions, ordered by sender and nonce. Those in `queued` wait for one that is missing. */
  content(address?: Address): { readonly pending: readonly T[]; readonly queued: readonly T[] } {
    const queue = address && this.#senders.get(toHex(address));
    const senders = address ? (queue ? [queue] : []) : [...this.#senders.values()];
    const collect = (from: (sender: SenderQueue<T>) => readonly Entry<T>[]) =>
      senders.flatMap((sender) => from(sender).map(({ transaction }) => transaction));
    return {
      pending: collect(({ entries, pendingCount }) => entries.slice(0, pendingCount)),
      queued: collect(({ entries, pendingCount }) => entries.slice(pendingCount)),
    };
  }

  /** Reports each transaction as added, and then every change until the returned function is called. */
  watch(watcher: PoolWatcher<T>): () => void {
    for (const { entries, nextNonce } of this.#senders.values())
      for (const entry of entries) watcher.added(entry, nextNonce);
    this.#watchers.add(watcher);
    return () => this.#watchers.delete(watcher);
  }

  /** Returns the pending transactions in the order in which a block should take them. */
  best(baseFee = this.#head.baseFee, blobBaseFee = this.#head.blobBaseFee): TransactionsByPrice<T> {
    return new TransactionsByPrice(this.#senders.values(), baseFee, blobBaseFee);
  }

  /** `size` is the encoded length in bytes, as received. */
  add(transaction: T, size: number, now: number): AddResult<T> {
    const hash = toHex(transaction.hash);
    if (this.#byHash.has(hash)) throw new PoolError("ALREADY_KNOWN");
    validateStateless(transaction, size, this.#head, this.#limits);
    const address = toHex(transaction.sender);
    const cost = costOf(transaction);
    const entry = { transaction, sender: address, hash, size, cost, order: this.#nextOrder++, addedAt: now };
    const sender =
      this.#senders.get(address) ?? new SenderQueue<T>(address, this.#readAccount(transaction.sender) ?? emptyAccount);
    const old = sender.at(transaction.nonce);
    this.#checkAgainstAccount(sender, entry, old);
    this.#senders.set(address, sender);
    const pendingBefore = sender.pendingCount;
    this.#insert(entry);
    this.#evict(entry, old);
    const isReplacedPending = old && transaction.nonce < sender.nextNonce;
    const pending = isReplacedPending ? [entry] : sender.entries.slice(pendingBefore, sender.pendingCount);
    return { pending: pending.map((item) => item.transaction), replaced: old?.transaction };
  }

  /** Drops a transaction that turned out to be invalid. The sender's later ones wait for another with its nonce. */
  remove(transaction: PoolTransaction): void {
    const entry = this.#byHash.get(toHex(transaction.hash));
    if (entry) this.#drop(entry);
  }

  /**
   * Adapts the pool to a new head. `changed` are the accounts that may have changed; if left out, all may have. Returns
   * the transactions that can't be in a block any more, including those that the new block contains.
   */
  advance(head: PoolHead, changed?: Iterable<Address>): readonly T[] {
    this.#head = head;
    this.#evictions = undefined;
    const addresses = changed ? [...changed].map(toHex) : [...this.#senders.keys()];
    return addresses.flatMap((address) => {
      const sender = this.#senders.get(address);
      return sender ? this.#revalidate(sender) : [];
    });
  }

  /** Drops transactions that have waited too long for a missing nonce. */
  expire(now: number): readonly T[] {
    const isExpired = ({ addedAt }: Entry<T>) => now - addedAt >= this.#limits.queuedMs;
    const expired = [...this.#senders.values()].flatMap(({ entries, pendingCount }) =>
      entries.slice(pendingCount).filter(isExpired),
    );
    for (const entry of expired) this.#drop(entry);
    return expired.map(({ transaction }) => transaction);
  }

  #checkAgainstAccount(sender: SenderQueue<T>, entry: Entry<T>, old: Entry<T> | undefined): void {
    const { nonce } = entry.transaction;
    if (nonce < sender.nonce) throw new PoolError("NONCE_TOO_LOW", `next nonce ${sender.nonce}, tx nonce ${nonce}`);
    const { balance } = sender;
    const spent = sender.totalCost - (old?.cost ?? 0n);
    if (balance < entry.cost)
      throw new PoolError(
        "INSUFFICIENT_FUNDS",
        `balance ${balance}, tx cost ${entry.cost}, overshot ${entry.cost - balance}`,
      );
    if (balance < spent + entry.cost)
      throw new PoolError(
        "INSUFFICIENT_FUNDS",
        `balance ${balance}, queued cost ${spent}, tx cost ${entry.cost}, overshot ${spent + entry.cost - balance}`,
      );
    if (old) this.#requireBump(old.transaction, entry.transaction);
    else if (sender.entries.length >= this.#limits.perSender)
      throw new PoolError("ACCOUNT_LIMIT", `pooled ${sender.entries.length} txs`);
  }

  /** A replacement must raise the price. Otherwise a sender could flood the network with replacements for free. */
  #requireBump(old: T, next: T): void {
    const bump = BigInt(old.type === 3 ? this.#limits.blobBumpPercent : this.#limits.bumpPercent); // Type 3: blobs.
    const isRaised = (before = 0n, after = 0n) => after > before && after * 100n >= before * (100n + bump);
    const isEnough =
      isRaised(old.maxFeePerGas, next.maxFeePerGas) &&
      (old.maxPriorityFeePerGas === 0n || isRaised(old.maxPriorityFeePerGas, next.maxPriorityFeePerGas)) &&
      (old.type !== 3 || isRaised(old.maxFeePerBlobGas, next.maxFeePerBlobGas));
    if (!isEnough) throw new PoolError("REPLACEMENT_UNDERPRICED");
  }

  #insert(entry: Entry<T>): void {
    const sender = this.#senders.get(entry.sender) ?? this.#addSender(entry);
    const before = sender.pendingCount;
    const old = sender.put(entry);
    if (old) this.#byHash.delete(old.hash);
    this.#byHash.set(entry.hash, entry);
    this.#bytes += entry.size - (old?.size ?? 0);
    this.#pendingCount += sender.pendingCount - before;
    this.#evictions?.changed(sender);
    for (const watcher of this.#watchers) {
      watcher.added(entry, sender.nextNonce);
      if (old) watcher.changed(sender.address, sender.nextNonce, [old]);
    }
  }

  #addSender(entry: Entry<T>): SenderQueue<T> {
    const sender = new SenderQueue<T>(entry.sender, this.#readAccount(entry.transaction.sender) ?? emptyAccount);
    this.#senders.set(entry.sender, sender);
    return sender;
  }

  /** Evicts the worst transactions until the pool is within its limits. If that hits `added`, rolls back and throws. */
  #evict(added: Entry<T>, old: Entry<T> | undefined): void {
    const evicted: Entry<T>[] = [];
    while (this.#byHash.size > this.#limits.transactions || this.#bytes > this.#limits.bytes) {
      this.#evictions ??= new EvictionQueue(this.#senders, this.#head.baseFee);
      const worst = this.#evictions.worst();
      if (!worst) return;
      const isPending = worst.transaction.nonce < (this.#senders.get(worst.sender)?.nextNonce ?? 0n);
      this.#drop(worst);
      if (worst === added) {
        for (const entry of evicted.reverse()) this.#insert(entry);
        if (old) this.#insert(old);
        throw new PoolError(isPending ? "UNDERPRICED" : "FUTURE_REPLACES_PENDING");
      }
      evicted.push(worst);
    }
  }

  #drop(entry: Entry<T>): void {
    const sender = this.#senders.get(entry.sender);
    if (!sender || !this.#byHash.delete(entry.hash)) return;
    const before = sender.pendingCount;
    sender.remove(entry);
    this.#bytes -= entry.size;
    this.#pendingCount += sender.pendingCount - before;
    this.#updateSender(sender, [entry]);
  }

  #revalidate(sender: SenderQueue<T>): readonly T[] {
    const first = sender.entries[0];
    if (!first) return [];
    const before = sender.pendingCount;
    const dropped = sender.update(this.#readAccount(first.transaction.sender) ?? emptyAccount);
    for (const entry of dropped) {
      this.#byHash.delete(entry.hash);
      this.#bytes -= entry.size;
    }
    this.#pendingCount += sender.pendingCount - before;
    this.#updateSender(sender, dropped);
    return dropped.map(({ transaction }) => transaction);
  }

  #updateSender(sender: SenderQueue<T>, removed: readonly Entry<T>[]): void {
    const isEmpty = sender.entries.length === 0;
    if (isEmpty) this.#senders.delete(sender.address);
    this.#evictions?.changed(sender);
    for (const watcher of this.#watchers)
      watcher.changed(sender.address, isEmpty ? undefined : sender.nextNonce, removed);
  }
}
