/** The block store, in LMDB: blocks, receipts, the canonical chain and the index of transactions. */
import { watchOtherProcesses } from "@coracle/base/lmdb";
import { open, type RootDatabase } from "lmdb";
import { decodeHeader } from "../block/header.ts";
import { concat } from "../bytes/bytes.ts";
import { toHex } from "../bytes/hex.ts";
import { CheckedFile } from "../lmdb/file.ts";
import { openLmdb } from "../lmdb/open.ts";
import type { ReadView, CheckedTable as Table } from "../lmdb/table.ts";
import { WRITE_BEHIND_OPTIONS, WriteBehind } from "../lmdb/write-behind.ts";
import type { WriteQueue } from "../lmdb/write-queue.ts";
import type { Bytes, Hash } from "../types.ts";
import { type BlockParts, emptyBlockPart, emptyBlockRow, isEmptyBlockRow } from "./empty-block.ts";

/** A block as it is stored. Parts that are read separately are stored separately, unless the block is empty. */
export interface StoredBlock extends BlockParts {
  readonly hash: Hash;
}

export type BlockPart = keyof BlockParts;

/**
 * The names of marks: stored pointers to a block, like Git's refs. `oldest` is the first block after a pruned range.
 * `restoring` is set while a restore is incomplete.
 */
export type BlockLabel = "latest" | "safe" | "finalized" | "genesis" | "oldest" | "restoring";

/** Where a transaction is on the chain. */
export interface Position {
  readonly block: Hash;
  readonly index: number;
}

export interface ChangedState {
  /** The id of this state in the state store, where states normally have their block's hash. */
  readonly id: Hash;
  readonly root: Hash;
}

/** LMDB's flag that rolls back a failed transaction. */
const ABORTABLE = 1;
/** LMDB's flag that lets other threads see a commit while this one still waits for the disk. */
const NO_SYNC_FLUSH = 0x10000;

const MAX_CACHED = 1_024;

const parts: readonly BlockPart[] = ["header", "block", "senders", "receipts"];
/** The marks are migrated first: an earlier release then takes the file for that of another chain, and leaves it alone. */
export const BLOCK_TABLES = ["marks", ...parts, "canonical", "positions", "changed"];

export interface StoreOptions {
  /** Set this if another thread or process writes to the store. */
  readonly isReadOnly?: boolean;
  /**
   * If set, other threads' writes become visible only with `refresh`, all at once. Otherwise a caller could see a
   * transaction's receipt but still read the balances from before it.
   */
  readonly manualRefresh?: boolean;
  /** Lets the operating system decide when to write, for chains that need not survive. */
  readonly isTemporary?: boolean;
  /** If given, writes return at once, and reach the file and other threads through this queue. */
  readonly queue?: WriteQueue | undefined;
}

/**
 * Stores blocks by hash, the canonical chain by height, and the positions of transactions by hash. Each `write` takes
 * effect completely or not at all, even if the process or the machine stops.
 */
export class ChainStore {
  readonly file: CheckedFile;
  readonly #root: RootDatabase<Buffer, Bytes>;
  readonly #parts: Readonly<Record<BlockPart, Table>>;
  readonly #canonical: Table;
  readonly #positions: Table;
  readonly #marks: Table;
  readonly #changedStates: Table;

  /** Caches marks, heights and state roots until the next write or refresh. Almost every request needs the head's. */
  readonly #cache = new Map<string, Hash | undefined>();

  readonly queue: WriteQueue | undefined;
  readonly #writeBehind: WriteBehind | undefined;
  readonly #manualRefresh: boolean;
  /** Whether rows may change without a call of `write` or `refresh`. */
  readonly #seesOtherWriters: boolean;
  readonly #stopWatching: (() => void) | undefined;
  #readView: ReadView | undefined;

  constructor(
    dir: string,
    { isReadOnly = false, manualRefresh = false, isTemporary = false, queue }: StoreOptions = {},
  ) {
    this.#manualRefresh = manualRefresh;
    this.#seesOtherWriters = isReadOnly && !manualRefresh;
    const encoding = { encoding: "binary", keyEncoding: "binary" } as const;
    this.#root = openLmdb(dir, isReadOnly ? "reader" : "writer", () =>
      open({
        path: dir,
        maxDbs: 12,
        readOnly: isReadOnly,
        noSync: isTemporary,
        ...encoding,
        ...WRITE_BEHIND_OPTIONS,
      }),
    );
    this.queue = queue;
    this.#writeBehind = queue && new WriteBehind(this.#root, { queue, dir, isTemporary });
    this.file = CheckedFile.of(this.#root, { dir, tables: BLOCK_TABLES, isReadOnly });
    this.#stopWatching = isReadOnly ? undefined : watchOtherProcesses(this.#root);
    const table = (name: string): Table => this.file.table(name);
    this.#parts = Object.fromEntries(parts.map((part) => [part, table(part)])) as Record<BlockPart, Table>;
    this.#canonical = table("canonical");
    this.#positions = table("positions");
    this.#marks = table("marks");
    this.#changedStates = table("changed");
  }

  read(part: BlockPart, hash: Hash): Bytes | undefined {
    const row = this.#get(this.#parts.header, hash);
    if (row && isEmptyBlockRow(row)) return emptyBlockPart(row, part);
    return part === "header" ? row : this.#get(this.#parts[part], hash);
  }

