/**
 * Transactions that contain scripts, or other commands that read before they write (a `plan`). They run on a throwaway
 * overlay of the data, and only their writes are logged. `#plan` tries this in one time slice. If that is too short, it
 * returns LONG, and `#planLong` starts over asynchronously, while reads continue and other writes wait.
 */

import { KvStoreError } from "../../errors.ts";
import { ScriptLimitError } from "../../lua/machine.ts";
import { NULL_ARRAY, type Reply, SimpleString } from "../../reply.ts";
import { guardHolds } from "../../store/apply/watch-guards.ts";
import type { Operation } from "../../store/encoding/entry.ts";
import { LONG, unlessLong } from "../../store/meter.ts";
import { andThen, type MaybePromise, mapInTurns, Turn } from "../../turns.ts";
import { checkWritable } from "../access.ts";
import { abortIfWrongSlot } from "../cluster/wrong-slot.ts";
import { asCommandResult, type CommandResult, contextIn, type ExecutionContext } from "../command.ts";
import type { FirstAttempt, LongPlanCommand, SessionCommand } from "../session/command.ts";
import { readOrOffload, runPlanned, runSessionCommand, writeOrOffload } from "../session/planned.ts";
import type { Session } from "../session/session.ts";
import type { WatchedKey } from "../session/transaction.ts";
import { MANY_COMMANDS, mayYield, type QueuedInDatabase, ReplyBudget, someMayYield } from "./transaction-replies.ts";

/** Longer than other time slices, since exceeding it throws away the work done so far. */
const FIRST_ATTEMPT_MS = 40;
/** Never sent to a client: tells `run` that a script overran its time slice, so scripts need worker threads. */
const RETRY_WITH_THREADS = new SimpleString("a script takes long");

const isWatchedKeyUnchanged = ([key, digest, database]: WatchedKey, { space }: ExecutionContext): boolean =>
  guardHolds(space.database(database), key, digest);

export class PlannedTransaction {
  readonly #session: Session;
  readonly #queued: readonly QueuedInDatabase[];
  readonly #watched: readonly WatchedKey[];
  /** Whether `#planLong` runs scripts on worker threads, which start slowly. Not if there are just many commands. */
  #needsThreads = true;

  constructor(session: Session, queued: readonly QueuedInDatabase[], watched: readonly WatchedKey[]) {
    this.#session = session;
    this.#queued = queued;
    this.#watched = watched;
  }

