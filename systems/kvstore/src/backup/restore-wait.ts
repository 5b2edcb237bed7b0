/** Lets a restore wait for members that are starting, or electing a primary. */
import { isTransient, retry } from "../client/retry.ts";
import { KvStoreError, messageOf } from "../errors.ts";
import { replyIs } from "../reply-codes.ts";

/** A restore has failed for its `cause`, and has changed nothing. */
export class UnchangedError extends KvStoreError {}

const PAUSE_MS = 500;

/** Errors after a change are wrapped in others that say so, and are never repeated. */
const reasonOf = (error: unknown): unknown => (error instanceof UnchangedError ? reasonOf(error.cause) : error);

/** Begins `attempt` again for up to `waitMs`, while it fails for a reason that usually passes. */
export const onceAvailable = <T>(
  { waitMs, progress }: { readonly waitMs: number; readonly progress: { step: string } },
  attempt: () => Promise<T>,
): Promise<T> =>
  retry(
    {
      retryMs: waitMs,
      pauseMs: PAUSE_MS,
      isRepeated: (error) => isTransient(reasonOf(error)) && !replyIs("importing", reasonOf(error) as Error),
      onRetry(error) {
        progress.step = `waiting for kvstore: ${messageOf(reasonOf(error))}`;
      },
    },
    attempt,
  );
