/** A coinbase with one spendable output. */
export interface Reward {
  readonly txid: Buffer;
  readonly wtxid: Buffer;
  readonly blockHash: Buffer;
  readonly blockTime: number;
  readonly height: number;
  readonly vout: number;
  readonly value: number;
  /** The value of this reward and all earlier ones of its script. */
  readonly total: number;
}

/** A script's rewards are indexed up to and including `height`, and are numbered from 0 to below `count`. */
export interface RewardsEnd {
  readonly height: number;
  readonly count: number;
}

/**
 * The history of a mining address, split into numbered rewards and the few other transactions. With it, a wallet
 * neither reads all rewards at its start, nor keeps them in memory.
 */
export interface RewardIndex {
  /** Indexes the script up to this height. May stop short, or do nothing if the script has few transactions. */
  extend(script: Buffer, height: number): Promise<void>;
  /** Undefined if the script is not indexed, or after a reorg below its end, until the next `extend`. */
  endOf(script: Buffer): RewardsEnd | undefined;
  /** A reward keeps its number for as long as its block is on the active chain. */
  at(script: Buffer, number: number): Reward;
  /** The height of a coinbase of the active chain. Undefined for any other id. */
  heightOf(txid: Buffer): number | undefined;
  /** The ids of the script's indexed transactions that are no rewards, from the height `first` up to `last`. */
  othersOf(script: Buffer, first: number, last: number): AsyncIterable<Buffer>;
}
