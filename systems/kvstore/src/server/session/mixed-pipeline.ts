/**
 * Commits a pipeline of writes, transactions and scripts as one log entry. Reads, PUBLISH and SELECT may stand between.
 *
 * 1. The entry has the operations that the calls would log one by one. Reads and scripts run in its dry run, where they
 *    see exactly the writes before them.
 * 2. Nothing is answered or published, and the session does not change, until the entry is committed.
 * 3. So the pipeline may stop before any step. It does so when the entry is full, and for whatever is unusual: a
 *    refusal, a slot that moves, a large read, a long script or write. Such a step then runs alone, in the ordinary way.
 * 4. If the entry's fate is unknown, all its steps fail and none runs again. Repeated, a read might see later writes.
 *
 * A commit costs each member far more than a command does, so few must be made. A proposal for each command could share
 * a commit too, but if one had to wait or was refused, later ones could overtake it.
 */
import { performance } from "node:perf_hooks";
import { LeaseLogError } from "@coracle/lease-log";
import { KvStoreError } from "../../errors.ts";
import { OK, QUEUED, type Reply, ReplyError, replyBytes } from "../../reply.ts";
import { transactionOf } from "../../store/apply/operations.ts";
import type { Operation } from "../../store/encoding/entry.ts";
import type { Keyspace } from "../../store/keyspace.ts";
import { LONG, metered, NO_LIMITS, unlessLong, WorkMeter } from "../../store/meter.ts";
import { canReadNow, failureReply, INTERNAL_ERROR } from "../access.ts";
import { answerRead, type CommandResult, replyToWrite } from "../command.ts";
import type { StepPlanner } from "../proposal.ts";
import type { Call, OnReplies } from "./call.ts";
import { isPublishing, isScript } from "./command.ts";
import { queryOf, refusalOfPlans, runAfterCommit } from "./planned.ts";
import type { Session } from "./session.ts";
import type { QueuedCommand } from "./transaction.ts";
import { withEntryTime } from "./transaction-time.ts";

/** A call, or a whole transaction with its EXEC as `call`. */
export interface Step {
  readonly call: Exclude<Call, { kind: "reply" }>;
  /** A transaction's reads and writes. */
  readonly queued: readonly QueuedCommand[] | undefined;
  /** The database that is selected after the step. */
  readonly database: number;
}

/** Whether the step is one operation, which is known before the dry run. */
const isWrite = ({ call, queued }: Step): boolean => call.kind === "write" || queued !== undefined;
const runsScript = ({ call }: Step): boolean => isScript(call.command);

export const mayLog = (step: Step): boolean => isWrite(step) || runsScript(step);

/** In `async` mode, the commit does not prove that this member was still the primary when it read. */
export const mayRunPipelines = ({ server: { backend } }: Session): boolean =>
  canReadNow(backend) && !refusalOfPlans(backend) && !backend.store.isImporting;

export function mayRunStep(session: Session, { call, queued }: Step): boolean {
  const { eviction, router } = session.server;
  // A write that a full store accepts may make room for the next. A script checks its own commands.
  if (eviction.isFull && (!isScript(call.command) || eviction.refusal(session, call.command, call.args))) return false;
  return !router?.isOn || router.servesNow(queued ?? [call]);
}

/** For each read. `unlessLong` allows half of these steps. */
const READ_LIMITS = { ...NO_LIMITS, longSteps: 4000 };
/** For all reads and scripts together. */
const MAX_REPLY_BYTES = 256 * 1024;

const NOT_SERVED = new KvStoreError("ended", "ERR the calls must be routed one by one");
const REFUSALS = new Set<LeaseLogError["code"]>(["not-primary", "overloaded", "blocked", "too-large", "disk-full"]);

const wasNothingLogged = (error: unknown): boolean =>
  error === NOT_SERVED ||
  (error instanceof KvStoreError && error.code === "busy") ||
  (error instanceof LeaseLogError && REFUSALS.has(error.code));

export class MixedPipeline {
  /** How many steps are in the entry. */
  takenSteps = 0;
  /** Whether the step after those must run alone. */
  isStuck = false;
  readonly #session: Session;
  readonly #calls: readonly Call[];
  readonly #steps: readonly Step[];
  readonly #startedAt = performance.now();
  /** By step, up to the first write that is refused. */
  readonly #writes: (Operation | undefined)[] = [];
  /** By step, for reads and scripts. */
  readonly #outcomes: (CommandResult | undefined)[] = [];
  #readMs = 0;
  #replyBytes = 0;

  /** `steps` consist of `calls`. */
  constructor(session: Session, calls: readonly Call[], steps: readonly Step[]) {
    this.#session = session;
    this.#calls = calls;
    this.#steps = steps;
  }

  get isComplete(): boolean {
    return this.takenSteps === this.#steps.length;
  }

