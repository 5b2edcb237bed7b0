/**
 * Runs slow writes, such as a DEL of 100,000 keys or a large union, off the event loop. Each member precomputes
 * ("prepares") their effects on a worker thread (store/apply/prepared.ts), while it answers reads and renews the Lease.
 * On the primary that is also the write's dry run, before it is logged. A replica does it once the entry is committed.
 */

import { Worker } from "node:worker_threads";
import { createSerialQueue } from "@coracle/base/async";
import { compiledUrl, JobThread, ThreadError } from "@coracle/base/threads";
import type { LongEntryPreparer } from "@coracle/lease-log";
import { KvStoreError } from "../../errors.ts";
import type { Reply } from "../../reply.ts";
import { WRITE_ENDED } from "../../reply-codes.ts";
import type { RespVersion } from "../../resp/encode.ts";
import { OPERATIONS } from "../../store/apply/operations.ts";
import { type BaseState, isLongEntry } from "../../store/apply/prepared.ts";
import type { DryRun } from "../../store/dry-run.ts";
import { encodeEntry, encodeEntryInSteps, type Operation } from "../../store/encoding/entry.ts";
import { buffersOf, copyOfOverlay, type KeyspaceChanges } from "../../store/memtable/overlay.ts";
import type { WorkLimits } from "../../store/meter.ts";
import type { Store } from "../../store/store.ts";
import { inTurns, nextTurn } from "../../turns.ts";
import { errorOf, type ThreadFailure } from "../thread-failure.ts";
import { THREAD_IDLE_MS } from "../work-limits.ts";
import { type PackedReply, unpackReply } from "./packed-reply.ts";

/** More changes than this are written to LMDB first, rather than copied for the thread. */
const MAX_COPIED_BYTES = 48 * 1024 * 1024;

/** After a write that took this much memory, the thread is ended to free it. A restart takes tenths of a second. */
const LARGE_BYTES = 96 * 1024 * 1024;
/**
 * Preparing is retried if the data changed meanwhile. Clients' writes wait, so that only happens if expired keys were
 * being removed, or if this member is no longer the primary.
 */
const MAX_ATTEMPTS = 3;
/** A job may take any time, but it blocks all writes. So it counts as hung after this long without progress. */
const MAX_STALL_MS = 10_000;
/** Loading its code takes the thread CPU time, which a busy node may be slow to give. */
const MAX_START_MS = 60_000;

/**
 * Gives the worker less usable stack than the main thread has. With the default 4 MiB, the dry run would accept a write
 * that overflows the stack of a member that applies it on the main thread.
 */
const STACK_MIB = 1;

export interface ThreadData {
  readonly dir: string;
  readonly limits: WorkLimits;
  readonly progress: Int32Array;
}

/** How replies are returned: as values, large ones encoded in this RESP version, or not at all (on a replica). */
export type ReplyMode = "values" | RespVersion | "none";

export interface WriteJob {
  readonly command: Uint8Array;
  readonly base: BaseState;
  readonly replies: ReplyMode;
}

interface WriteResult {
  readonly timeMs: number;
  readonly steps: number;
  readonly changes: KeyspaceChanges;
  readonly notifications: readonly Uint8Array<ArrayBuffer>[];
  readonly replies: readonly PackedReply[];
}

export type WriteAnswer = { readonly heldBytes: number } & ({ readonly failure: ThreadFailure } | WriteResult);

type PreparingStore = Pick<Store, "dir" | "use" | "flush" | "version" | "baseState" | "setPrepared" | "onFileReplaced">;

