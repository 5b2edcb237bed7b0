/** Decides when a wallet's mining rewards are old (see `OldRewards`), and when a reorg makes them recent again. */
import { BlockchainError } from "../errors.ts";
import type { OwnedScript } from "./keys/key-pool.ts";
import type { ConfirmedTransaction, WalletChain } from "./ports.ts";
import type { TxStore } from "./tx-store/tx-store.ts";
import type { WalletTx } from "./tx-store/wallet-tx.ts";

/** A reward is old this many blocks after it matured, so that only a very deep reorg concerns it. */
const MARGIN_BLOCKS = 200;
const RELEASE_EVERY_BLOCKS = 128;
/** A script's rewards leave memory in batches of at least this many. */
const MIN_RELEASED = 32;

export interface RewardSyncOptions {
  readonly chain: WalletChain;
  readonly network: { readonly coinbaseMaturity: number };
  readonly onError?: ((message: string, error: unknown) => void) | undefined;
}

export class RewardSync {
  readonly #options: RewardSyncOptions;
  /** Undefined while the wallet scans, and after it has stopped. */
  readonly #idleStore: () => TxStore | undefined;
  #isReleasing = false;

  constructor(options: RewardSyncOptions, idleStore: () => TxStore | undefined) {
    this.#options = options;
    this.#idleStore = idleStore;
  }

  /** Rewards up to this height are old while the tip has the given one. */
  oldHeight(tipHeight: number): number {
    return tipHeight - this.#options.network.coinbaseMaturity - MARGIN_BLOCKS;
  }

  /** The script's history from the height `first` on, without the old rewards, which `txStore` has afterwards. */
  async *historyOf(
    txStore: TxStore,
    owned: OwnedScript,
    first: number,
    oldHeight: number,
  ): AsyncIterable<ConfirmedTransaction> {
    const { chain } = this.#options;
    if (first <= oldHeight) await chain.rewards?.index.extend(owned.script, oldHeight).catch(ignoreTemporary);
    const last = first <= oldHeight ? txStore.oldRewards.open(owned, first, oldHeight) : undefined;
    if (last !== undefined) yield* chain.rewards?.paymentsOf(owned.script, first, last) ?? [];
    yield* chain.historyOf(owned.script, Math.max(first, (last ?? -1) + 1));
  }

  /** Call this before the block at this height leaves the store. */
  beforeDisconnect(txStore: TxStore, height: number): void {
    const lastMature = height - 1 - this.#options.network.coinbaseMaturity;
    if (txStore.oldRewards.height > Math.max(0, lastMature)) txStore.restoreRewardsAbove(this.oldHeight(height - 1));
  }

  afterConnect(height: number): void {
    if (height % RELEASE_EVERY_BLOCKS !== 0 || this.#isReleasing) return;
    this.#isReleasing = true;
    void this.#release()
      .catch(ignoreTemporary)
      .catch((error: unknown) => this.#options.onError?.("old mining rewards stay in memory", error))
      .finally(() => {
        this.#isReleasing = false;
      });
  }

  async #release(): Promise<void> {
    const { chain } = this.#options;
    const txStore = this.#idleStore();
    if (!txStore || !chain.rewards) return;
    for (const oldest of oldestToRelease(txStore, this.oldHeight(chain.tip().height))) {
      await chain.rewards.index.extend(oldest.credits[0]!.owner.script, this.oldHeight(chain.tip().height));
      if (this.#idleStore() !== txStore) return;
      txStore.releaseRewards(oldest, this.oldHeight(chain.tip().height));
    }
  }
}

/** Of each script that has enough rewards up to this height in memory, the oldest. */
function oldestToRelease(txStore: TxStore, height: number): WalletTx[] {
  const byOwner = new Map<OwnedScript, { readonly oldest: WalletTx; count: number }>();
  for (const wtx of txStore.wtxs()) {
    if (!wtx.isCoinbase || !wtx.block || wtx.block.height > height || txStore.oldRewards.isLoaded(wtx)) continue;
    const { owner } = wtx.credits[0]!;
    const found = byOwner.get(owner) ?? { oldest: wtx, count: 0 };
    found.count++;
    byOwner.set(owner, found);
  }
  return [...byOwner.values()].filter(({ count }) => count >= MIN_RELEASED).map(({ oldest }) => oldest);
}

const TEMPORARY: ReadonlySet<string> = new Set(["busy", "disk-full", "closed"]);

/** The rewards that the index lacks then stay in memory until the next attempt. */
function ignoreTemporary(error: unknown): void {
  if (!(error instanceof BlockchainError && TEMPORARY.has(error.code))) throw error;
}
