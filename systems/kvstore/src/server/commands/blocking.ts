/**
 * Blocking commands, such as BLPOP and BLMOVE, which wait until a key has something to return. An attempt runs on a
 * throwaway overlay of the data, and returns a reply and the operations to log (session/planned.ts). If the first
 * attempt finds nothing, the client waits in session/waiters.ts, which tries again when one of its keys changes.
 *
 * A pop is committed before it is answered, like any write. So a crash in between loses an item that no client has got.
 * Redis answers first, and would rather deliver it twice.
 */

import { MAX_TIMER_MS } from "@coracle/base/async";
import { itemsOf, NULL_ARRAY, type Reply, ReplyError } from "../../reply.ts";
import type { RespVersion } from "../../resp/encode.ts";
import { refusalOf } from "../../store/apply/operations.ts";
import { type CollectionType, typeOf } from "../../store/collections/head.ts";
import type { ReadableKeyspace } from "../../store/keyspace.ts";
import { LONG, metered, unlessLong, WorkMeter } from "../../store/meter.ts";
import {
  type Args,
  asCommandResult,
  at,
  type CommandResult,
  type ExecutionContext,
  hasFlag,
  keysCounted,
  type WriteCommand,
} from "../command.ts";
import type { FindCommand, FirstAttempt, LongPlanCommand, SessionCommand } from "../session/command.ts";
import { runPlanned, writeNow, writeOrOffload } from "../session/planned.ts";
import type { Session } from "../session/session.ts";
import type { WaitingCall } from "../session/waiters.ts";
import { runUntilBlocked } from "./blocking-pipeline.ts";

export interface BlockingRequest {
  readonly keys: readonly Buffer[];
  /** 0: wait for ever. Negative: do not wait. */
  readonly timeoutMs: number;
  /** The reply if there is nothing to return. */
  readonly timeoutReply: Reply;
  /** The type of value awaited. If one client finds nothing, others that await that type are not tried. */
  readonly awaitedType?: string;
  /** Whether deleting a key also unblocks the client. */
  readonly wakesOnDelete?: boolean;
  readonly schedule?: WaitingCall["schedule"];
  /** One attempt; undefined if there is nothing. A client that already waits ignores keys of other types. */
  take(session: Session, context: ExecutionContext, isWaiting: boolean): CommandResult | undefined;
  /** Runs instead if the first `take` is too slow for the event loop. Returns `timeoutReply` if there is nothing. */
  readonly takeLong?: (session: Session, context: ExecutionContext, encoding?: RespVersion) => Promise<CommandResult>;
}

export interface BlockingDefinition extends Omit<SessionCommand, "kind" | "run" | "plan"> {
  readonly parse: (args: Args) => BlockingRequest | ReplyError;
}

export function blocking({ parse, ...definition }: BlockingDefinition): SessionCommand {
  const recordUse = (session: Session, args: Args, { space }: ExecutionContext): void => {
    session.server.eviction.recordAccess(session, command, args, space.index);
    if (hasFlag(command, "readonly")) session.server.tracking.readInScript(session, command, args);
  };
  /** The user may have lost its rights while this call, or one before it, was waiting. */
  const denialOf = (session: Session, args: Args): ReplyError | undefined =>
    session.server.users.denial(session, command, args);
  const tryOnce = (
    request: BlockingRequest,
    session: Session,
    args: Args,
    context: ExecutionContext,
    isWaiting = false,
  ): CommandResult => {
    recordUse(session, args, context);
    try {
      const taken = metered(new WorkMeter(session.server.workLimits), () => request.take(session, context, isWaiting));
      return taken ?? { reply: request.timeoutReply, operations: [] };
    } catch (error) {
      const refusal = refusalOf(error);
      if (refusal) return { reply: refusal, operations: [] };
      throw error;
    }
  };
  const command: SessionCommand = {
    ...definition,
    flags: ["blocking", ...(definition.flags ?? [])],
    kind: "session",
    // Inside a transaction or script: try once, and never wait.
    plan: (session, args, context) => {
      const request = parse(args);
      return request instanceof ReplyError
        ? { reply: request, operations: [] }
        : tryOnce(request, session, args, context);
    },
    planYielding: (session, args, context) => {
      const request = parse(args);
      if (request instanceof ReplyError) return asCommandResult(request);
      if (!request.takeLong) return tryOnce(request, session, args, context);
      recordUse(session, args, context);
      return request.takeLong(session, context);
    },
    runPipelined: async (session, calls) =>
      (await runUntilBlocked(session, calls, (args, context) => {
        const request = denialOf(session, args) ?? parse(args);
        if (request instanceof ReplyError) return asCommandResult(request);
        if (hasTimedOut(session, request)) return { reply: undefined, operations: [] };
        const { reply, operations } = tryOnce(request, session, args, context);
        return { reply: reply === request.timeoutReply && request.timeoutMs >= 0 ? undefined : reply, operations };
      })) ?? [await command.run(session, calls[0] as Args)],
    run: async (session, args) => {
      const request = denialOf(session, args) ?? parse(args);
      if (request instanceof ReplyError) return request;
      if (hasTimedOut(session, request)) return NULL_ARRAY;
      const first = await firstAttempt(request, session, (context) => tryOnce(request, session, args, context));
      // `timeoutReply` also means that the attempt found nothing.
      if (first !== request.timeoutReply || request.timeoutMs < 0 || session.hasLeft) return first;
      const tryServe = (context: ExecutionContext): CommandResult | undefined => {
        const denial = denialOf(session, args);
        if (denial) return { reply: denial, operations: [] };
        const outcome = tryOnce(request, session, args, context, true);
        return outcome.reply === request.timeoutReply ? undefined : outcome;
      };
      return session.server.waiters.wait({
        awaitedType: undefined,
        wakesOnDelete: false,
        ...request,
        // As in Redis, even BLMOVE times out with a null array. Only in MULTI or a script does it give a null string.
        timeoutReply: NULL_ARRAY,
        session,
        tryServe,
      });
    },
  };
  return command;
}

