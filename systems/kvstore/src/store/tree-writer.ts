/**
 * Writes to the tree in a thread of its own. A transaction of many changes takes tenths of a second, most of it spent
 * waiting for the disk. On the main thread, no client would be answered meanwhile. The thread is started when it is
 * first needed.
 */
import { fileURLToPath } from "node:url";
import { MessageChannel, type MessagePort, Worker } from "node:worker_threads";
import type { Position } from "@coracle/lease-log";
import { KvStoreError, type KvStoreErrorCode } from "../errors.ts";
import type { Progress } from "./applier.ts";
import type { ReplacementState } from "./replacement.ts";
import type { RowCopy } from "./row-format.ts";
import type { Place } from "./tree.ts";
import { waitForMessage } from "./wait-for-message.ts";

const THREAD = fileURLToPath(new URL("./tree-writer-thread.js", import.meta.url)).replace(
  "/src/store/",
  "/dist/store/",
);
/** After this long without an answer, the disk counts as broken. */
const TIMEOUT_MS = 120_000;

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
  readonly replacement: ReplacementState;
  readonly hasCollections: boolean;
  readonly progress?: Progress | undefined;
}

/** Removes some rows of the place that is not live. */
export interface Sweep {
  readonly sweeps: Place;
}

export type Task = Commit | Sweep | "close";

export interface Answer {
  readonly failure?: { readonly code: KvStoreErrorCode; readonly message: string };
}

interface Thread {
  readonly worker: Worker;
  readonly port: MessagePort;
  /** How many answers the thread has given. */
  readonly answered: Int32Array;
  readonly ended: Promise<void>;
}

type Done = (failure: KvStoreError | undefined) => void;

export class TreeWriter {
  readonly #dir: string;
  #thread: Thread | undefined;
  #done: Done | undefined;

  constructor(dir: string) {
    this.#dir = dir;
  }

  get isBusy(): boolean {
    return this.#done !== undefined;
  }

  /**
   * Writes the whole task in one transaction, then calls `done` once. Only one task may be under way. The buffers of
   * the changes are transferred to the thread.
   */
  write(task: Commit | Sweep, done: Done): void {
    this.#thread ??= this.#start();
    // Keep the process alive until the write is done.
    this.#thread.port.ref();
    this.#thread.worker.ref();
    this.#done = done;
    const parts = "changes" in task ? task.changes.flatMap(({ rows }) => [...rows.parts, rows.places]) : [];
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
    const thread = this.#thread;
    this.#thread = undefined;
    if (!thread) return;
    thread.worker.ref();
    thread.port.postMessage("close" satisfies Task);
    await thread.ended;
  }

  #start(): Thread {
    const { port1: port, port2 } = new MessageChannel();
    const answered = new Int32Array(new SharedArrayBuffer(4));
    const workerData = { dir: this.#dir, port: port2, answered };
    const worker = new Worker(THREAD, { workerData, transferList: [port2], execArgv: [] });
    port.on("message", (answer: Answer) => this.#take(answer));
    worker.on("error", (error) => this.#end(broken(error.message)));
    const ended = new Promise<void>((resolve) => {
      worker.once("exit", () => {
        if (this.#thread?.worker === worker) this.#thread = undefined;
        this.#end(broken("its thread ended"));
        resolve();
      });
    });
    return { worker, port, answered, ended };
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
