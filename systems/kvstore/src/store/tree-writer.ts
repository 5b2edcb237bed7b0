/**
 * Writes to LMDB (the "tree") on a worker thread. A transaction of many changes takes tenths of a second, most of it
 * spent waiting for the disk. On the main thread, no client would be answered meanwhile. The thread is started when it
 * is first needed.
 *
 * It has a low priority, so that it takes no time from the thread that serves clients. But long writes make changes
 * faster than it writes them, and then all writers wait for it: on a busy machine ten times as long as its work takes. A
 * thread may not raise its own priority again, so `hurry` has it replaced by one of normal priority for a while.
 */

import { MessageChannel, type MessagePort, Worker } from "node:worker_threads";
import { compiledPath } from "@coracle/base/threads";
import type { Position } from "@coracle/lease-log";
import { KvStoreError, type KvStoreErrorCode } from "../errors.ts";
import type { Progress } from "./applier.ts";
import type { Features } from "./facts.ts";
import type { StagedRestoreState } from "./restore-state.ts";
import type { RowCopy } from "./row-format.ts";
import type { Bank } from "./tree.ts";
import { waitForMessage } from "./wait-for-message.ts";

const THREAD = compiledPath("./tree-writer-thread.js", import.meta.url);
/** After this long without an answer, the disk counts as broken. */
const TIMEOUT_MS = 120_000;
const HURRY_MS = 30_000;

export interface SlotChanges {
  readonly rows: RowCopy;
  /** Whether everything in that slot is removed first. */
  readonly clears: boolean;
}

export interface Commit {
  /** The changes of each slot of the tree. */
  readonly changes: readonly SlotChanges[];
  readonly position: Position;
  readonly timeMs: number;
  readonly replacement: StagedRestoreState;
  readonly features: Features;
  readonly progress?: Progress | undefined;
}

/** Removes some rows of the set of tables ("bank") that is not live. */
export interface Sweep {
  readonly sweeps: Bank;
}

export type Task = Commit | Sweep | "close";

export interface ThreadData {
  readonly dir: string;
  readonly port: MessagePort;
  readonly answered: Int32Array;
  readonly isHurried: boolean;
}

export interface Answer {
  readonly failure?: { readonly code: KvStoreErrorCode; readonly message: string };
}

interface Thread {
  readonly worker: Worker;
  readonly port: MessagePort;
  /** How many answers the thread has given. */
  readonly answered: Int32Array;
  readonly ended: Promise<void>;
  readonly isHurried: boolean;
}

type Done = (failure: KvStoreError | undefined) => void;

export class TreeWriter {
  readonly #dir: string;
  #thread: Thread | undefined;
  #done: Done | undefined;
  #hurriedUntil = 0;
  /** Settles when all threads that were told to end have ended. */
  #retired: Promise<unknown> = Promise.resolve();

  constructor(dir: string) {
    this.#dir = dir;
  }

  get isBusy(): boolean {
    return this.#done !== undefined;
  }

  /** Gives the writes that begin in the near future normal priority. */
  hurry(): void {
    this.#hurriedUntil = performance.now() + HURRY_MS;
  }

  /**
   * Writes the whole task in one transaction, then calls `done` once. Only one task may be under way. The buffers of
   * the changes are transferred to the thread.
   */
  write(task: Commit | Sweep, done: Done): void {
    const isHurried = performance.now() < this.#hurriedUntil;
    if (this.#thread?.isHurried !== isHurried) this.#retire();
    this.#thread ??= this.#start(isHurried);
    // Keep the process alive until the write is done.
    this.#thread.port.ref();
    this.#thread.worker.ref();
    this.#done = done;
    const parts = "changes" in task ? task.changes.flatMap(({ rows }) => [...rows.parts, rows.positions]) : [];
    this.#thread.port.postMessage(
      task satisfies Task,
      parts.map(({ buffer }) => buffer),
    );
  }

  /** Blocks until the write under way is done and `done` has been called. */
  finish(): void {
    const thread = this.#thread;
    if (!thread || !this.#done) return;
    const answer = waitForMessage<Answer>(thread.port, thread.answered, TIMEOUT_MS);
    if (answer) this.#take(answer);
    else this.#end(broken("it has not answered for two minutes"));
  }

  /** Call this when no write is under way. A later write starts the thread again. */
  async close(): Promise<void> {
    this.#retire();
    await this.#retired;
  }

  #retire(): void {
    const thread = this.#thread;
    this.#thread = undefined;
    if (!thread) return;
    thread.worker.ref();
    thread.port.postMessage("close" satisfies Task);
    this.#retired = this.#retired.then(() => thread.ended);
  }

  #start(isHurried: boolean): Thread {
    const { port1: port, port2 } = new MessageChannel();
    const answered = new Int32Array(new SharedArrayBuffer(4));
    const workerData: ThreadData = { dir: this.#dir, port: port2, answered, isHurried };
    const worker = new Worker(THREAD, { workerData, transferList: [port2], execArgv: [] });
    port.on("message", (answer: Answer) => this.#take(answer));
    const lost = (why: string): void => {
      if (this.#thread?.worker !== worker) return;
      this.#thread = undefined;
      this.#end(broken(why));
    };
    worker.on("error", (error) => lost(error.message));
    const ended = new Promise<void>((resolve) => {
      worker.once("exit", () => {
        lost("its thread ended");
        resolve();
      });
    });
    return { worker, port, answered, ended, isHurried };
  }

  #take({ failure }: Answer): void {
    this.#end(failure && new KvStoreError(failure.code, failure.message));
  }

  #end(failure: KvStoreError | undefined): void {
    const done = this.#done;
    if (!done) return;
    this.#done = undefined;
    this.#thread?.port.unref();
    this.#thread?.worker.unref();
    done(failure);
  }
}

const broken = (why: string): KvStoreError =>
  new KvStoreError(
    "failed",
    `The data file can't be written: ${why}. What was acknowledged is safe in the log; restart this member, and look at its disk if it happens again.`,
  );