/** Whether a switchover has taken the rest of a blocked command's time. Its client may give up before an item arrives. */
const hasTimedOut = ({ client: { blockedSince } }: Session, { timeoutMs }: BlockingRequest): boolean =>
  blockedSince !== undefined && timeoutMs > 0 && performance.now() - blockedSince >= timeoutMs;

/**
 * Runs `take`. If that exceeds its time slice (`LONG`), its changes are dropped and `takeLong` runs asynchronously.
 * Meanwhile the command counts as a running script: other writes wait or get BUSY, and SCRIPT KILL ends it.
 */
function firstAttempt(
  { takeLong }: BlockingRequest,
  session: Session,
  take: (context: ExecutionContext) => CommandResult,
): Promise<Reply> {
  if (!takeLong) return runPlanned((_, __, context) => take(context), session, []);
  const { longScript, workLimits } = session.server;
  const tryInTimeSlice: FirstAttempt = (_, __, context) => {
    const outcome = unlessLong(workLimits, () => take(context));
    if (outcome !== LONG) return outcome;
    longScript.begin({ name: session.lastCommand, isFunction: false, words: [] }, performance.now());
    return LONG;
  };
  const retryAsync: LongPlanCommand = async (_, __, context) => {
    const outcome = await takeLong(session, context, session.respVersion);
    longScript.throwIfKilled();
    return outcome;
  };
  return runPlanned(tryInTimeSlice, session, [], retryAsync);
}

export function isOfKind(space: ReadableKeyspace, key: Buffer, kind: CollectionType): boolean {
  const stored = space.get(key);
  return stored !== undefined && typeOf(stored) === kind;
}

const MAX_TIMEOUT_S = Number.MAX_SAFE_INTEGER / 1000;

/** Parses a number of seconds, which may have a fraction. */
function timeoutIn(arg: Buffer): number | ReplyError {
  const text = String(arg);
  const seconds = /^[+-]?(\d+(?:\.\d*)?|\.\d+)([eE][+-]?\d+)?$/.test(text) ? Number(text) : Number.NaN;
  if (Number.isNaN(seconds)) return new ReplyError("ERR timeout is not a float or out of range");
  if (seconds > MAX_TIMEOUT_S) return new ReplyError("ERR timeout is out of range");
  // Timers are limited to 31 bits, so nobody waits longer than 24 days.
  return seconds < 0 ? new ReplyError("ERR timeout is negative") : Math.min(MAX_TIMER_MS, Math.ceil(seconds * 1000));
}

/** Runs a blocking command's non-blocking counterpart, such as LPOP for BLPOP. */
type Write = (session: Session, context: ExecutionContext, name: string, args: Args) => CommandResult;

export function blockingCommands(find: FindCommand): readonly SessionCommand[] {
  const write: Write = (session, context, name, args) => {
    const command = find(name);
    return command?.kind === "write"
      ? writeNow(session, command, args, context)
      : { reply: new ReplyError(`ERR unknown command '${name}'`), operations: [] };
  };
  return [
    ...BLOCKING_POPS.map((definition) => blockingPop(definition, write)),
    ...COMMANDS_WITH_TIMEOUT.map((definition) => withTimeout(definition, write, find)),
  ];
}

/** A command that runs `baseCommand` on the first key that is not empty. */
interface PopDefinition {
  readonly name: string;
  readonly baseCommand: string;
  readonly kind: CollectionType;
  readonly summary: string;
}

const BLOCKING_POPS: readonly PopDefinition[] = [
  { name: "blpop", baseCommand: "lpop", kind: "list", summary: "Takes the first item of a list, or waits for one." },
  { name: "brpop", baseCommand: "rpop", kind: "list", summary: "Takes the last item of a list, or waits for one." },
  {
    name: "bzpopmin",
    baseCommand: "zpopmin",
    kind: "zset",
    summary: "Takes the member with the lowest score, or waits for one.",
  },
  {
    name: "bzpopmax",
    baseCommand: "zpopmax",
    kind: "zset",
    summary: "Takes the member with the highest score, or waits for one.",
  },
];

