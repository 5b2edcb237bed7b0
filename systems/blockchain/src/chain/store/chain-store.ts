/** Reads and writes headers and blocks in the chain's database. */
import { type Block, type BlockHeader, blockHash, decodeBlockSteps, encodeBlock } from "../../primitives/block.ts";
import { ByteReader } from "../../primitives/bytes.ts";
import { readTransaction, type Transaction } from "../../primitives/transaction.ts";
import { inSlices, type Steps } from "../../time-slices.ts";
import { damagedError } from "../errors.ts";
import type { Entry } from "../tree/entry.ts";
import type { Coin } from "../types.ts";
import type { Database, Operation } from "./database.ts";
import {
  blockKey,
  endOf,
  type HeaderId,
  headerKey,
  headersBetween,
  idOfHeaderKey,
  keptTransactionKey,
  META_KEYS,
  TABLES,
  undoKey,
} from "./keys.ts";
import {
  decodeHeaderRecord,
  decodeKeptTransaction,
  decodeUndo,
  decodeUndoAt,
  encodeHeaderRecord,
  encodeUndo,
  type HeaderRecord,
  type KeptTransaction,
} from "./records.ts";

export class ChainStore {
  readonly database: Database;
  /** Caches the last block read: an address's history may have many transactions of one block in a row. */
  #lastRead: { readonly entry: Entry; readonly bytes: Buffer } | undefined;

  constructor(database: Database) {
    this.database = database;
  }

  header(entry: Entry): BlockHeader {
    return this.#record(entry).header;
  }

  /** The header's row with the entry's present flags. */
  headerRow(entry: Entry): Operation {
    const { header, prunedBytes } = this.#record(entry);
    return headerRow(entry, header, prunedBytes);
  }

  rawBlock(entry: Entry): Promise<Buffer | undefined> {
    return this.database.get(blockKey(entry.hash));
  }

  /** Throws `damagedError` if the stored bytes are not this block, or are missing although they should exist. */
  async block(entry: Entry): Promise<Block | undefined> {
    const bytes = await this.rawBlock(entry);
    if (!bytes && entry.hasBlock) throw damagedError(`the block at height ${entry.height} is missing`);
    return bytes && inSlices(readBlock(bytes, entry));
  }

  async spent(entry: Entry): Promise<readonly (readonly Coin[])[] | undefined> {
    const bytes = await this.database.get(undoKey(entry.hash));
    return bytes && inSlices(decodeUndo(entry.hash, bytes));
  }

  /**
   * The transaction that begins at this byte of the block; undefined if none begins there. It has bytes of its own: a
   * wallet keeps thousands, and a view would keep the whole block in memory for each.
   */
  async transactionAt(entry: Entry, offset: number): Promise<Transaction | undefined> {
    const last = this.#lastRead;
    const bytes = last?.entry === entry && entry.hasBlock ? last.bytes : await this.rawBlock(entry);
    if (bytes) this.#lastRead = { entry, bytes };
    if (!bytes || offset >= bytes.length) return undefined;
    const reader = new ByteReader(bytes.subarray(offset));
    try {
      readTransaction(reader); // Only to find where it ends.
      return readTransaction(new ByteReader(Buffer.from(reader.since(0))));
    } catch (error) {
      throw damagedError(`a transaction at height ${entry.height} can't be read`, error);
    }
  }

  async spentBy(entry: Entry, position: number): Promise<readonly Coin[] | undefined> {
    const bytes = await this.database.get(undoKey(entry.hash));
    return bytes && decodeUndoAt(entry.hash, bytes, position);
  }

  /** A transaction of a pruned block that was kept for a wallet. */
  async kept(id: Buffer): Promise<KeptTransaction | undefined> {
    const bytes = await this.database.get(keptTransactionKey(id));
    return bytes && decodeKeptTransaction(id, bytes);
  }

  /** The size of the block, even if it was pruned. Undefined if it was never stored here. */
  async blockSize(entry: Entry): Promise<number | undefined> {
    return this.#record(entry).prunedBytes ?? (await this.rawBlock(entry))?.length;
  }

