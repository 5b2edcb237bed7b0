/**
 * Packs sorted rows into the pages of a new data file, from its start to its end. Each page begins as zeros, and branches
 * take their keys from the rows. So nothing that was ever deleted is in them, unlike in the pages that LMDB has written.
 *
 * A page follows all pages that it points to, which lets packed-pages.ts check them as a stream.
 */
import {
  META_PAGES,
  NO_PAGE,
  NODE,
  NODE_FLAGS,
  OVERFLOW,
  PAGE,
  PAGE_FLAGS,
  setInt64,
  type Tree,
  treeBytes,
} from "./layout.ts";
import { metaPages } from "./meta.ts";
import { RowBuffer } from "./row-buffer.ts";
import { keyOf, nodeAt, type PageRow } from "./tree-page.ts";

const [MAIN_PAGE, FREE_LIST_PAGE, SPARE_PAGE] = [META_PAGES, META_PAGES + 1, META_PAGES + 2];
/** The pages before it are made at the end, when the tables' roots are known. */
export const FIRST_PACKED_PAGE = SPARE_PAGE + 1;
export const PACKED_TRANSACTION = 1;
/** A leaf ends once it has so much in large values, which a reader of the stream must keep until the leaf comes. */
export const LARGE_BYTES_PER_LEAF = 1024 * 1024;
const POINTER_BYTES = 2;

export const EMPTY_TREE: Tree = {
  flags: 0,
  depth: 0,
  root: NO_PAGE,
  counts: { branchPages: 0, leafPages: 0, overflowPages: 0, rows: 0 },
};

/** A page that has no parent yet, and the lowest key below it. */
export interface Child {
  readonly number: number;
  readonly key: Buffer;
}

/** Turns sorted rows into pages, from `FIRST_PACKED_PAGE` on. */
export class PagePacker {
  readonly #pageBytes: number;
  readonly #write: (bytes: Buffer) => void;
  readonly #leaf: NewPage;
  readonly #branch: NewPage;
  readonly #zeros: Buffer;
  /** `me_nodemax` of mdb.c. */
  readonly #maxNodeBytes: number;
  /** The children of the next branch on each level, the lowest first. */
  #levels: { children: Child[]; sizeBytes: number }[] = [];
  #nextPage = FIRST_PACKED_PAGE;
  #table = 0;
  #largeBytes = 0;

  /** `write` must copy the bytes. */
  constructor(pageBytes: number, write: (bytes: Buffer) => void) {
    this.#pageBytes = pageBytes;
    this.#write = write;
    this.#leaf = new NewPage(pageBytes);
    this.#branch = new NewPage(pageBytes);
    this.#zeros = Buffer.alloc(pageBytes);
    this.#maxNodeBytes = (((pageBytes - PAGE.header) / 2) & -2) - POINTER_BYTES;
  }

