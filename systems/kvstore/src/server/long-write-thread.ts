/**
 * The worker thread that precomputes slow writes (see writes/long-writes.ts). It runs a log entry on a throwaway
 * overlay of the data, and returns the changed rows, the notifications and the replies. It also estimates the memory
 * that this took (`heldBytes`), so that the thread can be ended after a large job.
 */

import { parentPort, workerData } from "node:worker_threads";
import { serveJobs } from "@coracle/base/threads";
import { KvStoreError } from "../errors.ts";
import { EncodedReply, type Reply, replyBytes } from "../reply.ts";
import type { RespVersion } from "../resp/encode.ts";
import { OPERATIONS, type Query, runOperation } from "../store/apply/operations.ts";
import { NotificationBuffer } from "../store/apply/prepared.ts";
import { isRestoreOperation } from "../store/apply/staged-restore.ts";
import { DryRun } from "../store/dry-run.ts";
import { type DecodedEntry, type DecodedOperation, decodeEntry } from "../store/encoding/entry.ts";
import { reportGarbage } from "../store/garbage.ts";
import { openLmdb } from "../store/lmdb/lmdb-file.ts";
import { keyspaceIn } from "../store/lmdb-reader.ts";
import { buffersOf } from "../store/memtable/overlay.ts";
import { everySteps } from "../store/meter.ts";
import { ScanCursors } from "./cursors.ts";
import { encoded } from "./encoded-reply.ts";
import { failureOf } from "./thread-failure.ts";
import type { ReplyMode, ThreadData, WriteAnswer, WriteJob } from "./writes/long-writes.ts";
import { packReply } from "./writes/packed-reply.ts";

const ARGUMENT_OVERHEAD_BYTES = 100;

/** The thread reports progress to the main thread's watchdog after this many steps of work (store/meter.ts). */
const REPORT_STEPS = 1000;
/** Larger replies are encoded here. As values, a million items would take the serving thread a second to receive. */
const SMALL_REPLY_BYTES = 16 * 1024;

const { dir, limits, progress } = workerData as ThreadData;
const reportProgress = (): void => void Atomics.add(progress, 0, 1);
reportProgress();
const lmdb = openLmdb(dir);

serveJobs(async (job: WriteJob) => {
  const answer = await runJob(job);
  if ("failure" in answer) return parentPort?.postMessage(answer);
  const { changes, notifications } = answer;
  parentPort?.postMessage(answer, [
    ...buffersOf(changes.rows, changes.parts),
    ...notifications.map(({ buffer }) => buffer),
  ]);
  // Only once this function has returned is the job garbage.
  setImmediate(reportGarbage, answer.heldBytes);
});

async function runJob(job: WriteJob): Promise<WriteAnswer> {
  try {
    const entry = decodeEntry(job.command);
    reportProgress();
    const query = await queryFor(entry.operations.some(mayQuery) ? job.replies : "none");
    lmdb.renew();
    return everySteps(REPORT_STEPS, reportProgress, () => prepare(job, entry, query));
  } catch (error) {
    return { failure: failureOf(error), heldBytes: Number.POSITIVE_INFINITY };
  } finally {
    lmdb.release();
  }
}

const mayQuery = ({ code }: DecodedOperation): boolean =>
  code === OPERATIONS.query.code || code === OPERATIONS.transaction.code;

async function queryFor(replies: ReplyMode): Promise<Query> {
  if (replies === "none") return () => null;
  // Most jobs need no command table, which would take half of the thread's start.
  const { queriesWith } = await import("./commands/commands.ts");
  reportProgress();
  const query = queriesWith(new ScanCursors(), limits);
  if (replies === "values") return query;
  return (space, name, args) => {
    const reply = query(space, name, args);
    reportProgress();
    return encodedIfLarge(reply, replies);
  };
}

function encodedIfLarge(reply: Reply, version: RespVersion): Reply {
  return reply instanceof EncodedReply || replyBytes(reply) <= SMALL_REPLY_BYTES ? reply : encoded(reply, version);
}

function prepare({ base, replies: replyMode }: WriteJob, entry: DecodedEntry, query: Query): WriteAnswer {
  if (entry.operations.some(isRestoreOperation)) throw new KvStoreError("failed", "A restore can't be prepared.");
  const data = keyspaceIn(lmdb, base.live, base.generations);
  const space = data.scratch();
  const notifications = new NotificationBuffer();
  const timeMs = Math.max(base.timeMs, entry.timeMs);
  Object.assign(space.setTime(timeMs), { tellsNew: base.tellsNew, onChange: notifications.add });
  // A replica applies no work limit: the cost depends on what is cached, and the primary has accepted the write.
  const entryLimits = replyMode === "none" ? { ...limits, maxSteps: Number.POSITIVE_INFINITY } : limits;
  const dryRun = new DryRun({ scratch: () => space, stagedScratch: () => data.scratch() }, query, entryLimits, timeMs);
  if (typeof replyMode === "number")
    space.runner = { run: (operation, perform) => encodedIfLarge(dryRun.run(operation, perform), replyMode) };
  const replies = entry.operations.map((operation) => runOperation(dryRun.space, operation, query));
  const argumentCount = entry.operations.reduce((sum, { args }) => sum + args.length, 0);
  return {
    timeMs,
    steps: dryRun.steps,
    changes: space.changes,
    notifications: notifications.take(),
    replies: replyMode === "none" ? [] : replies.map(packReply),
    heldBytes: data.changedBytes + dryRun.peakBytes / 2 + argumentCount * ARGUMENT_OVERHEAD_BYTES,
  };
}
