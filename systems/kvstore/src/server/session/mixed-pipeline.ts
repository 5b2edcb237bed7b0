/**
 * Commits a pipeline that mixes writes with reads, transactions and SELECT as one log entry.
 *
 * 1. The entry has the operations that the calls would log one by one. The reads between them are not logged: like a
 *    script's, they run in the entry's dry run, where they see exactly the writes before them.
 * 2. Nothing is answered, and the session does not change, until the entry is committed.
 * 3. So the pipeline may stop before any step, and leave the rest to run in the ordinary way. It does so for whatever
 *    is unusual: a refusal, a slot that moves, a large read, a blocked client whose key is ready.
 * 4. If the entry's fate is unknown, nothing runs again, and the reads fail too: repeated, they might see later writes.
 */
import { performance } from "node:perf_hooks";
import { LeaseLogError } from "@coracle/lease-log";
import { cpuTime } from "../../cpu-time.ts";
import { KvStoreError } from "../../errors.ts";
import { OK, QUEUED, type Reply, ReplyError, replyBytes } from "../../reply.ts";
import type { Operation } from "../../store/entry.ts";
import type { Keyspace } from "../../store/keyspace.ts";
import { LONG, metered, NO_LIMITS, unlessLong, WorkMeter } from "../../store/meter.ts";
import { transactionOf } from "../../store/operations.ts";
import { canReadNow, failureReply } from "../access.ts";
import { answerRead, replyToWrite } from "../command.ts";
import type { Call, OnReplies } from "./call.ts";
import { queryOf } from "./planned.ts";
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

export const isLogged = ({ call, queued }: Step): boolean => call.kind === "write" || queued !== undefined;

/** For each read. `unlessLong` allows half of these steps. */
const READ_LIMITS = { ...NO_LIMITS, longSteps: 4000 };
/** For all reads together. */
const MAX_READ_MS = 10;
const MAX_READ_BYTES = 256 * 1024;

const NOT_SERVED = new KvStoreError("ended", "ERR the calls must be routed one by one");
const REFUSALS = new Set<LeaseLogError["code"]>(["not-primary", "overloaded", "blocked", "too-large", "disk-full"]);

const wasNothingLogged = (error: unknown): boolean =>
  error === NOT_SERVED ||
  (error instanceof KvStoreError && error.code === "busy") ||
  (error instanceof LeaseLogError && REFUSALS.has(error.code));

export class MixedPipeline {
  readonly #session: Session;
  readonly #calls: readonly Call[];
  readonly #steps: readonly Step[];
  readonly #startedAt = performance.now();
  readonly #readReplies: Reply[] = [];
  #readMs = 0;
  #readBytes = 0;
  /** The step of the dry run's last operation. */
  #position = 0;

  /** `steps` consist of `calls`. The first and the last one are logged. */
  constructor(session: Session, calls: readonly Call[], steps: readonly Step[]) {
    this.#session = session;
    this.#calls = calls;
    this.#steps = steps;
  }

  /** Calls `done` with the replies to the first steps, which may be none. The others have had no effect. */
  run(done: OnReplies): void {
    const session = this.#session;
    const { proposer, backend } = session.server;
    session.lastActiveAt = Date.now();
    const operations = this.#plan();
    if (operations.length === 0) return void done([]);
    proposer.propose(operations, {
      author: session,
      isPipeline: true,
      respVersion: session.respVersion,
      barrier: () => (this.#isServedHere() ? undefined : Promise.reject(NOT_SERVED)),
      hasReads: this.#steps.some(({ call }) => call.kind === "read"),
      betweenOperations: (space) => this.#readUntilNextWrite(space),
      acknowledged: (results, first, count) =>
        done(this.#finish(results.slice(first, first + count), this.#readReplies)),
      failed: (error) => {
        if (wasNothingLogged(error)) return done([]);
        const failures = Array<Reply>(this.#steps.length).fill(failureReply(backend, error));
        done(this.#finish(failures.slice(0, operations.length), failures));
      },
    });
  }

  #isServedHere(): boolean {
    const { backend, eviction, router } = this.#session.server;
    // In `async` mode, the commit does not prove that this member was still the primary when it read.
    if (!canReadNow(backend) || eviction.isFull || backend.store.isImporting) return false;
    return !router?.isOn || this.#steps.every(({ call, queued }) => router.servesNow(queued ?? [call]));
  }

  /** One operation for each logged step, up to the first that is refused. */
  #plan(): Operation[] {
    const { backend, metadata } = this.#session.server;
    const now = backend.store.clockMs();
    const operations: Operation[] = [];
    for (const { call, queued, database } of this.#steps.filter(isLogged)) {
      const parts: Operation[] = [];
      for (const { command, args } of queued ?? [call]) {
        const part =
          command.kind === "write"
            ? this.#session.planWrite(command, args, now, database)
            : queryOf(command, args, database);
        if (part instanceof ReplyError) return operations;
        parts.push(part);
      }
      operations.push(
        queued ? withEntryTime(transactionOf([], parts), queued, parts, metadata) : (parts[0] as Operation),
      );
    }
    return operations;
  }

  #readUntilNextWrite(space: Keyspace): boolean {
    for (;;) {
      const step = this.#steps[++this.#position] as Step;
      if (isLogged(step)) return true;
      if (step.call.kind === "read" && !this.#read(step.call, space.database(step.database))) return false;
    }
  }

  /** Returns whether the read is answered, and there is time for more. */
  #read({ command, args }: Call & { kind: "read" }, space: Keyspace): boolean {
    const { lookups, cursors, workLimits } = this.#session.server;
    const startedAt = cpuTime.now();
    const reply = unlessLong(READ_LIMITS, () =>
      metered(new WorkMeter(workLimits), () =>
        lookups.countIn(space, (counted) => answerRead(command, counted, args, cursors)),
      ),
    );
    if (reply === LONG) return false;
    this.#readBytes += replyBytes(reply);
    if (this.#readBytes > MAX_READ_BYTES) return false;
    this.#readReplies.push(reply);
    this.#readMs += Math.max(0, cpuTime.now() - startedAt);
    return this.#readMs < MAX_READ_MS;
  }

  /** Brings the session up to the first step without a result, and returns the replies before it. */
  #finish(results: readonly Reply[], readReplies: readonly Reply[]): readonly Reply[] {
    const session = this.#session;
    const replies: Reply[] = [];
    let [nextResult, nextRead] = [0, 0];
    for (const step of this.#steps) {
      const { call, queued, database } = step;
      const result = isLogged(step) ? results[nextResult++] : call.kind === "read" ? readReplies[nextRead++] : OK;
      if (result === undefined) break;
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

const replyTo = ({ command }: QueuedCommand, result: Reply): Reply =>
  command.kind === "write" ? replyToWrite(command, result) : result;

const replyToExec = (queued: readonly QueuedCommand[], result: Reply): Reply =>
  Array.isArray(result) ? queued.map((item, i) => replyTo(item, result[i] ?? null)) : result;