  /** The rows of a table must come together, in key order. */
  add(table: number, row: PageRow): void {
    if (table !== this.#table) this.endTable();
    this.#table = table;
    const keyBytes = row.keyEnd - row.keyStart;
    const valueBytes = row.end - row.start;
    const isLarge = NODE.key + keyBytes + valueBytes > this.#maxNodeBytes;
    const inlineBytes = isLarge ? OVERFLOW.bytes : valueBytes;
    const leaf = this.#leaf;
    if (roomFor(keyBytes + inlineBytes) > leaf.freeBytes || this.#largeBytes >= LARGE_BYTES_PER_LEAF) this.#endLeaf();
    const at = leaf.addNode(keyBytes, inlineBytes, valueBytes, isLarge ? NODE_FLAGS.overflow : 0);
    const isJoined = !isLarge && row.bytes === row.page;
    leaf.copyIn(at, row, row.keyStart, isJoined ? row.end : row.keyEnd);
    if (isLarge) this.#addLargeValue(row.value(), at + keyBytes);
    else if (!isJoined) row.bytes.copy(leaf.bytes, at + keyBytes, row.start, row.end);
  }

  /** Call this after the last row of all. */
  endTable(): void {
    if (!this.#leaf.isEmpty) this.#endLeaf();
    // This also visits the levels that it adds. Only the highest has a single page, the root.
    for (const [level, { children }] of this.#levels.entries())
      if (children.length > 1) this.#addBranch(level, children);
    this.#levels = [];
  }

  #addLargeValue(value: Buffer, referenceAt: number): void {
    const pages = Math.ceil((PAGE.header + value.length) / this.#pageBytes);
    const { bytes } = this.#leaf;
    setInt64(bytes, referenceAt + OVERFLOW.first, this.#nextPage);
    setInt64(bytes, referenceAt + OVERFLOW.transaction, PACKED_TRANSACTION);
    setInt64(bytes, referenceAt + OVERFLOW.pages, pages);
    const header = Buffer.alloc(PAGE.header);
    writeHeader(header, this.#nextPage, this.#table, PAGE_FLAGS.overflow);
    header.writeUInt32LE(pages, PAGE.pages);
    this.#write(header);
    this.#write(value);
    this.#write(this.#zeros.subarray(0, pages * this.#pageBytes - PAGE.header - value.length));
    this.#nextPage += pages;
    this.#largeBytes += pages * this.#pageBytes;
  }

  #endLeaf(): void {
    const { bytes } = this.#leaf;
    const key = Buffer.from(keyOf(bytes, nodeAt(bytes, 0)));
    this.#largeBytes = 0;
    this.#addChild(0, { number: this.#writePage(this.#leaf, PAGE_FLAGS.leaf), key });
  }

  #addChild(level: number, child: Child): void {
    this.#levels[level] ??= { children: [], sizeBytes: PAGE.header };
    const next = this.#levels[level];
    if (next.sizeBytes + roomFor(child.key.length) > this.#pageBytes) {
      // LMDB needs two children in each branch, so one is left for the next. A full branch has at least three.
      this.#addBranch(level, next.children.splice(0, next.children.length - 1));
      next.sizeBytes = PAGE.header + roomFor(0);
    }
    next.sizeBytes += roomFor(next.children.length === 0 ? 0 : child.key.length);
    next.children.push(child);
  }

  #addBranch(level: number, children: readonly Child[]): void {
    const branch = this.#branch;
    for (const { number, key } of children) {
      const keyBytes = branch.isEmpty ? 0 : key.length;
      key.copy(branch.bytes, branch.addNode(keyBytes, 0, number % 2 ** 32, Math.floor(number / 2 ** 32)), 0, keyBytes);
    }
    this.#addChild(level + 1, { number: this.#writePage(branch, PAGE_FLAGS.branch), key: (children[0] as Child).key });
  }

  #writePage(page: NewPage, flags: number): number {
    this.#write(page.finish(this.#nextPage, this.#table, flags));
    page.clear();
    return this.#nextPage++;
  }
}

/** The pages before `FIRST_PACKED_PAGE`. The records of all tables must fit in one. */
export function firstPages(pageBytes: number, tables: ReadonlyMap<string, Tree>, lastPage: number): Buffer {
  const leafOf = (number: number, flags: number, rows: readonly (readonly [key: Buffer, value: Buffer])[]) => {
    const page = new NewPage(pageBytes);
    for (const [key, value] of rows)
      page.bytes.set(Buffer.concat([key, value]), page.addNode(key.length, value.length, value.length, flags));
    const counts = { ...EMPTY_TREE.counts, leafPages: 1, rows: rows.length };
    return [page.finish(number, 0, PAGE_FLAGS.leaf), { flags: 0, depth: 1, root: number, counts }] as const;
  };
  const records = [...tables].map(([name, tree]) => [Buffer.from(`${name}\0`), treeBytes(tree)] as const);
  records.sort(([a], [b]) => a.compare(b));
  const [mainPage, main] = leafOf(MAIN_PAGE, NODE_FLAGS.table, records);
  // With an empty free list, lmdb 3 crashes in `mdb_page_alloc` if the first commit frees a few hundred pages.
  const [freePage, free] = leafOf(FREE_LIST_PAGE, 0, [[int64s(PACKED_TRANSACTION), int64s(1, SPARE_PAGE)]]);
  const metas = metaPages({ transaction: PACKED_TRANSACTION, pageBytes, lastPage, free, main });
  return Buffer.concat([metas, mainPage, freePage], FIRST_PACKED_PAGE * pageBytes);
}

const int64s = (...numbers: number[]): Buffer => Buffer.from(BigInt64Array.from(numbers, BigInt).buffer);

/** A whole file, whose tables have no rows. */
export const emptyDataFile = (pageBytes: number, tables: readonly string[]): Buffer =>
  firstPages(pageBytes, new Map(tables.map((name) => [name, EMPTY_TREE])), FIRST_PACKED_PAGE - 1);

/** What a node takes of its page, if key and value have this many bytes. */
const roomFor = (contentBytes: number): number => POINTER_BYTES + NODE.key + contentBytes + (contentBytes & 1);

function writeHeader(page: Buffer, number: number, table: number, flags: number): void {
  setInt64(page, PAGE.number, number);
  setInt64(page, PAGE.transaction, PACKED_TRANSACTION);
  page.writeUInt16LE(table, PAGE.table);
  page.writeUInt16LE(flags, PAGE.flags);
}

class NewPage extends RowBuffer {
  readonly #view: DataView;
  #lower = 0;
  #upper = 0;

  constructor(pageBytes: number) {
    super(pageBytes);
    this.#view = new DataView(this.bytes.buffer, this.bytes.byteOffset, pageBytes);
    this.clear();
  }

  get isEmpty(): boolean {
    return this.#lower === 0;
  }

  get freeBytes(): number {
    return this.#upper - this.#lower;
  }

  /** Returns where the key belongs. */
  addNode(keyBytes: number, inlineBytes: number, valueBytes: number, flags: number): number {
    this.#upper -= roomFor(keyBytes + inlineBytes) - POINTER_BYTES;
    this.#view.setUint16(PAGE.header + this.#lower, this.#upper, true);
    this.#lower += POINTER_BYTES;
    const node = PAGE.header + this.#upper;
    this.#view.setUint32(node + NODE.valueBytes, valueBytes, true);
    this.#view.setUint16(node + NODE.flags, flags, true);
    this.#view.setUint16(node + NODE.keyBytes, keyBytes, true);
    return node + NODE.key;
  }

  finish(number: number, table: number, flags: number): Buffer {
    writeHeader(this.bytes, number, table, flags);
    this.#view.setUint16(PAGE.lower, this.#lower, true);
    this.#view.setUint16(PAGE.upper, this.#upper, true);
    return this.bytes;
  }

  clear(): void {
    this.bytes.fill(0);
    this.#lower = 0;
    this.#upper = this.bytes.length - PAGE.header;
  }
}
