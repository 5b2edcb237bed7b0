/** DUMP and RESTORE: a single value in Redis' serialization format, for moving it between servers. */
import { fromLatin1 } from "../../buffers.ts";
import { KvStoreError } from "../../errors.ts";
import { KeyCommands, type Words } from "../../rdb/commands.ts";
import { valueFor } from "../../rdb/content.ts";
import { elementsInPayload, payloadOf } from "../../rdb/payload.ts";
import { OK, ReplyError } from "../../reply.ts";
import { refusalOf } from "../../store/apply/operations.ts";
import { at, integer, readOptions, refusal } from "../../store/collections/arguments.ts";
import { type Operation, operationSize } from "../../store/encoding/entry.ts";
import { MAX_TIME_MS } from "../../store/encoding/value.ts";
import { LONG, metered, unlessLong, WorkMeter } from "../../store/meter.ts";
import { SHARDS_VERSION } from "../../store/versions.ts";
import { atOnce, inTurns, type Steps } from "../../turns.ts";
import type { Args, CommandResult, ExecutionContext, WriteCommand } from "../command.ts";
import { readCommand } from "../command.ts";
import type { Command, FirstAttempt, LongPlanCommand, PlanCommand } from "../session/command.ts";
import { runPlanned, writeNow } from "../session/planned.ts";
import type { Session } from "../session/session.ts";
import { edit } from "./edits.ts";

const BUSY_KEY = new ReplyError("BUSYKEY Target key name already exists.");
const BAD_FORMAT = new ReplyError("ERR Bad data format");
const BAD_CHECKSUM = new ReplyError("ERR DUMP payload version or checksum are wrong");
const TOO_LARGE = new ReplyError("ERR the value is too large for one write (twice MAX_VALUE_MIB); use kvstore restore");

const dump = readCommand({
  name: "dump",
  arity: 2,
  summary: "Returns a value in Redis' serialization format.",
  run: (space, [key]) => {
    const stored = space.get(key as Buffer);
    return stored ? payloadOf(valueFor(space, key as Buffer, stored)) : null;
  },
});

/** Internal commands for importing dumps (store/collections/restore-edits.ts). Clients can't call them. */
const RESTORE_STEPS: ReadonlyMap<string, WriteCommand> = new Map(
  Object.entries({ "restore-consumer": 6, "restore-pending": -7, "restore-new": 2 }).map(([name, arity]) => [
    name.toUpperCase(),
    { ...edit({ name, arity, summary: "" }), minVersion: SHARDS_VERSION },
  ]),
);

/** Looks up a command into which a dump is translated, including the internal ones. */
export const findRestoreCommand = ({ server }: Session, name: string): Command | undefined =>
  RESTORE_STEPS.get(name) ?? server.findCommand(name);

interface Options {
  replaces?: true;
  isAbsolute?: true;
  idleMs?: number;
  frequency?: number;
}

/** [REPLACE] [ABSTTL] [IDLETIME s] [FREQ f] */
function optionsIn(words: Args): Options {
  const options: Options = {};
  const set = (more: Options): void => void Object.assign(options, more);
  readOptions(words, {
    REPLACE: [0, () => set({ replaces: true })],
    ABSTTL: [0, () => set({ isAbsolute: true })],
    IDLETIME: [
      1,
      (word) => set({ idleMs: 1000 * integerUpTo(word, Infinity, "Invalid IDLETIME value, must be >= 0") }),
    ],
    FREQ: [1, (word) => set({ frequency: integerUpTo(word, 255, "Invalid FREQ value, must be >= 0 and <= 255") })],
  });
  return options;
}

function integerUpTo(word: Buffer | undefined, max: number, errorText: string): number {
  const value = integer(word);
  if (value < 0 || value > max) throw refusal(errorText);
  return value;
}

