/**
 * Checks and copies LMDB's data file without mapping it. LMDB trusts its file: a damaged page hides rows without an
 * error, or ends the process with SIGSEGV or SIGBUS.
 *
 * This knows the layout that the npm package `lmdb` 3 writes on little-endian 64-bit machines, for tables whose keys
 * are unique and in byte order. LMDB has no checksums, so only `checkRow` can tell that a value has changed.
 */

export { type BeforeOpenOptions, checkBeforeOpen, type OpenGuard } from "./before-open.ts";
export {
  type CheckOptions,
  type CheckRow,
  checkLmdbFile,
  dataFileBytes,
  type LmdbEnvironment,
  scrubLmdbFile,
} from "./check.ts";
export { asLmdbDamage, DataFile, dataFileIn } from "./data-file.ts";
export { FileVersion } from "./file-version.ts";
export { LMDB_FORMAT, PAGE_SIZES } from "./meta.ts";
export { type LockTable, watchOtherProcesses } from "./other-processes.ts";
export { PackedPages, type PackedPagesOptions } from "./packed-pages.ts";
export { emptyDataFile, FIRST_PACKED_PAGE, PagePacker } from "./page-packer.ts";
export { readAhead } from "./read-ahead.ts";
export { RowBuffer } from "./row-buffer.ts";
export { NO_LEAF, PageRow, type VisitRow } from "./tree-page.ts";
