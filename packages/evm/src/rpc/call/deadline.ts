import { codes, OverLimitError } from "../errors.ts";

/** Ends executions that take too long, so that one client can't block this thread for all others. */
export interface Deadline {
  readonly shouldAbort: () => boolean;
  readonly error: () => OverLimitError;
}

/** A `timeoutMs` of 0 means no deadline. */
export function deadlineIn(timeoutMs: number, now: () => number = () => performance.now()): Deadline {
  const end = timeoutMs === 0 ? Number.POSITIVE_INFINITY : now() + timeoutMs;
  return {
    shouldAbort: () => now() >= end,
    error: () => new OverLimitError(codes.failed, `execution aborted (timeout = ${timeoutMs / 1000}s)`),
  };
}
