/**
 * MULTI, EXEC, DISCARD, WATCH. A transaction with writes or watched keys is one operation in the log, so it is atomic
 * on every replica (`commit`). One that only reads needs no log entry (`readAll`). For those with scripts, see
 * planned-transactions.ts. Session commands, such as PUBLISH or CLIENT, touch no data and may run last (`finish`). Long
 * work yields to other clients after each time slice (`Turn`); `LONG` means that an attempt overran its slice.
 */

import { NULL_ARRAY, OK, type Reply, ReplyError } from "../../reply.ts";
import { transactionOfEncoded } from "../../store/apply/operations.ts";
import { peek } from "../../store/collections/strings.ts";
import { DIGESTED_PER_STEP, digestAt } from "../../store/digest.ts";
import { encodeOperation } from "../../store/encoding/entry.ts";
import { MAX_KEY_BYTES, type ReadableKeyspace } from "../../store/keyspace.ts";
import { LONG, unlessLong, WorkMeter } from "../../store/meter.ts";
import { andThen, type MaybePromise, mapInTurns, nextTurn, Turn } from "../../turns.ts";
import { canReadNow, checkDatabasesFormat } from "../access.ts";
import type { User } from "../acl/user.ts";
import { type Args, fullNameOf, replyToWrite } from "../command.ts";
import { selectedBy } from "../databases.ts";
import { DEFAULT_USER } from "../session/client-state.ts";
import { type Command, isPublishing, type SessionCommand } from "../session/command.ts";
import { queryOf } from "../session/planned.ts";
import { admitRead } from "../session/read-access.ts";
import { answerLongReads } from "../session/reads.ts";
import { isOperation, type Session } from "../session/session.ts";
import { changesSettings, execEverywhere } from "../session/setting-changes.ts";
import type { QueuedCommand } from "../session/transaction.ts";
import { withEntryTime } from "../session/transaction-time.ts";
import { checkStepsFor } from "../session/users.ts";
import { PlannedTransaction } from "./planned-transactions.ts";
import { MANY_COMMANDS, mayYield, type QueuedInDatabase, ReplyBudget } from "./transaction-replies.ts";

const command = (definition: Omit<SessionCommand, "kind" | "insideMulti">): SessionCommand => ({
  ...definition,
  kind: "session",
  insideMulti: true,
});

function multi({ transaction, client, server }: Session): Reply {
  if (transaction.isOpen) return new ReplyError("ERR MULTI calls can not be nested");
  transaction.open();
  if (client.user !== DEFAULT_USER) transaction.user = server.users.find(client.user);
  return OK;
}

function discard({ transaction }: Session): Reply {
  if (!transaction.isOpen) return new ReplyError("ERR DISCARD without MULTI");
  transaction.end();
  return OK;
}

const TOO_MANY_WATCHED = new ReplyError("ERR too many keys are watched: UNWATCH first, or watch fewer");

function watch(session: Session, keys: Args): MaybePromise<Reply> {
  if (session.transaction.isOpen) return new ReplyError("ERR WATCH inside MULTI is not allowed");
  const { backend, workLimits } = session.server;
  const meter = new WorkMeter(workLimits);
  let next = 0;
  const watchSome = (): MaybePromise<Reply> => {
    // Nobody would remove the keys of a client that has disconnected meanwhile.
    if (session.isClosed) return OK;
    const space = backend.store.reader().database(session.database);
    const turn = new Turn();
    do {
      if (!watchKey(session, space, keys[next++] as Buffer, meter)) return TOO_MANY_WATCHED;
      if (next === keys.length) return OK;
    } while (!turn.isOver());
    return nextTurn().then(watchRest);
  };
  const watchRest = (): MaybePromise<Reply> =>
    canReadNow(backend) ? watchSome() : admitRead(session).then((refusal) => refusal ?? watchSome());
  return watchRest();
}

/** Records a digest of the key's value, which EXEC compares. Returns false if the client watches too much. */
function watchKey({ transaction, database }: Session, space: ReadableKeyspace, key: Buffer, meter: WorkMeter): boolean {
  // A key this long cannot exist, so it never changes.
  if (key.length > MAX_KEY_BYTES) return true;
  const stored = peek(space, key);
  meter.steps += (stored?.length ?? 0) / DIGESTED_PER_STEP;
  return meter.steps <= meter.limits.maxSteps && transaction.watch(key, digestAt(space, key, stored), database);
}

