/** Generates blocks on demand: for tests, and for starting a network. The caller waits for the result. */
import type { Chain, Coin, Rejection } from "../chain/types.ts";
import { targetOf, workOf } from "../consensus/target.ts";
import { BlockchainError } from "../errors.ts";
import { type Block, blockHash, encodeHeader } from "../primitives/block.ts";
import { outPointKey, type Transaction, txid } from "../primitives/transaction.ts";
import type { Steps } from "../time-slices.ts";
import { createScanner, type Scanner } from "./hash/scanner.ts";
import type { HashWorkerPool } from "./threads/hash-pool.ts";

export interface FindOptions {
  readonly blockOf: (extraNonce: number) => Block;
  readonly maxHashes: number;
  readonly signal: AbortSignal;
}

/** Up to this many expected hashes, a few milliseconds, it is not worth waking a worker thread. */
const MAX_INLINE_WORK = 30_000n;
const NONCES_PER_SLICE = 4096;

/**
 * Finds nonces. Easy ones are searched for in the calling thread, one slice at a time; hard ones on threads at full
 * speed. Also returns the number of hashes tried.
 */
export class NonceFinder {
  readonly #hashPool: HashWorkerPool;
  /** Created when it is first needed, because most nodes never generate a block and it takes a while. */
  #scanner: Scanner | undefined;
  /** Never used twice. Otherwise a block that was invalidated manually would be found again. */
  #extraNonce: number;

  /** `firstExtraNonce` must be above all that earlier runs used, so the caller passes the current time. */
  constructor(hashPool: HashWorkerPool, firstExtraNonce: number) {
    this.#hashPool = hashPool;
    this.#extraNonce = firstExtraNonce;
  }

  async find({
    blockOf,
    maxHashes,
    signal,
  }: FindOptions): Promise<{ readonly block: Block | undefined; readonly hashes: number }> {
    const next = (): Block => blockOf(this.#extraNonce++);
    const first = next();
    if (workOf(first.header.bits) <= MAX_INLINE_WORK) return this.#findHere(first, maxHashes, signal);
    const before = this.#hashPool.hashes;
    const block = await this.#hashPool.search({ next, cpuShare: 1, signal, maxHashes });
    return { block, hashes: this.#hashPool.hashes - before };
  }

  async #findHere(block: Block, maxHashes: number, signal: AbortSignal) {
    const target = Buffer.from((targetOf(block.header.bits) as bigint).toString(16).padStart(64, "0"), "hex");
    this.#scanner ??= createScanner();
    this.#scanner.load(encodeHeader(block.header), target);
    for (let start = 0; start < maxHashes && !signal.aborted; start += NONCES_PER_SLICE) {
      const count = Math.min(NONCES_PER_SLICE, maxHashes - start);
      const nonce = this.#scanner.scan(start, count);
      if (nonce !== undefined) {
        return { block: { ...block, header: { ...block.header, nonce } }, hashes: nonce + 1 };
      }
      await new Promise((resolve) => setImmediate(resolve));
    }
    return { block: undefined, hashes: maxHashes };
  }
}

/** The chain refused a generated block. */
export class BlockRefused extends BlockchainError {
  /** Bitcoin Core's reject reason. */
  readonly reason: string;

  constructor({ reason, detail }: Rejection) {
    super("rejected", `The chain refused the block: ${reason} ${detail}`);
    this.reason = reason;
  }
}

/** Gives a mined block to the chain. Throws if the chain refuses it. */
export async function submit(chain: Chain, block: Block, moreFollow: boolean): Promise<Buffer> {
  const result = await chain.addBlock(block, { moreFollow });
  if (!result.ok) throw new BlockRefused(result);
  return blockHash(block.header);
}

/** Throws if the chain would refuse the block. */
export async function requireValid(chain: Chain, block: Block): Promise<void> {
  const result = await chain.testBlock(block);
  if (!result.ok) throw new BlockRefused(result);
}

/** The total fees of a block's transactions. Unknown inputs count as 0: the chain will refuse the block anyway. */
export function* feesOf(
  transactions: readonly Transaction[],
  coin: (outpoint: { hash: Buffer; index: number }) => Coin | undefined,
): Steps<number> {
  const valuesCreatedInBlock = new Map<string, number>();
  let fees = 0;
  for (const tx of transactions) {
    for (const { prevout } of tx.inputs)
      fees += valuesCreatedInBlock.get(outPointKey(prevout)) ?? coin(prevout)?.value ?? 0;
    const hash = txid(tx);
    for (const [index, { value }] of tx.outputs.entries()) {
      fees -= value;
      valuesCreatedInBlock.set(outPointKey({ hash, index }), value);
    }
    yield;
  }
  return Math.max(0, fees);
}
