/**
 * MULTI, EXEC, DISCARD, WATCH. A transaction is one operation in the log, so every replica runs it entirely or not at
 * all.
 */
import { setImmediate as nextTurn } from "node:timers/promises";
import { ScriptLimitError } from "../../lua/machine.ts";
import { MAX_REPLY_BYTES, NO_LIST, OK, type Reply, ReplyError, replyBytes, TOO_LARGE_A_REPLY } from "../../reply.ts";
import { digestAt } from "../../store/digest.ts";
import type { Operation } from "../../store/entry.ts";
import { MAX_KEY_BYTES } from "../../store/keyspace.ts";
import { LONG, metered, unlessLong, WorkMeter } from "../../store/meter.ts";
import { transactionOf } from "../../store/operations.ts";
import { refuseDatabases } from "../access.ts";
import { abortIfWrongSlot } from "../cluster/wrong-slot.ts";
import {
  type Args,
  asCommandResult,
  type CommandResult,
  contextIn,
  type ExecutionContext,
  hasFlag,
} from "../command.ts";
import { selectedBy } from "../databases.ts";
import { DEFAULT_USER } from "../session/client-state.ts";
import type { Command, LongPlanCommand, PlanCommand, SessionCommand } from "../session/command.ts";
import {
  andThen,
  type MaybePromise,
  queryOf,
  readOrOffload,
  runPlanned,
  runSessionCommand,
  writeOrOffload,
} from "../session/planned.ts";
import { admitRead } from "../session/read-access.ts";
import { answerLongReads } from "../session/reads.ts";
import type { Session } from "../session/session.ts";
import type { QueuedCommand } from "../session/transaction.ts";

const command = (row: Omit<SessionCommand, "kind" | "insideMulti">): SessionCommand => ({
  ...row,
  kind: "session",
  insideMulti: true,
});

function multi({ transaction }: Session): Reply {
  if (transaction.isOpen) return new ReplyError("ERR MULTI calls can not be nested");
  transaction.open();
  return OK;
}

function discard({ transaction }: Session): Reply {
  if (!transaction.isOpen) return new ReplyError("ERR DISCARD without MULTI");
  transaction.end();
  return OK;
}

/** How many bytes of a value are read and digested in one step of the meter. */
const DIGESTED_PER_STEP = 256;
const TOO_MANY_WATCHED = new ReplyError("ERR too many keys are watched: UNWATCH first, or watch fewer");

async function watch(session: Session, keys: Args): Promise<Reply> {
  if (session.transaction.isOpen) return new ReplyError("ERR WATCH inside MULTI is not allowed");
  const refusal = await admitRead(session);
  if (refusal) return refusal;
  // Nobody would remove the keys of a client that has disconnected meanwhile.
  if (session.isClosed) return OK;
  const space = session.server.backend.store.reader().database(session.database);
  const meter = new WorkMeter(session.server.workLimits);
  for (const key of keys) {
    // A key this long cannot exist, so it never changes.
    if (key.length > MAX_KEY_BYTES) continue;
    const stored = space.get(key);
    meter.steps += (stored?.length ?? 0) / DIGESTED_PER_STEP;
    if (
      meter.steps > meter.limits.maxSteps ||
      !session.transaction.watch(key, digestAt(space, key, stored), session.database)
    )
      return TOO_MANY_WATCHED;
  }
  return OK;
}

const NOT_ALLOWED_NOW = new ReplyError(
  "EXECABORT Transaction discarded because this user may not run all of its commands any more.",
);

async function exec(session: Session): Promise<Reply> {
  const { transaction } = session;
  if (!transaction.isOpen) return new ReplyError("ERR EXEC without MULTI");
  const { isAborted: isSpoilt, queued, watched } = transaction;
  transaction.close();
  transaction.isExecuting = true;
  try {
    return isSpoilt ? EXEC_ABORT : await runQueued(session, queued, watched);
  } finally {
    // Not earlier: the writes of others may still come before this transaction.
    transaction.unwatch();
    transaction.isExecuting = false;
  }
}

const EXEC_ABORT = new ReplyError("EXECABORT Transaction discarded because of previous errors.");

/** A queued command, and the database that is selected when its turn comes. */
interface QueuedInDatabase extends QueuedCommand {
  readonly database: number;
}

