/**
 * Rebroadcast: submits the wallet's payments to the mempool again if they are in neither a block nor the mempool. This
 * happens at the start, after a reorganisation, and with the first block after every ten minutes, when a mempool that
 * was full may have room.
 */

import type { Transaction } from "../primitives/transaction.ts";
import type { Ledger } from "./ledger/ledger.ts";
import type { WalletTx } from "./ledger/wallet-tx.ts";
import type { ChainEvent, WalletChain, WalletPool } from "./ports.ts";

const EVERY_MS = 10 * 60_000;

export interface RebroadcasterOptions {
  readonly chain: Pick<WalletChain, "subscribe">;
  readonly pool: Pick<WalletPool, "submit">;
  readonly now: () => number;
  readonly ledger: () => Ledger;
  /** Runs the work while no payment is being made. */
  readonly enqueue: <T>(work: () => Promise<T>) => Promise<T>;
}

export class Rebroadcaster {
  readonly #options: RebroadcasterOptions;
  #offeredMs = 0;
  /** The payment that the mempool is looking at. */
  #current: { readonly key: string; readonly isTaken: Promise<boolean> } | undefined;
  /** The height of the highest disconnected block that has not been replaced yet. */
  #lostHeight: number | undefined;
  #stop: (() => void) | undefined;

  constructor(options: RebroadcasterOptions) {
    this.#options = options;
  }

  /** Resolves after the first attempt. */
  async start(): Promise<void> {
    await this.#rebroadcast();
    this.#stop = this.#options.chain.subscribe((event) => this.#onEvent(event));
  }

  stop(): void {
    this.#stop?.();
    this.#stop = undefined;
  }

  /** Waits until the mempool has decided about a payment, if it is looking at it. */
  async settled(key: string): Promise<void> {
    if (this.#current?.key === key) await this.#current.isTaken;
  }

  #onEvent({ kind, height }: ChainEvent): void {
    if (kind === "disconnected") {
      this.#lostHeight = Math.max(this.#lostHeight ?? 0, height);
      return;
    }
    const isReplaced = this.#lostHeight !== undefined && height >= this.#lostHeight;
    if (!isReplaced && this.#options.now() - this.#offeredMs < EVERY_MS) return;
    this.#lostHeight = undefined;
    // Set the time now, so that further blocks before the attempt don't start others.
    this.#offeredMs = this.#options.now();
    // Wait until the mempool has processed the block, which may happen after this listener.
    setImmediate(() => void (this.#stop && this.#rebroadcast()));
  }

  async #rebroadcast(): Promise<void> {
    const { ledger: current, now } = this.#options;
    const ledger = current();
    this.#offeredMs = now();
    let [taken, refused] = [0, 0];
    for (const wtx of [...ledger.wtxs()]) {
      if (!mayOffer(ledger, wtx)) continue;
      // If it is refused, its state does not change. The user may abandon it.
      this.#current = { key: wtx.key, isTaken: this.#submit(wtx.key) };
      if (await this.#current.isTaken) taken++;
      else refused++;
    }
    this.#current = undefined;
    // A chain of payments can be longer than the mempool accepts at once. Try again with the next block, which may make
    // room for the rest.
    if (taken > 0 && refused > 0) this.#offeredMs = 0;
  }

  /**
   * A payment that is just being made is not saved yet. Once it is its turn, it is in the mempool or was taken back.
   */
  #submit(key: string): Promise<boolean> {
    const { ledger, pool, enqueue } = this.#options;
    const work = async (): Promise<void> => {
      const wtx = ledger().wtx(key);
      if (wtx && mayOffer(ledger(), wtx)) await pool.submit(wtx.transaction);
    };
    return enqueue(work).then(isTrue, isFalse);
  }
}

/** Whoever spends a coin anew wants the later payment. With a higher fee, the earlier one would replace it. */
const mayOffer = (ledger: Ledger, wtx: WalletTx): wtx is WalletTx & { readonly transaction: Transaction } =>
  wtx.transaction !== undefined &&
  ledger.state(wtx) === "inactive" &&
  ledger.debitOf(wtx).value > 0 &&
  !ledger.conflictsOf(wtx).some(({ inPool, received }) => inPool && received > wtx.received);

const isTrue = (): boolean => true;
const isFalse = (): boolean => false;
