/** The thread in which a read may take long (see long-reads.ts). */
import { getPriority, setPriority } from "node:os";
import { parentPort, workerData } from "node:worker_threads";
import { KvStoreError, messageOf } from "../../errors.ts";
import { type Reply, ReplyError } from "../../reply.ts";
import { writePlain, writeReply } from "../../resp/encode.ts";
import { Output } from "../../resp/output.ts";
import { decodeOperation } from "../../store/entry.ts";
import { isTooLarge, Meter, metered } from "../../store/meter.ts";
import { openTree } from "../../store/tree.ts";
import { readTree } from "../../store/tree-reader.ts";
import { answerRead, type ReadCommand } from "../command.ts";
import { findCommand } from "../commands/commands.ts";
import { ScanCursors } from "../cursors.ts";
import type { Answer, Job, ThreadData } from "./long-reads.ts";

const NICE = 10;
const { dir, limits } = workerData as ThreadData;
// On Linux this only affects this thread. The thread that serves clients has priority.
if (process.platform === "linux") setPriority(Math.max(NICE, getPriority()));
const tree = openTree(dir);

parentPort?.on("message", (job: Job) => {
  const meter = new Meter(limits);
  const answer: Answer = { ...attempt(job, meter), heldBytes: meter.bytes };
  parentPort?.postMessage(answer, answer.reply instanceof Uint8Array ? [answer.reply.buffer as ArrayBuffer] : []);
});

function attempt(job: Job, meter: Meter): Omit<Answer, "heldBytes"> {
  const { args } = decodeOperation(job.args);
  const found = findCommand(job.name);
  const command = (found?.kind === "write" ? found.asRead?.(args) : found) as ReadCommand;
  const cursors = new ScanCursors();
  if (job.position !== undefined) cursors.keep(job.position);
  try {
    const reply = readTree(tree, { ...job, dir }, (space) =>
      metered(meter, () => answerRead(command, space, args, cursors)),
    );
    if (reply === undefined) return {};
    return { reply: reply instanceof ReplyError ? reply.message : encoded(reply, job), position: cursors.newest };
  } catch (error) {
    if (isTooLarge(error)) return { reply: error.message };
    return { failure: { code: error instanceof KvStoreError ? error.code : "failed", message: messageOf(error) } };
  }
}

/** The reply in a buffer of its own, which can be handed to the other thread. */
function encoded(reply: Reply, { encoding }: Job): Uint8Array {
  const output = new Output();
  if (encoding === "plain") writePlain(output, reply);
  else writeReply(output, reply, encoding);
  const bytes = Buffer.allocUnsafeSlow(output.sizeBytes);
  let at = 0;
  for (const piece of output.take()) {
    bytes.set(piece, at);
    at += piece.length;
  }
  return bytes;
}
