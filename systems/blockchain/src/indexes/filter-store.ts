/**
 * The block filters (BIP 158) on disk, in a database of their own. So a chain that was stored without them opens as it
 * is, and the folder can be deleted at any time.
 *
 * The first byte of a key names its table. Height and hash of the block follow, so that the rows of a range are
 * close to each other, and branches don't overwrite each other.
 *
 * @format blockchain: `filters/`
 * The block filters of a node with `BLOCKFILTERINDEX`.
 * @since preview 2: the folder, named `block-filters/`. Older releases ignore it.
 * @since 0.2.0: the name `filters/`, and the same checksums as in `chain/`. Older releases ignore this folder, and
 * rebuild their filters.
 */

import type { Pace } from "@coracle/base/integrity";
import type { Database } from "../chain/store/database.ts";
import type { ChainEntry } from "../chain/types.ts";
import { BlockchainError } from "../errors.ts";
import { filterHash, filterHeader } from "./basic-filter.ts";

/** A filter's hash and its filter header (BIP 157). */
export interface FilterRow {
  readonly hash: Buffer;
  readonly header: Buffer;
}

/** A power cut destroys fewer filters than this. */
export const DURABLE_EVERY = 100;
const HASH_BYTES = 32;
const FILTER_TABLE = 0x66;
const HEADER_TABLE = 0x68;

function keyOf(table: number, { height, hash }: ChainEntry): Buffer {
  const key = Buffer.allocUnsafe(5 + HASH_BYTES);
  key[0] = table;
  key.set(hash, key.writeUInt32BE(height, 1));
  return key;
}

const readRow = (bytes: Buffer): FilterRow => ({
  hash: bytes.subarray(0, HASH_BYTES),
  header: bytes.subarray(HASH_BYTES),
});

/** Each method that reads a list returns undefined if one of the blocks has no filter here. */
export class FilterStore {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  has(entry: ChainEntry): boolean {
    return this.#database.getSync(keyOf(HEADER_TABLE, entry)) !== undefined;
  }

  async rows(entries: readonly ChainEntry[]): Promise<readonly FilterRow[] | undefined> {
    return (await this.#readAll(HEADER_TABLE, entries))?.map(readRow);
  }

  filters(entries: readonly ChainEntry[]): Promise<readonly Buffer[] | undefined> {
    return this.#readAll(FILTER_TABLE, entries);
  }

  /** The parent's filter must have been added before. */
  async add(entry: ChainEntry, filter: Buffer): Promise<void> {
    const [before] = entry.parent ? ((await this.rows([entry.parent])) ?? []) : [{ header: Buffer.alloc(HASH_BYTES) }];
    if (!before) throw new BlockchainError("damaged", `the filter at height ${entry.height - 1} is missing`);
    const hash = filterHash(filter);
    const row = Buffer.concat([hash, filterHeader(hash, before.header)]);
    // After a crash, the last filters are made again.
    await this.#database.write(
      [
        { type: "put", key: keyOf(FILTER_TABLE, entry), value: filter },
        { type: "put", key: keyOf(HEADER_TABLE, entry), value: row },
      ],
      { durable: entry.height % DURABLE_EVERY === 0, canWait: true },
    );
  }

  /** A failed write makes the database refuse all others until it is opened again. */
  reopen(): Promise<void> {
    return this.#database.reopen();
  }

  scrub(pace: Pace): Promise<void> {
    return this.#database.scrub(pace);
  }

  close(): Promise<void> {
    return this.#database.close();
  }

  async #readAll(table: number, entries: readonly ChainEntry[]): Promise<readonly Buffer[] | undefined> {
    const found = await this.#database.getMany(entries.map((entry) => keyOf(table, entry)));
    return found.every((bytes) => bytes !== undefined) ? (found as readonly Buffer[]) : undefined;
  }
}
