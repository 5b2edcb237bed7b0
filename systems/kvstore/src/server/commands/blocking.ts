/**
 * Commands that wait until a key has something to return. Inside transactions and scripts they try once and do not
 * wait.
 */
import { itemsOf, NO_LIST, type Reply, ReplyError } from "../../reply.ts";
import { type CollectionType, typeOf } from "../../store/collections/head.ts";
import type { ReadableKeyspace } from "../../store/keyspace.ts";
import { LONG, MAX_ATTEMPT_MS, metered, unlessLong, WorkMeter } from "../../store/meter.ts";
import { refusalOf } from "../../store/operations.ts";
import { type Args, at, type CommandResult, type ExecutionContext, keysCounted } from "../command.ts";
import { DEFAULT_USER } from "../session/client-state.ts";
import type { FindCommand, LongPlanCommand, SessionCommand } from "../session/command.ts";
import { type FirstAttempt, runPlanned, writeNow } from "../session/planned.ts";
import type { Session } from "../session/session.ts";

/** What a call waits for. */
export interface BlockingRequest {
  readonly keys: readonly Buffer[];
  /** 0: wait for ever. Negative: do not wait. */
  readonly timeoutMs: number;
  /** The reply if there is nothing to return. */
  readonly timeoutReply: Reply;
  readonly waitGroup?: string;
  /** Whether the client must also be told when a key is removed. */
  readonly noticesRemoval?: boolean;
  /**
   * Takes something, or returns undefined if there is nothing. A client that already waits ignores keys of other types.
   */
  take(session: Session, context: ExecutionContext, isWaiting: boolean): CommandResult | undefined;
  /** Replaces a first `take` that is long, in a long plan. Returns `timeoutReply` if there is nothing. */
  readonly takeLong?: (session: Session, context: ExecutionContext) => Promise<CommandResult>;
}

export interface BlockingRow extends Omit<SessionCommand, "kind" | "run" | "plan"> {
  readonly read: (args: Args) => BlockingRequest | ReplyError;
}

export function blocking({ read, ...row }: BlockingRow): SessionCommand {
  const once = (
    wanted: BlockingRequest,
    session: Session,
    args: Args,
    context: ExecutionContext,
    isWaiting = false,
  ): CommandResult => {
    session.server.eviction.used(session, command, args, context.space.index);
    try {
      const taken = metered(new WorkMeter(session.server.workLimits), () => wanted.take(session, context, isWaiting));
      return taken ?? { reply: wanted.timeoutReply, operations: [] };
    } catch (error) {
      const refusal = refusalOf(error);
      if (refusal) return { reply: refusal, operations: [] };
      throw error;
    }
  };
  const command: SessionCommand = {
    ...row,
    flags: ["blocking", ...(row.flags ?? [])],
    kind: "session",
    plan: (session, args, context) => {
      const wanted = read(args);
      return wanted instanceof ReplyError ? { reply: wanted, operations: [] } : once(wanted, session, args, context);
    },
    run: async (session, args) => {
      const wanted = read(args);
      if (wanted instanceof ReplyError) return wanted;
      const first = await firstAttempt(wanted, session, (context) => once(wanted, session, args, context));
      if (first !== wanted.timeoutReply || wanted.timeoutMs < 0 || session.hasLeft) return first;
      const tryServe = (context: ExecutionContext): CommandResult | undefined => {
        // The user may have lost its rights while it waited.
        const denial = session.client.user !== DEFAULT_USER && session.server.users.denial(session, command, args);
        if (denial) return { reply: denial, operations: [] };
        const outcome = once(wanted, session, args, context, true);
        return outcome.reply === wanted.timeoutReply ? undefined : outcome;
      };
      return session.server.waiters.wait({ waitGroup: undefined, noticesRemoval: false, ...wanted, session, tryServe });
    },
  };
  return command;
}

/** If it turns out to be long, it starts again as a long plan, which counts as a script, like a long transaction. */
function firstAttempt(
  { takeLong }: BlockingRequest,
  session: Session,
  take: (context: ExecutionContext) => CommandResult,
): Promise<Reply> {
  if (!takeLong) return runPlanned((_, __, context) => take(context), session, []);
  const { longScript, workLimits } = session.server;
  const plan: FirstAttempt = (_, __, context) => {
    const outcome = unlessLong(workLimits, () => take(context), MAX_ATTEMPT_MS);
    if (outcome !== LONG) return outcome;
    longScript.expect({ name: session.lastCommand, isFunction: false, words: [] }, performance.now());
    return LONG;
  };
  const planLong: LongPlanCommand = async (_, __, context) => {
    const outcome = await takeLong(session, context);
    longScript.check();
    return outcome;
  };
  return runPlanned(plan, session, [], planLong);
}

export function isOfKind(space: ReadableKeyspace, key: Buffer, kind: CollectionType): boolean {
  const stored = space.get(key);
  return stored !== undefined && typeOf(stored) === kind;
}

const MAX_TIMEOUT_S = Number.MAX_SAFE_INTEGER / 1000;

