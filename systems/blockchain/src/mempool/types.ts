/** The mempool's interface: transactions that wait for a block. */

import type { Coin } from "../chain/types.ts";
import type { OutPoint, Transaction } from "../primitives/transaction.ts";
import type { Steps } from "../time-slices.ts";

/** Rates are in satoshis per 1000 virtual bytes, as in Bitcoin Core. */
export interface MempoolPolicy {
  /** Refuse non-standard transactions, which blocks may still contain. Scripts always follow the relay rules. */
  readonly requireStandard: boolean;
  /** The lowest fee rate accepted. Default: 1000. */
  readonly minRelayFeeRate: number;
  /** The fee rate that a replacement must pay for its own size, in addition to the fees it replaces. Default: 1000. */
  readonly incrementalFeeRate: number;
  /** An output must be worth spending at this fee rate. Default: 3000. */
  readonly dustFeeRate: number;
  /** The maximum size of an OP_RETURN script, in bytes. 0: no such outputs. Default: 83. */
  readonly maxDataBytes: number;
  /** Whether outputs may be multisig scripts themselves, not only their hashes. Default: true. */
  readonly allowsBareMultisig: boolean;
  /** How many bytes a signature operation counts for at least. Default: 20. */
  readonly bytesPerSigop: number;
  /** The maximum number of ancestors in the pool, the transaction itself included. Default: 25. */
  readonly maxAncestors: number;
  readonly maxAncestorVbytes: number;
  readonly maxDescendants: number;
  readonly maxDescendantVbytes: number;
  /** Which transactions can be replaced: only those that signal it (BIP 125), all, or none. Default: `signaled`. */
  readonly replacement: "signaled" | "all" | "none";
  /** The maximum number of transactions that one replacement may remove. Default: 100. */
  readonly maxReplaced: number;
  /** After this time, a transaction is dropped. Default: 14 days. */
  readonly expirySeconds: number;
  /** The pool's memory limit. Default: see `mempoolBytes`. */
  readonly maxSizeBytes: number;
  /** The maximum number of orphans: transactions whose inputs are unknown. Default: 100. */
  readonly maxOrphans: number;
}

export type RemovalReason = "block" | "conflict" | "replaced" | "expired" | "evicted" | "reorganisation" | "requested";

export type MempoolEvent =
  /** `isReturning` if it was in a block that was disconnected. Thousands of those come at once. */
  | { readonly kind: "added"; readonly entry: MempoolEntry; readonly isReturning?: true }
  | { readonly kind: "removed"; readonly entry: MempoolEntry; readonly reason: RemovalReason };

/** A transaction in the pool. The totals of its ancestors and descendants include the transaction itself. */
export interface MempoolEntry {
  readonly tx: Transaction;
  readonly txid: Buffer;
  readonly wtxid: Buffer;
  /** In satoshis. */
  readonly fee: number;
  /** The fee plus what `prioritise` added. */
  readonly modifiedFee: number;
  readonly vsize: number;
  readonly weight: number;
  readonly sigopCost: number;
  /** When it entered the pool, in seconds since 1970. */
  readonly time: number;
  /** The tip's height when it entered the pool. */
  readonly height: number;
  /** The outputs that its inputs spend. */
  readonly coins: readonly Coin[];
  readonly parents: ReadonlySet<MempoolEntry>;
  readonly children: ReadonlySet<MempoolEntry>;
  readonly ancestors: PackageTotals;
  readonly descendants: PackageTotals;
  /** Whether it or an ancestor in the pool may be replaced (BIP 125). */
  readonly isReplaceable: boolean;
}

export interface PackageTotals {
  readonly count: number;
  readonly vsize: number;
  /** The sum of modified fees. */
  readonly fees: number;
  readonly sigopCost: number;
}

