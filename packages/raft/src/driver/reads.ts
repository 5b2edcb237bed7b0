/** Read barriers for linearizable reads. Callers that arrive during a ReadIndex round share the next one. */
import { RaftError } from "../errors.ts";

interface PendingRead {
  readonly at: number;
  readonly resolve: () => void;
  readonly reject: (error: RaftError) => void;
}

export interface ReadSource {
  now(): number;
  /** The index that must be applied before the read. Rejects with a RaftError if it can't be determined now. */
  readIndex(): Promise<number>;
  waitFor(index: number): Promise<void>;
  /** Resolves after a while, or as soon as there may be another leader. */
  pause(): Promise<void>;
  /** Called once for each round that succeeds, with the longest wait among its callers. */
  served(waitMs: number): void;
}

export class ReadBarriers {
  readonly #source: ReadSource;
  readonly #timeoutMs: number;
  readonly #maxWaiting: number;
  #waiting: PendingRead[] = [];
  /** Reads that have their index, and wait until it is applied. */
  readonly #confirmed = new Set<PendingRead>();
  #isRunning = false;
  #ended: RaftError | undefined;

  constructor(source: ReadSource, timeoutMs: number, maxWaiting: number) {
    this.#source = source;
    this.#timeoutMs = timeoutMs;
    this.#maxWaiting = maxWaiting;
  }

  barrier(signal: AbortSignal | undefined): Promise<void> {
    if (this.#ended) return Promise.reject(this.#ended);
    if (this.#waiting.length + this.#confirmed.size >= this.#maxWaiting)
      return Promise.reject(new RaftError("overloaded", "too many reads wait; retry later"));
    let giveUp: (error: RaftError) => void = () => {};
    const barrier = new Promise<void>((resolve, reject) => {
      giveUp = reject;
      this.#waiting.push({ at: this.#source.now(), resolve, reject });
    });
    if (!this.#isRunning) void this.#run();
    return unlessAborted(barrier, signal, () => giveUp(new RaftError("no-leader", "the caller gave up")));
  }

  /** Rejects reads whose index is not applied in time. They count as waiting until it is, which bounds their memory. */
  expire(): void {
    const oldest = this.#source.now() - this.#timeoutMs;
    const overdue = [...this.#confirmed].filter(({ at }) => at < oldest);
    if (overdue.length === 0) return;
    const error = new RaftError("lagging", "this member has not caught up in time; retry, or ask another one");
    for (const { reject } of overdue) reject(error);
  }

  end(error: RaftError): void {
    this.#ended = error;
    for (const { reject } of [...this.#waiting.splice(0), ...this.#confirmed]) reject(error);
  }

  /** Yields first, so that callers in the same turn of the event loop share a round. */
  async #run(): Promise<void> {
    this.#isRunning = true;
    await Promise.resolve();
    while (this.#waiting.length > 0) {
      const callers = this.#waiting.splice(0);
      const error = await this.#round(callers);
      if (error) await this.#retry(callers, error);
    }
    this.#isRunning = false;
  }

  async #round(callers: readonly PendingRead[]): Promise<RaftError | undefined> {
    try {
      const index = await this.#source.readIndex();
      if (this.#ended) return this.#ended;
      for (const caller of callers) this.#confirmed.add(caller);
      void this.#source.waitFor(index).then(() => {
        let oldestAt = Infinity;
        for (const caller of callers) {
          this.#confirmed.delete(caller);
          oldestAt = Math.min(oldestAt, caller.at);
          caller.resolve();
        }
        this.#source.served(this.#source.now() - oldestAt);
      });
      return undefined;
    } catch (error) {
      return error instanceof RaftError ? error : new RaftError("no-leader", String(error), { cause: error });
    }
  }

  async #retry(callers: readonly PendingRead[], error: RaftError): Promise<void> {
    const isFinal = this.#ended !== undefined || error.code === "overloaded";
    const oldest = this.#source.now() - this.#timeoutMs;
    for (const caller of callers) {
      if (isFinal || caller.at < oldest) caller.reject(this.#ended ?? error);
      else this.#waiting.push(caller);
    }
    if (this.#waiting.length > 0) await this.#source.pause();
  }
}

/** Calls `giveUp` if `signal` aborts before `promise` settles. Removes its listener, as the signal may live on. */
export function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal | undefined, giveUp: () => void): Promise<T> {
  if (!signal) return promise;
  if (signal.aborted) giveUp();
  signal.addEventListener("abort", giveUp, { once: true });
  return promise.finally(() => signal.removeEventListener("abort", giveUp));
}
