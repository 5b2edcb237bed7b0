/**
 * Transactions that contain scripts, or other commands with a plan. They run on a throwaway overlay first, and the log
 * receives their writes. One that takes long starts again as a long plan, beside which reads go on.
 */
import { ScriptLimitError } from "../../lua/machine.ts";
import { NO_LIST, type Reply, SimpleString } from "../../reply.ts";
import { digestAt } from "../../store/digest.ts";
import { LONG, unlessLong } from "../../store/meter.ts";
import { abortIfWrongSlot } from "../cluster/wrong-slot.ts";
import { asCommandResult, type CommandResult, contextIn, type ExecutionContext } from "../command.ts";
import type { LongPlanCommand, PlanCommand, SessionCommand } from "../session/command.ts";
import { readOrOffload, runPlanned, runSessionCommand, writeOrOffload } from "../session/planned.ts";
import { type Session, stopMessages } from "../session/session.ts";
import type { WatchedKey } from "../session/transaction.ts";
import { andThen, type MaybePromise, mapInTurns, Turn } from "../turns.ts";
import { type QueuedInDatabase, ReplyBudget, someTakeTurns, takesTurns } from "./transaction-replies.ts";

/** Longer than other turns, since what was done until then is done again. */
const FIRST_ATTEMPT_MS = 40;
const START_AGAIN = new SimpleString("a script takes long");

export class PlannedTransaction {
  readonly #session: Session;
  readonly #queued: readonly QueuedInDatabase[];
  readonly #watched: readonly WatchedKey[];
  /**
   * Whether each script of the long plan gets a thread. Starting one takes far longer than most scripts, so they get
   * none if the transaction is only long because it has many commands.
   */
  #needsThreads = true;

  constructor(session: Session, queued: readonly QueuedInDatabase[], watched: readonly WatchedKey[]) {
    this.#session = session;
    this.#queued = queued;
    this.#watched = watched;
  }

  async run(): Promise<Reply> {
    const reply = await runPlanned(this.#plan, this.#session, [], this.#planLong);
    if (reply !== START_AGAIN) return reply;
    this.#needsThreads = true;
    return runPlanned(() => this.#giveUp(), this.#session, [], this.#planLong);
  }

  readonly #plan: PlanCommand = (session, _, context) => {
    if (this.#haveChanged(context)) return asCommandResult(NO_LIST);
    const budget = new ReplyBudget(session, this.#queued);
    const turn = new Turn(FIRST_ATTEMPT_MS);
    // Known beforehand, so that commands such as CLIENT SETNAME need not run twice.
    const needsTurns = someTakeTurns(session, this.#queued);
    const outcomes = unlessLong(session.server.workLimits, () => {
      const done: CommandResult[] = [];
      for (const item of this.#queued) {
        if (needsTurns || turn.isOver()) {
          this.#needsThreads = false;
          return LONG;
        }
        done.push(this.#runOne(item, context, budget) as CommandResult);
      }
      return done;
    });
    return outcomes === LONG ? this.#giveUp() : this.#combined(outcomes);
  };

  #giveUp(): never {
    this.#session.server.longScript.expect({ name: "exec", isFunction: false, words: [] }, performance.now());
    throw new ScriptLimitError();
  }

  readonly #planLong: LongPlanCommand = async (session, _, context) => {
    if (this.#haveChanged(context)) return asCommandResult(NO_LIST);
    const { longScript, connectionOf } = session.server;
    const budget = new ReplyBudget(session, this.#queued);
    try {
      const outcomes = await mapInTurns(this.#queued, (item) => {
        longScript.check();
        return this.#runOne(item, context, budget);
      });
      longScript.check();
      return this.#combined(outcomes);
    } catch (error) {
      if (error instanceof ScriptLimitError && !this.#needsThreads) return asCommandResult(START_AGAIN);
      throw error;
    } finally {
      if (!connectionOf(session)) stopMessages(session);
    }
  };

  #haveChanged({ space }: ExecutionContext): boolean {
    return (
      this.#session.transaction.hasChanged ||
      this.#watched.some(([key, digest, database]) => !digestAt(space.database(database), key).equals(digest))
    );
  }

  /** Only in a long plan is the outcome ever a promise. */
  #runOne(item: QueuedInDatabase, around: ExecutionContext, budget: ReplyBudget): MaybePromise<CommandResult> {
    const { command, args, database } = item;
    const context = contextIn(around, database);
    if (command.kind === "write") return writeOrOffload(this.#session, command, args, context);
    if (command.kind === "read")
      return andThen(
        budget.read(() => readOrOffload(this.#session, command, args, context)),
        asCommandResult,
      );
    return andThen(this.#runInSession(command, item, context), (outcome) => ({
      ...outcome,
      reply: budget.fitted(outcome.reply),
    }));
  }

  #runInSession(
    command: SessionCommand,
    item: QueuedInDatabase,
    context: ExecutionContext,
  ): MaybePromise<CommandResult> {
    const session = this.#session;
    const { args } = item;
    const { offload, ...inPlace } = context;
    if (!offload) return runSessionCommand(session, command, args, context);
    if (takesTurns(session, item)) return andThen(command.run(session, args), asCommandResult);
    if (!command.planLong) return runSessionCommand(session, command, args, context);
    if (this.#needsThreads) return command.planLong(session, args, context);
    const deadline = performance.now() + session.server.longScript.timeSliceMs;
    return runSessionCommand(session, command, args, { ...inPlace, deadline });
  }

  #combined(outcomes: readonly CommandResult[]): CommandResult {
    const session = this.#session;
    if (session.server.router?.isOn) for (const { reply } of outcomes) abortIfWrongSlot(reply);
    return {
      reply: outcomes.map(({ reply }) => reply),
      operations: outcomes.flatMap(({ operations }) => operations),
      afterCommit: outcomes.flatMap(({ afterCommit = [], database }) =>
        database === undefined ? afterCommit : () => Object.assign(session, { database }),
      ),
    };
  }
}