  /** All headers from the height `from` to below `to`, whatever their branch. */
  async *headerIds(from: number, to: number, table = TABLES.headers): AsyncIterable<HeaderId> {
    for await (const batch of this.database.scan(headersBetween(from, to, table)))
      for (const [key] of batch) yield idOfHeaderKey(key);
  }

  async tipHash(): Promise<Buffer | undefined> {
    return this.database.get(META_KEYS.tip);
  }

  /** All headers except the active branch below this height, parents before children. May include some of those. */
  async *headers(archivedCount: number): AsyncIterable<HeaderRecord> {
    for await (const { height, hash } of this.headerIds(0, archivedCount, TABLES.sideHeaders)) {
      // Version 0.2.0 forgets a header without deleting this row.
      const bytes = this.database.getSync(headerKey(height, hash));
      if (bytes) yield decodeHeaderRecord(bytes);
    }
    const range = { gte: headerKey(archivedCount, Buffer.alloc(0)), lt: endOf(TABLES.headers) };
    for await (const batch of this.database.scan(range)) {
      for (const [, value] of batch) yield decodeHeaderRecord(value);
    }
  }

  #record(entry: Entry): HeaderRecord {
    const bytes = this.database.getSync(headerKey(entry.height, entry.hash));
    if (!bytes) throw damagedError(`the header at height ${entry.height} is missing`);
    return decodeHeaderRecord(bytes);
  }
}

function* readBlock(bytes: Buffer, entry: Entry): Steps<Block> {
  try {
    const block = yield* decodeBlockSteps(bytes);
    if (blockHash(block.header).equals(entry.hash)) return block;
  } catch (error) {
    throw damagedError(`the block at height ${entry.height} can't be read`, error);
  }
  throw damagedError(`the block at height ${entry.height} is another one`);
}

export const headerRow = (entry: Entry, header: BlockHeader, prunedBytes?: number): Operation => ({
  type: "put",
  key: headerKey(entry.height, entry.hash),
  value: encodeHeaderRecord({
    header,
    hasBlock: entry.hasBlock,
    isFailed: entry.isFailed,
    transactionCount: entry.transactionCount,
    prunedBytes,
  }),
});

/** Removes a block and its undo data, and records its size in its header's row. */
export function* prunedRows(entry: Entry, header: BlockHeader, prunedBytes: number): Generator<Operation> {
  const { isFailed, transactionCount } = entry;
  const record = { header, hasBlock: false, isFailed, transactionCount, prunedBytes };
  yield { type: "put", key: headerKey(entry.height, entry.hash), value: encodeHeaderRecord(record) };
  yield { type: "del", key: blockKey(entry.hash) };
  yield { type: "del", key: undoKey(entry.hash) };
}

/** Lets a start find a header at an archived height without reading all others. */
export const sideHeaderRow = ({ height, hash }: HeaderId): Operation => ({
  type: "put",
  key: headerKey(height, hash, TABLES.sideHeaders),
  value: Buffer.alloc(0),
});

export const forgetHeader = ({ height, hash }: HeaderId): Operation[] =>
  [TABLES.headers, TABLES.sideHeaders].map((table) => ({ type: "del", key: headerKey(height, hash, table) }));

/** The rows that store a block, and its header's row, which records that the block is stored. */
export function* blockRows(entry: Entry, block: Block): Generator<Operation> {
  const transactionCount = block.transactions.length;
  const record = { header: block.header, hasBlock: true, isFailed: entry.isFailed, transactionCount };
  yield { type: "put", key: headerKey(entry.height, entry.hash), value: encodeHeaderRecord(record) };
  yield { type: "put", key: blockKey(entry.hash), value: encodeBlock(block) };
}

export const tipRow = (entry: Entry): Operation => ({ type: "put", key: META_KEYS.tip, value: entry.hash });

export const undoRow = async (entry: Entry, spent: readonly (readonly Coin[])[]): Promise<Operation> => ({
  type: "put",
  key: undoKey(entry.hash),
  value: await inSlices(encodeUndo(entry.hash, spent)),
});
