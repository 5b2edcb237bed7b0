/**
 * The unspent outputs at the tip: a LevelDB table with a cache of recently created or read coins. Every change is
 * written through to the database in its block's batch, so the cache never holds the only copy of a coin.
 *
 * Readers must never see one tip with the coins of another. A batch is visible in LevelDB slightly before this process
 * learns that it was written. Until then, `#pendingChanges` answers readers with the coins as they were before the
 * batch. So the cache can take the changes beforehand, in slices.
 */

import { type OutPoint, outPointKey } from "../../primitives/transaction.ts";
import { eachSteps, inSlices } from "../../time-slices.ts";
import { decodeCoin, encodeCoin } from "../store/coins.ts";
import type { Database, Operation } from "../store/database.ts";
import { getManyInSlices } from "../store/get-many.ts";
import { coinKey, scriptCoinKey, scriptIndexHash, TABLES } from "../store/keys.ts";
import type { Coin } from "../types.ts";
import type { CoinChange } from "./changes.ts";
import { bucketOf, checkedCoinRows } from "./sums.ts";

/** The memory that a coin takes besides its script: objects, buffer header, key and map entry. */
const COIN_OVERHEAD_BYTES = 320;
const ADDITIONS_PER_ITERATOR = 10_000;

const NOT_INDEXED = "a coin is not in the index of scripts";

export interface CoinSetOptions {
  readonly table?: Buffer;
  /**
   * Whether the index of scripts lists these coins. A coin from the disk must then be there too: if the record of its
   * deletion is damaged, LevelDB returns a spent coin, with a valid checksum.
   */
  readonly isIndexed?: boolean;
}

const indexKey = ([outpoint, { script }]: readonly [string, Coin]): Buffer =>
  scriptCoinKey(scriptIndexHash(script), outpoint);

export class CoinSet {
  readonly #database: Database;
  readonly #maxBytes: number;
  readonly #table: Buffer;
  readonly #isIndexed: boolean;
  /** In order of insertion: the oldest coins are dropped first when the cache is full. */
  readonly #cache = new Map<string, Coin>();
  /**
   * Reused, since each new iterator has to skip all deleted entries again. But not for ever: until it advances, V8
   * keeps all earlier tables of the map for it, with the coins that they had.
   */
  #oldest = this.#cache.keys();
  #additions = 0;
  #sizeBytes = 0;
  #pendingChanges: ReadonlyMap<string, CoinChange> | undefined;

  constructor(database: Database, maxBytes: number, { table = TABLES.coins, isIndexed = false }: CoinSetOptions = {}) {
    this.#isIndexed = isIndexed;
    this.#table = table;
    this.#database = database;
    this.#maxBytes = maxBytes;
  }

  get cachedCount(): number {
    return this.#cache.size;
  }

  get cachedBytes(): number {
    return this.#sizeBytes;
  }

  get(outpoint: OutPoint): Coin | undefined {
    const key = outPointKey(outpoint);
    const pendingChange = this.#pendingChanges?.get(key);
    if (pendingChange) return pendingChange.before;
    const cached = this.#cache.get(key);
    if (cached) return cached;
    const stored = this.#database.getSync(coinKey(key, this.#table));
    if (!stored) return undefined;
    const coin = decodeCoin(stored);
    if (this.#isIndexed && !this.#database.getSync(indexKey([key, coin])))
      throw this.#database.reportDamage(NOT_INDEXED);
    return this.#addToCache(key, coin);
  }

  /**
   * Reads many coins off the main thread, by keys of `outPointKey`. The result lacks those that do not exist. Must not
   * be called while a batch is being written.
   */
  async load(keys: readonly string[]): Promise<Map<string, Coin>> {
    const coins = new Map<string, Coin>();
    const missing: string[] = [];
    for (const key of keys) {
      const cached = this.#cache.get(key);
      if (cached) coins.set(key, cached);
      else missing.push(key);
    }
    if (missing.length === 0) return coins;
    const stored = await getManyInSlices(this.#database, missing, (key) => coinKey(key, this.#table));
    const found: (readonly [string, Coin])[] = [];
    await inSlices(eachSteps(stored, (bytes, i) => bytes && found.push([missing[i]!, decodeCoin(bytes)])));
    if (
      this.#isIndexed &&
      found.length > 0 &&
      (await getManyInSlices(this.#database, found, indexKey)).includes(undefined)
    )
      throw this.#database.reportDamage(NOT_INDEXED);
    for (const [key, coin] of found) coins.set(key, coin);
    return coins;
  }

  /**
   * Rejects with `damaged` unless the database is right about whether it has this coin. Reads the coin's whole bucket.
   * Must not be called while a batch is being written.
   */
  async confirm(outpoint: string): Promise<void> {
    if (this.#table !== TABLES.coins) return; // Only these have sums.
    const key = coinKey(outpoint);
    const isFound = this.#database.getSync(key) !== undefined;
    let isListed = false;
    for await (const batch of checkedCoinRows(this.#database, bucketOf(key)))
      isListed ||= batch.some(([other]) => other.equals(key));
    // A lookup asks LevelDB's filters, and a scan does not.
    if (isFound !== isListed) throw this.#database.reportDamage("a lookup and a scan disagree about a coin");
  }

  /**
   * Writes a batch that contains `operationsOf(changes)`. Then calls `moveTip`; readers see the new coins and the new
   * tip at the same moment.
   */
  async commit(
    changes: ReadonlyMap<string, CoinChange>,
    write: () => Promise<void>,
    moveTip: () => void,
  ): Promise<void> {
    this.#pendingChanges = changes;
    try {
      await inSlices(eachSteps(changes, ([key, { after }]) => this.#replace(key, after)));
      await write();
    } catch (error) {
      for (const key of changes.keys()) this.#evict(key);
      throw error;
    } finally {
      this.#pendingChanges = undefined;
    }
    moveTip();
  }

  #replace(key: string, coin: Coin | undefined): void {
    this.#evict(key);
    // Rewards are spent late or never. They alone would fill the cache of an idle node.
    if (coin && !coin.isCoinbase) this.#addToCache(key, coin);
  }

  #addToCache(key: string, coin: Coin): Coin {
    if (++this.#additions % ADDITIONS_PER_ITERATOR === 0) this.#oldest = this.#cache.keys();
    this.#cache.set(key, coin);
    this.#sizeBytes += COIN_OVERHEAD_BYTES + coin.script.length;
    while (this.#sizeBytes > this.#maxBytes) this.#evictOldest();
    return coin;
  }

  #evictOldest(): void {
    const next = this.#oldest.next();
    if (next.done) this.#oldest = this.#cache.keys();
    else this.#evict(next.value);
  }

  #evict(key: string): void {
    const coin = this.#cache.get(key);
    if (!coin) return;
    this.#cache.delete(key);
    this.#sizeBytes -= COIN_OVERHEAD_BYTES + coin.script.length;
  }
}

export function* operationsOf(changes: ReadonlyMap<string, CoinChange>, table = TABLES.coins): Generator<Operation> {
  for (const [outpoint, { after }] of changes) {
    const key = coinKey(outpoint, table);
    yield after ? { type: "put", key, value: encodeCoin(after) } : { type: "del", key };
  }
}
