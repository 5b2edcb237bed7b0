/**
 * Compact blocks (BIP 152, version 2). Transactions that the receiver probably has are replaced by short ids: six bytes
 * of a hash of their wtxids.
 */
import { type Block, type BlockHeader, encodeHeader } from "../../primitives/block.ts";
import { sha256 } from "../../primitives/hash.ts";
import { siphash48 } from "../../primitives/siphash.ts";
import { type Transaction, wtxid } from "../../primitives/transaction.ts";
import type { Steps } from "../../time-slices.ts";
import type { CompactBlockBody } from "../wire/types.ts";

export const COMPACT_VERSION = 2n;
/** The positions of transactions are 16-bit numbers. */
const MAX_TRANSACTIONS = 0xffff;
const HASHES_PER_STEP = 2_048;
/**
 * How far below the tip a block is still sent as a compact block, and how far its transactions are sent one by one.
 * Nobody has the transactions of deeper blocks in the mempool.
 */
export const COMPACT_DEPTH = 5;
export const TRANSACTIONS_DEPTH = 10;

/**
 * Returns a function that computes short ids for one compact block. They depend on the nonce, so nobody can prepare
 * transactions whose ids collide.
 */
function shortIds(header: BlockHeader, nonce: bigint): (wtxid: Buffer) => number {
  const salt = Buffer.alloc(8);
  salt.writeBigUInt64LE(nonce);
  return siphash48(sha256(Buffer.concat([encodeHeader(header), salt])));
}

/** Prefills the coinbase, which no receiver can have. Undefined if the block has no transactions or too many. */
export function compactBlock({ header, transactions }: Block, nonce: bigint): CompactBlockBody | undefined {
  const [coinbase, ...others] = transactions;
  if (coinbase === undefined || transactions.length > MAX_TRANSACTIONS) return undefined;
  const idOf = shortIds(header, nonce);
  return {
    header,
    nonce,
    shortIds: others.map((tx) => idOf(wtxid(tx))),
    prefilled: [{ index: 0, transaction: coinbase }],
  };
}

export type PoolTransaction = { readonly tx: Transaction; readonly wtxid: Buffer };

/**
 * Rebuilds a block from a compact block and the mempool. A transaction in the mempool may have the same short id as a
 * different one in the block, so the caller must check the merkle root of the result.
 */
export class Reconstruction {
  readonly header: BlockHeader;
  readonly #transactions: (Transaction | undefined)[];

  private constructor(header: BlockHeader, transactions: (Transaction | undefined)[]) {
    this.header = header;
    this.#transactions = transactions;
  }

  /**
   * Returns `malformed` if no honest peer would send this, and `ambiguous` if two of the block's short ids are equal.
   * An ambiguous block must be fetched in full.
   */
  static *begin(
    body: CompactBlockBody,
    pool: Iterable<PoolTransaction>,
  ): Steps<Reconstruction | "malformed" | "ambiguous"> {
    const positions = positionsOf(body);
    if (positions === undefined) return "malformed";
    if (positions.byId.size < body.shortIds.length) return "ambiguous";
    const { transactions, byId } = positions;
    const idOf = shortIds(body.header, body.nonce);
    const collided = new Set<number>();
    let seen = 0;
    for (const { tx, wtxid: id } of byId.size > 0 ? pool : []) {
      if (++seen % HASHES_PER_STEP === 0) yield;
      const index = byId.get(idOf(id));
      if (index === undefined) continue;
      if (transactions[index] !== undefined) collided.add(index);
      transactions[index] = tx;
    }
    for (const index of collided) transactions[index] = undefined;
    return new Reconstruction(body.header, transactions);
  }

  /** The positions of the transactions that must be requested. */
  get missing(): readonly number[] {
    return [...this.#transactions.keys()].filter((index) => this.#transactions[index] === undefined);
  }

  /** `rest` has the missing transactions in the order of `missing`. Undefined if their number is wrong. */
  complete(rest: readonly Transaction[] = []): Block | undefined {
    const { missing } = this;
    if (rest.length !== missing.length) return undefined;
    const transactions = [...this.#transactions] as Transaction[];
    for (const [i, index] of missing.entries()) transactions[index] = rest[i] as Transaction;
    return { header: this.header, transactions };
  }
}

interface Positions {
  /** All positions, with the transactions that were included in full. */
  readonly transactions: (Transaction | undefined)[];
  /** From short id to the transaction's position. */
  readonly byId: ReadonlyMap<number, number>;
}

function positionsOf({ shortIds: ids, prefilled }: CompactBlockBody): Positions | undefined {
  const count = ids.length + prefilled.length;
  if (count === 0 || count > MAX_TRANSACTIONS || prefilled.some(({ index }) => index >= count)) return undefined;
  const transactions = new Array<Transaction | undefined>(count).fill(undefined);
  for (const { index, transaction } of prefilled) transactions[index] = transaction;
  const byId = new Map<number, number>();
  let next = 0;
  for (const id of ids) {
    while (transactions[next] !== undefined) next++;
    byId.set(id, next++);
  }
  return { transactions, byId };
}
