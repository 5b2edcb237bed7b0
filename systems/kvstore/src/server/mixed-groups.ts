/** Looks ahead in a pipeline, for more calls that can share its commit (session/mixed-pipeline.ts). */
import { ARGUMENT_BYTES } from "../resp/limits.ts";
import { type CallGroup, MAX_GROUP_ACL_STEPS, maxGroupCalls } from "./call-groups.ts";
import { findCommand } from "./commands/commands.ts";
import { selectedBy } from "./databases.ts";
import type { Call } from "./session/call.ts";
import { isSubscribed } from "./session/channels.ts";
import { isPublishing, isScript } from "./session/command.ts";
import { MixedPipeline, mayLog, mayRunPipelines, mayRunStep, type Step } from "./session/mixed-pipeline.ts";
import type { Session } from "./session/session.ts";
import type { QueuedCommand } from "./session/transaction.ts";

const MAX_GROUP_BYTES = 256 * 1024;
/** More reads in a row cost more than the commit that they would save, and other writers would wait for them. */
const MAX_UNLOGGED_STEPS = 64;
/** A group has at most so many times the steps that the last one got done. Planning all each time would be quadratic. */
const LOOK_AHEAD_FACTOR = 4;
const MIN_LOOK_AHEAD_STEPS = 2 * MAX_UNLOGGED_STEPS;

/** `isAfterMulti`: a MULTI was parsed that has not run yet. */
type NextCall = (isAfterMulti: boolean) => Call | undefined;
type NextCommand = (isAfterMulti: boolean) => Step["call"] | undefined;

export class MixedGroups {
  readonly #session: Session;
  readonly #next: NextCall;
  readonly #deferred: Call[];
  #maxSteps = Number.POSITIVE_INFINITY;
  #mustRunAlone = false;

  /** Calls that don't fit are pushed onto `deferred`, from where `next` must take them first. */
  constructor(session: Session, next: NextCall, deferred: Call[]) {
    this.#session = session;
    this.#next = next;
    this.#deferred = deferred;
  }

  /** Returns a longer group with a `pipeline` if that saves a commit, or else `group`. */
  extend(group: CallGroup): CallGroup {
    const session = this.#session;
    if (this.#mustRunAlone || !this.#mayContinue(group) || !mayMix(session)) return group;
    const calls = [...group.calls];
    const steps = collectSteps(session, this.#readerInto(calls), calls.length + this.#maxSteps);
    const length = steps.reduce((sum, { queued }) => sum + (queued ? queued.length + 2 : 1), 0);
    const savesCommit = steps.length > group.calls.length;
    this.#deferred.push(...calls.splice(savesCommit ? length : group.calls.length).reverse());
    return savesCommit ? { kind: "write", calls, pipeline: new MixedPipeline(session, calls, steps) } : group;
  }

  /** Call this after each group. */
  answered({ pipeline }: CallGroup): void {
    this.#mustRunAlone = pipeline?.isStuck === true;
    if (!pipeline) return;
    const atLeast = pipeline.isComplete ? this.#maxSteps : MIN_LOOK_AHEAD_STEPS;
    this.#maxSteps = Math.max(atLeast, LOOK_AHEAD_FACTOR * pipeline.takenSteps);
  }

  #mayContinue({ kind, calls: [first] }: CallGroup): boolean {
    if (kind === "write") return this.#deferred.length > 0;
    return first?.kind === "session" && (isScript(first.command) || isCallOf("multi", first));
  }

  /** Reads `calls`, and then appends the following ones, within the limits of a group. */
  #readerInto(calls: Call[]): NextCommand {
    const maxCalls = maxGroupCalls(this.#session);
    let [count, sizeBytes] = [0, 0];
    return (isAfterMulti) => {
      if (count >= maxCalls || this.#session.client.checkSteps >= MAX_GROUP_ACL_STEPS) return undefined;
      const call = calls[count] ?? this.#next(isAfterMulti);
      if (!call) return undefined;
      calls[count++] = call;
      if (call.kind === "reply" || call.isPlain) return undefined;
      for (const { length } of call.args) sizeBytes += length + ARGUMENT_BYTES;
      return sizeBytes <= MAX_GROUP_BYTES ? call : undefined;
    };
  }
}

/** Whether nothing has to happen between two of the client's calls. */
function mayMix(session: Session): boolean {
  const { transaction, client, server } = session;
  if (transaction.isOpen || client.tracking?.isCachingSet) return false;
  return !server.pause.isOn && !server.monitors.isOn && !server.outputBudget.isFull && mayRunPipelines(session);
}

function mayJoin(session: Session, step: Step): boolean {
  const { transaction, client, server } = session;
  const { command } = step.call;
  // Invalidations and messages have their places between the replies, and EXEC must check the watched keys.
  if (!isScript(command) && (client.tracking || isSubscribed(session) || transaction.watchedCount > 0)) return false;
  // Keyspace events are sent as the entry is applied, so those of later writes would overtake the message.
  return !(isPublishing(command) && server.events.isOn) && mayRunStep(session, step);
}

/** By identity, since a refused EXEC has the same name. */
const isCallOf = (name: string, call: Call | undefined): boolean =>
  call?.kind === "session" && call.command === findCommand(name);

/** The steps up to the last that may write. Reads after that need not share its fate. */
function collectSteps(session: Session, next: NextCommand, maxSteps: number): Step[] {
  const steps: Step[] = [];
  let length = 0;
  for (
    let step = nextStep(session.database, next);
    step && mayJoin(session, step);
    step = nextStep(step.database, next)
  ) {
    steps.push(step);
    if (mayLog(step)) length = steps.length;
    if (steps.length - length > MAX_UNLOGGED_STEPS || steps.length >= maxSteps) break;
  }
  return steps.slice(0, length);
}

function nextStep(database: number, next: NextCommand): Step | undefined {
  const call = next(false);
  if (!call) return undefined;
  if (call.kind === "write" || readsOnlyItsKeys(call) || isScript(call.command) || isPublishing(call.command))
    return { call, queued: undefined, database };
  if (isCallOf("multi", call)) return restOfTransaction(database, next);
  const selected = selectedBy(call.command, call.args);
  return selected === undefined ? undefined : { call, queued: undefined, database: selected };
}

/** Others, such as SCAN and OBJECT FREQ, also use what the server keeps beside the data. */
const readsOnlyItsKeys = ({ command }: QueuedCommand): boolean =>
  command.kind === "read" && command.keys !== undefined && command.subcommands === undefined;

/** Undefined unless the transaction has arrived completely, writes, and has only reads and writes. */
function restOfTransaction(database: number, next: NextCommand): Step | undefined {
  const queued: QueuedCommand[] = [];
  let call = next(true);
  for (; call && call.command.kind !== "session"; call = next(true)) queued.push(call);
  const writes = queued.some(({ command }) => command.kind === "write");
  return call && writes && isCallOf("exec", call) ? { call, queued, database } : undefined;
}
