/** Walks LMDB's trees without mapping the file, to find out whether it holds every page that they use. */

export interface PagedFile {
  /** The number of whole pages in the file. */
  readonly pages: number;
  read(page: number): Promise<Buffer>;
}

/** Offsets inside `MDB_db`, `MDB_page`, `MDB_node` and `MDB_ovpage` of mdb.c. */
const TREE = { depth: 6, overflowPages: 24, root: 40 } as const;
const PAGE = { number: 0, pointerBytes: 20, pointers: 24 } as const;
const NODE = { child: 0, flags: 4, keyBytes: 6, key: 8 } as const;
const OVERFLOW = { first: 0, pages: 16 } as const;
const F_BIGDATA = 1;
const F_SUBDATA = 2;

/** Page numbers have 48 bits. */
const numberAt = (bytes: Buffer, offset: number): number => bytes.readUIntLE(offset, 6);

/** Takes the two `MDB_db` records of a meta page. A malformed page counts as missing. */
export async function hasUsedPages(file: PagedFile, freeTree: Buffer, mainTree: Buffer): Promise<boolean> {
  try {
    return (await hasTree(file, freeTree)) && (await hasTree(file, mainTree, { holdsTables: true }));
  } catch (error) {
    if (error instanceof RangeError) return false;
    throw error;
  }
}

async function hasTree(file: PagedFile, tree: Buffer, { holdsTables = false } = {}): Promise<boolean> {
  // Most of a file is leaves, so they are read only if they may point to further pages.
  const readsLeaves = holdsTables || numberAt(tree, TREE.overflowPages) > 0;

  async function hasSubtree(number: number, depth: number): Promise<boolean> {
    if (number >= file.pages) return false;
    if (depth === 1 && !readsLeaves) return true;
    const page = await file.read(number);
    if (numberAt(page, PAGE.number) !== number) return false;
    if (depth === 1) return hasValues(file, page);
    const children = nodeOffsets(page).map((node) => numberAt(page, node + NODE.child));
    if (depth === 2) return (await Promise.all(children.map((leaf) => hasSubtree(leaf, 1)))).every(Boolean);
    for (const child of children) if (!(await hasSubtree(child, depth - 1))) return false;
    return true;
  }

  const depth = tree.readUInt16LE(TREE.depth);
  return depth === 0 || hasSubtree(numberAt(tree, TREE.root), depth);
}

/** Checks the large values and the tables that a leaf points to. */
async function hasValues(file: PagedFile, leaf: Buffer): Promise<boolean> {
  for (const node of nodeOffsets(leaf)) {
    const flags = leaf.readUInt16LE(node + NODE.flags);
    const value = node + NODE.key + leaf.readUInt16LE(node + NODE.keyBytes);
    if (flags & F_SUBDATA && !(await hasTree(file, leaf.subarray(value)))) return false;
    if (flags & F_BIGDATA) {
      const end = numberAt(leaf, value + OVERFLOW.first) + numberAt(leaf, value + OVERFLOW.pages);
      if (end > file.pages) return false;
    }
  }
  return true;
}

const nodeOffsets = (page: Buffer): number[] =>
  Array.from(
    { length: page.readUInt16LE(PAGE.pointerBytes) / 2 },
    (_, index) => PAGE.pointers + page.readUInt16LE(PAGE.pointers + 2 * index),
  );
