/**
 * Connects or disconnects one block at the tip. Writes coins, indexes and tip in one batch, then updates memory, then
 * tells the listeners.
 */

import type { Rejection } from "../consensus/rejection.ts";
import type { Block } from "../primitives/block.ts";
import { inSlices, TimeSlicer } from "../time-slices.ts";
import { collectRows } from "./blocks/collect.ts";
import {
  type Direction,
  type IndexOptions,
  ScriptHashCache,
  scriptCoinRows,
  scriptDeltas,
  scriptRows,
  transactionRows,
} from "./blocks/index-rows.ts";
import { type CoinChanges, type ConnectResult, disconnectChanges } from "./coins/changes.ts";
import { type CoinSet, operationsOf } from "./coins/coin-set.ts";
import { storedSums, sumsAfter, sumsRow } from "./coins/sums.ts";
import { damagedError } from "./errors.ts";
import type { Followers } from "./followers.ts";
import type { Listeners } from "./listeners.ts";
import type { Lookahead } from "./lookahead.ts";
import { readHashedBlock } from "./read-block.ts";
import type { Verdict } from "./rules.ts";
import { blockRows, type ChainStore, tipRow, undoRow } from "./store/chain-store.ts";
import type { Operation, WriteOptions } from "./store/database.ts";
import { getManyInSlices } from "./store/get-many.ts";
import { summaryKey } from "./store/keys.ts";
import type { Entry } from "./tree/entry.ts";
import type { HeaderTree } from "./tree/tree.ts";
import type { AddOptions, ChainEvent, Coin } from "./types.ts";

/**
 * Blocks this far below the best header are buffered instead of synced: the node is catching up, and can download again
 * what a crash or a power cut loses.
 */
const NEAR_BEST_BLOCKS = 6;
/** While catching up, every 200th block is durable. At most this many are lost. */
const DURABLE_EVERY = 200;

export interface TipWriterDependencies {
  readonly tree: HeaderTree;
  readonly store: ChainStore;
  readonly coins: CoinSet;
  readonly lookahead: Lookahead;
  readonly followers: Followers;
  readonly indexes: IndexOptions;
  readonly events: Listeners<readonly [ChainEvent]>;
}

interface TipMove {
  readonly direction: Direction;
  readonly entry: Entry;
  readonly block: Block;
  readonly spent: readonly (readonly Coin[])[];
  readonly changes: CoinChanges;
  /** Further rows to write, besides coins and indexes. */
  readonly rows: readonly Operation[];
  /** As in `AddOptions`. */
  readonly moreFollow?: boolean | undefined;
}

export interface ConnectOptions extends Pick<AddOptions, "moreFollow"> {
  /** Whether the database has the block already. */
  readonly isStored: boolean;
}

export class TipWriter {
  readonly #deps: TipWriterDependencies;

  constructor(deps: TipWriterDependencies) {
    this.#deps = deps;
  }

