/**
 * Writes to LMDB on a worker thread. A transaction of many changes takes tenths of a second, most of it
 * spent waiting for the disk. On the main thread, no client would be answered meanwhile. The thread is started when it
 * is first needed.
 *
 * The thread has a low priority, so that it takes no time from the thread that serves clients. But bulk writes can
 * outpace it. Then all writers wait for it, ten times as long on a busy machine because of that priority. A thread may
 * not raise its own priority, so `raisePriority` replaces it with an "urgent" one of normal priority. That one lowers its
 * own later, since starting a thread costs a third of a second of CPU time.
 */

import { MessageChannel, type MessagePort, Worker } from "node:worker_threads";
import type { Damage } from "@coracle/base/integrity";
import { compiledPath } from "@coracle/base/threads";
import { KvStoreError, type KvStoreErrorCode } from "../../errors.ts";
import { damagedError } from "../lmdb/damage.ts";
import type { TableSet } from "../lmdb/lmdb-file.ts";
import type { RowList } from "../memtable/row-format.ts";
import type { StoreMetadata } from "../meta-table.ts";
import type { CopyCursor } from "./lmdb-copy.ts";
import { StagingBuffer } from "./staging-buffer.ts";
import { waitForMessage } from "./wait-for-message.ts";

const THREAD = compiledPath("../lmdb-writer-thread.js", import.meta.url);
/** After this long without an answer, the disk counts as broken. */
const TIMEOUT_MS = 120_000;
const PRIORITY_BOOST_MS = 30_000;
/** By default, V8 lets the thread's young generation grow to 48 MiB, and keeps that memory while it is idle. */
const YOUNG_GENERATION_MIB = 6;

export interface TableChanges {
  readonly rows: RowList;
  /** Whether everything in that table is removed first. */
  readonly clears: boolean;
}

export interface CommitTask extends StoreMetadata {
  readonly changes: readonly TableChanges[];
  /** Whether the expiries of a restore's new rows may be left to an `IndexTask`. */
  readonly defersIndex?: boolean;
  /** By how much the file may grow to save disk operations (deferred-reuse.ts). Default 0. */
  readonly spareBytes?: number;
}

/** Adds some of the entries that a restore's expiry index lacks. */
export interface IndexTask {
  readonly indexes: { readonly windowWeight: number; readonly stepEntries: number };
}

/** Removes some rows of the set of tables that is not live. */
export interface SweepTask {
  readonly sweeps: TableSet;
}

/** Copies the next rows for a compaction, or puts the complete copy in the data file's place. */
export interface CopyTask {
  readonly copies: "step" | "replace";
}

/** `cursor` is set during a compaction. */
export type WriteTask = (CommitTask | IndexTask | SweepTask | CopyTask) & { readonly cursor?: CopyCursor | undefined };

export type Task = WriteTask | "ping" | "lower-priority" | "close";

export interface ThreadData {
  readonly dir: string;
  readonly port: MessagePort;
  readonly answered: Int32Array;
  readonly isUrgent: boolean;
}

export interface Failure {
  readonly code: KvStoreErrorCode;
  readonly message: string;
  readonly damage?: Damage | undefined;
}

export interface WriterAnswer {
  readonly failure?: Failure | undefined;
  /** Where a step has moved the cursor. */
  readonly cursor?: CopyCursor | undefined;
  /** What has spoilt a compaction's copy. It does not concern the data file. */
  readonly copyFailure?: Failure | undefined;
}

interface Thread {
  readonly worker: Worker;
  readonly port: MessagePort;
  /** How many answers the thread has given. */
  readonly answered: Int32Array;
  readonly ended: Promise<void>;
  isUrgent: boolean;
}

type WriteCallback = (failure: KvStoreError | undefined) => void;

const busyWriters = new Set<LmdbWriter>();

/**
 * Waits for the writes under way. `process.exit` stops threads wherever they are, and if one is in a transaction,
 * lmdb's cleanup deadlocks on that transaction's lock.
 */
function finishAll(): void {
  for (const writer of busyWriters) writer.finishForExit();
}

export class LmdbWriter {
  /** During a compaction: how far the copy goes, which each write keeps up to date, or what has spoilt it. */
  copy: CopyCursor | KvStoreError | undefined;
  readonly #dir: string;
  #thread: Thread | undefined;
  #staging = new StagingBuffer();
  #done: WriteCallback | undefined;
  #writeStartedAt = 0;
  #isCommitting = false;
  #lastCommitMs = 0;
  #urgentUntil = 0;
  /** Settles when all threads that were told to end have ended. */
  #retired: Promise<unknown> = Promise.resolve();

  constructor(dir: string) {
    this.#dir = dir;
  }

  get isBusy(): boolean {
    return this.#done !== undefined;
  }

  /** For how long the write under way has lasted; 0 if there is none. */
  get busyMs(): number {
    return this.isBusy ? performance.now() - this.#writeStartedAt : 0;
  }

