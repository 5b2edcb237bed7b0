/** The limits of a pool. Sizes are in bytes, prices in wei per unit of gas. */
export interface PoolLimits {
  readonly transactions: number;
  readonly bytes: number;
  readonly perSender: number;
  /** The maximum size of a transaction. Blobs are counted separately. */
  readonly transactionBytes: number;
  /** The lowest accepted tip. */
  readonly minimumTip: bigint;
  /** By how many percent a replacement must raise the price. */
  readonly bumpPercent: number;
  readonly blobBumpPercent: number;
  /** How long a transaction may wait for a missing nonce. */
  readonly queuedMs: number;
  /**
   * Whether to accept legacy transactions without a chain id. They are valid on every chain, so anybody could repeat
   * them elsewhere.
   */
  readonly allowUnprotected: boolean;
}

/**
 * @limit mojave: the total size of the transaction pool | transactions behind a nonce gap are dropped first, then those
 * with the lowest tip
 */
const POOL_BYTES = 64 << 20;

/** Prices, sizes and times are geth's defaults. */
export const defaultLimits: PoolLimits = {
  /**
   * @limit mezo and mojave: transactions in the pool (mezo's `mempool.size`) | transactions behind a nonce gap are
   * dropped first, then those with the lowest tip. If the new transaction ranks lowest, it is refused, usually with
   * `transaction underpriced`
   */
  transactions: 10_000,
  bytes: POOL_BYTES,
  /**
   * @limit mezo and mojave: transactions of one sender in the pool | a further one is refused with
   * `account limit exceeded`
   */
  perSender: 2_000,
  /** @limit mojave: the size of a transaction | it is refused with `oversized data` */
  transactionBytes: 128 << 10,
  minimumTip: 0n,
  bumpPercent: 10,
  blobBumpPercent: 100,
  /**
   * @limit mezo and mojave: how long a transaction waits in the pool for a missing earlier nonce | the transaction is
   * dropped
   */
  queuedMs: 3 * 3_600_000,
  allowUnprotected: false,
};