  async run(): Promise<Reply> {
    const reply = await runPlanned(this.#plan, this.#session, [], this.#planLong);
    if (reply !== RETRY_WITH_THREADS) return reply;
    this.#needsThreads = true;
    return runPlanned(() => this.#restartAsLong(), this.#session, [], this.#planLong);
  }

  readonly #plan: FirstAttempt = (session, _, context) => {
    const turn = new Turn(FIRST_ATTEMPT_MS);
    const isUnchanged =
      !session.transaction.hasChanged &&
      unlessLong(session.server.workLimits, () =>
        this.#watched.every((watchedKey) => isWatchedKeyUnchanged(watchedKey, context)),
      );
    if (!isUnchanged) return asCommandResult(NULL_ARRAY);
    const budget = new ReplyBudget(session, this.#queued);
    // Decided up front, so that commands such as CLIENT SETNAME do not run twice.
    const mustYield =
      isUnchanged === LONG || this.#queued.length > MANY_COMMANDS || someMayYield(session, this.#queued);
    try {
      const outcomes = unlessLong(session.server.workLimits, () => {
        const done: CommandResult[] = [];
        for (const item of this.#queued) {
          if (mustYield || turn.isOver()) {
            this.#needsThreads = false;
            return LONG;
          }
          done.push(this.#runOne(item, context, budget) as CommandResult);
        }
        return done;
      });
      return outcomes === LONG ? this.#restartAsLong() : this.#combined(outcomes);
    } finally {
      session.transaction.ignoreOwnChanges();
    }
  };

  #restartAsLong(): typeof LONG {
    this.#session.server.longScript.begin({ name: "exec", isFunction: false, words: [] }, performance.now());
    return LONG;
  }

  readonly #planLong: LongPlanCommand = async (session, _, context) => {
    const areUnchanged = await mapInTurns(this.#watched, (watchedKey) => isWatchedKeyUnchanged(watchedKey, context));
    if (session.transaction.hasChanged || areUnchanged.includes(false)) return asCommandResult(NULL_ARRAY);
    const { backend, longScript } = session.server;
    const budget = new ReplyBudget(session, this.#queued);
    const refusalAtStart = checkWritable(backend, undefined);
    /** Set if this member starts or stops refusing writes midway, which would apply only part of the transaction. */
    let refusal: Reply | undefined;
    try {
      const outcomes = await mapInTurns(this.#queued, (item) => {
        longScript.throwIfKilled();
        const refusalNow = checkWritable(backend, undefined);
        if (!refusalNow !== !refusalAtStart) refusal ??= refusalNow ?? refusalAtStart;
        return refusal ? asCommandResult(refusal) : this.#runOne(item, context, budget);
      });
      longScript.throwIfKilled();
      return refusal ? asCommandResult(refusal) : this.#combined(outcomes);
    } catch (error) {
      if (error instanceof ScriptLimitError && !this.#needsThreads) return asCommandResult(RETRY_WITH_THREADS);
      throw error;
    } finally {
      session.transaction.ignoreOwnChanges();
    }
  };

  /** Returns a promise only when called from `#planLong`. */
  #runOne(item: QueuedInDatabase, outerContext: ExecutionContext, budget: ReplyBudget): MaybePromise<CommandResult> {
    const { command, args, database } = item;
    const context = contextIn(outerContext, database);
    if (command.kind === "write") return writeOrOffload(this.#session, command, args, context);
    if (command.kind === "read") {
      this.#session.server.tracking.readBeforeCommit(this.#session, command, args);
      return andThen(
        budget.read(() => readOrOffload(this.#session, command, args, context)),
        asCommandResult,
      );
    }
    return andThen(this.#runInSession(command, item, context), (outcome) => {
      const reply = budget.admitReply(outcome.reply);
      return reply === outcome.reply ? outcome : { ...outcome, reply };
    });
  }

  #runInSession(
    command: SessionCommand,
    item: QueuedInDatabase,
    context: ExecutionContext,
  ): MaybePromise<CommandResult> {
    const session = this.#session;
    const { args } = item;
    if (!context.offload) return runSessionCommand(session, command, args, context);
    if (command.planYielding) return command.planYielding(session, args, context);
    if (mayYield(session, item)) return andThen(command.run(session, args), asCommandResult);
    if (!command.planLong) return runSessionCommand(session, command, args, context);
    if (this.#needsThreads) return command.planLong(session, args, context);
    return runSessionCommand(session, command, args, { space: context.space, now: context.now });
  }

  #combined(outcomes: readonly CommandResult[]): CommandResult {
    const session = this.#session;
    if (session.server.router?.isOn) for (const { reply } of outcomes) abortIfWrongSlot(reply);
    // Throwing discards the overlay, which has the other writes.
    if (session.transaction.refusal) throw new KvStoreError("ended", session.transaction.refusal.message);
    const operations: Operation[] = [];
    const afterCommit: (() => unknown)[] = [];
    // `flatMap` takes fifteen times as long.
    for (const outcome of outcomes) {
      const { database } = outcome;
      for (const operation of outcome.operations) operations.push(operation);
      if (database !== undefined) afterCommit.push(() => Object.assign(session, { database }));
      else if (outcome.afterCommit) for (const action of outcome.afterCommit) afterCommit.push(action);
    }
    return { reply: outcomes.map(({ reply }) => reply), operations, afterCommit };
  }
}