function runQueued(session: Session, commands: readonly QueuedCommand[], watched: Watched): Reply | Promise<Reply> {
  let { database } = session;
  const queued = commands.map(({ command, args }): QueuedInDatabase => {
    database = selectedBy(command, args) ?? database;
    return { command, args, database };
  });
  const isDenied = ({ command, args }: QueuedCommand): boolean =>
    session.server.users.denial(session, command, args, "multi") !== undefined;
  if (session.client.user !== DEFAULT_USER && queued.some(isDenied)) return NOT_ALLOWED_NOW;
  for (const { command, args, database } of queued)
    if (command.kind === "read") session.server.eviction.used(session, command, args, database);
  if (queued.some(({ command }) => isPlanned(command)))
    return runPlanned(planAll(queued, watched), session, [], planAllLong(queued, watched));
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

type Watched = Session["transaction"]["watched"];

const isPlanned = (command: Command): boolean => command.kind === "session" && command.plan !== undefined;

/** For transactions that contain scripts. They run on a throwaway overlay first, and the log receives their writes. */
const planAll =
  (queued: readonly QueuedInDatabase[], watched: Watched): PlanCommand =>
  (session, _, context) => {
    if (haveChanged(session, watched, context)) return asCommandResult(NO_LIST);
    const budget = new ReadBudget(session);
    const { workLimits, longScript } = session.server;
    const outcomes = unlessLong(workLimits, () =>
      queued.map((item) => runOne(session, item, context, budget) as CommandResult),
    );
    if (outcomes !== LONG) return combineResults(session, outcomes);
    longScript.expect({ name: "exec", isFunction: false, words: [] }, performance.now());
    throw new ScriptLimitError();
  };

/** After this time, a long transaction lets others have their turn. */
const TURN_MS = 10;

/** Does the same, for scripts or commands that take long. */
const planAllLong =
  (queued: readonly QueuedInDatabase[], watched: Watched): LongPlanCommand =>
  async (session, _, context) => {
    if (haveChanged(session, watched, context)) return asCommandResult(NO_LIST);
    const outcomes: CommandResult[] = [];
    const budget = new ReadBudget(session);
    let turnEndsAt = performance.now() + TURN_MS;
    for (const item of queued) {
      if (performance.now() > turnEndsAt) turnEndsAt = await nextTurn().then(() => performance.now() + TURN_MS);
      const { command, args, database } = item;
      const planLong = command.kind === "session" ? command.planLong : undefined;
      outcomes.push(
        planLong
          ? budget.fitted(await planLong(session, args, contextIn(context, database)))
          : await runOne(session, item, context, budget),
      );
      session.server.longScript.check();
    }
    return combineResults(session, outcomes);
  };

const haveChanged = ({ transaction }: Session, watched: Watched, { space }: ExecutionContext): boolean =>
  transaction.hasChanged ||
  watched.some(([key, digest, database]) => !digestAt(space.database(database), key).equals(digest));

function runOne(
  session: Session,
  { command, args, database }: QueuedInDatabase,
  around: ExecutionContext,
  budget: ReadBudget,
): MaybePromise<CommandResult> {
  const context = contextIn(around, database);
  if (command.kind === "read")
    return andThen(
      budget.read(() => readOrOffload(session, command, args, context)),
      asCommandResult,
    );
  if (command.kind === "write") return writeOrOffload(session, command, args, context);
  return budget.fitted(runSessionCommand(session, command, args, context));
}

/** Bounds the work and the replies of all reads of a transaction together. */
class ReadBudget {
  readonly #meter: WorkMeter;
  #sizeBytes = 0;

  constructor({ server }: Session) {
    this.#meter = new WorkMeter(server.workLimits);
  }

  read(run: () => MaybePromise<Reply>): MaybePromise<Reply> {
    if (this.#sizeBytes > MAX_REPLY_BYTES) return TOO_LARGE_A_REPLY;
    return andThen(metered(this.#meter, run), (reply) => this.#counted(reply));
  }

  /** The outcome of a script, which runs even if there is no room for its reply. */
  fitted(outcome: CommandResult): CommandResult {
    return { ...outcome, reply: this.#sizeBytes > MAX_REPLY_BYTES ? TOO_LARGE_A_REPLY : this.#counted(outcome.reply) };
  }

  #counted(reply: Reply): Reply {
    this.#sizeBytes += replyBytes(reply);
    return reply;
  }
}

function combineResults(session: Session, outcomes: readonly CommandResult[]): CommandResult {
  if (session.server.router?.isOn) for (const { reply } of outcomes) abortIfWrongSlot(reply);
  return {
    reply: outcomes.map(({ reply }) => reply),
    operations: outcomes.flatMap(({ operations }) => operations),
    afterCommit: outcomes.flatMap(({ afterCommit = [], database }) =>
      database === undefined ? afterCommit : () => Object.assign(session, { database }),
    ),
  };
}

/** A transaction that only reads needs no log entry, since nothing can happen between its reads. */
async function readAll(session: Session, queued: readonly QueuedInDatabase[]): Promise<Reply> {
  const refusal = await admitRead(session);
  if (refusal) return refusal;
  const mayMove =
    !session.client.tracking &&
    queued.every(({ command }) => command.kind === "read" || hasFlag(command, "repeatable"));
  if (!mayMove) return readHere(session, queued);
  const replies = unlessLong(session.server.workLimits, () => readHere(session, queued));
  if (replies !== LONG) return replies;
  const reads = queued.flatMap(({ command, args, database }) =>
    command.kind === "read" ? { name: command.name, args, database } : [],
  );
  const answers = (await answerLongReads(session, reads))?.values();
  if (!answers) return (await admitRead(session)) ?? readHere(session, queued);
  return Promise.all(
    queued.map(({ command, args }) =>
      command.kind === "session" ? command.run(session, args) : (answers.next().value ?? null),
    ),
  );
}

function readHere(session: Session, queued: readonly QueuedInDatabase[]): Promise<Reply> {
  const budget = new ReadBudget(session);
  const replies = queued.map(({ command, args, database }) => {
    if (command.kind === "session") return command.run(session, args);
    if (command.kind === "write") return null;
    return budget.read(() => session.runRead(command, args, database));
  });
  return Promise.all(replies);
}

/**
 * A command that is refused here, because of its arguments or a full disk, returns its error. The others still run, as
 * in Redis.
 */
async function commit(session: Session, queued: readonly QueuedInDatabase[], watched: Watched): Promise<Reply> {
  const isElsewhere = queued.some(({ command, database }) => database !== 0 && command.kind !== "session");
  const refusal =
    isElsewhere || watched.some(([, , database]) => database !== 0)
      ? refuseDatabases(session.server.backend)
      : undefined;
  if (refusal) return refusal;
  const now = Date.now();
  const planned = queued.map((item) => plan(session, item, now));
  const operations = planned.filter((item): item is Operation => isOperation(item));
  const respVersion = queued.some(({ command }) => command.name === "hello") ? undefined : session.respVersion;
  const isCancelled = watched.length > 0 ? () => session.transaction.hasChanged : undefined;
  const outcome = await session.commit(transactionOf(watched, operations), { isCancelled, respVersion });
  if (outcome === null) return NO_LIST;
  if (!Array.isArray(outcome)) return outcome;
  const results = outcome.values();
  return Promise.all(
    planned.map((item, index) => {
      if (typeof item === "function") return item();
      return isOperation(item) ? answer(queued[index], results.next().value ?? null) : item;
    }),
  );
}

/**
 * Commands that are not about the data, such as PUBLISH, run after the commit: nobody may receive a message before the
 * transaction's writes are safe.
 */
function plan(session: Session, { command, args, database }: QueuedInDatabase, now: number): Planned {
  if (command.kind === "write") return session.planWrite(command, args, now, database);
  return command.kind === "read" ? queryOf(command, args, database) : () => command.run(session, args);
}

type Planned = Operation | ReplyError | (() => Reply | Promise<Reply>);

const isOperation = (item: Planned): item is Operation => typeof item === "object" && "code" in item;

function answer(queued: QueuedCommand | undefined, reply: Reply): Reply {
  if (queued?.command.kind !== "write" || reply instanceof ReplyError) return reply;
  return queued.command.answer ? queued.command.answer(reply) : reply;
}

export const TRANSACTION_COMMANDS: readonly SessionCommand[] = [
  command({ name: "multi", arity: 1, flags: ["fast"], summary: "Begins a transaction.", run: multi }),
  command({ name: "exec", arity: 1, flags: ["deny-busy"], summary: "Runs the transaction.", run: exec }),
  command({ name: "discard", arity: 1, flags: ["fast"], summary: "Drops the transaction.", run: discard }),
  command({
    name: "watch",
    arity: -2,
    flags: ["fast"],
    access: ["none"],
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
