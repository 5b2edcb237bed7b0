/**
 * Scrubs the pages of page-packer.ts as they stream by, without a file. It keeps only those that nothing points to yet.
 * Whatever passes is a set of whole trees, in which each page is used exactly once.
 */
import { int64At, MAX_DEPTH, NODE_FLAGS, OVERFLOW, PAGE, PAGE_FLAGS, type Tree, type TreeCounts } from "./layout.ts";
import {
  type Child,
  EMPTY_TREE,
  FIRST_PACKED_PAGE,
  firstPages,
  LARGE_BYTES_PER_LEAF,
  PACKED_TRANSACTION,
} from "./page-packer.ts";
import {
  areInOrder,
  byteOrder,
  childOf,
  countNodes,
  flagsOf,
  keyOf,
  nodeAt,
  PageRow,
  type VisitRow,
  valueBytesOf,
  valueStart,
} from "./tree-page.ts";

export interface PackedPagesOptions {
  readonly pageBytes: number;
  /** The names, by the numbers that the packer was given. */
  readonly tables: readonly string[];
  readonly maxValueBytes: number;
  visitTable(table: string): VisitRow;
  /** Makes the error for a problem, which is a lower-case phrase. */
  errorFor(problem: string): Error;
}

interface OpenTable {
  readonly name: string;
  readonly visit: VisitRow;
  readonly counts: TreeCounts;
  /** The pages without a parent on each level, the leaves first. */
  readonly levels: Child[][];
  lastKey: Buffer | undefined;
}

/** Checks what a `PagePacker` has written, and visits its rows. */
export class PackedPages {
  readonly #options: PackedPagesOptions;
  readonly #trees: Map<string, Tree>;
  readonly #row = new PageRow();
  /** Each page is copied here, which costs less than new views of it. */
  readonly #page: Buffer;
  #table: OpenTable | undefined;
  #number = FIRST_PACKED_PAGE;
  /** The pages of large values since the last leaf: `#largeBytes` of them, and `#awaitedPages` more. */
  #large = Buffer.alloc(0);
  #largeBytes = 0;
  #awaitedPages = 0;

  constructor(options: PackedPagesOptions) {
    this.#options = options;
    this.#page = Buffer.alloc(options.pageBytes);
    this.#trees = new Map(options.tables.map((name) => [name, EMPTY_TREE]));
  }

  /** Where the next page belongs in the file. */
  get position(): number {
    return this.#number * this.#options.pageBytes;
  }