/** Translates RESTORE into ordinary write commands. The arguments are checked in the same order as in Redis. */
function* commandsFor(
  args: Args,
  { replaces, isAbsolute }: Options,
  { space, now }: ExecutionContext,
): Steps<readonly Words[]> {
  const key = at(args, 0);
  if (space.get(key) && !replaces) throw refusal(BUSY_KEY);
  const ttl = integerUpTo(args[1], Number.POSITIVE_INFINITY, "Invalid TTL value, must be >= 0");
  const elements = elementsInPayload(at(args, 2));
  if (!elements) throw refusal(BAD_CHECKSUM);
  const expiresAt = ttl === 0 ? undefined : Math.min(MAX_TIME_MS, isAbsolute ? ttl : now + ttl);
  const translator = new KeyCommands({ database: space.index, key, expiresAt }, space.now, Number.POSITIVE_INFINITY);
  const commands: Words[] = [["DEL", key]];
  let isEmpty = true;
  for (const element of elements) {
    if (element.kind === "unsupported") throw refusal(`the payload ${element.reason}; that can't be kept here`);
    for (const command of translator.add(element)) {
      commands.push(command);
      yield;
    }
    isEmpty = false;
  }
  if (isEmpty) throw refusal(BAD_FORMAT);
  return expiresAt !== undefined && expiresAt <= space.now ? [["DEL", key]] : [...commands, ...translator.end()];
}

/** Runs the commands on the context's throwaway overlay, all or none of them. */
function* perform(session: Session, commands: readonly Words[], context: ExecutionContext): Steps<CommandResult> {
  const operations: Operation[] = [];
  for (const [name, ...rest] of commands) {
    const words = rest.map((word) => (typeof word === "string" ? fromLatin1(word) : word));
    const outcome = writeNow(session, findRestoreCommand(session, String(name)) as WriteCommand, words, context);
    // The earlier commands have already changed the overlay, so throw to have it discarded.
    if (outcome.reply instanceof ReplyError) throw new KvStoreError("ended", outcome.reply.message);
    operations.push(...outcome.operations);
    yield;
  }
  const sizeBytes = operations.reduce((sum, operation) => sum + operationSize(operation), 0);
  if (sizeBytes > 2 * session.server.maxBulkBytes) throw new KvStoreError("too-large", TOO_LARGE.message);
  return { reply: OK, operations };
}

/** RESTORE key ttl payload [options] */
function* restoreSteps(session: Session, args: Args, context: ExecutionContext): Steps<CommandResult> {
  try {
    const options = optionsIn(args.slice(3));
    const commands = yield* meteredSteps(new WorkMeter(session.server.workLimits), commandsFor(args, options, context));
    const [database, hasAccess] = [context.space.index, (options.idleMs ?? options.frequency) !== undefined];
    const setAccess = (): void => session.server.eviction.setAccess(database, at(args, 0), options);
    return { ...(yield* perform(session, commands, context)), ...(hasAccess && { afterCommit: [setAccess] }) };
  } catch (error) {
    const reply = error instanceof KvStoreError && error.code === "bad-snapshot" ? BAD_FORMAT : refusalOf(error);
    if (reply) return { reply, operations: [] };
    throw error;
  }
}

function* meteredSteps<T>(meter: WorkMeter, steps: Steps<T>): Steps<T> {
  for (;;) {
    const next = metered(meter, () => steps.next());
    if (next.done) return next.value;
    yield;
  }
}

const plan: PlanCommand = (session, args, context) => atOnce(restoreSteps(session, args, context));

/** A long RESTORE counts as a script, so no data changes beneath it, and it ends if this member loses its role. */
const tryPlan: FirstAttempt = (session, args, context) => {
  const { longScript, workLimits } = session.server;
  const outcome = unlessLong(workLimits, () => plan(session, args, context));
  if (outcome === LONG) longScript.begin({ name: "restore", isFunction: false, words: [] }, performance.now());
  return outcome;
};

const planLong: LongPlanCommand = async (session, args, context) => {
  const outcome = await inTurns(restoreSteps(session, args, context));
  session.server.longScript.throwIfKilled();
  return outcome;
};

const restore: Command = {
  kind: "session",
  name: "restore",
  arity: -4,
  flags: ["write", "@dangerous", "deny-oom"],
  keys: [1, 1, 1],
  summary: "Makes a key from what DUMP has returned.",
  plan,
  tryPlan,
  planLong,
  planYielding: (session, args, context) => inTurns(restoreSteps(session, args, context)),
  run: (session, args) => runPlanned(tryPlan, session, args, planLong),
};

export const DUMP_COMMANDS: readonly Command[] = [dump, restore];
