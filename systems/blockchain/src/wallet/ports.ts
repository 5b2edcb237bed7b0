/** What a wallet needs from the node, and nothing more. The node passes adapters; tests pass a simple chain. */
import type { RewardIndex } from "../chain/reward-types.ts";
import type { Block } from "../primitives/block.ts";
import type { OutPoint, Transaction } from "../primitives/transaction.ts";
import type { Steps } from "../time-slices.ts";

/** Events come in order, each after the chain has written its own change. */
export interface ChainEvent {
  readonly kind: "connected" | "disconnected";
  readonly block: Block;
  readonly height: number;
  readonly hash: Buffer;
}

export interface ConfirmedTransaction {
  readonly transaction: Transaction;
  readonly height: number;
  readonly blockHash: Buffer;
  readonly blockTime: number;
  /** The position in the block; 0 is the coinbase. */
  readonly index: number;
}

export interface WalletChain {
  /** `time` is in seconds since 1970. */
  tip(): { readonly height: number; readonly hash: Buffer; readonly time: number };
  subscribe(listener: (event: ChainEvent) => void): () => void;
  /** Registers work to run before a block is connected or disconnected. It is only an optimisation. */
  beforeBlock?(prepare: (block: Block) => Steps<void>): () => void;
  /** All confirmed transactions from this height on that pay to the script or spend from it. */
  historyOf(script: Buffer, fromHeight: number): AsyncIterable<ConfirmedTransaction>;
  transaction(txid: Buffer): Promise<Transaction | undefined>;
  /** Whether any block paid to the script, even one that was pruned. */
  isUsed(script: Buffer): boolean;
  /** Rejects with `pruned` or `scanning` if `historyOf` would leave out transactions whose blocks are not here. */
  requireHistory(script: Buffer, fromHeight: number): Promise<void>;
  /** Whether `historyOf` leaves exactly those coins unspent that the script has from this height on. */
  historyMatchesCoins?(script: Buffer, fromHeight: number): Promise<boolean>;
  /** The height of the first block with this time or a later one. One above the tip if there is none. */
  heightSince(seconds: number): number;
  /** Without it, a wallet keeps all its mining rewards in memory. */
  readonly rewards?: {
    readonly index: RewardIndex;
    /** The transactions that `RewardIndex.othersOf` names. */
    paymentsOf(script: Buffer, first: number, last: number): AsyncIterable<ConfirmedTransaction>;
  };
}

export type PoolEvent =
  | { readonly kind: "added"; readonly transaction: Transaction }
  /**
   * `block` means that the transaction was confirmed. After any other reason it is in neither a block nor the mempool.
   */
  | { readonly kind: "removed"; readonly transaction: Transaction; readonly reason: string };

export interface WalletPool {
  transactions(): Iterable<Transaction>;
  subscribe(listener: (event: PoolEvent) => void): () => void;
  /**
   * Accepts a transaction as one that a user sent, and relays it. Rejects with the reason if it violates the policy.
   */
  submit(transaction: Transaction): Promise<void>;
  /** In satoshis per virtual byte, for confirmation within this many blocks. Undefined while nothing is known. */
  feeRate(confirmationTarget: number): number | undefined;
  /** The lowest fee rate that is accepted, in satoshis per virtual byte. */
  minimumFeeRate(): number;
  /**
   * Returns a function that gives the extra fee, in satoshis, that lifts the unconfirmed ancestors of some outputs to
   * `feeRate` (CPFP). `spent` are the payment's preselected inputs. Mempool transactions that spend them are ignored,
   * since the payment replaces them.
   */
  bumpFee(feeRate: number, spent: readonly OutPoint[]): (outpoints: readonly OutPoint[]) => number;
  /**
   * The fraction of the mempool's ancestor or descendant limit that a payment from this transaction would use: 0 if the
   * transaction is confirmed, and more than 1 if the payment would be refused.
   */
  chainLimitShare(txid: Buffer): number;
}