  /** Calls `onReplies` with the replies to the first steps, which may be none. The others have had no effect. */
  run(onReplies: OnReplies): void {
    const session = this.#session;
    const { proposer, backend, tracking } = session.server;
    const done = tracking.before(session, this.#calls, onReplies);
    session.lastActiveAt = Date.now();
    this.#planWrites();
    if (this.takenSteps === 0) return void this.#giveUp(done);
    const operations = this.#writes.filter((write) => write !== undefined);
    const isServed = () => mayRunPipelines(session) && this.#steps.every((step) => mayRunStep(session, step));
    proposer.propose(operations, {
      author: session,
      barrier: () => (isServed() ? undefined : Promise.reject(NOT_SERVED)),
      hasReads: this.#steps.some((step) => step.call.kind === "read" || runsScript(step)),
      planSteps: (planner) => this.#planSteps(planner),
      acknowledged: (results, first) => this.#committed(results, first, done),
      failed: (error) => {
        if (wasNothingLogged(error)) return this.#giveUp(done);
        const failure = failureReply(backend, error);
        const taken = this.#steps.slice(0, this.takenSteps);
        done(this.#finish(taken.map(({ call }) => (call.command.name === "select" ? OK : failure))));
      },
    });
  }

  #giveUp(done: OnReplies): void {
    this.takenSteps = 0;
    this.isStuck = true;
    done([]);
  }

  #planWrites(): void {
    const now = this.#session.server.backend.store.clockMs();
    for (const step of this.#steps) {
      const write = isWrite(step) ? operationFor(this.#session, step, now) : undefined;
      if (write instanceof ReplyError) break;
      this.takenSteps = this.#writes.push(write);
    }
  }

  #planSteps(planner: StepPlanner): boolean {
    // The keyspace events of a later command must not overtake a script's messages.
    const endsAtMessage = this.#session.server.events.isOn && !this.#steps.every(runsScript);
    for (this.takenSteps = 0; this.#tryStep(planner, this.takenSteps);) {
      const hasMessages = Boolean(this.#outcomes[this.takenSteps]?.afterCommit?.length);
      if (++this.takenSteps === this.#writes.length || this.#replyBytes > MAX_REPLY_BYTES) return true;
      if ((hasMessages && endsAtMessage) || !planner.nextStep()) return true;
    }
    // A script that has run out of time expects to be restarted at once.
    this.#session.server.longScript.end();
    this.isStuck = true;
    return this.#steps[this.takenSteps]?.call.kind === "read";
  }

  /** Returns false if the step must run alone. If it has thrown, it then throws again, and is answered accordingly. */
  #tryStep(planner: StepPlanner, index: number): boolean {
    const write = this.#writes[index];
    try {
      if (write) return planner.attempt(write);
      const outcome = this.#outcomeOf(this.#steps[index] as Step, planner);
      if (outcome === LONG) return false;
      this.#outcomes[index] = outcome;
      this.#replyBytes += replyBytes(outcome?.reply ?? null);
      for (const operation of outcome?.operations ?? []) planner.add(operation);
      return true;
    } catch {
      return false;
    }
  }

  #outcomeOf({ call, database }: Step, { space, now }: StepPlanner): CommandResult | typeof LONG | undefined {
    if (call.kind === "read") return this.#read(call, space.database(database));
    if (call.kind !== "session") return undefined;
    return call.command.tryPlan?.(this.#session, call.args, { space: space.database(database), now });
  }

  #read({ command, args }: Call & { kind: "read" }, space: Keyspace): CommandResult | typeof LONG {
    const { lookups, cursors, workLimits } = this.#session.server;
    const startedAt = performance.now();
    const reply = unlessLong(READ_LIMITS, () =>
      metered(new WorkMeter(workLimits), () =>
        lookups.countIn(space, (counted) => answerRead(command, counted, args, cursors)),
      ),
    );
    this.#readMs += performance.now() - startedAt;
    return reply === LONG || replyBytes(reply) > MAX_REPLY_BYTES ? LONG : { reply, operations: [] };
  }

  /** `answers` has those of the pipeline's operations from `first` on. */
  #committed(answers: readonly Reply[], first: number, done: OnReplies): void {
    const results: Reply[] = [];
    const actions: (() => unknown)[] = [];
    for (let index = 0, next = first; index < this.takenSteps; index++) {
      const { call } = this.#steps[index] as Step;
      const outcome = this.#outcomes[index];
      if (outcome) {
        results.push(outcome.reply);
        next += outcome.operations.length;
        for (const action of outcome.afterCommit ?? []) actions.push(action);
      } else if (call.kind === "session" && isPublishing(call.command)) {
        // This stays only if the command throws.
        results.push(INTERNAL_ERROR);
        actions.push(() => {
          results[index] = call.command.run(this.#session, call.args) as Reply;
        });
      } else results.push(this.#writes[index] ? (answers[next++] ?? null) : OK);
    }
    runAfterCommit(this.#session, actions, () => done(this.#finish(results)));
  }

  /** Brings the session past the steps that have these results, and returns the replies to their calls. */
  #finish(results: readonly Reply[]): readonly Reply[] {
    const session = this.#session;
    const replies: Reply[] = [];
    for (const [index, result] of results.entries()) {
      const { call, queued, database } = this.#steps[index] as Step;
      session.database = database;
      for (const { command, args } of queued ?? [call])
        if (command.kind === "read") session.server.eviction.recordAccess(session, command, args);
      if (queued) replies.push(OK, ...queued.map(() => QUEUED), replyToExec(queued, result));
      else replies.push(replyTo(call, result));
    }
    session.server.commandStats.mixed(session, this.#calls, replies, performance.now() - this.#startedAt, this.#readMs);
    return replies;
  }
}

function operationFor(session: Session, { call, queued, database }: Step, now: number): Operation | ReplyError {
  const parts: Operation[] = [];
  for (const { command, args } of queued ?? [call]) {
    const part =
      command.kind === "write" ? session.planWrite(command, args, now, database) : queryOf(command, args, database);
    if (part instanceof ReplyError) return part;
    parts.push(part);
  }
  return queued
    ? withEntryTime(transactionOf([], parts), queued, parts, session.server.metadata)
    : (parts[0] as Operation);
}

const replyTo = ({ command }: QueuedCommand, result: Reply): Reply =>
  command.kind === "write" ? replyToWrite(command, result) : result;

const replyToExec = (queued: readonly QueuedCommand[], result: Reply): Reply =>
  Array.isArray(result) ? queued.map((item, i) => replyTo(item, result[i] ?? null)) : result;
