/** Incremental fsync for large files, such as snapshots. */
import type { FileHandle } from "node:fs/promises";

const PIECE_BYTES = 4 << 20;

/**
 * Syncs a large file piece by piece while it is being written. The log is on the same disk, and one file's sync may
 * have to wait for data that others have written. A single sync at the end would hold up every write of the group for
 * as long as the disk needs for the whole file. Call the returned function with the number of bytes written each time.
 * The caller syncs what remains after the last whole piece.
 */
export function syncPiecewise(file: Pick<FileHandle, "datasync">): (writtenBytes: number) => Promise<void> {
  let unsynced = 0;
  return async (writtenBytes) => {
    unsynced += writtenBytes;
    if (unsynced < PIECE_BYTES) return;
    unsynced = 0;
    await file.datasync();
  };
}
