/** Limits the memory for the replies that one call of `Store.apply` returns, by dropping those of earlier entries. */
import type { Entry } from "@coracle/lease-log";
import { type Reply, replyBytes } from "../../reply.ts";

/** How much of the answers to earlier entries one call of `apply` keeps. */
const KEPT_REPLY_BYTES = 32 * 1024 * 1024;
/** Replies up to this size, such as those of expiry entries, never cause earlier ones to be dropped. */
const SMALL_REPLY_BYTES = 1024;

/**
 * A member that catches up applies thousands of entries at once, and their answers may be as large as the data. Only the
 * newest entry of clients can have anybody waiting, since the primary sends one at a time.
 */
export function dropEarlierReplies(
  entries: readonly Entry[],
  apply: (entry: Entry) => readonly Reply[],
): (readonly Reply[])[] {
  const answers: (readonly Reply[])[] = [];
  let [keptFrom, keptBytes] = [0, 0];
  for (const entry of entries) {
    const replies = apply(entry);
    const sizeBytes = replyBytes(replies);
    if (sizeBytes > SMALL_REPLY_BYTES && keptBytes + sizeBytes > KEPT_REPLY_BYTES) {
      answers.fill([], keptFrom);
      [keptFrom, keptBytes] = [answers.length, 0];
    }
    answers.push(replies);
    keptBytes += sizeBytes;
  }
  return answers;
}