const NOT_ALLOWED_NOW = new ReplyError(
  "EXECABORT Transaction discarded because this user may not run all of its commands any more.",
);

const CHANGED_USER = new ReplyError(
  "EXECABORT Transaction discarded because the rules of this user have changed. Send it again.",
);

/** Repeats the ACL checks, if the user's rules have changed since MULTI. */
function checkAcl(session: Session, queued: readonly QueuedCommand[], userAtMulti?: User): ReplyError | undefined {
  const { client, server } = session;
  if (client.user === DEFAULT_USER && server.users.defaultRules === "") return undefined;
  if (userAtMulti && userAtMulti === server.users.find(client.user)) return undefined;
  const maxSteps = client.checkSteps + checkStepsFor(queued.reduce((words, { args }) => words + args.length, 0));
  for (const { command, args } of queued) {
    if (client.checkSteps > maxSteps) return CHANGED_USER;
    if (server.users.denial(session, command, args, "multi")) return NOT_ALLOWED_NOW;
  }
  return undefined;
}

/** Nothing was done: CLIENT PAUSE began while EXEC had yielded to other clients, so EXEC restarts after the pause. */
const PAUSED = Symbol("paused");
type Attempt = Reply | typeof PAUSED;

function exec(session: Session): Promise<Reply> {
  const { queued } = session.transaction;
  return queued.some(changesSettings) ? execEverywhere(session, queued, () => execHere(session)) : execHere(session);
}

async function execHere(session: Session): Promise<Reply> {
  const { transaction } = session;
  if (!transaction.isOpen) return new ReplyError("ERR EXEC without MULTI");
  const { isAborted, queued, watched, user } = transaction;
  transaction.close();
  transaction.isExecuting = true;
  try {
    if (isAborted) return EXEC_ABORT;
    for (;;) {
      const reply = checkAcl(session, queued, user) ?? (await runQueued(session, queued, watched));
      if (reply !== PAUSED) return reply;
      if (!session.isClosed) await new Promise<void>((resume) => session.server.pause.wait(session, resume));
      if (session.isClosed) return null;
    }
  } finally {
    // Not earlier: the writes of others may still come before this transaction.
    transaction.unwatch();
    transaction.isExecuting = false;
    transaction.refusal = undefined;
  }
}

const EXEC_ABORT = new ReplyError("EXECABORT Transaction discarded because of previous errors.");

async function runQueued(session: Session, commands: readonly QueuedCommand[], watched: WatchedKeys): Promise<Attempt> {
  let { database } = session;
  const queued = commands.map(({ command, args }): QueuedInDatabase => {
    database = selectedBy(command, args) ?? database;
    return { command, args, database };
  });
  for (const { command, args, database } of queued)
    if (command.kind === "read") session.server.eviction.recordAccess(session, command, args, database);
  if (queued.length > MANY_COMMANDS) {
    await nextTurn();
    if (session.server.pause.holdsAny(session, queued)) return PAUSED;
  }
  if (queued.some(({ command }) => isPlanned(command))) return new PlannedTransaction(session, queued, watched).run();
  const needsLog = watched.length > 0 || queued.some(({ command }) => command.kind === "write");
  return needsLog ? commit(session, queued, watched) : readAll(session, queued);
}

/** Replaces an EXEC that is refused: ends the transaction and returns the error. */
export const refusedExec = ({ message }: ReplyError): SessionCommand =>
  command({
    name: "exec",
    arity: -1,
    summary: "",
    run: ({ transaction }) => {
      transaction.end();
      return new ReplyError(`EXECABORT Transaction discarded because of: ${message.replace(/^ERR /, "")}`);
    },
  });

type WatchedKeys = Session["transaction"]["watched"];

const isPlanned = (command: Command): boolean => command.kind === "session" && command.plan !== undefined;

