/** Looks ahead in a pipeline, past reads, transactions and SELECT, for more writes (session/mixed-pipeline.ts). */
import { ARGUMENT_BYTES } from "../resp/limits.ts";
import { type CallGroup, MAX_GROUP_ACL_STEPS, maxGroupCalls } from "./call-groups.ts";
import { findCommand } from "./commands/commands.ts";
import { selectedBy } from "./databases.ts";
import type { Call } from "./session/call.ts";
import { isSubscribed } from "./session/channels.ts";
import { isLogged, type Step } from "./session/mixed-pipeline.ts";
import type { Session } from "./session/session.ts";
import type { QueuedCommand } from "./session/transaction.ts";

const MAX_GROUP_BYTES = 256 * 1024;
/** More reads in a row cost more than the commit that they would save, and other writers would wait for them. */
const MAX_UNLOGGED_STEPS = 64;
/** If less of a group is answered, its rest is not mixed again: planning it each time would take quadratic time. */
const MIN_ANSWERED_SHARE = 1 / 16;

/** `isAfterMulti`: a MULTI was parsed that has not run yet. */
type NextCall = (isAfterMulti: boolean) => Call | undefined;
type NextCommand = (isAfterMulti: boolean) => Step["call"] | undefined;

export class MixedGroups {
  readonly #session: Session;
  readonly #next: NextCall;
  readonly #deferred: Call[];
  /** How many of the next calls run in ordinary groups. */
  #unmixedCalls = 0;

  /** Calls that don't fit are pushed onto `deferred`, from where `next` must take them first. */
  constructor(session: Session, next: NextCall, deferred: Call[]) {
    this.#session = session;
    this.#next = next;
    this.#deferred = deferred;
  }

  /** Returns a longer group with `steps` if that saves a commit, or else `group`. */
  extend(group: CallGroup): CallGroup {
    const mayContinue = group.kind === "write" ? this.#deferred.length > 0 : isCallOf("multi", group.calls[0]);
    if (!mayContinue || this.#unmixedCalls > 0 || !mayMix(this.#session)) return group;
    const calls = [...group.calls];
    const steps = collectSteps(this.#session.database, this.#readerInto(calls));
    const length = steps.reduce((sum, { queued }) => sum + (queued ? queued.length + 2 : 1), 0);
    const savesCommit = steps.length > group.calls.length;
    this.#deferred.push(...calls.splice(savesCommit ? length : group.calls.length).reverse());
    return savesCommit ? { kind: "write", calls, steps } : group;
  }

  /** Call this with the number of replies to each group, once its other calls are deferred again. */
  answered({ calls, steps }: CallGroup, count: number): void {
    if (steps && count < calls.length * MIN_ANSWERED_SHARE) this.#unmixedCalls = calls.length;
    if (this.#unmixedCalls > 0) this.#unmixedCalls -= count;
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
  if (transaction.isOpen || transaction.watchedCount > 0 || client.tracking || isSubscribed(session)) return false;
  return !server.pause.isOn && !server.monitors.isOn && !server.outputBudget.isFull && !server.eviction.isFull;
}

/** By identity, since a refused EXEC has the same name. */
const isCallOf = (name: string, call: Call | undefined): boolean =>
  call?.kind === "session" && call.command === findCommand(name);

/** The steps up to the last logged one. Reads after that need not share its fate. */
function collectSteps(database: number, next: NextCommand): Step[] {
  const steps: Step[] = [];
  let length = 0;
  for (let step = nextStep(database, next); step; step = nextStep(step.database, next)) {
    steps.push(step);
    if (isLogged(step)) length = steps.length;
    else if (steps.length - length > MAX_UNLOGGED_STEPS) break;
  }
  return steps.slice(0, length);
}

function nextStep(database: number, next: NextCommand): Step | undefined {
  const call = next(false);
  if (!call) return undefined;
  if (call.kind === "write" || readsOnlyItsKeys(call)) return { call, queued: undefined, database };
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