  add(pages: Buffer): void {
    const { pageBytes } = this.#options;
    if (pages.length % pageBytes !== 0) this.#fail("is incomplete");
    for (let at = 0; at < pages.length; at += pageBytes, this.#number++) {
      const page = this.#page;
      pages.copy(page, 0, at);
      if (this.#awaitedPages === 0) this.#addPage(page);
      if (this.#awaitedPages === 0) continue;
      this.#largeBytes += page.copy(this.#large, this.#largeBytes);
      this.#awaitedPages--;
    }
  }

  /** Returns the start of the file, which makes the pages a database. */
  end(): Buffer {
    this.#endTable();
    return firstPages(this.#options.pageBytes, this.#trees, this.#number - 1);
  }

  #addPage(page: Buffer): void {
    if (int64At(page, PAGE.number) !== this.#number || int64At(page, PAGE.transaction) !== PACKED_TRANSACTION)
      this.#fail("has a wrong header");
    const table = this.#tableOf(page);
    const flags = page.readUInt16LE(PAGE.flags);
    if (flags === PAGE_FLAGS.leaf) this.#addLeaf(table, page);
    else if (flags === PAGE_FLAGS.branch) this.#addBranch(table, page);
    else if (flags === PAGE_FLAGS.overflow) this.#awaitLargeValue(table, page.readUInt32LE(PAGE.pages));
    else this.#fail("has a wrong header");
  }

  #tableOf(page: Buffer): OpenTable {
    const name = this.#options.tables[page.readUInt16LE(PAGE.table)] ?? this.#fail("is of an unknown table");
    if (this.#table?.name === name) return this.#table;
    this.#endTable();
    if (this.#trees.get(name) !== EMPTY_TREE) this.#fail("is of a table that has ended");
    const visit = this.#options.visitTable(name);
    this.#table = { name, visit, counts: { ...EMPTY_TREE.counts }, levels: [], lastKey: undefined };
    return this.#table;
  }

  #endTable(): void {
    if (!this.#table) return;
    const { name, levels, counts } = this.#table;
    const [root, ...others] = levels.flat();
    if (!root || others.length > 0 || this.#largeBytes > 0) this.#fail(`of table "${name}" is missing`);
    this.#trees.set(name, { flags: 0, depth: levels.length, root: root.number, counts });
  }

  #awaitLargeValue(table: OpenTable, pages: number): void {
    const { pageBytes, maxValueBytes } = this.#options;
    if (pages === 0 || (pages - 1) * pageBytes > maxValueBytes || this.#largeBytes >= LARGE_BYTES_PER_LEAF)
      this.#fail("begins a value of an impossible length");
    if (this.#largeBytes + pages * pageBytes > this.#large.length)
      this.#large = Buffer.concat(
        [this.#large.subarray(0, this.#largeBytes)],
        LARGE_BYTES_PER_LEAF + pages * pageBytes,
      );
    this.#awaitedPages = pages;
    table.counts.overflowPages += pages;
  }

  #addLeaf(table: OpenTable, page: Buffer): void {
    const count = countNodes(page, true) ?? this.#fail("is malformed");
    const key = Buffer.from(keyOf(page, nodeAt(page, 0)));
    if ((table.lastKey && table.lastKey.compare(key) >= 0) || !areInOrder(page, 0, count, {}, byteOrder))
      this.#fail("has keys out of order");
    let takenBytes = 0;
    this.#row.enterLeaf();
    for (let index = 0; index < count; index++) {
      const node = nodeAt(page, index);
      const large = flagsOf(page, node) === 0 ? undefined : this.#largeValueAt(takenBytes, page, node);
      if (large) takenBytes += PAGE.header + large.length;
      const problem = table.visit(this.#row.moveTo(page, node, large));
      if (problem) throw this.#options.errorFor(`${problem} (page ${this.#number})`);
    }
    if (takenBytes !== this.#largeBytes) this.#fail("follows a value that has no key");
    this.#largeBytes = 0;
    table.lastKey = Buffer.from(this.#row.key());
    table.counts.rows += count;
    table.counts.leafPages++;
    this.#addChild(table, 0, key);
  }

  /** With the rest of its last page. */
  #largeValueAt(at: number, page: Buffer, node: number): Buffer {
    const { pageBytes } = this.#options;
    const reference = valueStart(page, node);
    const pages = Math.ceil((PAGE.header + valueBytesOf(page, node)) / pageBytes);
    const isNext =
      flagsOf(page, node) === NODE_FLAGS.overflow &&
      at < this.#largeBytes &&
      this.#large.readUInt32LE(at + PAGE.pages) === pages &&
      int64At(page, reference + OVERFLOW.first) === int64At(this.#large, at + PAGE.number) &&
      int64At(page, reference + OVERFLOW.transaction) === PACKED_TRANSACTION &&
      int64At(page, reference + OVERFLOW.pages) === pages;
    return isNext ? this.#large.subarray(at + PAGE.header, at + pages * pageBytes) : this.#fail("has lost a value");
  }

  #addBranch(table: OpenTable, page: Buffer): void {
    const count = countNodes(page, false) ?? this.#fail("is malformed");
    const level = table.levels.findIndex(([oldest]) => oldest?.number === childOf(page, nodeAt(page, 0)));
    const children = table.levels[level]?.splice(0, count) ?? [];
    const isNamed = ({ number, key }: Child, index: number): boolean => {
      const node = nodeAt(page, index);
      return childOf(page, node) === number && byteOrder(page, node, key, 0, index === 0 ? 0 : key.length) === 0;
    };
    if (count < 2 || children.length !== count || !children.every(isNamed)) this.#fail("has wrong children");
    table.counts.branchPages++;
    this.#addChild(table, level + 1, (children[0] as Child).key);
  }

  #addChild({ levels }: OpenTable, level: number, key: Buffer): void {
    levels[level] ??= [];
    const count = levels[level].push({ number: this.#number, key });
    // No branch has room for so many children.
    if (level >= MAX_DEPTH || count > this.#options.pageBytes / 8) this.#fail("has no parent");
  }

  #fail(what: string): never {
    throw this.#options.errorFor(`page ${this.#number} ${what}`);
  }
}
