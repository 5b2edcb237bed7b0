/** Lets pipelined calls of a blocking command share a log entry, as far as none of them has to wait. */
import { KvStoreError } from "../../errors.ts";
import { type Reply, replyBytes } from "../../reply.ts";
import type { Operation } from "../../store/encoding/entry.ts";
import { LONG, unlessLong } from "../../store/meter.ts";
import { Turn } from "../../turns.ts";
import type { Args, CommandResult, ExecutionContext } from "../command.ts";
import type { PlanCommand } from "../session/command.ts";
import { runPlanned } from "../session/planned.ts";
import type { Session } from "../session/session.ts";

const TURN_MS = 10;
/** For the calls and their replies together. */
const MAX_BYTES = 256 * 1024;
const TOO_SLOW = new KvStoreError("ended", "ERR the calls must run one by one");

/** `reply` is undefined if the call would block. It must then be safe to run it again. */
type Attempt = (
  args: Args,
  context: ExecutionContext,
) => { readonly reply: Reply | undefined; readonly operations: readonly Operation[] };

/** Resolves with the replies to the first calls. Undefined if nothing was taken, and the first call must run alone. */
export async function runUntilBlocked(
  session: Session,
  calls: readonly Args[],
  attempt: Attempt,
): Promise<readonly Reply[] | undefined> {
  let planned: readonly Reply[] = [];
  const plan: PlanCommand = (_, __, context) => {
    const outcome = unlessLong(session.server.workLimits, () => attemptAll(session, calls, context, attempt));
    // Throwing discards the overlay.
    if (outcome === LONG) throw TOO_SLOW;
    planned = outcome.reply;
    return outcome;
  };
  const reply = await runPlanned(plan, session, []);
  if (planned.length === 0) return undefined;
  // After an error of the log the entry may still be committed, so these calls must not run again.
  return reply === planned ? planned : planned.map(() => reply);
}

function attemptAll(
  { server }: Session,
  calls: readonly Args[],
  context: ExecutionContext,
  attempt: Attempt,
): CommandResult & { readonly reply: readonly Reply[] } {
  const turn = new Turn(TURN_MS);
  const replies: Reply[] = [];
  const operations: Operation[] = [];
  let sizeBytes = 0;
  for (const args of calls) {
    const outcome = attempt(args, context);
    for (const operation of outcome.operations) operations.push(operation);
    if (outcome.reply === undefined) break;
    replies.push(outcome.reply);
    sizeBytes += args.reduce((sum, { length }) => sum + length, replyBytes(outcome.reply));
    // A blocked client gets what BLMOVE has brought before the next call can take it.
    if (server.waiters.hasReadyKeys() || sizeBytes > MAX_BYTES || turn.isOver()) break;
  }
  return { reply: replies, operations };
}
