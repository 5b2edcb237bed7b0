/**
 * The block filters (BIP 158) on disk, in a database of their own. So a chain that was stored without them opens as it
 * is, and the folder can be deleted at any time.
 *
 * The first byte of a key says what the row has. Height and hash of the block follow, so that the rows of a range are
 * close to each other, and branches don't overwrite each other.
 */

import type { Database } from "../chain/store/database.ts";
import type { ChainEntry } from "../chain/types.ts";
import { BlockchainError } from "../errors.ts";
import { filterHash, filterHeader } from "./basic-filter.ts";

export interface FilterRow {
  readonly hash: Buffer;
  readonly header: Buffer;
}

/** A power cut destroys fewer filters than this. */
export const DURABLE_EVERY = 100;
const HASH_BYTES = 32;
const FILTER = 0x66;
const ROW = 0x68;

function keyOf(kind: number, { height, hash }: ChainEntry): Buffer {
  const key = Buffer.allocUnsafe(5 + HASH_BYTES);
  key[0] = kind;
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
    return this.#database.getSync(keyOf(ROW, entry)) !== undefined;
  }

  async rows(entries: readonly ChainEntry[]): Promise<readonly FilterRow[] | undefined> {
    return (await this.#all(ROW, entries))?.map(readRow);
  }

  filters(entries: readonly ChainEntry[]): Promise<readonly Buffer[] | undefined> {
    return this.#all(FILTER, entries);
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
        { type: "put", key: keyOf(FILTER, entry), value: filter },
        { type: "put", key: keyOf(ROW, entry), value: row },
      ],
      { durable: entry.height % DURABLE_EVERY === 0, canWait: true },
    );
  }

  /** A failed write makes the database refuse all others until it is opened again. */
  reopen(): Promise<void> {
    return this.#database.reopen();
  }

  close(): Promise<void> {
    return this.#database.close();
  }

  async #all(kind: number, entries: readonly ChainEntry[]): Promise<readonly Buffer[] | undefined> {
    const found = await this.#database.getMany(entries.map((entry) => keyOf(kind, entry)));
    return found.every((bytes) => bytes !== undefined) ? (found as readonly Buffer[]) : undefined;
  }
}