  /**
   * Connects a block to the tip, which must be its parent. Unless `isStored`, the same batch also stores the block.
   * Returns why the block is invalid.
   */
  async connect(entry: Entry, block: Block, { isStored, moreFollow }: ConnectOptions): Promise<Verdict> {
    const { tree, lookahead } = this.#deps;
    const parent = entry.parent as Entry;
    const [startMs, slicer] = [performance.now(), new TimeSlicer()];
    const validated = await lookahead.validateBlock(block, parent);
    if ("reason" in validated) return validated;
    const { spent, changes, verdict: scriptCheck } = validated;
    // Prevents an unhandled rejection: the promise is awaited only below, after yields to the event loop.
    scriptCheck.catch(() => undefined);
    if (slicer.isOver) await slicer.next();
    lookahead.begin(entry, changes);
    if (slicer.isOver) await slicer.next();
    const rows = [await undoRow(entry, spent), tipRow(entry)];
    if (slicer.isOver) await slicer.next();
    if (!isStored) rows.push(...blockRows(entry, block));
    const move: TipMove = { direction: "connect", entry, block, spent, changes, rows, moreFollow };
    // Prepare the rows while threads check the scripts. An error in preparing them counts only if the block is valid.
    const [scriptResult, prepared] = await Promise.allSettled([scriptCheck, this.#operations(move)]);
    await lookahead.end();
    const verdict = outcomeOf(scriptResult);
    if (verdict) return verdict;
    const updateTree = (): void => {
      if (!isStored) tree.blockStored(entry, block.transactions.length);
      tree.setTip(entry);
    };
    await this.#move(move, outcomeOf(prepared), updateTree, performance.now() - startMs);
    return undefined;
  }

  async disconnect(): Promise<void> {
    const { tree, store } = this.#deps;
    const entry = tree.tip;
    const parent = entry.parent as Entry;
    const [block, spent] = await Promise.all([readHashedBlock(store, entry), store.spent(entry)]);
    if (!block || !spent) throw damagedError(`what undoes the block at height ${entry.height} is missing`);
    const changes = await inSlices(disconnectChanges(block, entry.height, spent));
    const move: TipMove = { direction: "disconnect", entry, block, spent, changes, rows: [tipRow(parent)] };
    await this.#move(move, await this.#operations(move), () => tree.setTip(parent));
  }

  /** Every batch includes the buffered writes, so a durable write of the tip is enough. */
  async makeDurable(): Promise<void> {
    const { tree, store } = this.#deps;
    await store.database.write([tipRow(tree.tip)], { durable: true });
  }

  /** How a block on the tip `parent` would change the coins, or why it is invalid. */
  async verify(block: Block, parent: Entry): Promise<ConnectResult | Rejection> {
    const validated = await this.#deps.lookahead.validateBlock(block, parent);
    return "reason" in validated ? validated : ((await validated.verdict) ?? validated);
  }

  async #move(move: TipMove, operations: readonly Operation[], updateTree: () => void, verifyMs = 0): Promise<void> {
    const { coins, store, events, followers } = this.#deps;
    const { direction, entry, block, spent, changes } = move;
    const kind = direction === "connect" ? "connected" : "disconnected";
    const event: ChainEvent = { kind, block, entry, height: entry.height, hash: entry.hash, spent, verifyMs };
    await followers.prepare(event);
    const write = () => store.database.write(operations, this.#writeOptions(move));
    await coins.commit(changes, write, () => {
      updateTree();
      events.notify(event);
    });
  }

  async #operations({ direction, entry, block, spent, changes, rows }: TipMove): Promise<readonly Operation[]> {
    const { indexes, store } = this.#deps;
    const sums = await inSlices(sumsAfter(storedSums(store.database), changes));
    const sources: Iterable<Operation>[] = [operationsOf(changes)];
    if (indexes.transactions) sources.push(transactionRows(block, entry.height, direction));
    if (indexes.scripts) {
      const hashes = new ScriptHashCache();
      const deltas = await inSlices(scriptDeltas(block, spent, hashes));
      const stored = await getManyInSlices(store.database, [...deltas.values()], ({ scriptHash }) =>
        summaryKey(scriptHash),
      );
      sources.push(scriptRows(block, entry.height, deltas, stored, direction), scriptCoinRows(changes, hashes));
    }
    return collectRows(...sources, [...rows, sumsRow(sums)]);
  }

  /** A block near the best header is synced to disk, unless its child is already here: one sync then covers both. */
  #writeOptions({ direction, entry, moreFollow }: TipMove): WriteOptions {
    const { tree, lookahead } = this.#deps;
    const isNearBest = entry.height > tree.best.height - NEAR_BEST_BLOCKS;
    const canWait = moreFollow ?? !isNearBest;
    const canSkipSync = moreFollow ?? (canWait || (direction === "connect" && lookahead.expectsChildOf(entry)));
    return { durable: !canSkipSync || entry.height % DURABLE_EVERY === 0, canWait };
  }
}

function outcomeOf<T>(result: PromiseSettledResult<T>): T {
  if (result.status === "rejected") throw result.reason;
  return result.value;
}
