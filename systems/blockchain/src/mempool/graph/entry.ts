/** A transaction in the mempool, with its fee, its size, and totals over its ancestors and descendants. */
import type { Coin } from "../../chain/types.ts";
import { hashKey } from "../../primitives/hash.ts";
import { type Transaction, totalSize, txid, txWeight, wtxid } from "../../primitives/transaction.ts";
import { defaultPolicy } from "../default-policy.ts";
import type { MempoolEntry } from "../types.ts";
import { type MutablePackageTotals, totalOf, withAncestors, withDescendants } from "./relatives.ts";

/** An entry's memory besides its transaction's bytes: objects, sets, map and heap slots. Measured, rounded up. */
const ENTRY_OVERHEAD_BYTES = 2_000;
const INPUT_OVERHEAD_BYTES = 500;
const OUTPUT_OVERHEAD_BYTES = 200;

/** BIP 125: a transaction may be replaced if one of its inputs has a lower sequence number than this. */
const REPLACEABLE_BELOW = 0xffff_fffe;

export interface EntryFields {
  readonly tx: Transaction;
  readonly coins: readonly Coin[];
  readonly fee: number;
  readonly sigopCost: number;
  /** The minimum number of bytes that each signature operation counts for. */
  readonly bytesPerSigop: number;
  readonly time: number;
  readonly height: number;
}

/** The size on which fees are based. A transaction with very many signature checks counts for more than its bytes. */
export const virtualSize = (tx: Transaction, sigopCost: number, bytesPerSigop = defaultPolicy.bytesPerSigop): number =>
  Math.ceil(Math.max(txWeight(tx), sigopCost * bytesPerSigop) / 4);

/** Only the graph may change an entry. */
export class PoolEntry implements MempoolEntry {
  readonly tx: Transaction;
  readonly txid: Buffer;
  readonly wtxid: Buffer;
  readonly key: string;
  readonly fee: number;
  readonly vsize: number;
  readonly weight: number;
  readonly sigopCost: number;
  readonly time: number;
  readonly height: number;
  readonly coins: readonly Coin[];
  readonly parents = new Set<PoolEntry>();
  readonly children = new Set<PoolEntry>();
  readonly usageBytes: number;
  /** Whether the entry may become invalid on another tip, because it spends a coinbase or has a lock time. */
  readonly isReorgSensitive: boolean;
  /** Whether one of its own inputs signals replaceability (BIP 125). */
  readonly signals: boolean;
  feeDelta = 0;
  /** Whether it is in the pool. The graph also has entries that readers must not see yet, or no longer. */
  isVisible = false;
  /** Whether a block has changed its relatives. Its totals are then counted again when they are next read. */
  isStale = false;
  #ancestors: MutablePackageTotals;
  #descendants: MutablePackageTotals;

  constructor({ tx, coins, fee, sigopCost, bytesPerSigop, time, height }: EntryFields) {
    this.tx = tx;
    this.txid = txid(tx);
    this.wtxid = wtxid(tx);
    this.key = hashKey(this.txid);
    this.fee = fee;
    this.weight = txWeight(tx);
    this.vsize = virtualSize(tx, sigopCost, bytesPerSigop);
    this.sigopCost = sigopCost;
    this.time = time;
    this.height = height;
    this.coins = coins;
    const own = { count: 1, vsize: this.vsize, fees: fee, sigopCost };
    this.#ancestors = { ...own };
    this.#descendants = { ...own };
    this.usageBytes = usageOf(tx);
    this.signals = tx.inputs.some(({ sequence }) => sequence < REPLACEABLE_BELOW);
    this.isReorgSensitive =
      tx.lockTime !== 0 ||
      coins.some((coin) => coin.isCoinbase) ||
      tx.inputs.some(({ sequence }) => sequence >>> 31 === 0); // BIP 68: a relative lock applies.
  }

  get modifiedFee(): number {
    return this.fee + this.feeDelta;
  }

  get ancestors(): MutablePackageTotals {
    if (this.isStale) this.recount();
    return this.#ancestors;
  }

  get descendants(): MutablePackageTotals {
    if (this.isStale) this.recount();
    return this.#descendants;
  }

  recount(): void {
    this.#ancestors = totalOf(withAncestors<PoolEntry>([this]));
    this.#descendants = totalOf(withDescendants<PoolEntry>([this]));
    this.isStale = false;
  }

  get isReplaceable(): boolean {
    if (this.signals || this.parents.size === 0) return this.signals;
    // Visit each ancestor once: 25 of them can be linked by millions of paths.
    const found = new Set(this.parents);
    for (const ancestor of found) {
      if (ancestor.signals) return true;
      for (const parent of ancestor.parents) found.add(parent);
    }
    return false;
  }
}

const usageOf = (tx: Transaction): number =>
  ENTRY_OVERHEAD_BYTES +
  totalSize(tx) +
  tx.inputs.length * INPUT_OVERHEAD_BYTES +
  tx.outputs.length * OUTPUT_OVERHEAD_BYTES;

/** What counts for mining: the fee rate of the entry with its ancestors in the pool, or its own if that is lower. */
export const ancestorScore = ({ modifiedFee, vsize, ancestors }: PoolEntry): number =>
  Math.min(modifiedFee / vsize, ancestors.fees / ancestors.vsize);

/** What counts for eviction: the fee rate of the entry with its descendants, or its own if that is higher. */
export const descendantScore = ({ modifiedFee, vsize, descendants }: PoolEntry): number =>
  Math.max(modifiedFee / vsize, descendants.fees / descendants.vsize);
