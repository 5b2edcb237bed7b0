/** Repeats a call while members start, elect a primary, or are busy. */
import { setTimeout as delay } from "node:timers/promises";
import { KvStoreError, TlsError } from "../errors.ts";
import { replyIs } from "../reply-codes.ts";

export interface Retries {
  /** How long the call is repeated after its first failure. Then it rejects with its last error. */
  readonly retryMs: number;
  /** The first pause. It doubles up to a quarter of a second. */
  readonly pauseMs: number;
  /** Ends the call, which then rejects with its reason. */
  readonly signal?: AbortSignal | undefined;
  /** Counts the work that is done. Whenever it has grown, `retryMs` begins again. */
  readonly workDone?: () => number;
  isRepeated(error: unknown): boolean;
  onRetry(error: unknown): void;
}

const MAX_DOUBLED_PAUSE_MS = 250;

/** Whether the reason usually passes. A wrong certificate does not. */
export const isTransient = (error: unknown): boolean =>
  error instanceof KvStoreError &&
  (error.code === "connection" ? !(error instanceof TlsError) : replyIs("transient", error));

export async function retry<T>(retries: Retries, attempt: () => Promise<T>): Promise<T> {
  const { signal, retryMs } = retries;
  const maxPauseMs = Math.max(retries.pauseMs, MAX_DOUBLED_PAUSE_MS);
  let deadline: number | undefined;
  for (let { pauseMs } = retries; ; pauseMs = Math.min(2 * pauseMs, maxPauseMs)) {
    signal?.throwIfAborted();
    const doneBefore = retries.workDone?.();
    try {
      return await attempt();
    } catch (error) {
      signal?.throwIfAborted();
      if (retries.workDone?.() !== doneBefore) deadline = undefined;
      deadline ??= performance.now() + retryMs;
      if (!retries.isRepeated(error) || performance.now() >= deadline) throw error;
      retries.onRetry(error);
    }
    await delay(pauseMs);
  }
}
