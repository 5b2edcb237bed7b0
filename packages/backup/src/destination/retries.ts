/** Repeats the requests of long work, which must not be lost to a bucket that is throttled or restarts. */
import { codeOf } from "@coracle/base";
import { pause } from "@coracle/base/async";
import { BackupError, isBackupError } from "../errors.ts";
import { MINUTE_MS } from "../units.ts";
import type { Destination, RetryPolicy } from "./types.ts";

/**
 * @limit backups: how long a base backup, restore or verification retries a throttled or dropped bucket request | the
 * operation fails
 */
const RETRY_FOR_MS = 5 * MINUTE_MS;
const FIRST_PAUSE_MS = 250;
const MAX_PAUSE_MS = 15_000;
/** S3 gives these with a status that otherwise means a mistake of the caller, or success. */
const PASSING_ERRORS = ["RequestTimeout", "IncompleteBody", "BadDigest", "OperationAborted", "InternalError"];

/** The destination for a backup or a restore. `log` gets a line for each request that has to be repeated. */
export const retrying = (destination: Destination, log: RetryPolicy["log"] = () => undefined): Destination =>
  destination.withRetries?.({ forMs: RETRY_FOR_MS, log }) ?? destination;

export const statusOf = (cause: unknown): number | undefined =>
  (cause as { $metadata?: { httpStatusCode?: number } } | undefined)?.$metadata?.httpStatusCode;

/** Whether waiting may help. It does not with wrong credentials, a wrong name or region, or a full bucket. */
export function isPassing(error: unknown): error is BackupError {
  if (!isBackupError(error, "unavailable") || !(error.cause instanceof Error)) return false;
  const status = statusOf(error.cause);
  if (status === undefined || codeOf(error.cause) || PASSING_ERRORS.includes(error.cause.name)) return true;
  return status === 408 || status === 429 || (status >= 500 && status !== 501);
}

/** The pauses between the attempts of one request. They double, and the time counts from the first failure. */
export class Backoff {
  readonly #policy: RetryPolicy;
  readonly #signal: AbortSignal | undefined;
  #failedAt: number | undefined;
  #pauseMs = FIRST_PAUSE_MS;

  constructor(policy: RetryPolicy, signal: AbortSignal | undefined) {
    this.#policy = policy;
    this.#signal = signal;
  }

  /** Resolves when the next attempt is due. Rejects if the time is over. */
  async after(error: BackupError): Promise<void> {
    this.#failedAt ??= performance.now();
    const leftMs = this.#failedAt + this.#policy.forMs - performance.now();
    if (leftMs <= 0)
      throw new BackupError(error.code, `${error.message} It was tried for ${this.#policy.forMs / 1000} s.`, {
        cause: error.cause,
      });
    this.#policy.log(`${error.message} Trying again, for up to ${Math.ceil(leftMs / 1000)} s.`);
    // Requests that have failed together must not return together.
    await pause(Math.min(leftMs, this.#pauseMs * (0.5 + Math.random() / 2)), this.#signal);
    this.#pauseMs = Math.min(MAX_PAUSE_MS, 2 * this.#pauseMs);
    this.#signal?.throwIfAborted();
  }
}
