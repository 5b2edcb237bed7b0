/** CLOCK: the operator's commands after a clock that was ahead. */
import { type Reply, ReplyError } from "../../reply.ts";
import { operation, orReplyError, runOperation } from "../../store/apply/operations.ts";
import { count } from "../../store/collections/arguments.ts";
import { DATABASES } from "../../store/databases/directory.ts";
import { type DecodedOperation, inDatabase } from "../../store/encoding/entry.ts";
import { expiryIn } from "../../store/encoding/value.ts";
import type { Keyspace } from "../../store/keyspace.ts";
import { checkWritable } from "../access.ts";
import type { Args } from "../command.ts";
import { rewindStore } from "../rewind.ts";
import type { PlanCommand, SessionCommand } from "../session/command.ts";
import { runPlanned } from "../session/planned.ts";
import type { Session } from "../session/session.ts";
import { containerCommand } from "./container.ts";

/** One log entry's share of the walk over all keys. */
const PAGE_KEYS = 1000;
const PAGE_BYTES = 1024 * 1024;

const NOT_AHEAD = new ReplyError(
  "ERR that time is not ahead of the store's; run CLOCK RESET first. Nothing was changed",
);

/** The expiries after `fromMs`, up to `untilMs`. */
interface Window {
  readonly fromMs: number;
  readonly untilMs: number;
}

/** The changes for the keys after `after`, and the last key read if more may follow. */
function rebasePage(space: Keyspace, { fromMs, untilMs }: Window, after: Buffer | undefined) {
  const operations: DecodedOperation[] = [];
  let [keys, sizeBytes] = [0, 0];
  for (const { key, stored } of space.range({ ...(after && { start: after, afterStart: true }) })) {
    const expiresAt = expiryIn(stored) ?? 0;
    if (expiresAt > fromMs && expiresAt <= untilMs) {
      const change = operation("expireAt", key, String(space.now + expiresAt - fromMs), "LT");
      operations.push(inDatabase(change, space.index) as DecodedOperation);
    }
    sizeBytes += stored.length;
    if (++keys >= PAGE_KEYS || sizeBytes >= PAGE_BYTES) return { operations, last: key };
  }
  return { operations, last: undefined };
}

/**
 * CLOCK REBASE from-ms seconds: times to live of up to so many seconds that count from that time begin now instead.
 * Answers how many. The store can't do this by itself, since such a key may as well be meant to last until then.
 */
async function rebase(session: Session, [, from, seconds]: Args): Promise<Reply> {
  const { backend, query } = session.server;
  const window = orReplyError(() => ({ fromMs: count(from), untilMs: count(from) + 1000 * count(seconds) }));
  if (window instanceof ReplyError) return window;
  if (window.fromMs <= Math.max(backend.store.timeMs, backend.store.clockMs())) return NOT_AHEAD;
  let [database, total] = [0, 0];
  let after: Buffer | undefined;
  const plan: PlanCommand = (_, __, context) => {
    const space = context.space.database(database);
    const { operations, last } = rebasePage(space, window, after);
    for (const change of operations) runOperation(space, change, query);
    after = last;
    return { reply: operations.length, operations };
  };
  while (database < DATABASES && !session.isClosed) {
    const reply = checkWritable(backend, "later") ?? (await runPlanned(plan, session, []));
    if (typeof reply !== "number") return reply;
    total += reply;
    if (!after) database++;
  }
  return total;
}

export const CLOCK_COMMAND: SessionCommand = {
  ...containerCommand("clock", "Sets the store's time, and times to live, right after a clock that was ahead.", {
    RESET: { arity: 2, flags: ["admin"], run: ({ server }) => rewindStore(server) },
    REBASE: { arity: 4, flags: ["admin"], run: rebase },
  }),
  flags: ["all-keys"],
  isAsync: true,
};