export type AcceptResult =
  | { readonly ok: true; readonly entry: MempoolEntry; readonly replaced: readonly MempoolEntry[] }
  /** It was kept apart until its parents come. Ask the sender for `missing`, which lists their transaction ids. */
  | {
      readonly ok: false;
      readonly kind: "orphan";
      readonly reason: "missing-inputs";
      readonly missing: readonly Buffer[];
    }
  /** `reason` and `detail` are Bitcoin Core's. `isInvalid`: it breaks consensus, so no honest node relays it. */
  | {
      readonly ok: false;
      readonly kind: "rejected";
      readonly reason: string;
      readonly detail: string;
      readonly isInvalid: boolean;
      /** It lacks a witness that it needs. With the witness, a transaction of the same id may be valid. */
      readonly lacksWitness?: boolean;
    };

export interface MempoolInfo {
  readonly count: number;
  readonly vbytes: number;
  /** An estimate of the memory used. */
  readonly usageBytes: number;
  readonly totalFee: number;
  readonly maxSizeBytes: number;
  /** The lowest fee rate accepted now: the relay minimum, or more while the pool is full. */
  readonly minFeeRate: number;
  readonly minRelayFeeRate: number;
  readonly incrementalFeeRate: number;
  readonly replacement: MempoolPolicy["replacement"];
  readonly maxDataBytes: number;
  readonly allowsBareMultisig: boolean;
  readonly maxAncestors: number;
  readonly maxDescendants: number;
  readonly orphanCount: number;
}

export interface FeeEstimate {
  /** In satoshis per 1000 virtual bytes. Undefined while too little is known. */
  readonly feeRate: number | undefined;
  /** The target of this estimate. It may be longer than requested. */
  readonly blocks: number;
  readonly errors: readonly string[];
}

export interface Mempool {
  readonly size: number;
  /** Increases with each change. */
  readonly sequence: number;
  info(): MempoolInfo;
  get(txid: Buffer): MempoolEntry | undefined;
  getByWtxid(wtxid: Buffer): MempoolEntry | undefined;
  has(txid: Buffer): boolean;
  /** Whether a transaction waits for its parents. By wtxid. */
  hasOrphan(wtxid: Buffer): boolean;
  /** Keeps a transaction that `submit` found to lack its parents, until they come. */
  keepOrphan(tx: Transaction, sender?: Sender): void;
  /** Drops the orphans that this peer sent. */
  forgetOrphansOf(sender: number): void;
  /** All entries, in the order in which they came. */
  entries(): IterableIterator<MempoolEntry>;
  /** All entries, the best ancestor fee rate first, as they were at the first step. Does not sort all. */
  byAncestorRate(): IterableIterator<MempoolEntry>;
  /** Updates the fee rate order after a block, in time slices. Otherwise `byAncestorRate` does it synchronously. */
  rank(): Steps<void>;
  /** The transaction in the pool that spends the output. */
  spender(outpoint: OutPoint): MempoolEntry | undefined;
  /** The output as a new transaction would see it: in the pool or the chain, and not yet spent in the pool. */
  coin(outpoint: OutPoint): Coin | undefined;
  /**
   * Accepts or refuses a transaction synchronously, so the answer matches the current tip. `maxFeeRate` refuses
   * transactions that pay more, which protects a wallet from mistakes. With `keepOrphan` (default: true), a transaction
   * with unknown inputs is kept until they come.
   */
  accept(tx: Transaction, options?: AcceptOptions): AcceptResult;
  /**
   * As `accept`, for transactions from outside. Worker threads first check the scripts of a large one, since a thousand
   * signatures would block this thread. Rejects with `busy` if too much is waiting for the threads; the transaction is
   * then not accepted.
   */
  submit(tx: Transaction, options?: AcceptOptions): Promise<AcceptResult>;
  /** Does the same checks as `accept` but changes nothing. */
  test(tx: Transaction, options?: AcceptOptions): AcceptResult;
  /** Validates transactions that may spend from each other, parents first. Changes nothing. */
  testPackage(transactions: readonly Transaction[]): PackageResult;
  /** Accepts a child and its parents. The child may pay the minimum of a full pool for them. */
  submitPackage(transactions: readonly Transaction[]): Promise<PackageResult>;
  /** Removes a transaction and all its descendants. */
  remove(txid: Buffer): boolean;
  /** Adds to the fee that mining and the limits are based on. The sum of the deltas stays a safe integer. */
  prioritise(txid: Buffer, feeDelta: number): void;
  ancestorsOf(entry: MempoolEntry): ReadonlySet<MempoolEntry>;
  descendantsOf(entry: MempoolEntry): ReadonlySet<MempoolEntry>;
  /** `blocks` is the target, from 1 to 1008. */
  estimateFee(blocks: number, mode?: "economical" | "conservative"): FeeEstimate;
  /** The counts behind an estimate in which `share` were confirmed within `blocks` (at most `MAX_TARGET`). */
  explainFee(blocks: number, share: number): RawEstimate;
  subscribe(listener: (event: MempoolEvent) => void): () => void;
  /** All fee deltas from `prioritise`, also those of transactions that are not in the pool. */
  prioritised(): readonly PrioritisedTransaction[];
  /** Writes the pool to its file atomically. Returns the file's path, or undefined if the pool has none. */
  save(): Promise<string | undefined>;
  /** Adds the transactions of a file that `save` wrote. Returns false if it is no such file. */
  import(path: string, options: ImportOptions): Promise<boolean>;
  /** Stops following the chain and saves the pool. Idempotent. */
  close(): Promise<void>;
}

