/**
 * Runs slow reads, such as KEYS or all of a large hash. A read that exceeds its time slice on the main thread
 * (session/reads.ts) starts again on a worker thread, while other clients read and write.
 *
 * That thread sees only the LMDB file. So buffered changes are flushed first, and the read sees a snapshot from between
 * its request and its reply. One read runs at a time, which bounds their memory.
 */

import { Worker } from "node:worker_threads";
import { createSerialQueue } from "@coracle/base/async";
import { compiledUrl, heapLimits, JobThread } from "@coracle/base/threads";
import { fromLatin1 } from "../../buffers.ts";
import { EncodedReply, type Reply, ReplyError } from "../../reply.ts";
import type { RespVersion } from "../../resp/encode.ts";
import { encodeEntryInSteps, inDatabase } from "../../store/encoding/entry.ts";
import { LongCommands } from "../../store/long-commands.ts";
import type { WorkLimits } from "../../store/meter.ts";
import type { Store } from "../../store/store.ts";
import { inTurns, mapInTurns, nextTurn } from "../../turns.ts";
import type { Args } from "../command.ts";
import type { ScanCursors } from "../cursors.ts";
import { errorOf, type ThreadFailure } from "../thread-failure.ts";
import { THREAD_IDLE_MS } from "../work-limits.ts";

/**
 * Some minutes of work (store/meter.ts). That is acceptable, since only other slow reads wait for the thread.
 * @limit kvstore: the work of a read, in steps of about a microsecond. Inside a script, or a transaction that writes,
 * the lower limit for writes applies | the command is refused
 */
const MAX_STEPS = 250_000_000;
/** The thread ends after a read that took this much memory, since an idle thread collects no garbage. */
const LARGE_BYTES = 32 * 1024 * 1024;
const MIN_HEAP_MIB = 128;

export interface LongRead {
  readonly name: string;
  readonly args: Args;
  readonly database: number;
}

export interface ReadOptions {
  /** How the replies are encoded. */
  readonly encoding: RespVersion | "plain";
  /** For SCAN: the key position of the request's cursor, if it is cached. */
  readonly position?: string | undefined;
}

export interface ReadJob extends ReadOptions {
  /** The commands, encoded like a log entry, since one buffer is copied to the thread much faster than many. */
  readonly reads: Uint8Array;
  /** The index of the log entry that the snapshot must include. */
  readonly index: number;
  readonly now: number;
}

export interface ReadResult {
  /** Each reply's length in `bytes`, or its error message. Undefined if the LMDB file was not up to date. */
  readonly replies?: readonly (number | string)[] | undefined;
  readonly bytes?: Uint8Array<ArrayBuffer>;
  readonly failure?: ThreadFailure;
  /** For SCAN: the key position of the reply's cursor. */
  readonly position?: string | undefined;
  readonly heldBytes: number;
}

export interface ThreadData {
  readonly dir: string;
  readonly limits: WorkLimits;
}

type ReadStore = Pick<Store, "dir" | "flush" | "applied" | "isRestoring" | "reader" | "onFileReplaced">;

export class LongReads {
  readonly known = new LongCommands();
  readonly #store: ReadStore;
  readonly #cursors: ScanCursors;
  readonly #thread: JobThread<ReadJob, ReadResult>;
  readonly #queue = createSerialQueue();
  #isStopped = false;

  constructor(store: ReadStore, cursors: ScanCursors, limits: Pick<WorkLimits, "maxBytes">) {
    this.#store = store;
    this.#cursors = cursors;
    const start = () =>
      new Worker(compiledUrl("../long-read-thread.js", import.meta.url), {
        workerData: { dir: store.dir, limits: { ...limits, maxSteps: MAX_STEPS } } satisfies ThreadData,
        resourceLimits: heapLimits(Math.max(MIN_HEAP_MIB, (2 * limits.maxBytes) / 2 ** 20)),
        execArgv: [],
      });
    this.#thread = new JobThread(start, { idleMs: THREAD_IDLE_MS, exitsItself: true });
    store.onFileReplaced(() => this.#thread.retire());
  }

  /** Runs `task` once all earlier tasks are done. */
  enqueue<T>(task: () => Promise<T>): Promise<T> {
    return this.#queue(task);
  }

  /** Answers the reads from one snapshot. Call this within `enqueue`. Undefined if the flush fails (a full disk). */
  async run(requests: readonly LongRead[], options: ReadOptions): Promise<readonly Reply[] | undefined> {
    const store = this.#store;
    // Yield, since the attempt on the main thread has just used a whole time slice.
    await nextTurn();
    const operations = await mapInTurns(requests, ({ name, args, database }) =>
      inDatabase({ code: 0, args: [fromLatin1(name)].concat(args) }, database),
    );
    const reads = await inTurns(encodeEntryInSteps(0, operations));
    // Retry if LMDB held a partial entry: a large one was spilled meanwhile, and the next flush completes it.
    while (!this.#isStopped && !store.isRestoring) {
      const { index } = store.applied();
      const isFlushed = await store.flush().then(
        () => true,
        () => false,
      );
      if (!isFlushed || this.#isStopped) break;
      const answer = await this.#thread.call({ ...options, reads, index, now: store.reader().timeMs });
      if (answer instanceof Error)
        return requests.map(() => new ReplyError(`ERR the read was ended: ${answer.message}`));
      const { replies, bytes, failure, position, heldBytes } = answer;
      if (heldBytes > LARGE_BYTES) await this.#thread.end();
      if (failure) throw errorOf(failure);
      if (position !== undefined) this.#cursors.keep(position);
      if (replies && bytes) return repliesIn(bytes, replies);
      if (store.applied().index === index) break;
    }
    return undefined;
  }

  /** Ends the thread, and with it a read that is under way. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#thread.end();
  }
}

function repliesIn(bytes: Uint8Array, replies: readonly (number | string)[]): readonly Reply[] {
  let end = 0;
  return replies.map((reply) => {
    if (typeof reply === "string") return new ReplyError(reply);
    end += reply;
    return new EncodedReply(bytes.subarray(end - reply, end));
  });
}
