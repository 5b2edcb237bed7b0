/** Puts another data file in the place of an open store's. Nothing may write to LMDB meanwhile. */
import { renameSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { syncPath } from "@coracle/base/files";
import { dataFileIn, emptyDataFile } from "@coracle/base/lmdb";
import type { Position } from "@coracle/lease-log";
import { KvStoreError, messageOf } from "../../errors.ts";
import { asDiskError } from "../lmdb/disk-errors.ts";
import { renew } from "../lmdb/lmdb-table.ts";
import { ALL_TABLES } from "../lmdb/table-names.ts";
import { CopyScrub } from "../page-copy/copy-scrub.ts";
import { incomingDirIn, receivePages, removeIncoming } from "../page-copy/receive.ts";
import type { StoreParts } from "../writer/compaction.ts";

const LOCK_FILE = "lock.mdb";
/** LMDB's default. It would make the file sparse, and a write to its map on a full disk raises a signal. */
const LOCK_BYTES = 8192;
const EMPTY_PAGE_BYTES = 4096;
/** A smaller file may stay until its successor is complete. */
const FREED_FIRST_BYTES = 256 * 1024;

/** Installs a page copy in an emptied store. Rejects with `bad-snapshot` or `disk-full`, and then leaves it empty. */
export async function installPages(store: StoreParts, at: Position, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  const { dir, lmdb } = store;
  const folder = incomingDirIn(dir);
  try {
    await removeIncoming(dir);
    // The disk need not have room for both files.
    if (lmdb.use.sizeBytes >= FREED_FIRST_BYTES) {
      await mkdir(folder);
      await writeFile(dataFileIn(folder), emptyDataFile(EMPTY_PAGE_BYTES, ALL_TABLES));
      await swapFile(store, folder);
    }
    await receivePages(folder, chunks, new CopyScrub(at));
    await swapFile(store, folder);
  } catch (error) {
    throw asDiskError(error, dir);
  } finally {
    await removeIncoming(dir);
  }
}

/** Takes the data file of `folder`, which nobody has open. Resolves once that is durable, and the former is freed. */
async function swapFile({ dir, lmdb, tables, writer, onReplaced, onLost }: StoreParts, folder: string) {
  await syncPath(dataFileIn(folder));
  await writeFile(join(folder, LOCK_FILE), Buffer.alloc(LOCK_BYTES));
  await writer.close();
  for (const copy of lmdb.copies) await copy.abort(new KvStoreError("ended", "The member's data is being replaced."));
  lmdb.assertOpen();
  // In this order, for the reason that `LmdbCopy.settle` gives.
  renameSync(dataFileIn(folder), dataFileIn(dir));
  try {
    renameSync(join(folder, LOCK_FILE), join(dir, LOCK_FILE));
    const closed = lmdb.reopen();
    for (const table of tables) table.forgetAll();
    renew(tables);
    onReplaced();
    await Promise.all([closed, syncPath(dir)]);
  } catch (cause) {
    onLost();
    throw new KvStoreError(
      "failed",
      `The new data file could not be put to use: ${messageOf(cause)} The member restarts.`,
      { cause },
    );
  }
}
