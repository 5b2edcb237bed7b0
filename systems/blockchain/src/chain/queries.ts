/** Queries of the indexes. Lists come in pages, so that a page costs the same for a million coins as for ten. */
import { BlockchainError } from "../errors.ts";
import { txid as txidOf } from "../primitives/transaction.ts";
import type { IndexOptions } from "./blocks/index-rows.ts";
import type { ChainStore } from "./store/chain-store.ts";
import { decodeCoin } from "./store/coins.ts";
import type { Database, Range } from "./store/database.ts";
import {
  endOf,
  historyPosition,
  outpointAtEnd,
  scriptIndexHash,
  summaryKey,
  TABLES,
  transactionKey,
  uint32,
} from "./store/keys.ts";
import { decodeSummary, decodeTxPosition } from "./store/records.ts";
import type { HeaderTree } from "./tree/tree.ts";
import type { CoinItem, FoundTransaction, HistoryItem, Page, PageOptions, ScriptSummary } from "./types.ts";

const DEFAULT_LIMIT = 100;
const MAX_LIMIT = 1000;
const CURSOR = /^(?:[0-9a-f]{2}){1,80}$/;

export async function findTransaction(
  store: ChainStore,
  tree: HeaderTree,
  txid: Buffer,
): Promise<FoundTransaction | undefined> {
  const bytes = await store.database.get(transactionKey(txid));
  if (!bytes) return undefined;
  const { height, offset, position } = decodeTxPosition(bytes);
  const entry = tree.at(height);
  const inBlock = entry && (await store.transactionAt(entry, offset));
  const tx = inBlock ?? (await store.kept(txid))?.tx;
  // A reorganisation may have happened between the two reads.
  return entry && tx && txidOf(tx).equals(txid) ? { tx, entry, position } : undefined;
}

export class ScriptQueries {
  readonly #database: Database;
  readonly #indexes: IndexOptions;

  constructor(database: Database, indexes: IndexOptions) {
    this.#database = database;
    this.#indexes = indexes;
  }

  summary(script: Buffer): ScriptSummary {
    this.#requireIndex();
    return decodeSummary(this.#database.getSync(summaryKey(scriptIndexHash(script))));
  }

  async history(script: Buffer, options: PageOptions = {}): Promise<Page<HistoryItem>> {
    const prefix = Buffer.concat([TABLES.history, scriptIndexHash(script)]);
    const { rows, cursor } = await this.#page(prefix, options);
    return { items: rows.map(([key, txid]) => ({ txid, ...historyPosition(key) })), cursor };
  }

  /** Leaves out coins that are spent between reading the list and reading the coins. */
  async coins(script: Buffer, options: PageOptions = {}): Promise<Page<CoinItem>> {
    const prefix = Buffer.concat([TABLES.scriptCoins, scriptIndexHash(script)]);
    const { rows, cursor } = await this.#page(prefix, { ...options, reverse: false, fromHeight: 0 });
    const keys = rows.map(([key]) => Buffer.concat([TABLES.coins, key.subarray(prefix.length)]));
    const stored = await this.#database.getMany(keys);
    const items = rows.flatMap(([key], i) => {
      const bytes = stored[i];
      return bytes ? [{ outpoint: outpointAtEnd(key), coin: decodeCoin(bytes) }] : [];
    });
    return { items, cursor };
  }

  async #page(prefix: Buffer, { limit = DEFAULT_LIMIT, reverse = false, fromHeight = 0, cursor }: PageOptions) {
    this.#requireIndex();
    const count = Math.max(1, Math.min(limit, MAX_LIMIT));
    const range = pageRange(prefix, fromHeight, cursor, reverse);
    const rows: (readonly [Buffer, Buffer])[] = [];
    // Read one row more than requested, to learn whether there is another page.
    for await (const batch of this.#database.scan({ ...range, reverse, limit: count + 1 })) rows.push(...batch);
    const isLast = rows.length <= count;
    const shown = isLast ? rows : rows.slice(0, count);
    return { rows: shown, cursor: isLast ? undefined : shown.at(-1)?.[0].subarray(prefix.length).toString("hex") };
  }

  #requireIndex(): void {
    if (this.#indexes.scripts) return;
    throw new BlockchainError("no-index", "This node keeps no index of scripts, so it can't list what an address has.");
  }
}

/** The part of a table from which to read a page. */
function pageRange(prefix: Buffer, fromHeight: number, cursor: string | undefined, reverse: boolean): Range {
  const whole = { gte: Buffer.concat([prefix, uint32(fromHeight)]), lt: endOf(prefix) };
  if (cursor === undefined) return whole;
  if (!CURSOR.test(cursor))
    throw new BlockchainError("bad-cursor", "The cursor of the page is none that was given out.");
  const at = Buffer.concat([prefix, Buffer.from(cursor, "hex")]);
  return reverse ? { ...whole, lt: at } : { ...whole, gte: Buffer.concat([at, Buffer.from([0])]) };
}
