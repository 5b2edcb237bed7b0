/**
 * Answers a group of pipelined reads without holding up other clients. The group gets a time slice on the main
 * thread. The reads beyond it are executed later, and one that fits into no slice goes to a worker thread
 * (long-reads.ts).
 */
import { type Reply, ReplyError, replyBytes } from "../../reply.ts";
import { isTooLarge, metered, NO_LIMITS, unlessLong, WorkMeter } from "../../store/meter.ts";
import { nextTurn, Turn } from "../../turns.ts";
import { canReadNow } from "../access.ts";
import { answerRead, hasFlag } from "../command.ts";
import type { LongRead } from "../reads/long-reads.ts";
import type { Call, OnReplies } from "./call.ts";
import { admitRead } from "./read-access.ts";
import type { Session } from "./session.ts";

/** The work in one time slice, in steps of about a microsecond (store/meter.ts). */
const SLICE_STEPS = 50_000;
/** Steps are only an estimate, so the clock is read too, after this many reads. */
const UNTIMED_READS = 4;
/** A fast command with more arguments, such as HMGET, may be slow by their number. */
const FEW_ARGUMENTS = 1000;
/** `unlessLong` allows half of these steps. */
const SLICE_LIMITS = { ...NO_LIMITS, longSteps: 2 * SLICE_STEPS };
/** If the group's ACL checks took more steps than this, other clients are served before its reads run. */
const LONG_CHECK_STEPS = 5000;
/** Once the replies to a group of reads reach this size, the remaining reads wait. */
const MAX_SLICE_REPLY_BYTES = 1024 * 1024;
/** Replies up to this size are sent even while those of other clients take too much memory. */
const SMALL_REPLY_BYTES = 16 * 1024;

type Read = Call & { kind: "read" };

/** Calls `done` with the replies to a prefix of the calls, at least one. Does so synchronously if it can. */
export function answerReads(
  session: Session,
  calls: readonly Call[],
  done: OnReplies,
  failed: (error: unknown) => void,
): void {
  if (session.client.checkSteps > LONG_CHECK_STEPS) {
    nextTurn()
      .then(() => answerLater(session, calls, done, false))
      .catch(failed);
    return;
  }
  const replies = canReadNow(session.server.backend) ? runTimeSlice(session, calls) : undefined;
  if (Array.isArray(replies)) done(replies);
  else answerLater(session, calls, done, replies === "long").catch(failed);
}

async function answerLater(session: Session, calls: readonly Call[], done: OnReplies, isLong: boolean): Promise<void> {
  const { outputBudget, longReads } = session.server;
  let outcome: Outcome = isLong ? "long" : "no room";
  for (let isFirst = true; outcome === "no room"; isFirst = false) {
    if (!isFirst) await outputBudget.waitForSpace();
    const refusal = await admitRead(session);
    outcome = refusal
      ? calls.map((call) => (call.kind === "reply" ? call.reply : refusal))
      : runTimeSlice(session, calls);
  }
  if (outcome !== "long") return done(outcome);
  await longReads.enqueue(async () => {
    while (outputBudget.isFull) await outputBudget.waitForSpace();
    done([await answerLong(session, calls[0] as Read)]);
  });
}

/** `long`: the first read needs the worker thread. `no room`: the clients' output buffers are full. */
type Outcome = Reply[] | "long" | "no room";

function runTimeSlice(session: Session, calls: readonly Call[]): Outcome {
  const { cursors, lookups, tracking, outputBudget, workLimits, eviction, longReads } = session.server;
  const space = lookups.reader(session.database);
  const replies: Reply[] = [];
  const meter = new WorkMeter({ maxBytes: workLimits.maxBytes, maxSteps: Math.min(SLICE_STEPS, workLimits.maxSteps) });
  let sizeBytes = 0;
  const answerAll = (): void => {
    const turn = calls.length > 1 ? Turn.byClock() : undefined;
    for (const call of calls) {
      // Arguments take time even if they touch no row, as for a key that does not exist.
      if (call.kind === "read" && call.args.length > (replies.length > 0 ? FEW_ARGUMENTS : SLICE_STEPS)) break;
      const reply = call.kind === "read" ? answerRead(call.command, space, call.args, cursors) : replyOf(call);
      replies.push(reply);
      if (call.kind === "read") eviction.recordAccess(session, call.command, call.args);
      sizeBytes += replyBytes(reply);
      if (sizeBytes > MAX_SLICE_REPLY_BYTES || (replies.length % UNTIMED_READS === 0 && turn?.isOver())) break;
    }
  };
  const first = calls[0];
  // A read that is not fast is alone in its group.
  const mayBeLong = first?.kind === "read" && !(hasFlag(first.command, "fast") && first.args.length <= FEW_ARGUMENTS);
  if (mayBeLong && longReads.known.skips(first.name, first.args)) return "long";
  try {
    if (mayBeLong) unlessLong(SLICE_LIMITS, () => metered(meter, answerAll));
    else metered(meter, answerAll);
  } catch (error) {
    if (!isTooLarge(error)) throw error;
  }
  if (mayBeLong) longReads.known.attempted(first.name, first.args, replies.length === 0 ? meter.steps : 0);
  if (replies.length === 0) return "long";
  if (sizeBytes > SMALL_REPLY_BYTES && outputBudget.isFull && !session.isClosed) return "no room";
  if (session.client.tracking) tracking.readAll(session, calls.slice(0, replies.length));
  return replies;
}

async function answerLong(session: Session, { command, name, args, isPlain }: Read): Promise<Reply> {
  if (session.isClosed) return null;
  const { longReads, cursors, eviction } = session.server;
  eviction.recordAccess(session, command, args);
  const position = command.name === "scan" ? cursors.known(String(args[0])) : undefined;
  const options = { encoding: isPlain ? ("plain" as const) : session.respVersion, position };
  // A client that tracks keys would get an invalidation before the reply that it is about, and then cache old data.
  const isTracked = session.client.tracking !== undefined && (command.keys ?? command.keysIn) !== undefined;
  const reply = isTracked
    ? undefined
    : (await longReads.run([{ name, args, database: session.database }], options))?.[0];
  return reply === undefined ? ((await admitRead(session)) ?? session.runRead(command, args)) : reply;
}

/** For the reads of a transaction. Resolves with undefined if they must run on this thread after all. */
export function answerLongReads(session: Session, reads: readonly LongRead[]): Promise<readonly Reply[] | undefined> {
  const { outputBudget, longReads } = session.server;
  return longReads.enqueue(async () => {
    while (outputBudget.isFull) await outputBudget.waitForSpace();
    return session.isClosed ? [] : longReads.run(reads, { encoding: session.respVersion });
  });
}

export const replyOf = (call: Call): Reply => (call.kind === "reply" ? call.reply : new ReplyError("ERR mixed calls"));
