/** The controllers' work queue, with deduplication, delays and exponential back-off, like that of client-go. */
import type { Clock } from "../../machinery/types.ts";

/** Handles a key. If the key must be handled again later, resolves with the number of milliseconds. */
export type ProcessKey = (key: string) => Promise<number | undefined>;

export interface WorkQueueOptions {
  readonly clock: Clock;
  readonly process: ProcessKey;
  /** Called after every failure, with the delay before the retry. */
  readonly onFailure: (key: string, error: unknown, retryInMs: number) => void;
  /** How many keys may be processed at the same time. */
  readonly concurrency: number;
}

const FIRST_BACK_OFF_MS = 5;
const MAX_BACK_OFF_MS = 60_000;

/** 5 ms, doubled for each failure in a row, up to a minute. */
export const backOffMs = (failures: number) => Math.min(FIRST_BACK_OFF_MS * 2 ** (failures - 1), MAX_BACK_OFF_MS);

/**
 * A work queue of keys. Invariants: a key is in the queue at most once, however often it is added; a key is never
 * processed twice at the same time; a key that is added while it is being processed is processed again afterwards, so
 * the last change is always seen. The size of the queue is bounded by the number of distinct keys.
 *
 * Work starts in the check phase of the event loop (`setImmediate`), not in a microtask. So changes that were made in
 * one turn are handled together, and controllers that trigger each other can't block API requests.
 */
export class WorkQueue {
  readonly #options: WorkQueueOptions;
  readonly #ready = new Set<string>();
  readonly #processing = new Set<string>();
  readonly #delayed = new Map<string, { readonly dueMs: number; readonly cancel: () => void }>();
  readonly #failures = new Map<string, number>();
  readonly #waiters = new Set<() => void>();
  #turn: NodeJS.Immediate | undefined;
  #stopped = false;

  constructor(options: WorkQueueOptions) {
    this.#options = options;
  }

  /** Whether no key is ready or being processed. Keys that wait for their time don't count. */
  get isIdle(): boolean {
    return this.#ready.size === 0 && this.#processing.size === 0;
  }

  add(key: string): void {
    if (this.#stopped) return;
    this.#ready.add(key);
    this.#turn ??= setImmediate(() => this.#processReady());
  }

  /** Adds the key after `ms`. If the key is already scheduled, the earlier time stays. */
  addAfter(key: string, ms: number): void {
    if (this.#stopped) return;
    const dueMs = this.#options.clock.now() + ms;
    const scheduled = this.#delayed.get(key);
    if (scheduled && scheduled.dueMs <= dueMs) return;
    scheduled?.cancel();
    const cancel = this.#options.clock.after(ms, () => {
      this.#delayed.delete(key);
      this.add(key);
    });
    this.#delayed.set(key, { dueMs, cancel });
  }

  /** Resolves when the queue is idle. */
  async idle(): Promise<void> {
    while (!this.isIdle) await new Promise<void>((resolve) => this.#waiters.add(resolve));
  }

  /** Drops the waiting keys. Resolves when no key is being processed. */
  async stop(): Promise<void> {
    this.#stopped = true;
    clearImmediate(this.#turn);
    this.#ready.clear();
    for (const { cancel } of this.#delayed.values()) cancel();
    this.#delayed.clear();
    await this.idle();
  }

  #processReady(): void {
    this.#turn = undefined;
    for (const key of this.#ready) {
      if (this.#processing.size >= this.#options.concurrency) break;
      if (this.#processing.has(key)) continue;
      this.#ready.delete(key);
      this.#processing.add(key);
      void this.#handle(key);
    }
  }

  async #handle(key: string): Promise<void> {
    try {
      const againInMs = await this.#options.process(key);
      this.#failures.delete(key);
      if (againInMs !== undefined) this.addAfter(key, againInMs);
    } catch (error) {
      this.#retry(key, error);
    }
    this.#processing.delete(key);
    if (this.#ready.size > 0) this.#turn ??= setImmediate(() => this.#processReady());
    if (this.isIdle) this.#wake();
  }

  #retry(key: string, error: unknown): void {
    const failures = (this.#failures.get(key) ?? 0) + 1;
    this.#failures.set(key, failures);
    this.#options.onFailure(key, error, backOffMs(failures));
    this.addAfter(key, backOffMs(failures));
  }

  #wake(): void {
    for (const resolve of this.#waiters) resolve();
    this.#waiters.clear();
  }
}

/** The shortest of the delays that are still ahead: when to reconcile again. */
export function shortestDelay(delaysMs: readonly (number | undefined)[]): number | undefined {
  const ahead = delaysMs.filter((ms): ms is number => ms !== undefined && ms > 0);
  return ahead.length > 0 ? Math.min(...ahead) : undefined;
}
