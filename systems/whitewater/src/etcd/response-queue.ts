/**
 * Writes a gRPC call's large responses in chunks, and queues later responses behind them. It encodes the next chunk
 * only when the client has room for it, and shares each turn of the event loop with all other long work.
 */

import type { Kv } from "../kv/types.ts";
import type { Chunks } from "../proto/chunked.ts";
import { refuse } from "../refusals.ts";
import { runInSlices, STEP_KEYS, type Steps } from "../store/steps.ts";

export interface ResponseSink {
  /** Returns false if nothing more should be written until `ResponseQueue.drained`. */
  write(bytes: Buffer): boolean;
  /** Charges queued bytes to the client's memory budget, or releases them if negative. */
  charge(bytes: number): void;
  /** Called when all is written, after an `add` that returned false. */
  drained(): void;
  /** Must end the call at once. A message may be half written. */
  fail(error: unknown): void;
}

interface Job {
  readonly chunks: Iterator<Buffer, void>;
  readonly release: () => void;
}

/** Encoding this many bytes takes as long as reading one key, the scheduler's unit of work. */
const BYTES_PER_WORK_UNIT = 16;

export class ResponseQueue {
  readonly #sink: ResponseSink;
  readonly #jobs: Job[] = [];
  #isRunning = false;
  #isFull = false;
  #wantsDrain = false;

  constructor(sink: ResponseSink) {
    this.#sink = sink;
  }

  /** Whether anything else that the call sends must go through here. */
  get isBusy(): boolean {
    return this.#jobs.length > 0;
  }

  /** Returns false if no more should be added until the sink's `drained`. */
  add(chunks: Chunks, pinRevisions: Kv["pinRevisions"]): boolean {
    return this.#push({ chunks, release: pinRevisions(() => this.#fail(refuse("answer-dropped"))) });
  }

  /** Like `add`, for bytes that exist already. */
  addBytes(parts: readonly Buffer[]): boolean {
    const bytes = parts.reduce((sum, { length }) => sum + length, 0);
    this.#sink.charge(bytes);
    return this.#push({ chunks: parts.values(), release: () => this.#sink.charge(-bytes) });
  }

  /** Calls `action` when everything before it is written. */
  after(action: () => void): void {
    // A job without chunks, which runs `action` when it is asked for its first.
    const next = (): IteratorResult<Buffer, void> => ({ done: true, value: action() });
    this.#push({ chunks: { next }, release: () => undefined });
  }

  /** Call this when the sink has room again. */
  drained(): void {
    this.#isFull = false;
    this.#wantsDrain = true;
    this.#run();
  }

  close(): void {
    for (const { release } of this.#jobs.splice(0)) release();
  }

  #push(job: Job): boolean {
    this.#jobs.push(job);
    this.#run();
    const hasRoom = !this.isBusy && !this.#isFull;
    this.#wantsDrain ||= !hasRoom;
    return hasRoom;
  }

  #run(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    void runInSlices(this.#steps());
  }

  *#steps(): Steps<void> {
    try {
      while (this.isBusy && !this.#isFull) yield this.#step();
    } catch (error) {
      this.#fail(error);
    }
    this.#isRunning = false;
    if (this.#isFull || !this.#wantsDrain) return;
    this.#wantsDrain = false;
    this.#sink.drained();
  }

  #step(): number {
    const { done, value } = this.#jobs[0]!.chunks.next();
    if (done === true) {
      this.#jobs.shift()?.release();
      return 1;
    }
    // An empty chunk is `PAUSE`: measuring work that has nothing to write yet.
    if (value.length === 0) return STEP_KEYS;
    this.#isFull = !this.#sink.write(value);
    return Math.min(STEP_KEYS, 1 + value.length / BYTES_PER_WORK_UNIT);
  }

  #fail(error: unknown): void {
    this.close();
    this.#sink.fail(error);
  }
}