export class LongWrites implements LongEntryPreparer {
  readonly isLong = isLongEntry;
  /** Called after a hung job was aborted. */
  onHang: (() => void) | undefined;
  readonly #store: PreparingStore;
  readonly #watchdog = {
    progress: new Int32Array(new SharedArrayBuffer(4)),
    maxStallMs: MAX_STALL_MS,
    maxStartMs: MAX_START_MS,
  };
  readonly #thread: JobThread<WriteJob, WriteAnswer>;
  /** Runs one job at a time. A newly elected primary may still have a job from its time as a replica. */
  readonly #queue = createSerialQueue();
  #isStopped = false;

  constructor(store: PreparingStore, limits: WorkLimits) {
    this.#store = store;
    const start = () => {
      Atomics.store(this.#watchdog.progress, 0, 0);
      return new Worker(compiledUrl("../long-write-thread.js", import.meta.url), {
        workerData: { dir: store.dir, limits, progress: this.#watchdog.progress } satisfies ThreadData,
        resourceLimits: { stackSizeMb: STACK_MIB },
        execArgv: [],
      });
    };
    this.#thread = new JobThread(start, { idleMs: THREAD_IDLE_MS, exitsItself: true });
    store.onFileReplaced(() => this.#thread.retire());
  }

  /** Prepares a committed entry. If this rejects, the store applies it unprepared. */
  prepare(command: Uint8Array): Promise<void> {
    const { version } = this.#store;
    return this.#queue(async () => {
      if (this.#store.version === version) await this.#run(command, "none");
    });
  }

  cancel(): void {
    void this.#thread.end();
  }

  /** Encodes the operations in time slices, and resolves with their log entry once `attempt` has prepared it. */
  async prepareEntry(now: number, operations: readonly Operation[], replies: ReplyMode): Promise<Buffer> {
    // Yield, since parsing the request or a first attempt has just used a whole time slice.
    await nextTurn();
    const entry = await inTurns(encodeEntryInSteps(now, operations));
    await this.attempt(entry, replies);
    return entry;
  }

  /** Prepares an entry that is not logged yet. Rejects with `too-large` if it exceeds a limit. */
  attempt(command: Uint8Array, replies: ReplyMode = "values"): Promise<void> {
    return this.#queue(async () => {
      for (let left = MAX_ATTEMPTS; left > 0; left--) if (await this.#run(command, replies)) return;
      throw new KvStoreError("busy", "TRYAGAIN the data has changed while the write was prepared; nothing was written");
    });
  }

  /** Runs one command of a script on the worker thread, and merges its changes into the script's dry run. */
  runIn(dryRun: DryRun, operation: Operation, replies: ReplyMode = "values"): Promise<Reply> {
    return this.#queue(async () => {
      const base = await this.#base();
      const { rows, parts } = dryRun.space.changes;
      const generations = [...base.generations, { rows: copyOfOverlay(rows), parts: copyOfOverlay(parts) }];
      const command = encodeEntry(dryRun.space.timeMs, [operation]);
      const result = resultOf(await this.#call({ command, base: { ...base, generations }, replies }));
      if (operation.code !== OPERATIONS.query.code) dryRun.absorb(result, result.steps);
      return unpackReply(result.replies[0]);
    });
  }

  /** Ends the thread, and with it a job that is under way. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#thread.end();
  }

  /** Resolves with false if the data has changed meanwhile, so that the result is of no use. */
  async #run(command: Uint8Array, replies: ReplyMode): Promise<boolean> {
    const base = await this.#base();
    const answer = await this.#call({ command, base, replies });
    const { version, tellsNew } = base;
    if (this.#store.version !== version) return false;
    const result = resultOf(answer);
    this.#store.setPrepared({ ...result, command, version, tellsNew, replies: result.replies.map(unpackReply) });
    return true;
  }

  async #base(): Promise<BaseState> {
    const store = this.#store;
    // If the flush fails, as on a full disk, the pending changes are copied after all.
    if (!this.#isStopped && store.use.pendingBytes > MAX_COPIED_BYTES) await store.flush().catch(() => {});
    if (this.#isStopped) throw abortedError("this server is shutting down");
    return store.baseState();
  }

  async #call(job: WriteJob): Promise<WriteAnswer> {
    const buffers = job.base.generations.flatMap(({ rows, parts }) => buffersOf(rows, parts));
    const answer = await this.#thread.call(job, { transfer: buffers, watchdog: this.#watchdog });
    if (answer instanceof ThreadError && answer.code === "stalled") this.onHang?.();
    if (answer instanceof Error) throw abortedError(answer.message);
    if (answer.heldBytes > LARGE_BYTES) await this.#thread.end();
    return answer;
  }
}

function resultOf(answer: WriteAnswer): WriteResult {
  if ("failure" in answer) throw errorOf(answer.failure);
  return answer;
}

const abortedError = (why: string): KvStoreError =>
  new KvStoreError("ended", `${WRITE_ENDED}, and nothing was changed: ${why}`);