/** What became of a transaction in a package. Undefined if it was not validated because another one failed. */
export type PackageOutcome =
  | {
      readonly kind: "accepted";
      readonly entry: MempoolEntry;
      /** The fee rate that counted, in satoshis per 1000 virtual bytes. */
      readonly feeRate: number;
      /** The wtxids of the transactions that paid it together. */
      readonly includes: readonly Buffer[];
      readonly replaced: readonly MempoolEntry[];
    }
  /** It was in the pool before, perhaps with another witness. */
  | { readonly kind: "known"; readonly entry: MempoolEntry }
  /** `reason` and `detail` are as in Bitcoin Core. */
  | { readonly kind: "rejected"; readonly reason: string; readonly detail: string };

export interface PackageResult {
  /** `success`, or why not. */
  readonly message: string;
  /** Whether the package as a whole breaks a policy rule, as opposed to one of its transactions failing. */
  readonly isPolicy: boolean;
  readonly outcomes: ReadonlyMap<Transaction, PackageOutcome>;
}

export interface PrioritisedTransaction {
  readonly txid: Buffer;
  readonly feeDelta: number;
  readonly entry: MempoolEntry | undefined;
}

export interface ImportOptions {
  /** Keep the times at which the transactions first came. Otherwise they come now. */
  readonly keepTimes: boolean;
  /** Add the file's fee deltas to the current ones. */
  readonly keepFeeDeltas: boolean;
}

export interface AcceptOptions {
  readonly maxFeeRate?: number;
  readonly keepOrphan?: boolean;
  /** Who sent the transaction. It is told if the transaction waits for its parents and is refused later. */
  readonly sender?: Sender;
  /** Other transactions pay for this one: it may pay less than a full pool demands, and with version 3 nothing. */
  readonly ignoreRollingMinimum?: boolean;
}

export interface Sender {
  readonly id: number;
  refused(tx: Transaction, result: Extract<AcceptResult, { readonly kind: "rejected" }>): void;
}

/** A range of fee rates in satoshis per 1000 virtual bytes, and how its transactions fared. The counts have decayed. */
export interface RateRange {
  readonly from: number;
  readonly to: number;
  readonly within: number;
  readonly confirmed: number;
  /** How many have waited in the pool for longer than the target. */
  readonly waiting: number;
  /** How many left the pool without being confirmed, after the target. */
  readonly failed: number;
}

export interface RawEstimate {
  readonly rate: number | undefined;
  /** The lowest range in which enough transactions were confirmed in time. */
  readonly pass: RateRange | undefined;
  /** The range below it, in which not enough were, or too few transactions are known. Undefined if there is none. */
  readonly fail: RateRange | undefined;
}
