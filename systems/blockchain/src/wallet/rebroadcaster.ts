/**
 * Rebroadcast: submits the wallet's payments to the mempool again if they are in neither a block nor the mempool. This
 * happens at the start, after a reorganisation, and with the first block after every ten minutes, when a mempool that
 * was full may have room. A node may also start with a chain that is older than its payments, whose coins or lock
 * times are then still to come. So those that are left over at the start are tried with each block for ten minutes.
 */

import { createSerialQueue } from "@coracle/base/async";
import type { Transaction } from "../primitives/transaction.ts";
import type { ChainEvent, WalletChain, WalletPool } from "./ports.ts";
import type { TxStore } from "./tx-store/tx-store.ts";
import type { WalletTx } from "./tx-store/wallet-tx.ts";

const INTERVAL_MS = 10 * 60_000;

export interface RebroadcasterOptions {
  readonly chain: Pick<WalletChain, "subscribe">;
  readonly pool: Pick<WalletPool, "submit">;
  readonly now: () => number;
  readonly txStore: () => TxStore;
  /** Runs work in the wallet's payment queue, so that no payment runs concurrently. */
  readonly enqueue: <T>(work: () => Promise<T>) => Promise<T>;
}

export class Rebroadcaster {
  readonly #options: RebroadcasterOptions;
  #lastAttemptMs = 0;
  /** The payment that is being submitted to the mempool. */
  #current: { readonly key: string; readonly isAccepted: Promise<boolean> } | undefined;
  /** The height of the highest disconnected block that has not been replaced yet. */
  #lostHeight: number | undefined;
  /** The keys of the transactions that were in neither a block nor the mempool after the start. */
  #leftOver: readonly string[] = [];
  #startedAtMs = 0;
  #isRetryWaiting = false;
  /** One attempt at a time, since `#current` names one payment. */
  readonly #serially = createSerialQueue();
  #stop: (() => void) | undefined;

  constructor(options: RebroadcasterOptions) {
    this.#options = options;
  }

  /** Resolves after the first attempt. */
  async start(): Promise<void> {
    await this.#rebroadcast();
    const txStore = this.#options.txStore();
    this.#leftOver = [...txStore.wtxs()]
      .filter((wtx) => wtx.transaction && txStore.state(wtx) === "inactive")
      .map(({ key }) => key);
    this.#startedAtMs = this.#options.now();
    this.#stop = this.#options.chain.subscribe((event) => this.#onEvent(event));
  }

  stop(): void {
    this.#stop?.();
    this.#stop = undefined;
  }

  /** If this payment is being submitted, waits until the mempool has accepted or rejected it. */
  async settled(key: string): Promise<void> {
    if (this.#current?.key === key) await this.#current.isAccepted;
  }

  #onEvent({ kind, height }: ChainEvent): void {
    if (kind === "disconnected") {
      this.#lostHeight = Math.max(this.#lostHeight ?? 0, height);
      return;
    }
    this.#retryLeftOverSoon();
    const isReplaced = this.#lostHeight !== undefined && height >= this.#lostHeight;
    if (!isReplaced && this.#options.now() - this.#lastAttemptMs < INTERVAL_MS) return;
    this.#lostHeight = undefined;
    // Set the time now, so that further blocks before the attempt don't start others.
    this.#lastAttemptMs = this.#options.now();
    // Wait until the mempool has processed the block, which may happen after this listener.
    setImmediate(() => void this.#serially(async () => this.#stop && this.#rebroadcast()));
  }

  #retryLeftOverSoon(): void {
    if (this.#options.now() - this.#startedAtMs >= INTERVAL_MS) this.#leftOver = [];
    if (this.#leftOver.length === 0 || this.#isRetryWaiting) return;
    this.#isRetryWaiting = true;
    setImmediate(() => void this.#serially(() => this.#retryLeftOver()));
  }

  async #retryLeftOver(): Promise<void> {
    this.#isRetryWaiting = false;
    for (const key of this.#leftOver) {
      if (!this.#stop) break;
      this.#current = { key, isAccepted: this.#submit(key) };
      await this.#current.isAccepted;
    }
    this.#current = undefined;
  }

  async #rebroadcast(): Promise<void> {
    const { txStore: current, now } = this.#options;
    const txStore = current();
    this.#lastAttemptMs = now();
    let [accepted, refused] = [0, 0];
    for (const wtx of [...txStore.wtxs()]) {
      if (!mayRebroadcast(txStore, wtx)) continue;
      // If it is refused, its state does not change. The user may abandon it.
      this.#current = { key: wtx.key, isAccepted: this.#submit(wtx.key) };
      if (await this.#current.isAccepted) accepted++;
      else refused++;
    }
    this.#current = undefined;
    // A chain of payments can be longer than the mempool accepts at once. Try again with the next block, which may make
    // room for the rest.
    if (accepted > 0 && refused > 0) this.#lastAttemptMs = 0;
  }

  /** Goes through the payment queue, so that a payment which is still being made, and not saved yet, is not sent. */
  #submit(key: string): Promise<boolean> {
    const { txStore, pool, enqueue } = this.#options;
    const work = async (): Promise<void> => {
      const wtx = txStore().wtx(key);
      if (wtx && mayRebroadcast(txStore(), wtx)) await pool.submit(wtx.transaction);
    };
    return enqueue(work).then(isTrue, isFalse);
  }
}

/** Our own inactive payments, unless a later one in the mempool spends the same coin: this could replace it. */
const mayRebroadcast = (txStore: TxStore, wtx: WalletTx): wtx is WalletTx & { readonly transaction: Transaction } =>
  wtx.transaction !== undefined &&
  txStore.state(wtx) === "inactive" &&
  txStore.debitOf(wtx).value > 0 &&
  !txStore.conflictsOf(wtx).some(({ inPool, received }) => inPool && received > wtx.received);

const isTrue = (): boolean => true;
const isFalse = (): boolean => false;
