/** Walks one B+ tree in slices. A slice starts at the root and resumes by key, so the tree may change in between. */
import type { DataFile } from "./data-file.ts";
import type { FreePages } from "./free-pages.ts";
import {
  int64At,
  META_PAGES,
  NO_PAGE,
  NODE,
  NODE_FLAGS,
  OVERFLOW,
  PAGE,
  PAGE_FLAGS,
  TREE_BYTES,
  type Tree,
  type TreeCounts,
  treeAt,
} from "./layout.ts";
import type { Version } from "./meta.ts";
import { areInOrder, childOf, type KeyOrder, type KeyRange, keyOf, nodesOf, valueStart } from "./tree-page.ts";

/** `CURSOR_STACK` of mdb.c. */
const MAX_DEPTH = 32;
/** The flags of a tree that decide how its keys and values are ordered. */
const ORDER_FLAGS = 0x7e;
const INTEGER_KEYS = 0x08;
/** What a row costs beside its bytes. */
const ROW_COST_BYTES = 128;

const compareIntegers: KeyOrder = (a, b) => (a.length === 8 && b.length === 8 ? int64At(a, 0) - int64At(b, 0) : 0);

export interface WalkOptions {
  /** For messages. */
  readonly label: string;
  readonly hasIntegerKeys?: boolean;
  readonly start?: Buffer;
  readonly freePages?: FreePages;
  /** Returns what is wrong with the row. Without it, large values are not read. */
  readonly onRow?: ((key: Buffer, value: Buffer, version: Version) => string | undefined) | undefined;
  /** Only the main tree may hold tables. */
  readonly onTable?: (key: Buffer, tree: Tree) => void;
}

interface Page {
  readonly number: number;
  readonly bytes: Buffer;
  readonly nodes: Uint32Array;
  /** A branch has no key for its first child. */
  readonly keys: readonly Buffer[];
}

export class TreeWalk {
  /** What the walk has passed. A page counts once all rows below it are visited. */
  readonly counts: TreeCounts = { branchPages: 0, leafPages: 0, overflowPages: 0, rows: 0 };
  readonly #file: DataFile;
  readonly #options: WalkOptions;
  readonly #compare: KeyOrder;
  /** One for each level of the tree, and number 0 for large values. */
  readonly #buffers: Buffer[] = [];
  #nextKey: Buffer | undefined;
  #budgetBytes = 0;
  #rootTransaction = 0;

  constructor(file: DataFile, options: WalkOptions) {
    this.#file = file;
    this.#options = options;
    this.#compare = options.hasIntegerKeys ? compareIntegers : Buffer.compare;
    this.#nextKey = options.start;
  }

  /** The transaction that last changed the tree, as of the last slice. */
  get changedBy(): number {
    return this.#rootTransaction;
  }

  /** Visits rows for about `budgetBytes`, and at least one. Returns whether the walk is complete. */
  slice(version: Version, { flags, depth, root }: Tree, budgetBytes: number): boolean {
    const orderFlags = this.#options.hasIntegerKeys ? INTEGER_KEYS : 0;
    if ((flags & ORDER_FLAGS) !== orderFlags || depth > MAX_DEPTH || (depth === 0) !== (root === NO_PAGE))
      throw this.#file.damaged(`the record of ${this.#options.label} is malformed`);
    this.#budgetBytes = budgetBytes;
    this.#rootTransaction = 0;
    return depth === 0 || this.#visit(version, root, depth, {});
  }

