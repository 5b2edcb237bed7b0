/** Lets a restore wait for members that are starting, or electing a primary. */
import { isTransient, retry } from "../client/retry.ts";
import { KvStoreError, messageOf } from "../errors.ts";
import { replyIs } from "../reply-codes.ts";
import type { RestoreProgress } from "./restore-progress.ts";

/** A restore has failed for its `cause`, and has changed nothing. */
export class UnchangedError extends KvStoreError {}

const PAUSE_MS = 500;
const WAIT_IN_POD_MS = 300_000;
const WAIT_TO_RESUME_MS = 60_000;

/** Errors after a change are wrapped in others that say so, and are never repeated. */
const reasonOf = (error: unknown): unknown => (error instanceof UnchangedError ? reasonOf(error.cause) : error);

function isRepeated(error: unknown): boolean {
  const reason = reasonOf(error);
  if (!(reason instanceof KvStoreError)) return false;
  return replyIs("resumable", reason) || (isTransient(reason) && !replyIs("importing", reason));
}

export interface WaitOptions {
  readonly waitMs?: number | undefined;
  readonly progress: RestoreProgress;
}

/** Begins `attempt` again while it fails for a reason that usually passes, until it has sent nothing for `waitMs`. */
export function onceAvailable<T>({ waitMs, progress }: WaitOptions, attempt: () => Promise<T>): Promise<T> {
  const knownWaitMs = waitMs ?? (process.env.KUBERNETES_SERVICE_HOST ? WAIT_IN_POD_MS : undefined);
  // At a terminal, a store that can't be reached at all more likely has another address.
  const mayWait = (): boolean => !progress.signal?.aborted && (knownWaitMs !== undefined || progress.storedParts > 0);
  return retry(
    {
      retryMs: knownWaitMs ?? WAIT_TO_RESUME_MS,
      pauseMs: PAUSE_MS,
      workDone: () => progress.storedParts,
      isRepeated: (error) => mayWait() && isRepeated(error),
      onRetry: (error) => progress.begin(`waiting for kvstore: ${messageOf(reasonOf(error))}`),
    },
    attempt,
  );
}
