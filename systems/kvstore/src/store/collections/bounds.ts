/**
 * Limits on how many members one command may touch, and on its reply. They decide what an entry of the log does, so
 * they must never change. Memory and time are bounded by meter.ts.
 */

import { MAX_REPLY_BYTES, type Reply, ReplyError, replyBytes, TOO_LARGE_A_REPLY } from "../../reply.ts";
import { TOO_MANY_MEMBERS } from "../../reply-codes.ts";
import { chargeSteps } from "../meter.ts";
import { refusal } from "./arguments.ts";

/**
 * The maximum number of members that one command may read or write.
 * @limit kvstore: elements processed by one SORT, union, intersection, difference, geo search or range removal | the
 * command is refused. Split it into smaller commands
 */
const MAX_MEMBERS_AT_ONCE = 1_000_000;

/** Throws when a command would touch more members than it may. */
export function checkMemberCount(members: number): void {
  if (members > MAX_MEMBERS_AT_ONCE)
    throw refusal(new ReplyError(`${TOO_MANY_MEMBERS} ${MAX_MEMBERS_AT_ONCE} members at once: do it in parts`));
}

/** Collects the items, converted by `toReply`, into a list. Throws once they exceed the largest reply. */
export function collectBounded<T extends Reply>(items: Iterable<T>): T[];
export function collectBounded<T, R extends Reply>(items: Iterable<T>, toReply: (item: T) => R): R[];
export function collectBounded<T>(items: Iterable<T>, toReply: (item: T) => Reply = (item) => item as Reply): Reply[] {
  const list: Reply[] = [];
  let size = 0;
  for (const item of items) {
    const reply = toReply(item);
    chargeSteps(0.5);
    size += replyBytes(reply);
    if (size > MAX_REPLY_BYTES) throw refusal(TOO_LARGE_A_REPLY);
    list.push(reply);
  }
  return list;
}

/** The first `limit` items. No further one is read. */
export function* upTo<T>(limit: number, items: Iterable<T>): Generator<T> {
  let left = limit;
  if (left <= 0) return;
  for (const item of items) {
    yield item;
    if (--left <= 0) return;
  }
}
