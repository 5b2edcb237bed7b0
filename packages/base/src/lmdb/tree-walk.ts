/** Walks one B+ tree in slices. A slice starts at the root and resumes by key, so the tree may change in between. */
import type { DataFile } from "./data-file.ts";
import type { FreePages } from "./free-pages.ts";
import {
  INTEGER_KEYS,
  int64At,
  MAX_DEPTH,
  META_PAGES,
  NO_PAGE,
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
import {
  areInOrder,
  byteOrder,
  childOf,
  countNodes,
  flagsOf,
  integerOrder,
  type KeyOrder,
  type KeyRange,
  keyOf,
  nodeAt,
  PageRow,
  valueBytesOf,
  valueStart,
} from "./tree-page.ts";

/** The flags of a tree that decide how its keys and values are ordered. */
const ORDER_FLAGS = 0x7e;
/** What a row costs beside its bytes. */
const ROW_COST_BYTES = 128;
const MAX_RUN_BYTES = 64 * 1024;
/** All walks share it, so `onRow` must not begin another. */
const runBuffer = Buffer.alloc(MAX_RUN_BYTES);

export interface WalkOptions {
  /** For messages. */
  readonly label: string;
  readonly hasIntegerKeys?: boolean;
  readonly start?: Buffer;
  readonly freePages?: FreePages;
  /** Returns what is wrong with the row. Without it, large values are not read. */
  readonly onRow?: ((row: PageRow, version: Version) => string | undefined) | undefined;
  /** Only the main tree may hold tables. */
  readonly onTable?: (key: Buffer, tree: Tree) => void;
}

interface Page {
  readonly number: number;
  readonly bytes: Buffer;
  readonly count: number;
}

export class TreeWalk {
  /** What the walk has passed. A page counts once all rows below it are visited. */
  readonly counts: TreeCounts = { branchPages: 0, leafPages: 0, overflowPages: 0, rows: 0 };
  readonly #file: DataFile;
  readonly #options: WalkOptions;
  readonly #compare: KeyOrder;
  /** One for each level of the tree, and number 0 for large values. */
  readonly #buffers: Buffer[] = [];
  readonly #row = new PageRow();
  /** Adjacent leaves that were read together, in this slice. */
  #run: { readonly first: number; readonly end: number; readonly bytes: Buffer } | undefined;
  #nextKey: Buffer | undefined;
  #budgetBytes = 0;
  #rootTransaction = 0;

  constructor(file: DataFile, options: WalkOptions) {
    this.#file = file;
    this.#options = options;
    this.#compare = options.hasIntegerKeys ? integerOrder : byteOrder;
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
    this.#run = undefined;
    return depth === 0 || this.#visit(version, root, depth, {});
  }

  /** Makes the row that is being visited the last of its slice. */
  endSlice(): void {
    this.#budgetBytes = 0;
  }

  #visit(version: Version, number: number, level: number, range: KeyRange): boolean {
    const isLeaf = level === 1;
    const bytes = this.#read(version, number, this.#buffer(level, version.pageBytes), isLeaf ? "leaf" : "branch");
    const transaction = int64At(bytes, PAGE.transaction);
    this.#checkUse(version, number, 1, transaction);
    this.#rootTransaction ||= transaction;
    const count = countNodes(bytes, isLeaf) ?? this.#fail(number, "is malformed");
    // A branch has no key for its first child.
    if (!areInOrder(bytes, isLeaf ? 0 : 1, count, range, this.#compare)) this.#fail(number, "has keys out of order");
    const page = { number, bytes, count };
    return isLeaf ? this.#visitRows(version, page) : this.#visitChildren(version, page, level, range);
  }

  #visitChildren(version: Version, page: Page, level: number, range: KeyRange): boolean {
    const { bytes, count } = page;
    let index = 0;
    while (index + 1 < count && this.#compareWithNext(bytes, index + 1) <= 0) index++;
    for (let low = index === 0 ? range.low : keyOf(bytes, nodeAt(bytes, index)); index < count; index++) {
      const high = index + 1 < count ? keyOf(bytes, nodeAt(bytes, index + 1)) : range.high;
      if (level === 2) this.#readRun(version, page, index);
      if (!this.#visit(version, childOf(bytes, nodeAt(bytes, index)), level - 1, { low, high })) return false;
      low = high;
    }
    this.counts.branchPages++;
    return true;
  }

  /** After a copy, a compaction or a large commit, leaves follow each other, and one system call can read many. */
  #readRun({ pageBytes, lastPage }: Version, { bytes, count }: Page, index: number): void {
    const first = childOf(bytes, nodeAt(bytes, index));
    if (this.#runWith(first)) return;
    const maxPages = Math.min(count - index, MAX_RUN_BYTES / pageBytes, lastPage + 1 - first);
    let pages = 1;
    while (pages < maxPages && childOf(bytes, nodeAt(bytes, index + pages)) === first + pages) pages++;
    if (pages === 1) return;
    const target = runBuffer.subarray(0, pages * pageBytes);
    this.#run = { first, end: first + pages, bytes: this.#file.read(target, first * pageBytes) };
  }

  #runWith(page: number) {
    return this.#run && page >= this.#run.first && page < this.#run.end ? this.#run : undefined;
  }

  #visitRows(version: Version, page: Page): boolean {
    const { bytes, count } = page;
    let index = 0;
    while (index < count && this.#compareWithNext(bytes, index) < 0) index++;
    this.#row.enterLeaf();
    for (; index < count; index++) {
      const node = nodeAt(bytes, index);
      this.#nextKey = this.#budgetBytes > 0 ? undefined : Buffer.from(keyOf(bytes, node));
      if (this.#nextKey) return false;
      this.#visitRow(version, page, node);
      this.counts.rows++;
    }
    this.counts.leafPages++;
    return true;
  }

  /** Positive for all nodes once the walk has resumed. */
  #compareWithNext(page: Buffer, index: number): number {
    const next = this.#nextKey;
    return next ? this.#compare(page, nodeAt(page, index), next, 0, next.length) : 1;
  }

  #visitRow(version: Version, { number, bytes }: Page, node: number): void {
    const { onRow, onTable } = this.#options;
    const flags = flagsOf(bytes, node);
    const length = valueBytesOf(bytes, node);
    const start = valueStart(bytes, node);
    this.#budgetBytes -= ROW_COST_BYTES + start - node + length;
    if (onTable && flags === NODE_FLAGS.table && length === TREE_BYTES) {
      onTable(keyOf(bytes, node), treeAt(bytes, start));
      return;
    }
    if (flags > NODE_FLAGS.overflow) this.#fail(number, "has a row of an unknown kind");
    const large = flags === NODE_FLAGS.overflow ? this.#largeValue(version, bytes.subarray(start), length) : undefined;
    const problem = onRow?.(this.#row.moveTo(bytes, node, large), version);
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
    const run = this.#runWith(number);
    if (run) run.bytes.copy(target, 0, (number - run.first) * pageBytes);
    else this.#file.read(target, number * pageBytes);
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
    return buffer.length === length ? buffer : buffer.subarray(0, length);
  }

  #fail(page: number, what: string): never {
    throw this.#file.damaged(`page ${page} of ${this.#options.label} ${what}`);
  }
}
