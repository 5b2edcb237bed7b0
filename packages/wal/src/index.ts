/**
 * A segmented write-ahead log with checksums and group commit.
 *
 * Records are opaque bytes with dense indexes from 1. Appends made while an fdatasync is under way share the next one.
 */

export { WalError } from "./errors.ts";
export { FolderLock, LOCK_FILE, lockFolder } from "./lock.ts";
export { openWal } from "./open.ts";
export { replaceFile, reserveRoomFor } from "./replace.ts";
export { readIntactTail } from "./tail.ts";
export type { AppendOptions, Compactor, LostTail, OpenWal, Wal, WalOptions } from "./types.ts";
