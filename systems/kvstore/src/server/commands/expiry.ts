/** Expiry options and commands. Every kind of time is converted to milliseconds since 1970 before it is logged. */
import { NOT_AN_INTEGER, type Reply, ReplyError } from "../../reply.ts";
import { operation } from "../../store/apply/operations.ts";
import { MAX_LONG } from "../../store/collections/arguments.ts";
import { peek } from "../../store/collections/strings.ts";
import { parseInteger } from "../../store/encoding/numbers.ts";
import { expiryIn, MAX_TIME_MS } from "../../store/encoding/value.ts";
import {
  type Args,
  at,
  type FreesSpace,
  keyword,
  type ReadCommand,
  type WriteCommand,
  writeCommand,
} from "../command.ts";
import type { Command } from "../session/command.ts";

export interface TimeUnit {
  readonly scale: number;
  readonly isAbsolute: boolean;
}

/** The expiry options of SET. */
export const TIME_OPTIONS: Readonly<Record<string, TimeUnit>> = {
  EX: { scale: 1000, isAbsolute: false },
  PX: { scale: 1, isAbsolute: false },
  EXAT: { scale: 1000, isAbsolute: true },
  PXAT: { scale: 1, isAbsolute: true },
};

/** Parses a time that must be in the future, as for SET. Returns milliseconds since 1970. */
export function futureTime(arg: Buffer, unit: TimeUnit, now: number, command: string): number | ReplyError {
  const value = parseInteger(arg);
  if (value === undefined) return NOT_AN_INTEGER;
  const time = value > 0n ? absolute(value, unit, now) : undefined;
  return time ?? invalidExpire(command);
}

/** Limits the time to the range that can be stored. Undefined if 64 bits cannot hold it. */
function absolute(value: bigint, { scale, isAbsolute }: TimeUnit, now: number): number | undefined {
  const span = value * BigInt(scale);
  const time = span + (isAbsolute ? 0n : BigInt(now));
  if (span !== BigInt.asIntN(64, span) || time > MAX_LONG) return undefined;
  return Math.min(MAX_TIME_MS, Math.max(0, Number(time)));
}

const invalidExpire = (command: string): ReplyError =>
  new ReplyError(`ERR invalid expire time in '${command}' command`);

/** The condition of EXPIRE. NX excludes all others, and GT excludes LT. */
function conditionOf(options: readonly Buffer[]): string | ReplyError {
  const unknown = options.find((option) => !["NX", "XX", "GT", "LT"].includes(keyword(option)));
  if (unknown) return new ReplyError(`ERR Unsupported option ${unknown}`);
  const given = new Set(options.map(keyword));
  if (given.has("NX") && given.size > 1)
    return new ReplyError("ERR NX and XX, GT or LT options at the same time are not compatible");
  if (given.has("GT") && given.has("LT"))
    return new ReplyError("ERR GT and LT options at the same time are not compatible");
  // GT implies XX. LT alone also accepts keys without an expiry, so LT with XX is a condition of its own.
  if (given.has("LT")) return given.has("XX") ? "XXLT" : "LT";
  return given.has("GT") ? "GT" : ([...given][0] ?? "");
}

function planExpire(name: string, unit: TimeUnit, args: Args, now: number): ReturnType<WriteCommand["plan"]> {
  const condition = conditionOf(args.slice(2));
  if (condition instanceof ReplyError) return condition;
  const value = parseInteger(at(args, 1));
  if (value === undefined) return NOT_AN_INTEGER;
  const time = absolute(value, unit, now);
  return time === undefined ? invalidExpire(name) : operation("expireAt", at(args, 0), String(time), condition);
}

/** A time in the past removes the key at once. */
function freesBy(unit: TimeUnit, args: Args, now: number): FreesSpace {
  const value = parseInteger(at(args, 1));
  const time = value === undefined ? undefined : absolute(value, unit, now);
  return time !== undefined && time <= now ? "now" : "later";
}

const expireCommand = (name: string, option: string, summary: string): WriteCommand => ({
  kind: "write",
  name,
  arity: -3,
  flags: ["fast"],
  keys: [1, 1, 1],
  summary,
  freesSpace: (args, now) => freesBy(TIME_OPTIONS[option] as TimeUnit, args, now),
  plan: (args, now) => planExpire(name, TIME_OPTIONS[option] as TimeUnit, args, now),
});

/** Answers -2 if the key does not exist, and -1 if it has no expiry. */
const timeCommand = (name: string, summary: string, show: (expiresAt: number, now: number) => number): ReadCommand => ({
  kind: "read",
  name,
  arity: 2,
  flags: ["fast", "no-touch"],
  keys: [1, 1, 1],
  summary,
  run: (space, args): Reply => {
    const stored = peek(space, at(args, 0));
    if (!stored) return -2;
    const expiresAt = expiryIn(stored);
    return expiresAt === undefined ? -1 : show(expiresAt, Math.min(expiresAt, space.timeMs));
  },
});

export const EXPIRY_COMMANDS: readonly Command[] = [
  expireCommand("expire", "EX", "Sets the time to live of a key in seconds."),
  expireCommand("pexpire", "PX", "Sets the time to live of a key in milliseconds."),
  expireCommand("expireat", "EXAT", "Sets the second since 1970 at which a key expires."),
  expireCommand("pexpireat", "PXAT", "Sets the millisecond since 1970 at which a key expires."),
  timeCommand("ttl", "Tells the time to live of a key in seconds.", (at, now) => Math.floor((at - now + 500) / 1000)),
  timeCommand("pttl", "Tells the time to live of a key in milliseconds.", (at, now) => at - now),
  timeCommand("expiretime", "Tells the second since 1970 at which a key expires.", (at) =>
    Math.floor((at + 500) / 1000),
  ),
  timeCommand("pexpiretime", "Tells the millisecond since 1970 at which a key expires.", (at) => at),
  writeCommand({
    name: "persist",
    arity: 2,
    flags: ["fast", "allow-oom"],
    summary: "Removes the expiry of a key.",
    plan: (args) => operation("persist", at(args, 0)),
  }),
];
