/** How much of LMDB's file is free. Later writes reuse the pages that removals free; only a compaction returns them. */
import type { Database } from "lmdb";

interface PageCounts {
  readonly treeBranchPageCount: number;
  readonly treeLeafPageCount: number;
  readonly overflowPages: number;
}

interface FileStats extends PageCounts {
  readonly entryCount: number;
  readonly pageSize: number;
  readonly lastPageNumber: number;
  /** The table of tables. */
  readonly root: PageCounts;
  /** The table of free pages. */
  readonly free: PageCounts;
}

const META_PAGES = 2;

const pagesOf = (counts: PageCounts): number =>
  counts.treeBranchPageCount + counts.treeLeafPageCount + counts.overflowPages;

export interface FileUse {
  /** Bytes of the file. */
  readonly sizeBytes: number;
  /** Bytes of the file that no table uses. */
  readonly reusableBytes: number;
}

export const usedBytesOf = ({ sizeBytes, reusableBytes }: FileUse): number => sizeBytes - reusableBytes;

/** Steady writes to random keys keep about this much free, and would take it again after a compaction. */
const MIN_WORTHWHILE_BYTES = 256 * 1024 * 1024;

export const isCompactionWorthwhile = (use: FileUse): boolean =>
  use.reusableBytes >= Math.max(MIN_WORTHWHILE_BYTES, usedBytesOf(use));

/** The bytes of the file that a row of the table takes; 0 if it has none. */
export function meanRowBytesOf(table: Pick<Database, "getStats">): number {
  const stats = table.getStats() as FileStats;
  return (pagesOf(stats) * stats.pageSize) / Math.max(1, stats.entryCount);
}

/** The bytes of the file that these tables take. */
export const bytesOfTables = (tables: readonly Pick<Database, "getStats">[]): number =>
  tables.map((table) => table.getStats() as FileStats).reduce((sum, stats) => sum + pagesOf(stats) * stats.pageSize, 0);

export interface TreePages {
  readonly branches: number;
  readonly leaves: number;
}

/** Within a transaction, this includes its changes. */
export function treePagesOf(tables: readonly Pick<Database, "getStats">[]): TreePages {
  const stats = tables.map((table) => table.getStats() as FileStats);
  return {
    branches: stats.reduce((sum, counts) => sum + counts.treeBranchPageCount, 0),
    leaves: stats.reduce((sum, counts) => sum + counts.treeLeafPageCount, 0),
  };
}

/** `tables` must be all tables of the file. */
export function useOf(tables: readonly Pick<Database, "getStats">[]): FileUse {
  const stats = tables.map((table) => table.getStats() as FileStats);
  const [first] = stats;
  if (!first) return { sizeBytes: 0, reusableBytes: 0 };
  const used = [first.root, first.free, ...stats].reduce((sum, counts) => sum + pagesOf(counts), META_PAGES);
  const pages = first.lastPageNumber + 1;
  return { sizeBytes: pages * first.pageSize, reusableBytes: Math.max(0, pages - used) * first.pageSize };
}
