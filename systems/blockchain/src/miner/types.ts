/** Block templates and the miner's interface. */
import type { MempoolEntry } from "../mempool/types.ts";
import type { Block } from "../primitives/block.ts";
import type { Transaction } from "../primitives/transaction.ts";

/** Everything about a block except its proof of work. */
export interface BlockTemplate {
  readonly height: number;
  readonly previous: Buffer;
  readonly version: number;
  readonly bits: number;
  /** When the template was created. The miner may use a later time. */
  readonly time: number;
  /** The earliest valid time. */
  readonly minTime: number;
  /** Subsidy and fees. */
  readonly coinbaseValue: number;
  readonly fees: number;
  /** In the order of the block, without the coinbase. */
  readonly entries: readonly MempoolEntry[];
  readonly weight: number;
  readonly sigopCost: number;
  /** The script of the output that commits to the witnesses (BIP 141). */
  readonly commitmentScript: Buffer;
  /** A coinbase that pays `script`. Each extra nonce gives a different one. */
  coinbase(script: Buffer, extraNonce: number): Transaction;
  /** The complete block, with nonce 0. */
  block(script: Buffer, extraNonce: number): Block;
}

/** When the background miner mines. */
export type MiningPolicy =
  | { readonly kind: "always" }
  | { readonly kind: "transactions"; readonly atLeast: number }
  /**
   * One block every `ms`, or every `idleMs` once no transaction has come for 48 such intervals. Until the first coins can
   * be spent, blocks are mined without a pause.
   */
  | { readonly kind: "interval"; readonly ms: number; readonly idleMs?: number };

export interface MinerStatus {
  readonly isRunning: boolean;
  /** False while the miner waits because of the policy, the sync or the disk. `waitingFor` says for what. */
  readonly isHashing: boolean;
  readonly waitingFor: string | undefined;
  readonly workers: number;
  /** The share of each worker's time, from 0 to 1. */
  readonly cpuShare: number;
  /** Hashes per second over the last minute. */
  readonly hashRate: number;
  readonly hashes: number;
  readonly blocksFound: number;
  readonly lastTemplate: { readonly weight: number; readonly transactionCount: number } | undefined;
}

export interface Miner {
  readonly status: MinerStatus;
  /** Idempotent. */
  start(): void;
  /** Resolves once no worker runs. Idempotent. The miner can be started again. */
  stop(): Promise<void>;
  setScript(script: Buffer): void;
  template(): Promise<BlockTemplate>;
  /**
   * Mines `count` blocks now, whatever the policy. Rejects if the chain refuses one. After `maxTries` hashes in total,
   * it resolves with the blocks found so far.
   */
  generate(count: number, script: Buffer, options?: GenerateOptions): Promise<readonly Buffer[]>;
  /**
   * Mines one block on the tip with exactly these transactions. Adds it to the chain unless `submit` is false. Rejects
   * if it would be invalid.
   */
  generateBlock(
    script: Buffer,
    transactions: readonly Transaction[],
    options?: { readonly submit?: boolean },
  ): Promise<Block>;
  /** Stops the miner for good. */
  close(): Promise<void>;
}

export interface GenerateOptions {
  readonly maxTries?: number;
  readonly signal?: AbortSignal;
}