  has(hash: Hash): boolean {
    return this.#get(this.#parts.header, hash) !== undefined;
  }

  /** Whether the block is stored in the short form of an empty one. */
  isShort(hash: Hash): boolean {
    const row = this.#get(this.#parts.header, hash);
    return row !== undefined && isEmptyBlockRow(row);
  }

  hashAt(number: bigint): Hash | undefined {
    const read = () => this.#get(this.#canonical, heightKey(number));
    return this.#seesOtherWriters ? read() : this.#cached(`${number}`, read);
  }

  mark(name: BlockLabel): Hash | undefined {
    return this.#cached(name, () => this.#get(this.#marks, Buffer.from(name)));
  }

  /** Returns the root of the state on which the block's children build. */
  stateRoot(hash: Hash): Hash | undefined {
    return this.#cached(toHex(hash), () => {
      const header = this.read("header", hash);
      return this.changedState(hash)?.root ?? (header && decodeHeader(header).stateRoot);
    });
  }

  #get(table: Table, name: Bytes): Buffer | undefined {
    const changed = this.#writeBehind?.find(table, name);
    if (changed) return changed.value && Buffer.from(changed.value);
    if (this.#manualRefresh) this.#readView ??= { transaction: this.#root.useReadTransaction() };
    return table.get(name, this.#readView);
  }

  #cached(name: string, read: () => Hash | undefined): Hash | undefined {
    const known = this.#cache.get(name);
    if (known || this.#cache.has(name)) return known;
    if (this.#cache.size >= MAX_CACHED) this.#cache.clear();
    const found = read();
    this.#cache.set(name, found);
    return found;
  }

  /** The state on which the block's children build, if a development chain has changed it outside of blocks. */
  changedState(hash: Hash): ChangedState | undefined {
    const found = this.#get(this.#changedStates, hash);
    return found && { id: found.subarray(0, 32), root: found.subarray(32) };
  }

  position(transaction: Hash): Position | undefined {
    const found = this.#get(this.#positions, transaction);
    return found && { block: found.subarray(0, 32), index: found.readUInt32BE(32) };
  }

  /** Performs all writes of `action`, or none if it throws. `flush` waits until they are on the disk. */
  write(action: (writer: ChainWriter) => void): void {
    const writeBehind = this.#writeBehind;
    const put = (table: Table, name: Bytes, value: Bytes | undefined) => {
      if (this.#cache.size > 0) this.#cache.clear();
      if (writeBehind) writeBehind.put(table, name, value);
      else table.write(name, value);
    };
    this.#cache.clear();
    const change = () => {
      action({
        block: (block) => {
          const row = emptyBlockRow(block);
          if (row) put(this.#parts.header, block.hash, row);
          else for (const part of parts) put(this.#parts[part], block.hash, block[part]);
        },
        removeBody: (hash) => {
          if (this.isShort(hash)) put(this.#parts.header, hash, this.read("header", hash));
          for (const part of parts) if (part !== "header") put(this.#parts[part], hash, undefined);
        },
        part: (part, hash, value) => put(this.#parts[part], hash, value),
        canonical: (number, hash) => put(this.#canonical, heightKey(number), hash),
        position: (transaction, location) => put(this.#positions, transaction, location && encodePosition(location)),
        mark: (name, hash) => put(this.#marks, Buffer.from(name), hash),
        changedState: (hash, state) => put(this.#changedStates, hash, state && concat(state.id, state.root)),
        clear: () => {
          this.#cache.clear();
          const tables = [
            ...Object.values(this.#parts),
            this.#canonical,
            this.#positions,
            this.#marks,
            this.#changedStates,
          ];
          for (const table of tables) writeBehind ? writeBehind.clear(table) : table.clearSync();
        },
      });
    };
    try {
      if (writeBehind) writeBehind.transact(change);
      else this.#root.transactionSync(change, ABORTABLE | NO_SYNC_FLUSH);
    } catch (error) {
      throw this.file.classify(error);
    } finally {
      this.#cache.clear();
    }
  }

  /** Makes everything that other threads have written so far visible. */
  refresh(): void {
    this.#cache.clear();
    this.#releaseReadView();
    this.#root.resetReadTxn();
  }

  async flush(): Promise<void> {
    await (this.queue?.flush() ?? this.#root.flushed);
  }

  async close(): Promise<void> {
    await this.queue?.settled();
    this.#releaseReadView();
    this.#stopWatching?.();
    await this.#root.close();
  }

  #releaseReadView(): void {
    this.#readView?.transaction.done();
    this.#readView = undefined;
  }
}

/** Passing undefined removes the entry. */
export interface ChainWriter {
  block(block: StoredBlock): void;
  /** Leaves only the header. */
  removeBody(hash: Hash): void;
  part(part: BlockPart, hash: Hash, value: Bytes | undefined): void;
  canonical(number: bigint, hash: Hash | undefined): void;
  position(transaction: Hash, position: Position | undefined): void;
  mark(name: BlockLabel, hash: Hash | undefined): void;
  changedState(hash: Hash, state: ChangedState | undefined): void;
  /** Removes everything. */
  clear(): void;
}

function heightKey(number: bigint): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64BE(number);
  return bytes;
}

function encodePosition({ block, index }: Position): Bytes {
  const bytes = Buffer.allocUnsafe(36);
  bytes.set(block);
  bytes.writeUInt32BE(index, 32);
  return bytes;
}