/** Runs a read-only transaction on one state of the data: on this thread or, if it is slow, on a worker thread. */
async function readAll(session: Session, queued: readonly QueuedInDatabase[]): Promise<Reply> {
  const refusal = await admitRead(session);
  if (refusal) return refusal;
  const mayUseWorker =
    !session.client.tracking && !queued.some((item) => isTrackingCommand(item) || item.command.name === "hello");
  if (!mayUseWorker) return readOnThisThread(session, queued);
  const reads = queued
    .filter(({ command }) => command.kind === "read")
    .map(({ command, args, database }) => ({ name: command.name, args, database }));
  // Session commands wait until the reads have succeeded, so that none runs twice.
  const budget = new ReplyBudget(session, queued);
  const attempt = () =>
    queued.map(({ command, args, database }) =>
      command.kind === "read" ? budget.read(() => session.runRead(command, args, database)) : DEFERRED,
    );
  const replies = reads.length > MANY_COMMANDS ? LONG : unlessLong(session.server.workLimits, attempt);
  if (replies !== LONG) return finish(session, queued, replies, budget);
  const answers = (await answerLongReads(session, reads))?.values();
  if (!answers) return (await admitRead(session)) ?? readOnThisThread(session, queued);
  const repliesSoFar = queued.map(({ command }) =>
    command.kind === "session" ? DEFERRED : (answers.next().value ?? null),
  );
  return finish(session, queued, repliesSoFar, new ReplyBudget(session, queued));
}

/** These decide which of the later reads are tracked, so they can't be deferred. */
const TRACKING_COMMANDS = /^client\|(tracking|trackinginfo|caching|getredir)$/;
const isTrackingCommand = ({ command, args }: QueuedCommand): boolean =>
  command.name === "client" && TRACKING_COMMANDS.test(fullNameOf(command, args));

/** Runs all reads now, on this thread. Session commands are deferred once the time slice is used up. */
function readOnThisThread(session: Session, queued: readonly QueuedInDatabase[]): Promise<Reply> {
  const budget = new ReplyBudget(session, queued);
  const turn = new Turn();
  let isDeferring = false;
  const replies = queued.map((item) => {
    const { command, args, database } = item;
    if (command.kind === "write") return null;
    if (command.kind === "read") return budget.read(() => session.runRead(command, args, database));
    isDeferring ||= turn.isOver() || mayYield(session, item);
    return isDeferring && !isTrackingCommand(item) ? DEFERRED : runInSession(session, item, budget);
  });
  return finish(session, queued, replies, budget, turn);
}

/** A placeholder for the reply to a session command that has not run yet. */
const DEFERRED = Symbol("later");
type PendingReply = MaybePromise<Reply> | typeof DEFERRED;

function runInSession(session: Session, { command, args }: QueuedCommand, budget: ReplyBudget): MaybePromise<Reply> {
  const reply = andThen((command as SessionCommand).run(session, args), (given) => budget.admitReply(given));
  // It may fail before `finish` awaits it, which must not end the process.
  if (reply instanceof Promise) reply.catch(() => {});
  return reply;
}

/**
 * Runs the deferred session commands. They touch no data, so other clients may be served in between. Published messages
 * stay in commit order with those of other transactions and scripts.
 */
async function finish(
  session: Session,
  queued: readonly QueuedCommand[],
  replies: PendingReply[],
  budget: ReplyBudget,
  turn?: Turn,
): Promise<Reply> {
  const { afterCommit, connectionOf } = session.server;
  const runOne = (index: number): MaybePromise<unknown> => {
    // The server is stopping, or has lost its role.
    if (session.isDemoted && !connectionOf(session)) return undefined;
    const item = queued[index] as QueuedCommand;
    const isAwaited = mayYield(session, item);
    const reply = runInSession(session, item, budget);
    replies[index] = reply;
    // Commands such as WAIT do their work at once, and may wait side by side.
    return isAwaited ? reply : undefined;
  };
  const deferredIndexes: number[] = [];
  for (let index = replies.indexOf(DEFERRED); index >= 0; index = replies.indexOf(DEFERRED, index + 1))
    deferredIndexes.push(index);
  if (deferredIndexes.length > 0) {
    const runAll = () => mapInTurns(deferredIndexes, runOne, turn);
    const done = queued.some(({ command }) => isPublishing(command)) ? afterCommit.run(runAll) : runAll();
    if (done instanceof Promise) {
      // An invalidation must not come before the reply that it is about, nor a message before its subscription.
      session.holdPushes();
      await done;
    }
  }
  for (let index = 0; index < replies.length; index++) {
    const reply = replies[index];
    if (reply instanceof Promise) replies[index] = await reply;
    else if (reply === DEFERRED) replies[index] = null;
  }
  return replies as Reply[];
}

