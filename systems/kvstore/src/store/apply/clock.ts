/**
 * The store's time is the latest of its entries' times, so that an expired key never returns. After a clock that was
 * ahead, it would stand still until the clocks have caught up. The operation `rewind` is the one way back.
 */
import { type Reply, ReplyError } from "../../reply.ts";
import type { DecodedOperation } from "../encoding/entry.ts";
import type { Keyspace } from "../keyspace.ts";

export const REWIND_CODE = 24;

const MOVING = new ReplyError(
  "TRYAGAIN expired keys can't be removed while slots are moving; the time was not changed",
);

/**
 * Argument: the new time in ms. Answers 1 if the store is to take it, and 0 while expired keys are stored. Clients have
 * seen those vanish, so `reap` must remove them first.
 */
export function rewind(space: Keyspace): Reply {
  if ((space.nextExpiry() ?? Number.POSITIVE_INFINITY) <= space.now) return 0;
  return space.ownership.mayKeepExpired() ? MOVING : 1;
}

/** The time to which this operation sets the store back, if it does. */
export const rewoundTo = ({ code, args }: DecodedOperation, reply: Reply): number | undefined =>
  code === REWIND_CODE && reply === 1 ? Number(String(args[0])) : undefined;
