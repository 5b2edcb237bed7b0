/** The structures of mdb.c, as offsets in bytes. */

/**
 * `MDB_page`. `lower`, `upper` and the pointers to nodes count from the end of the header. `table` is `mp_pad`, which LMDB
 * reads only in tables with duplicates. Packed pages have their table's number there.
 */
export const PAGE = {
  number: 0,
  transaction: 8,
  table: 16,
  flags: 18,
  lower: 20,
  upper: 22,
  pages: 20,
  header: 24,
} as const;
export const PAGE_FLAGS = { branch: 1, leaf: 2, overflow: 4, meta: 8 } as const;
export const META_PAGES = 2;

/** `MDB_node`. In a branch page, the number of the child takes the place of `valueBytes` and `flags`. */
export const NODE = { valueBytes: 0, flags: 4, keyBytes: 6, key: 8 } as const;
export const NODE_FLAGS = { overflow: 1, table: 2 } as const;

/** `MDB_ovpage`, which a node holds in place of a large value. */
export const OVERFLOW = { first: 0, transaction: 8, pages: 16, bytes: 24 } as const;

export const TREE_BYTES = 48;
/** `CURSOR_STACK` of mdb.c. */
export const MAX_DEPTH = 32;
/** A flag of a tree. */
export const INTEGER_KEYS = 0x08;

/** `MDB_db`. */
export interface Tree {
  readonly flags: number;
  readonly depth: number;
  readonly root: number;
  readonly counts: Readonly<TreeCounts>;
}

export interface TreeCounts {
  branchPages: number;
  leafPages: number;
  overflowPages: number;
  rows: number;
}

/** The root of an empty tree. */
export const NO_PAGE = -1;

/** Exact up to 2^53, which only damage exceeds. */
export const int64At = (bytes: Buffer, offset: number): number =>
  bytes.readUInt32LE(offset) + bytes.readInt32LE(offset + 4) * 2 ** 32;

export function setInt64(bytes: Buffer, offset: number, value: number): void {
  bytes.writeUInt32LE(value >>> 0, offset);
  bytes.writeInt32LE(Math.floor(value / 2 ** 32), offset + 4);
}

export const treeAt = (bytes: Buffer, offset: number): Tree => ({
  flags: bytes.readUInt16LE(offset + 4),
  depth: bytes.readUInt16LE(offset + 6),
  counts: {
    branchPages: int64At(bytes, offset + 8),
    leafPages: int64At(bytes, offset + 16),
    overflowPages: int64At(bytes, offset + 24),
    rows: int64At(bytes, offset + 32),
  },
  root: int64At(bytes, offset + 40),
});

export function treeBytes({ flags, depth, counts, root }: Tree): Buffer {
  const bytes = Buffer.alloc(TREE_BYTES);
  bytes.writeUInt16LE(flags, 4);
  bytes.writeUInt16LE(depth, 6);
  const numbers = [counts.branchPages, counts.leafPages, counts.overflowPages, counts.rows, root];
  for (const [index, number] of numbers.entries()) setInt64(bytes, 8 + 8 * index, number);
  return bytes;
}