const blockingPop = ({ name, baseCommand, kind, summary }: PopDefinition, write: Write): SessionCommand =>
  blocking({
    name,
    arity: -3,
    ...(kind === "zset" ? { group: "sorted-set", flags: ["write", "fast"] } : { flags: ["write"] }),
    keys: [1, -2, 1],
    summary,
    parse: (args) => {
      const timeoutMs = timeoutIn(args.at(-1) as Buffer);
      if (typeof timeoutMs !== "number") return timeoutMs;
      const keys = args.slice(0, -1);
      const take: BlockingRequest["take"] = (session, context, isWaiting) => {
        const { space } = context;
        const key = keys.find((candidate) =>
          isWaiting ? isOfKind(space, candidate, kind) : space.get(candidate) !== undefined,
        );
        if (!key) return undefined;
        const { reply, operations } = write(session, context, baseCommand, [key]);
        if (reply instanceof ReplyError) return { reply, operations };
        const rest: readonly Reply[] = kind === "zset" ? itemsOf(reply) : [reply as Reply];
        return { reply: [key, ...rest], operations };
      };
      return { keys, timeoutMs, timeoutReply: NULL_ARRAY, awaitedType: kind, take };
    },
  });

/** A command that takes the arguments of `baseCommand`, with a timeout before or after them. */
interface TimedDefinition extends Pick<BlockingDefinition, "name" | "arity" | "group" | "flags" | "keys" | "summary"> {
  readonly baseCommand: string;
  readonly kind: CollectionType;
  readonly isTimeoutFirst: boolean;
  readonly timeoutReply: Reply;
  readonly keysIn: (args: Args) => Args;
  /** Rewrites the arguments so that they name only this key. */
  readonly argsForKey: (args: Args, key: Buffer) => Args;
}

const withTimeout = (definition: TimedDefinition, write: Write, find: FindCommand): SessionCommand => {
  const { baseCommand, isTimeoutFirst, timeoutReply, kind, keysIn, argsForKey, ...rest } = definition;
  return blocking({
    ...rest,
    ...(isTimeoutFirst && { keysIn: (args: Args) => keysIn(args.slice(1)) }),
    parse: (words) => {
      const timeoutMs = timeoutIn(isTimeoutFirst ? at(words, 0) : (words.at(-1) as Buffer));
      if (typeof timeoutMs !== "number") return timeoutMs;
      const args = isTimeoutFirst ? words.slice(1) : words.slice(0, -1);
      const take: BlockingRequest["take"] = (session, context, isWaiting) => {
        const ready = isWaiting ? keysIn(args).find((key) => isOfKind(context.space, key, kind)) : undefined;
        if (isWaiting && !ready) return undefined;
        const outcome = write(session, context, baseCommand, ready ? argsForKey(args, ready) : args);
        const isNothing = outcome.reply === null || outcome.reply === NULL_ARRAY;
        return isNothing ? undefined : outcome;
      };
      const takeLong: BlockingRequest["takeLong"] = async (session, context, encoding) => {
        const outcome = await writeOrOffload(session, find(baseCommand) as WriteCommand, args, context, encoding);
        return outcome.reply === timeoutReply ? asCommandResult(timeoutReply) : outcome;
      };
      // Only the commands whose timeout comes first have a COUNT.
      return {
        keys: keysIn(args),
        timeoutMs,
        timeoutReply,
        awaitedType: kind,
        take,
        ...(isTimeoutFirst && { takeLong }),
      };
    },
  });
};

/** Moves wait for one list, the first argument. */
const MOVE = {
  kind: "list",
  flags: ["write", "deny-oom"],
  keys: [1, 2, 1],
  isTimeoutFirst: false,
  timeoutReply: null,
  keysIn: (args: Args): Args => args.slice(0, 1),
  argsForKey: (args: Args): Args => args,
} as const;

const keysAfterNumkeys = keysCounted();
const ONE = Buffer.from("1");

/** BLMPOP and BZMPOP take `numkeys` and then that many keys. */
const MULTI_POP = {
  arity: -5,
  flags: ["write"],
  isTimeoutFirst: true,
  timeoutReply: NULL_ARRAY,
  keysIn: keysAfterNumkeys,
  argsForKey: (args: Args, key: Buffer): Args => [ONE, key, ...args.slice(1 + keysAfterNumkeys(args).length)],
} as const;

const COMMANDS_WITH_TIMEOUT: readonly TimedDefinition[] = [
  {
    ...MOVE,
    name: "blmove",
    baseCommand: "lmove",
    arity: 6,
    summary: "Moves an item from one list to another, or waits for one.",
  },
  {
    ...MOVE,
    name: "brpoplpush",
    baseCommand: "rpoplpush",
    arity: 4,
    summary: "Moves the last item of a list to the front of another, or waits for one.",
  },
  {
    ...MULTI_POP,
    name: "blmpop",
    baseCommand: "lmpop",
    kind: "list",
    summary: "Takes items of the first list that has some, or waits for them.",
  },
  {
    ...MULTI_POP,
    name: "bzmpop",
    baseCommand: "zmpop",
    group: "sorted-set",
    kind: "zset",
    summary: "Takes members of the first sorted set that has some, or waits for them.",
  },
];
