import { type CheckOptions, FileCheck, findTable, labelOf } from "./check.ts";
import type { DataFile } from "./data-file.ts";
import { MAX_DEPTH, PAGE, type Tree } from "./layout.ts";
import { currentVersion, type Version } from "./meta.ts";
import { childOf, countNodes, nodeAt, type PageRow, type VisitRow } from "./tree-page.ts";
import { TreeWalk } from "./tree-walk.ts";

const SAMPLED_LEAVES = 16;

/**
 * Reads the newest version of a file in place. The caller must have begun a read transaction before, and keep it
 * meanwhile. That one's version may be older, so read nothing through it that must agree. Methods throw DamageError.
 */
export class FileVersion {
  readonly #file: DataFile;
  readonly #version: Version;

  constructor(file: DataFile) {
    this.#file = file;
    this.#version = currentVersion(file);
  }

  get pageBytes(): number {
    return this.#version.pageBytes;
  }

  /** The bytes of a table's pages. */
  sizeOf(table: string): number {
    const { branchPages, leafPages, overflowPages } = this.#treeOf(table).counts;
    return (branchPages + leafPages + overflowPages) * this.pageBytes;
  }

  /** About what a `PagePacker` makes of the table, by the rows of a few leaves. */
  packedSizeOf(table: string): number {
    const tree = this.#treeOf(table);
    const page = Buffer.alloc(this.pageBytes);
    const roomBytes = page.length - PAGE.header;
    let [rows, usedBytes] = [0, 0];
    for (let sample = 0.5; sample < SAMPLED_LEAVES; sample++) {
      const count = this.#readLeaf(tree, sample / SAMPLED_LEAVES, page);
      if (!count) return this.sizeOf(table);
      rows += count;
      usedBytes += roomBytes - page.readUInt16LE(PAGE.upper) + page.readUInt16LE(PAGE.lower);
    }
    const leaves = Math.ceil(tree.counts.rows / Math.floor((roomBytes * rows) / usedBytes));
    return this.sizeOf(table) - Math.max(0, tree.counts.leafPages - leaves) * page.length;
  }

  /** Visits the rows from the key `start` on, while `wantsMore` returns true. Each must pass `check` first. */
  scan(table: string, start: Buffer, check: VisitRow, wantsMore: (row: PageRow) => boolean): void {
    const onRow: VisitRow = (row) => {
      const problem = check(row);
      if (!problem && !wantsMore(row)) walk.endSlice();
      return problem;
    };
    const walk = new TreeWalk(this.#file, { label: labelOf(table), start, onRow });
    walk.slice(this.#version, this.#treeOf(table), Number.POSITIVE_INFINITY);
  }

  /** Scrubs the version, and yields its progress after each millisecond or two. Tables come in the order of their names. */
  check(options: CheckOptions): Iterable<number> {
    return new FileCheck(this.#file, (read) => read(this.#version)).run("whole", options);
  }

  /** Reads the leaf at this share of the tree, and counts its rows. Damage is left for `check` to name. */
  #readLeaf({ root, depth }: Tree, share: number, page: Buffer): number | undefined {
    let [number, rest] = [root, share];
    for (let level = Math.min(depth, MAX_DEPTH); number > 0 && number <= this.#version.lastPage; level--) {
      const count = countNodes(this.#file.read(page, number * page.length), level <= 1);
      if (!count || level <= 1) return count;
      number = childOf(page, nodeAt(page, Math.floor(rest * count)));
      rest = (rest * count) % 1;
    }
    return undefined;
  }

  #treeOf(table: string): Tree {
    const tree = findTable(this.#file, this.#version, Buffer.from(`${table}\0`));
    if (!tree) throw this.#file.damaged(`${labelOf(table)} is missing`);
    return tree;
  }
}
