/**
 * How many changes one transaction of LMDB may hold. LMDB copies each page that a transaction changes into memory, and
 * keeps that memory for later ones. In a large file, each random key has a page of its own: 131,072 changes of a few
 * bytes take half a gigabyte. Transactions are no smaller than they must be, since the changes of a large one share
 * more pages.
 */
import type { FileUse } from "../lmdb/pages.ts";

export const PAGE_BYTES = 4096;
/** The share of the memory limit that the pages of a transaction may take. */
const MEMORY_SHARE = 1 / 4;
/** The memory limit in kvstore's Kubernetes manifest. */
const DEFAULT_LIMIT_BYTES = 2 ** 30;
/** Each pending transaction is a memtable that reads must search, so there must not be many. */
const MIN_CHANGES = 16_384;
/**
 * The same two bounds for data that exceeds the memory. A transaction's pages then push the rows in use out of the page
 * cache, and each may have to be read from the disk first.
 */
const COLD_MEMORY_SHARE = 1 / 32;
const MIN_COLD_CHANGES = 4096;
/** With so many pending transactions, the larger size applies again. Only a replica gets there: it can't slow writes. */
const MAX_COLD_PENDING = 8;

export const maxTransactionPages = (memoryLimitBytes = DEFAULT_LIMIT_BYTES): number =>
  (memoryLimitBytes * MEMORY_SHARE) / PAGE_BYTES;

export function maxTransactionChanges(
  { sizeBytes, reusableBytes }: FileUse,
  hasExpiries: boolean,
  memoryLimitBytes = DEFAULT_LIMIT_BYTES,
  pending = 0,
): number {
  const maxBytes = memoryLimitBytes * MEMORY_SHARE;
  if (sizeBytes - reusableBytes <= maxBytes) return Number.POSITIVE_INFINITY;
  // A key that expires is also in an index.
  const pagesPerChange = hasExpiries ? 2 : 1;
  if (sizeBytes - reusableBytes > memoryLimitBytes && pending < MAX_COLD_PENDING)
    return Math.max(MIN_COLD_CHANGES, (memoryLimitBytes * COLD_MEMORY_SHARE) / PAGE_BYTES / pagesPerChange);
  return Math.max(MIN_CHANGES, maxTransactionPages(memoryLimitBytes) / pagesPerChange);
}
