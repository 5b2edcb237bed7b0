/**
 * The worker thread that writes to LMDB (see lmdb-writer.ts). Two threads of one process share LMDB's file: one writes
 * while the other keeps reading.
 */

import { workerData } from "node:worker_threads";
import { damageIn } from "@coracle/base/integrity";
import { KvStoreError, messageOf } from "../errors.ts";
import { lowerThreadPriority } from "../thread-priority.ts";
import { reportGarbage } from "./garbage.ts";
import { openLmdb, partsOf } from "./lmdb-file.ts";
import { type LmdbTable, tablesOf } from "./lmdb-table.ts";
import type { CommitTask, SweepTask, TableChanges, Task, ThreadData, WriterAnswer } from "./lmdb-writer.ts";
import { writeMetadata } from "./meta-table.ts";
import { newestRows } from "./row-sort.ts";

/** How many rows of replaced data one task deletes after a restore. The next commit may wait tens of ms for it. */
const SWEEP_ROWS = 8192;
const { dir, port, answered, isUrgent } = workerData as ThreadData;
if (!isUrgent) lowerThreadPriority();
const lmdb = openLmdb(dir);
const tables = tablesOf(lmdb);

port.on("message", (task: Task) => {
  if (task === "close") void lmdb.close().then(() => port.close());
  else answer(attempt(() => ("sweeps" in task ? sweep(task) : commit(task))));
  // Only once this function has returned is the task garbage.
  if (task !== "close" && "changes" in task) setImmediate(reportGarbage, sizeOf(task));
});

const sizeOf = ({ changes }: CommitTask): number =>
  changes.flatMap(({ rows }) => rows.parts).reduce((size, { length }) => size + length, 0);

function answer(result: WriterAnswer): void {
  port.postMessage(result);
  // Wakes `LmdbWriter.finish`, which waits without receiving messages.
  Atomics.add(answered, 0, 1);
  Atomics.notify(answered, 0);
}

function attempt(change: () => void): WriterAnswer {
  try {
    lmdb.transact(() => {
      // The main thread may have restored a snapshot.
      for (const table of tables) table.recount();
      change();
    });
    return {};
  } catch (error) {
    const code = error instanceof KvStoreError ? error.code : "failed";
    return { failure: { code, message: messageOf(error), damage: damageIn(error) } };
  }
}

function sweep({ sweeps }: SweepTask): void {
  tables[sweeps].sweep(SWEEP_ROWS);
  tables[partsOf(sweeps)].sweep(SWEEP_ROWS);
}

function commit({ changes, ...metadata }: CommitTask): void {
  for (const [tableIndex, table] of tables.entries()) applyChanges(table, changes[tableIndex] as TableChanges);
  writeMetadata(lmdb.meta, metadata);
}

function applyChanges(table: LmdbTable, { clears, rows }: TableChanges): void {
  if (clears) table.clear();
  // Writing in key order is cheaper, since neighbouring keys share pages of LMDB.
  for (const { key, stored } of newestRows(rows)) {
    if (stored) table.put(key, stored);
    else table.remove(key);
  }
}