  #visit(version: Version, number: number, level: number, range: KeyRange): boolean {
    const isLeaf = level === 1;
    const bytes = this.#read(version, number, this.#buffer(level, version.pageBytes), isLeaf ? "leaf" : "branch");
    const transaction = int64At(bytes, PAGE.transaction);
    this.#checkUse(version, number, 1, transaction);
    this.#rootTransaction ||= transaction;
    const nodes = nodesOf(bytes, isLeaf) ?? this.#fail(number, "is malformed");
    const keys = Array.from(nodes.subarray(isLeaf ? 0 : 1), (node) => keyOf(bytes, node));
    if (!areInOrder(keys, range, this.#compare)) this.#fail(number, "has keys out of order");
    const page = { number, bytes, nodes, keys };
    return isLeaf ? this.#visitRows(version, page) : this.#visitChildren(version, page, level, range);
  }

  #visitChildren(version: Version, { bytes, nodes, keys }: Page, level: number, range: KeyRange): boolean {
    for (const [index, node] of nodes.entries()) {
      const [low, high] = [keys[index - 1] ?? range.low, keys[index] ?? range.high];
      if (high && this.#nextKey && this.#compare(high, this.#nextKey) <= 0) continue;
      if (!this.#visit(version, childOf(bytes, node), level - 1, { low, high })) return false;
    }
    this.counts.branchPages++;
    return true;
  }

  #visitRows(version: Version, page: Page): boolean {
    for (const [index, key] of page.keys.entries()) {
      if (this.#nextKey && this.#compare(key, this.#nextKey) < 0) continue;
      this.#nextKey = this.#budgetBytes > 0 ? undefined : Buffer.from(key);
      if (this.#nextKey) return false;
      this.#visitRow(version, page, page.nodes[index] as number, key);
      this.counts.rows++;
    }
    this.counts.leafPages++;
    return true;
  }

  #visitRow(version: Version, { number, bytes }: Page, node: number, key: Buffer): void {
    const { onRow, onTable } = this.#options;
    const flags = bytes.readUInt16LE(node + NODE.flags);
    const length = bytes.readUInt32LE(node + NODE.valueBytes);
    const start = valueStart(bytes, node);
    this.#budgetBytes -= ROW_COST_BYTES + key.length + length;
    if (onTable && flags === NODE_FLAGS.table && length === TREE_BYTES) {
      onTable(key, treeAt(bytes, start));
      return;
    }
    if (flags > NODE_FLAGS.overflow) this.#fail(number, "has a row of an unknown kind");
    const large = flags === NODE_FLAGS.overflow && this.#largeValue(version, bytes.subarray(start), length);
    const problem = onRow?.(key, large || bytes.subarray(start, start + length), version);
    if (problem) throw this.#file.damaged(`${problem} (page ${number} of ${this.#options.label})`);
  }

  #largeValue(version: Version, reference: Buffer, length: number): Buffer {
    const [first, pages] = [int64At(reference, OVERFLOW.first), int64At(reference, OVERFLOW.pages)];
    const header = this.#read(version, first, this.#buffer(0, PAGE.header), "overflow");
    if (header.readUInt32LE(PAGE.pages) !== pages || PAGE.header + length > pages * version.pageBytes)
      this.#fail(first, "does not have the length of its value");
    const position = first * version.pageBytes + PAGE.header;
    if (position + length > this.#file.sizeBytes) throw this.#file.truncated();
    // A compacting copy renumbers the transactions to 1, but not in the headers of these pages.
    const isCopied = int64At(reference, OVERFLOW.transaction) === 1;
    this.#checkUse(version, first, pages, isCopied ? 1 : int64At(header, PAGE.transaction));
    this.counts.overflowPages += pages;
    return this.#file.read(this.#buffer(0, this.#options.onRow ? length : 0), position);
  }

  #read({ lastPage, pageBytes }: Version, number: number, target: Buffer, kind: keyof typeof PAGE_FLAGS): Buffer {
    if (number < META_PAGES || number > lastPage) this.#fail(number, "does not exist");
    this.#file.read(target, number * pageBytes);
    if (int64At(target, PAGE.number) !== number || target.readUInt16LE(PAGE.flags) !== PAGE_FLAGS[kind])
      this.#fail(number, "has a wrong header");
    return target;
  }

  #checkUse(version: Version, first: number, pages: number, transaction: number): void {
    // LMDB would take such a page for one that it has copied already, and write to the read-only map.
    if (transaction < 0 || transaction > version.transaction) this.#fail(first, "is of a future transaction");
    if (first + pages - 1 > version.lastPage) this.#fail(first, "reaches past the last page");
    for (let page = first; page < first + pages; page++)
      if (this.#options.freePages?.conflictsWith(page, transaction)) this.#fail(page, "is also in the free list");
  }

  #buffer(level: number, length: number): Buffer {
    const kept = this.#buffers[level];
    const buffer = kept && kept.length >= length ? kept : Buffer.alloc(length);
    this.#buffers[level] = buffer;
    return buffer.subarray(0, length);
  }

  #fail(page: number, what: string): never {
    throw this.#file.damaged(`page ${page} of ${this.#options.label} ${what}`);
  }
}
