/**
 * The worker thread that runs slow reads, such as KEYS, on a snapshot of LMDB (see reads/long-reads.ts). With the
 * encoded replies it returns the memory that they took (`heldBytes`), so that it can be ended after a large job.
 */

import { parentPort, workerData } from "node:worker_threads";
import { serveJobs } from "@coracle/base/threads";
import { MAX_REPLY_BYTES, type Reply, ReplyError, TOO_LARGE_A_REPLY } from "../reply.ts";
import { writePlain, writeReply } from "../resp/encode.ts";
import { OutputBuffer } from "../resp/output.ts";
import { type DecodedOperation, decodeEntry } from "../store/encoding/entry.ts";
import type { ReadableDatabase, ReadableKeyspace } from "../store/keyspace.ts";
import { openLmdb } from "../store/lmdb/lmdb-file.ts";
import { readLmdb } from "../store/lmdb-reader.ts";
import { isTooLarge, metered, WorkMeter } from "../store/meter.ts";
import { lowerThreadPriority } from "../thread-priority.ts";
import { answerRead, type ReadCommand } from "./command.ts";
import { ScanCursors } from "./cursors.ts";
import { type FindCommand, loadCommands } from "./long-read-commands.ts";
import type { ReadJob, ReadResult, ThreadData } from "./reads/long-reads.ts";
import { failureOf } from "./thread-failure.ts";

const { dir, limits } = workerData as ThreadData;
lowerThreadPriority();
const lmdb = openLmdb(dir);

serveJobs(async (job: ReadJob) => {
  const answer = await runJob(job);
  parentPort?.postMessage(answer, answer.bytes ? [answer.bytes.buffer] : []);
});

async function runJob(job: ReadJob): Promise<ReadResult> {
  try {
    const reads = decodeEntry(job.reads).operations;
    const findCommand = await loadCommands(reads.map(({ args }) => String(args[0])));
    return readLmdb(lmdb, { ...job, dir }, (space) => answerAll(findCommand, space, reads, job)) ?? { heldBytes: 0 };
  } catch (error) {
    return { failure: failureOf(error), heldBytes: Number.POSITIVE_INFINITY };
  }
}

/** The reads share the limits on work and on reply size. The memory limit applies to each read separately. */
function answerAll(
  findCommand: FindCommand,
  space: ReadableDatabase,
  reads: readonly DecodedOperation[],
  { encoding, position }: ReadJob,
): ReadResult {
  const cursors = new ScanCursors();
  if (position !== undefined) cursors.keep(position);
  const meter = new WorkMeter(limits);
  const output = new OutputBuffer();
  let heldBytes = 0;
  const replies = reads.map((read) => {
    const { sizeBytes } = output;
    meter.bytes = 0;
    const reply =
      sizeBytes > MAX_REPLY_BYTES
        ? TOO_LARGE_A_REPLY
        : answer(findCommand, space.database(read.database ?? 0), read, meter, cursors);
    heldBytes += meter.bytes;
    if (reply instanceof ReplyError) return reply.message;
    if (encoding === "plain") writePlain(output, reply);
    else writeReply(output, reply, encoding);
    return output.sizeBytes - sizeBytes;
  });
  return { replies, bytes: transferableBytes(output), position: cursors.newest, heldBytes };
}

function answer(
  findCommand: FindCommand,
  space: ReadableKeyspace,
  { args: [name, ...args] }: DecodedOperation,
  meter: WorkMeter,
  cursors: ScanCursors,
): Reply {
  const found = findCommand(String(name));
  const command = (found?.kind === "read" ? found : found?.asRead?.(args)) as ReadCommand;
  try {
    return metered(meter, () => answerRead(command, space, args, cursors));
  } catch (error) {
    if (isTooLarge(error)) return new ReplyError(error.message);
    throw error;
  }
}

/** In a buffer of its own, which can be handed to the other thread. */
function transferableBytes(output: OutputBuffer): Uint8Array<ArrayBuffer> {
  const bytes = Buffer.alloc(output.sizeBytes);
  let at = 0;
  for (const piece of output.take()) {
    bytes.set(piece, at);
    at += piece.length;
  }
  return bytes;
}
