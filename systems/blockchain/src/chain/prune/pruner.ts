/**
 * Prunes blocks, the lowest first, each in one atomic write. After a crash, the lowest kept block shows how far pruning
 * came, so nothing needs repair.
 */
import { bisect } from "../../bisect.ts";
import { type Block, blockTotalSize } from "../../primitives/block.ts";
import { hashKey } from "../../primitives/hash.ts";
import { outPointKey, type Transaction, txid } from "../../primitives/transaction.ts";
import type { IndexOptions } from "../blocks/index-rows.ts";
import { type ChainStore, prunedRows } from "../store/chain-store.ts";
import type { Database, Operation } from "../store/database.ts";
import { endOf, TABLES } from "../store/keys.ts";
import type { Entry } from "../tree/entry.ts";
import type { HeaderTree } from "../tree/tree.ts";
import type { BlockHolder, Coin } from "../types.ts";
import { BLOCKS_TO_KEEP, isPruned } from "./mode.ts";
import { unindexRows } from "./rows.ts";

export interface PrunerDependencies {
  readonly tree: HeaderTree;
  readonly store: ChainStore;
  readonly indexes: IndexOptions;
  /** The write that marks the database as pruned, so that versions which don't know pruning refuse it. */
  readonly formatRow: Operation;
}

/** The tables from which pruning deletes. */
const PRUNED_TABLES = [TABLES.blocks, TABLES.undo, TABLES.transactions, TABLES.history];
/** A table is compacted in this many parts, so that writes and shutdown need not wait for all of it. */
const COMPACTED_PARTS = 16;

export class Pruner {
  readonly #deps: PrunerDependencies;
  readonly #holders = new Set<BlockHolder>();
  #lastPrunedHeight: number;

  constructor(deps: PrunerDependencies) {
    this.#deps = deps;
    const { tree } = deps;
    this.#lastPrunedHeight = bisect(1, tree.tip.height + 1, (height) => !isPruned(tree.at(height) as Entry)) - 1;
  }

  /** The height of the last pruned block. 0 if none is pruned: genesis always stays. */
  get last(): number {
    return this.#lastPrunedHeight;
  }

  hold(holder: BlockHolder): () => void {
    this.#holders.add(holder);
    return () => void this.#holders.delete(holder);
  }

  /**
   * Prunes the next block and all other blocks of its height. Returns how many bytes that freed, or undefined if no
   * block up to this height may be pruned now.
   */
  async next(upTo: number): Promise<number | undefined> {
    const { tree, store, formatRow } = this.#deps;
    const height = this.#lastPrunedHeight + 1;
    const holders = [...this.#holders];
    const end = Math.min(upTo, tree.tip.height - BLOCKS_TO_KEEP, ...holders.map((each) => each.neededFrom() - 1));
    if (height > end) return undefined;
    const rows: Operation[] = [formatRow];
    let freed = 0;
    const pruned: Entry[] = [];
    for await (const { hash } of store.headerIds(height, height + 1)) {
      const entry = tree.get(hashKey(hash));
      if (entry?.hasBlock) pruned.push(entry);
    }
    for (const entry of pruned) {
      const block = (await store.block(entry)) as Block;
      const sizeBytes = blockTotalSize(block);
      freed += sizeBytes;
      rows.push(...prunedRows(entry, block.header, sizeBytes));
      if (!tree.isActive(entry)) continue;
      const spent = (await store.spent(entry)) ?? [];
      rows.push(...unindexRows({ block, height, spent }, this.#deps.indexes, retentionFilterOf(holders)));
    }
    // Change memory first: a concurrent reader of the block then sees why it is missing.
    for (const entry of pruned) entry.hasBlock = false;
    try {
      await store.database.write(rows, { durable: false });
    } catch (error) {
      for (const entry of pruned) entry.hasBlock = true;
      throw error;
    }
    this.#lastPrunedHeight = height;
    return freed;
  }
}

/** Returns a predicate for the transactions that a holder, such as a wallet, keeps from pruning. */
function retentionFilterOf(holders: readonly BlockHolder[]): (tx: Transaction, coins: readonly Coin[]) => boolean {
  const watched = new Set(holders.flatMap((holder) => [...(holder.watched?.() ?? [])]));
  const isWatched = (tx: Transaction): boolean => {
    if (watched.size === 0) return false;
    const hash = txid(tx);
    const created = tx.outputs.map((_, index) => ({ hash, index }));
    return [...created, ...tx.inputs.map(({ prevout }) => prevout)].some((outpoint) =>
      watched.has(outPointKey(outpoint)),
    );
  };
  return (tx, coins) =>
    [...tx.outputs, ...coins].some(({ script }) => holders.some((holder) => holder.keeps?.(script))) || isWatched(tx);
}

/** Gives the space of pruned rows back to the disk. Without this, LevelDB might keep it for long. */
export async function compactPruned(database: Database, shouldStop: () => boolean): Promise<void> {
  for (const table of PRUNED_TABLES) {
    for (let part = 0; part < COMPACTED_PARTS && !shouldStop(); part++) await database.compact(partOf(table, part));
  }
}

function partOf(table: Buffer, part: number): { readonly gte: Buffer; readonly lt: Buffer } {
  const startOf = (n: number): Buffer => Buffer.concat([table, Buffer.from([(n * 256) / COMPACTED_PARTS])]);
  return { gte: startOf(part), lt: part === COMPACTED_PARTS - 1 ? endOf(table) : startOf(part + 1) };
}

/** The disk space of the blocks and their undo data. Leaves out what LevelDB still has in memory. */
export async function blockBytes(database: Database): Promise<number> {
  const sizes = [TABLES.blocks, TABLES.undo].map((table) => database.sizeOf({ gte: table, lt: endOf(table) }));
  return (await Promise.all(sizes)).reduce((sum, size) => sum + size, 0);
}

/** Removes one height after the other. `next` resolves with the bytes that were freed. Returns whether any were. */
export async function freeSpace(
  next: () => Promise<number | undefined>,
  atLeastBytes: number,
  shouldStop: () => boolean,
): Promise<boolean> {
  let freed = 0;
  while (freed < atLeastBytes && !shouldStop()) {
    const bytes = await next();
    if (bytes === undefined) break;
    freed += bytes;
  }
  return freed > 0;
}
