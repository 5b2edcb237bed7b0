/**
 * The worker thread that writes to LMDB (see tree-writer.ts). Two threads of one process share LMDB's file: one writes
 * while the other keeps reading.
 */
import { setPriority } from "node:os";
import { workerData } from "node:worker_threads";
import { KvStoreError, messageOf } from "../errors.ts";
import { writePosition, writeRestoreState, writeTime } from "./facts.ts";
import { dropped } from "./garbage.ts";
import { newestRows } from "./row-format.ts";
import { openTree, partsOf } from "./tree.ts";
import { spacesOf, type TreeKeyspace } from "./tree-keyspace.ts";
import type { Answer, Commit, SlotChanges, Sweep, Task, ThreadData } from "./tree-writer.ts";

const NICE = 10;
/**
 * How many rows one sweep removes. It takes some hundredths of a second, for which the next commit may have to wait.
 */
const SWEEP_ROWS = 8192;
const { dir, port, answered, isHurried } = workerData as ThreadData;
// On Linux this only affects this thread. The thread that serves clients has priority.
if (process.platform === "linux" && !isHurried) setPriority(NICE);
const tree = openTree(dir);
const spaces = spacesOf(tree);

port.on("message", (task: Task) => {
  if (task === "close") void tree.close().then(() => port.close());
  else answer(attempt(() => ("sweeps" in task ? sweep(task) : commit(task))));
  // Only once this function has returned is the task garbage.
  if (task !== "close" && "changes" in task) setImmediate(dropped, sizeOf(task));
});

const sizeOf = ({ changes }: Commit): number =>
  changes.flatMap(({ rows }) => rows.parts).reduce((size, { length }) => size + length, 0);

function answer(result: Answer): void {
  port.postMessage(result);
  // Wakes `TreeWriter.finish`, which waits without receiving messages.
  Atomics.add(answered, 0, 1);
  Atomics.notify(answered, 0);
}

function attempt(change: () => void): Answer {
  try {
    tree.transact(() => {
      // The main thread may have restored a snapshot.
      for (const space of spaces) space.recount();
      change();
    });
    return {};
  } catch (error) {
    return { failure: { code: error instanceof KvStoreError ? error.code : "failed", message: messageOf(error) } };
  }
}

function sweep({ sweeps }: Sweep): void {
  spaces[sweeps].sweep(SWEEP_ROWS);
  spaces[partsOf(sweeps)].sweep(SWEEP_ROWS);
}

function commit({ changes, position, timeMs, replacement, features, progress }: Commit): void {
  for (const [slot, space] of spaces.entries()) change(space, changes[slot] as SlotChanges);
  writePosition(tree.facts, position, replacement.live, features, progress);
  writeTime(tree.facts, timeMs);
  writeRestoreState(tree.facts, replacement);
}

function change(space: TreeKeyspace, { clears, rows }: SlotChanges): void {
  if (clears) space.clear();
  // Writing in key order is cheaper, since neighbouring keys share pages of the tree.
  for (const { key, stored } of newestRows(rows)) {
    if (stored) space.put(key, stored);
    else space.remove(key);
  }
}