  /** How long a write takes: as long as the last `CommitTask`. One that is overdue may be so for as long again. */
  get expectedMs(): number {
    return Math.max(this.#lastCommitMs, 2 * this.busyMs - this.#lastCommitMs);
  }

  /** Gives the writes that begin in the near future normal priority. */
  raisePriority(forMs = PRIORITY_BOOST_MS): void {
    this.#urgentUntil = Math.max(this.#urgentUntil, performance.now() + forMs);
  }

  /**
   * Writes the whole task in one transaction, then calls `done` once. Only one task may be under way. The thread gets
   * a copy of the changes.
   */
  write(task: CommitTask | IndexTask | SweepTask | CopyTask, done: WriteCallback): void {
    const port = this.#begin(done);
    const cursor = this.#cursor;
    this.#isCommitting = "changes" in task;
    if ("changes" in task) this.#postCopy(port, { ...task, cursor });
    else port.postMessage({ ...task, cursor } satisfies Task);
  }

  /** Starts the thread before the first write, as an urgent one for catching up. A failure is left to that write. */
  warmUp(done: () => void): void {
    this.raisePriority();
    this.#begin(() => done()).postMessage("ping" satisfies Task);
  }

  #begin(done: WriteCallback): MessagePort {
    this.#writeStartedAt = performance.now();
    const isUrgent = this.#writeStartedAt < this.#urgentUntil;
    if (isUrgent && !this.#thread?.isUrgent) this.#retire();
    this.#thread ??= this.#start(isUrgent);
    if (this.#thread.isUrgent && !isUrgent) this.#thread.port.postMessage("lower-priority" satisfies Task);
    this.#thread.isUrgent = isUrgent;
    // Keep the process alive until the write is done.
    this.#thread.port.ref();
    this.#thread.worker.ref();
    this.#done = done;
    if (busyWriters.size === 0) process.prependListener("exit", finishAll);
    busyWriters.add(this);
    return this.#thread.port;
  }

  get #cursor(): CopyCursor | undefined {
    return this.copy instanceof KvStoreError ? undefined : this.copy;
  }

  #postCopy(port: MessagePort, task: CommitTask & WriteTask): void {
    this.#staging.clear();
    const changes = task.changes.map(({ rows, clears }) => ({ rows: this.#staging.copy(rows), clears }));
    const buffers = changes.flatMap(({ rows }) => rows.parts.map(({ buffer }) => buffer));
    port.postMessage(
      { ...task, changes } satisfies Task,
      buffers.filter((buffer) => buffer instanceof ArrayBuffer),
    );
  }

  /** Blocks until the write under way is done and `done` has been called. */
  finish(): void {
    const thread = this.#thread;
    if (!thread || !this.#done) return;
    const answer = waitForMessage<WriterAnswer>(thread.port, thread.answered, TIMEOUT_MS);
    if (answer) this.#onAnswer(answer);
    else {
      // The thread may still be reading its rows.
      this.#staging = new StagingBuffer();
      this.#completeWrite(writerFailure("it has not answered for two minutes"));
    }
  }

  /** Like `finish`, for a process that is ending: `done` is not called, since it would begin the next write. */
  finishForExit(): void {
    if (this.#thread) waitForMessage(this.#thread.port, this.#thread.answered, TIMEOUT_MS);
  }

  /** Call this when no write is under way. A later write starts the thread again. */
  async close(): Promise<void> {
    this.#retire();
    await this.#retired;
  }

  /** Like `close`, but the present thread keeps its files open until the returned function is called. */
  detach(): () => Promise<void> {
    const thread = this.#thread;
    this.#thread = undefined;
    return async () => {
      thread?.worker.ref();
      thread?.port.postMessage("close" satisfies Task);
      await thread?.ended;
    };
  }

  #retire(): void {
    if (!this.#thread) return;
    const ended = this.detach()();
    this.#retired = this.#retired.then(() => ended);
  }

  #start(isUrgent: boolean): Thread {
    const { port1: port, port2 } = new MessageChannel();
    const answered = new Int32Array(new SharedArrayBuffer(4));
    const workerData: ThreadData = { dir: this.#dir, port: port2, answered, isUrgent };
    const resourceLimits = { maxYoungGenerationSizeMb: YOUNG_GENERATION_MIB };
    const worker = new Worker(THREAD, { workerData, transferList: [port2], execArgv: [], resourceLimits });
    port.on("message", (answer: WriterAnswer) => this.#onAnswer(answer));
    const lost = (why: string): void => {
      if (this.#thread?.worker !== worker) return;
      this.#thread = undefined;
      this.#completeWrite(writerFailure(why));
    };
    worker.on("error", (error: Error) => lost(error.message));
    const ended = new Promise<void>((resolve) => {
      worker.once("exit", () => {
        lost("its thread ended");
        resolve();
      });
    });
    return { worker, port, answered, ended, isUrgent };
  }

  #onAnswer({ failure, cursor, copyFailure }: WriterAnswer): void {
    if (this.#cursor) this.copy = copyFailure ? errorOf(copyFailure) : (cursor ?? this.copy);
    this.#completeWrite(failure && errorOf(failure));
  }

  #completeWrite(failure: KvStoreError | undefined): void {
    const done = this.#done;
    if (!done) return;
    if (this.#isCommitting) this.#lastCommitMs = this.busyMs;
    this.#isCommitting = false;
    this.#done = undefined;
    if (failure && this.#cursor) this.copy = failure;
    busyWriters.delete(this);
    if (busyWriters.size === 0) process.off("exit", finishAll);
    this.#thread?.port.unref();
    this.#thread?.worker.unref();
    done(failure);
  }
}

const errorOf = ({ code, message, damage }: Failure): KvStoreError =>
  damage ? damagedError(damage) : new KvStoreError(code, message);

const writerFailure = (why: string): KvStoreError =>
  new KvStoreError(
    "failed",
    `The data file can't be written: ${why}. What was acknowledged is safe in the log; restart this member, and look at its disk if it happens again.`,
  );
