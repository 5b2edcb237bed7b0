/** The worker thread that precomputes the effects of slow writes (see writes/long-writes.ts). */
import { parentPort, workerData } from "node:worker_threads";
import { KvStoreError, messageOf } from "../errors.ts";
import { Encoded, replyBytes } from "../reply.ts";
import { writeReply } from "../resp/encode.ts";
import { Output } from "../resp/output.ts";
import { decodeEntry } from "../store/entry.ts";
import { dropped } from "../store/garbage.ts";
import { everySteps } from "../store/meter.ts";
import { type Query, runOperation } from "../store/operations.ts";
import { buffersOf } from "../store/overlay.ts";
import { Notices } from "../store/prepared.ts";
import { isRestoreOperation } from "../store/staged-restore.ts";
import { openTree } from "../store/tree.ts";
import { keyspaceIn } from "../store/tree-reader.ts";
import { Trial } from "../store/trial.ts";
import { queriesWith } from "./commands/commands.ts";
import { ScanCursors } from "./cursors.ts";
import type { Answer, Job, Replies, ThreadData } from "./writes/long-writes.ts";
import { packed } from "./writes/packed-reply.ts";

/** The memory of an argument as an object. */
const WORD_BYTES = 100;

/** The thread tells of its progress after so many steps. */
const REPORT_STEPS = 1000;
/** Larger replies are encoded here. As values, a million items would take the serving thread a second to receive. */
const SMALL_REPLY_BYTES = 16 * 1024;

const { dir, limits, progress } = workerData as ThreadData;
const report = (): void => void Atomics.add(progress, 0, 1);
report();
const tree = openTree(dir);

parentPort?.on("message", (job: Job) => {
  const answer = attempt(job);
  if ("failure" in answer) return parentPort?.postMessage(answer);
  const { changes, notices } = answer;
  parentPort?.postMessage(answer, [...buffersOf(changes.rows, changes.parts), ...notices.map(({ buffer }) => buffer)]);
  // Only once this function has returned is the job garbage.
  setImmediate(dropped, answer.heldBytes);
});

function attempt(job: Job): Answer {
  tree.renew();
  try {
    return everySteps(REPORT_STEPS, report, () => prepare(job));
  } catch (error) {
    const code = error instanceof KvStoreError ? error.code : "failed";
    return { failure: { code, message: messageOf(error) }, heldBytes: Number.POSITIVE_INFINITY };
  } finally {
    tree.release();
  }
}

function queryFor(replies: Replies): Query {
  if (replies === "none") return () => null;
  const query = queriesWith(new ScanCursors(), limits);
  if (replies === "values") return query;
  return (space, name, args) => {
    const reply = query(space, name, args);
    report();
    if (replyBytes(reply) <= SMALL_REPLY_BYTES) return reply;
    const output = new Output();
    writeReply(output, reply, replies);
    return new Encoded(Buffer.concat(output.take()));
  };
}

function prepare({ command, base, replies: wanted }: Job): Answer {
  const entry = decodeEntry(command);
  report();
  if (entry.operations.some(isRestoreOperation)) throw new KvStoreError("failed", "A restore can't be prepared.");
  const data = keyspaceIn(tree, base.live, base.generations);
  const space = data.scratch();
  const notices = new Notices();
  const timeMs = Math.max(base.timeMs, entry.timeMs);
  Object.assign(space, { now: timeMs, tellsNew: base.tellsNew, onChange: notices.add });
  const query = queryFor(wanted);
  // Steps depend on what is cached, so a write that the primary has admitted may take more of them here.
  const allowed = wanted === "none" ? { ...limits, maxSteps: Number.POSITIVE_INFINITY } : limits;
  const trial = new Trial({ scratch: () => space, stagedScratch: () => data.scratch() }, query, allowed, timeMs);
  const replies = entry.operations.map((operation) => runOperation(trial.space, operation, query));
  const words = entry.operations.reduce((sum, { args }) => sum + args.length, 0);
  return {
    timeMs,
    steps: trial.steps,
    changes: space.changes,
    notices: notices.take(),
    replies: wanted === "none" ? [] : replies.map(packed),
    heldBytes: data.changedBytes + trial.peakBytes / 2 + words * WORD_BYTES,
  };
}