/** Parses a number of seconds, which may have a fraction. */
function timeoutIn(arg: Buffer): number | ReplyError {
  const text = String(arg);
  const seconds = /^[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?$/.test(text) ? Number(text) : Number.NaN;
  if (Number.isNaN(seconds)) return new ReplyError("ERR timeout is not a float or out of range");
  if (seconds > MAX_TIMEOUT_S) return new ReplyError("ERR timeout is out of range");
  // Timers are limited to 31 bits, so nobody waits longer than 24 days.
  return seconds < 0 ? new ReplyError("ERR timeout is negative") : Math.min(2 ** 31 - 1, Math.ceil(seconds * 1000));
}

/** Runs an ordinary command, by its name. */
type Write = (session: Session, context: ExecutionContext, name: string, args: Args) => CommandResult;

export function blockingCommands(find: FindCommand): readonly SessionCommand[] {
  const write: Write = (session, context, name, args) => {
    const command = find(name);
    return command?.kind === "write"
      ? writeNow(session, command, args, context)
      : { reply: new ReplyError(`ERR unknown command '${name}'`), operations: [] };
  };
  return [...POPS.map((row) => blockingPop(row, write)), ...TIMED.map((row) => withTimeout(row, write))];
}

/** Pops from the first key that is not empty, using the ordinary command `of`. */
interface PopRow {
  readonly name: string;
  readonly of: string;
  readonly kind: CollectionType;
  readonly summary: string;
}

const POPS: readonly PopRow[] = [
  { name: "blpop", of: "lpop", kind: "list", summary: "Takes the first item of a list, or waits for one." },
  { name: "brpop", of: "rpop", kind: "list", summary: "Takes the last item of a list, or waits for one." },
  {
    name: "bzpopmin",
    of: "zpopmin",
    kind: "zset",
    summary: "Takes the member with the lowest score, or waits for one.",
  },
  {
    name: "bzpopmax",
    of: "zpopmax",
    kind: "zset",
    summary: "Takes the member with the highest score, or waits for one.",
  },
];

const blockingPop = ({ name, of, kind, summary }: PopRow, write: Write): SessionCommand =>
  blocking({
    name,
    arity: -3,
    ...(kind === "zset" ? { group: "sorted-set", flags: ["write", "fast"] } : { flags: ["write"] }),
    keys: [1, -2, 1],
    summary,
    read: (args) => {
      const timeoutMs = timeoutIn(args.at(-1) as Buffer);
      if (typeof timeoutMs !== "number") return timeoutMs;
      const keys = args.slice(0, -1);
      const take: BlockingRequest["take"] = (session, context, isWaiting) => {
        const { space } = context;
        const key = keys.find((one) => (isWaiting ? isOfKind(space, one, kind) : space.get(one) !== undefined));
        if (!key) return undefined;
        const { reply, operations } = write(session, context, of, [key]);
        if (reply instanceof ReplyError) return { reply, operations };
        const rest: readonly Reply[] = kind === "zset" ? itemsOf(reply) : [reply as Reply];
        return { reply: [key, ...rest], operations };
      };
      return { keys, timeoutMs, timeoutReply: NO_LIST, waitGroup: kind, take };
    },
  });

/** The ordinary command `of`, with a time-out before or after its arguments. */
interface TimedRow extends Pick<BlockingRow, "name" | "arity" | "group" | "flags" | "access" | "keys" | "summary"> {
  readonly of: string;
  readonly kind: CollectionType;
  /** Whether the time-out comes before the other arguments. */
  readonly isFirst: boolean;
  readonly timeoutReply: Reply;
  readonly keysIn: (args: Args) => Args;
  /** The arguments for a single one of the keys. */
  readonly only: (args: Args, key: Buffer) => Args;
}

const withTimeout = (row: TimedRow, write: Write): SessionCommand => {
  const { of, isFirst, timeoutReply, kind, keysIn, only, ...rest } = row;
  return blocking({
    ...rest,
    ...(isFirst && { keysIn: (args: Args) => keysIn(args.slice(1)) }),
    read: (words) => {
      const timeoutMs = timeoutIn(isFirst ? at(words, 0) : (words.at(-1) as Buffer));
      if (typeof timeoutMs !== "number") return timeoutMs;
      const args = isFirst ? words.slice(1) : words.slice(0, -1);
      const take: BlockingRequest["take"] = (session, context, isWaiting) => {
        const ready = isWaiting ? keysIn(args).find((key) => isOfKind(context.space, key, kind)) : undefined;
        if (isWaiting && !ready) return undefined;
        const outcome = write(session, context, of, ready ? only(args, ready) : args);
        const isNothing = outcome.reply === null || outcome.reply === NO_LIST;
        return isNothing ? undefined : outcome;
      };
      return { keys: keysIn(args), timeoutMs, timeoutReply, waitGroup: kind, take };
    },
  });
};

/** Moves wait for one list, the first argument. */
const MOVE = {
  kind: "list",
  flags: ["write", "deny-oom"],
  access: ["rw", "w"],
  keys: [1, 2, 1],
  isFirst: false,
  timeoutReply: null,
  keysIn: (args: Args): Args => args.slice(0, 1),
  only: (args: Args): Args => args,
} as const;

const counted = keysCounted();
const ONE = Buffer.from("1");

/** These commands name any number of keys, after their count. */
const COUNTED = {
  arity: -5,
  flags: ["write"],
  isFirst: true,
  timeoutReply: NO_LIST,
  keysIn: counted,
  only: (args: Args, key: Buffer): Args => [ONE, key, ...args.slice(1 + counted(args).length)],
} as const;

const TIMED: readonly TimedRow[] = [
  {
    ...MOVE,
    name: "blmove",
    of: "lmove",
    arity: 6,
    summary: "Moves an item from one list to another, or waits for one.",
  },
  {
    ...MOVE,
    name: "brpoplpush",
    of: "rpoplpush",
    arity: 4,
    summary: "Moves the last item of a list to the front of another, or waits for one.",
  },
  {
    ...COUNTED,
    name: "blmpop",
    of: "lmpop",
    kind: "list",
    summary: "Takes items of the first list that has some, or waits for them.",
  },
  {
    ...COUNTED,
    name: "bzmpop",
    of: "zmpop",
    group: "sorted-set",
    kind: "zset",
    summary: "Takes members of the first sorted set that has some, or waits for them.",
  },
];