/** Logs the transaction. As in Redis, a command with wrong arguments does not stop the others. */
async function commit(session: Session, queued: readonly QueuedInDatabase[], watched: WatchedKeys): Promise<Attempt> {
  const usesOtherDatabase = queued.some(({ command, database }) => database !== 0 && command.kind !== "session");
  const refusal =
    usesOtherDatabase || watched.some(([, , database]) => database !== 0)
      ? checkDatabasesFormat(session.server.backend)
      : undefined;
  if (refusal) return refusal;
  const now = session.server.backend.store.clockMs();
  // No await here: all commands must see the same time, and the same answer to whether writes are accepted.
  const planned = queued.map((item) => operationFor(session, item, now));
  if (session.transaction.refusal) return session.transaction.refusal;
  const operations = planned.filter(isOperation);
  // A flush is logged differently if users or libraries exist, so don't yield: nobody may add one until it is proposed.
  const isSafeToYield = !queued.some(({ command }) => command.kind === "write" && command.freesSpace === "all");
  const encoding = isSafeToYield ? mapInTurns(operations, encodeOperation) : operations.map(encodeOperation);
  const transaction = transactionOfEncoded(watched, encoding instanceof Promise ? await encoding : encoding);
  if (isSafeToYield && (encoding instanceof Promise || watched.length > MANY_COMMANDS)) {
    await nextTurn();
    if (session.server.pause.holdsAny(session, queued)) return PAUSED;
  }
  // Replies can be encoded in advance only if no HELLO changes the protocol midway.
  const respVersion = queued.some(({ command }) => command.name === "hello") ? undefined : session.respVersion;
  const isCancelled = watched.length > 0 ? () => session.transaction.hasChanged : undefined;
  for (const { command, args } of queued)
    if (command.kind === "read") session.server.tracking.readBeforeCommit(session, command, args);
  const logged = queued.filter((_, index) => isOperation(planned[index] ?? null));
  const timed = withEntryTime(transaction, logged, operations, session.server.metadata);
  const outcome = await session.commit(timed, { isCancelled, respVersion });
  // A watched key has changed.
  if (outcome === null) return NULL_ARRAY;
  if (!Array.isArray(outcome)) return outcome;
  const results = outcome.values();
  const replies = planned.map((item, index) =>
    isOperation(item) ? replyToQueued(queued[index], results.next().value ?? null) : item,
  );
  return finish(session, queued, replies, new ReplyBudget(session, queued));
}

/** The operation to log for a command. Session commands wait for the commit, so that PUBLISH follows the writes. */
function operationFor(session: Session, { command, args, database }: QueuedInDatabase, now: number) {
  if (command.kind === "session") return DEFERRED;
  return command.kind === "write" ? session.planWrite(command, args, now, database) : queryOf(command, args, database);
}

const replyToQueued = (queued: QueuedCommand | undefined, reply: Reply): Reply =>
  queued?.command.kind === "write" ? replyToWrite(queued.command, reply) : reply;

export const TRANSACTION_COMMANDS: readonly SessionCommand[] = [
  command({ name: "multi", arity: 1, flags: ["fast"], summary: "Begins a transaction.", run: multi }),
  command({ name: "exec", arity: 1, flags: ["deny-busy"], summary: "Runs the transaction.", run: exec }),
  command({ name: "discard", arity: 1, flags: ["fast"], summary: "Drops the transaction.", run: discard }),
  command({
    name: "watch",
    arity: -2,
    flags: ["fast"],
    keys: [1, -1, 1],
    summary: "Makes EXEC depend on keys being unchanged.",
    run: watch,
  }),
  {
    kind: "session",
    name: "unwatch",
    arity: 1,
    flags: ["fast"],
    summary: "Forgets the watched keys.",
    run: ({ transaction }) => {
      transaction.unwatch();
      return OK;
    },
  },
];
