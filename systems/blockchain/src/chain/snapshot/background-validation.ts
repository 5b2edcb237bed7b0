/**
 * Background validation, as in Bitcoin Core's assumeutxo: checks the blocks before a UTXO snapshot while the node
 * already serves.
 *
 * They are connected from genesis on, to a second set of coins in a table of its own. At the snapshot's block, that set
 * must have the snapshot's hash. Each block also adds its transactions to the indexes, in the same write. So after the
 * last one, the node has the same data as one that synced from genesis, and a crash needs no repair.
 */
import { createPace } from "@coracle/base/integrity";
import { BlockchainError } from "../../errors.ts";
import type { Block } from "../../primitives/block.ts";
import { hashText } from "../../primitives/hash.ts";
import { inSlices } from "../../time-slices.ts";
import { collectRows } from "../blocks/collect.ts";
import { type IndexOptions, ScriptHashCache, scriptDeltas, scriptRows, transactionRows } from "../blocks/index-rows.ts";
import { CoinSet, operationsOf } from "../coins/coin-set.ts";
import { countCoins } from "../coins/scan.ts";
import type { Rules } from "../rules.ts";
import { type ChainStore, undoRow } from "../store/chain-store.ts";
import type { Operation } from "../store/database.ts";
import { endOf, META_KEYS, summaryKey, TABLES } from "../store/keys.ts";
import type { Entry } from "../tree/entry.ts";
import type { HeaderTree } from "../tree/tree.ts";
import type { Coin } from "../types.ts";
import { type ValidatedBlock, validateBlock } from "../validate-block.ts";
import { clearTables, type SnapshotRecord, snapshotRow } from "./record.ts";

/** Blocks are fetched at most this far above the last checked one. */
const WINDOW = 1024;
const CACHE_BYTES = 16 * 2 ** 20;

export interface BackgroundValidationDependencies {
  readonly tree: HeaderTree;
  readonly store: ChainStore;
  readonly rules: Rules;
  readonly indexes: IndexOptions;
  readonly record: SnapshotRecord;
  /** The last block before the snapshot. */
  readonly base: Entry;
  readonly checked: Entry;
}

export class BackgroundValidation {
  readonly #deps: BackgroundValidationDependencies;
  readonly #coins: CoinSet;
  #checked: Entry;
  #isCompared: boolean;

  constructor(deps: BackgroundValidationDependencies) {
    this.#deps = deps;
    this.#isCompared = deps.record.step === "clearing";
    this.#checked = deps.checked;
    this.#coins = new CoinSet(deps.store.database, CACHE_BYTES, { table: TABLES.checkedCoins });
  }

  get checked(): Entry {
    return this.#checked;
  }

  /** Whether the UTXO sets were compared, and only deleting the second one is left. It may be partly deleted. */
  get isCompared(): boolean {
    return this.#isCompared;
  }

  get base(): Entry {
    return this.#deps.base;
  }

  /** The next blocks to fetch, lowest first. */
  missing(limit: number): Entry[] {
    const { base, tree } = this.#deps;
    const found: Entry[] = [];
    const end = Math.min(base.height, this.#checked.height + WINDOW);
    for (let height = this.#checked.height + 1; height <= end && found.length < limit; height++) {
      // The snapshot's block stays on the active branch, where finding an entry takes one step instead of dozens.
      const entry = tree.at(height) as Entry;
      if (!entry.hasBlock) found.push(entry);
    }
    return found;
  }

  /** Checks the next block. Returns false if it is not stored yet, or if it was the last. */
  async next(): Promise<boolean> {
    const { base, store, rules } = this.#deps;
    const entry = base.ancestor(this.#checked.height + 1);
    const block = entry?.hasBlock ? await store.block(entry) : undefined;
    if (!entry || !block) return false;
    const validated = await validateBlock({ coins: this.#coins, rules }, block, this.#checked);
    const refusal = "reason" in validated ? validated : await validated.verdict;
    if (refusal) return this.#blameSnapshot(`block ${entry.height} before it is invalid (${refusal.reason})`);
    const { changes, spent } = validated as ValidatedBlock;
    const rows = await collectRows(
      [await undoRow(entry, spent), { type: "put", key: META_KEYS.checked, value: entry.hash }],
      operationsOf(changes, TABLES.checkedCoins),
      await this.#indexRows(block, entry.height, spent),
    );
    await this.#coins.commit(
      changes,
      () => store.database.write(rows, { durable: false }),
      () => {
        this.#checked = entry;
      },
    );
    return true;
  }

  /** Compares the coins that the old blocks left with the snapshot. Call this when the last block is checked. */
  async compare(signal?: AbortSignal): Promise<void> {
    const { base, store, record } = this.#deps;
    const rows = store.database.scan({ gte: TABLES.checkedCoins, lt: endOf(TABLES.checkedCoins) });
    const { hash } = await countCoins({ entry: base, rows }, "hash_serialized_3", signal);
    if (hash?.toString("hex") === record.coins) return;
    const found = hash ? hashText(hash) : "none";
    await this.#blameSnapshot(`the blocks before it lead to other coins, whose hash is ${found}`);
  }

  /** Rejects with `damaged` instead if this node's disk is at fault. */
  async #blameSnapshot(why: string): Promise<never> {
    const { database } = this.#deps.store;
    await database.scrub(createPace(1));
    throw badSnapshot(why, database.dir);
  }

  /**
   * Removes what was only needed for the check. Nothing else writes these tables, so new blocks need not wait. May end
   * early or be repeated.
   */
  async clear(signal: AbortSignal): Promise<void> {
    const { store, record } = this.#deps;
    await store.database.write([snapshotRow({ ...record, step: "clearing" })], { durable: true });
    this.#isCompared = true;
    await clearTables(store.database, [TABLES.checkedCoins, TABLES.assumedScripts], signal);
  }

  /** Call this after `clear`. */
  async finish(formatRow: Operation): Promise<void> {
    const { store, tree } = this.#deps;
    const { database } = store;
    const deletions = [META_KEYS.snapshot, META_KEYS.checked].map((key): Operation => ({ type: "del", key }));
    await database.write([...deletions, formatRow], { durable: true });
    tree.allStored();
  }

  /** The snapshot already gave scripts their balances and coins, so only their history and received total are added. */
  async #indexRows(block: Block, height: number, spent: readonly (readonly Coin[])[]): Promise<Operation[]> {
    const { indexes, store } = this.#deps;
    const ofTransactions = indexes.transactions ? transactionRows(block, height, "connect") : [];
    if (!indexes.scripts) return collectRows(ofTransactions);
    const whole = await inSlices(scriptDeltas(block, spent, new ScriptHashCache()));
    const deltas = new Map([...whole].map(([key, delta]) => [key, { ...delta, balance: 0, coinCount: 0 }]));
    const stored = await store.database.getMany([...deltas.values()].map(({ scriptHash }) => summaryKey(scriptHash)));
    return collectRows(ofTransactions, scriptRows(block, height, deltas, stored, "connect"));
  }
}

const badSnapshot = (why: string, dir: string): BlockchainError =>
  new BlockchainError(
    "bad-snapshot",
    `The snapshot that this node started from is wrong: ${why}. So its balances may be wrong too, and it has stopped. ` +
      `Wallets are not in ${dir} and are safe, but payments since the start may be void. Stop the node, move that ` +
      "folder away, and start again without SNAPSHOT_HASH: the node then fetches and checks all blocks itself.",
  );
