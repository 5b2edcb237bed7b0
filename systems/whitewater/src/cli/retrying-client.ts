import { setTimeout as delay } from "node:timers/promises";
import { systemCode, type WhitewaterErrorCode } from "../errors.ts";
import { type HttpRequest, requestJson, type Target } from "./client.ts";

const PAUSE_MS = 200;
/** Errors on which a request is retried until its timeout, such as during an election or a restart. */
const TRANSIENT_CODES: ReadonlySet<string | undefined> = new Set<WhitewaterErrorCode | undefined>([
  "unreachable",
  "timeout",
  "indeterminate",
  "no-leader",
  "lagging",
  "loading",
  "leader-changed",
  "not-formed",
  "stopped",
  "unhealthy",
  "overloaded",
  "too-many-requests",
]);

export const isTransient = (error: unknown): boolean => TRANSIENT_CODES.has(systemCode(error));

/** Sends idempotent requests, and retries them on transient errors. */
export class RetryingClient {
  /** Set once an attempt at the current request has gone unanswered. */
  mayHaveTakenEffect = false;
  readonly target: Target;
  readonly #timeoutMs: number;
  #deadline = 0;

  constructor(target: Target, timeoutMs: number) {
    this.target = target;
    this.#timeoutMs = timeoutMs;
  }

  /** Call this when the current request is known to make progress. */
  extendTimeout(): void {
    this.#deadline = performance.now() + this.#timeoutMs;
  }

  async json<T>(request: HttpRequest): Promise<T> {
    this.mayHaveTakenEffect = false;
    this.extendTimeout();
    for (;;) {
      try {
        return await requestJson<T>(this.target, { ...request, isRepeatable: true });
      } catch (error) {
        const code = systemCode(error);
        this.mayHaveTakenEffect ||= code === "timeout" || code === "indeterminate";
        if (!isTransient(error) || this.target.signal?.aborted || performance.now() > this.#deadline) throw error;
      }
      await delay(PAUSE_MS);
    }
  }
}
