/** The thread in which a long entry is prepared (see long-writes.ts). */
import { parentPort, workerData } from "node:worker_threads";
import { KvStoreError, messageOf } from "../../errors.ts";
import { decodeEntry } from "../../store/entry.ts";
import { dropped } from "../../store/garbage.ts";
import { runOperation } from "../../store/operations.ts";
import { buffersOf } from "../../store/overlay.ts";
import { Notices } from "../../store/prepared.ts";
import { isReplacementOperation } from "../../store/replacement.ts";
import { openTree } from "../../store/tree.ts";
import { keyspaceIn } from "../../store/tree-reader.ts";
import { Trial } from "../../store/trial.ts";
import { queriesWith } from "../commands/commands.ts";
import { ScanCursors } from "../cursors.ts";
import type { Answer, Job, ThreadData } from "./long-writes.ts";
import { packed } from "./packed-reply.ts";

/** The memory of an argument as an object. */
const WORD_BYTES = 100;

const { dir, limits } = workerData as ThreadData;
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
    return prepare(job);
  } catch (error) {
    const code = error instanceof KvStoreError ? error.code : "failed";
    return { failure: { code, message: messageOf(error) }, heldBytes: Number.POSITIVE_INFINITY };
  } finally {
    tree.release();
  }
}

function prepare({ command, base, isCommitted }: Job): Answer {
  const entry = decodeEntry(command);
  if (entry.operations.some(isReplacementOperation)) throw new KvStoreError("failed", "A restore can't be prepared.");
  const data = keyspaceIn(tree, base.live, base.generations);
  const space = data.scratch();
  const notices = new Notices();
  const timeMs = Math.max(base.timeMs, entry.timeMs);
  Object.assign(space, { now: timeMs, tellsNew: base.tellsNew, onChange: notices.add });
  const query = queriesWith(new ScanCursors(), limits);
  // Steps depend on what is cached, so a write that the primary has admitted may take more of them here.
  const allowed = isCommitted ? { ...limits, maxSteps: Number.POSITIVE_INFINITY } : limits;
  const trial = new Trial({ scratch: () => space, stagedScratch: () => data.scratch() }, query, allowed, timeMs);
  const replies = entry.operations.map((operation) => runOperation(trial.space, operation, query));
  const words = entry.operations.reduce((sum, { args }) => sum + args.length, 0);
  return {
    timeMs,
    changes: space.changes,
    notices: notices.take(),
    replies: isCommitted ? [] : replies.map(packed),
    heldBytes: data.changedBytes + trial.peakBytes / 2 + words * WORD_BYTES,
  };
}
