/** Sends the cases of `redis-cases.ts`. A case that was too slow to prove anything rejects with `not-settled`. */
import { setTimeout as delay } from "node:timers/promises";
import { COUNT_EXISTS } from "../../anomalies/commands.ts";
import { DrillError, isDrillError } from "../../errors.ts";
import { reasonOf } from "../../wait.ts";
import type { RedisReply } from "../redis.ts";
import { listOf, type RedisCall, type RedisChannel } from "./client.ts";
import { type RedisCase, type Through, WATCHED_LATE } from "./redis-cases.ts";
import { KEYS, SCRATCH_KEY, type Words } from "./redis-types/draw.ts";
import { BLOCK_MS } from "./redis-types/waiters.ts";
import { multi } from "./transactions.ts";

type Command = readonly string[];

export const pipeline = (call: RedisCall, commands: readonly Command[]) =>
  Promise.all(commands.map((words) => call(...words)));

/** Each command is in ARGV, after the number of its words. */
const SCRIPT = `local replies, at = {}, 1
while at <= #ARGV do
  local last = at + tonumber(ARGV[at])
  if ARGV[at + 1] == '${COUNT_EXISTS}' then
    local sum = 0
    for _ = 1, tonumber(ARGV[last]) do sum = sum + redis.call('EXISTS', ARGV[at + 2]) end
    replies[#replies + 1] = sum
  else
    replies[#replies + 1] = redis.call(unpack(ARGV, at + 1, last))
  end
  at = last + 1
end
return replies`;

function scriptOf(commands: readonly Command[], keys: Command): Command {
  const args = commands.flatMap((words) => [String(words.length), ...words]);
  return ["EVAL", SCRIPT, String(keys.length), ...keys, ...args];
}

type Send = (call: RedisCall, commands: readonly Command[], keys: Command) => Promise<RedisReply | undefined>;

const SEND: Record<Through, Send> = {
  alone: pipeline,
  pipeline,
  MULTI: multi,
  EVAL: (call, commands, keys) => call(...scriptOf(commands, keys)),
  "EVAL in MULTI": async (call, commands, keys) => (await multi(call, [scriptOf(commands, keys)]))?.[0],
  async DISCARD(call, commands) {
    for (const words of [["MULTI"], ...commands]) await call(...words);
    return call("DISCARD");
  },
};

const EXPIRY_MS = 5;
/** Time for WATCH to come before the end. */
const WATCHED_EXPIRY_MS = 100;
const MAX_EXPIRY_CHECKS = 5;

/**
 * Resolves, once the key or its fields have expired, with whether it was watched before that.
 *
 * The server's clock may be wrong, so it is asked. Not about the key itself, which it would then remove, but about a
 * witness that expires later. The answer comes with a write, after which no failover and no clock may bring the key back.
 */
async function expire(call: RedisCall, key: string, fields: Command | undefined, isWatched: boolean): Promise<boolean> {
  const [witness, ttlMs] = [`${key}:witness`, isWatched ? WATCHED_EXPIRY_MS : EXPIRY_MS];
  const ending = fields
    ? ["HPEXPIRE", key, `${ttlMs}`, "FIELDS", `${fields.length}`, ...fields]
    : ["PEXPIRE", key, `${ttlMs}`];
  await multi(call, [ending, ["SET", witness, "", "PX", `${ttlMs + 2}`]]);
  const isInTime = isWatched && (await call("WATCH", key).then(() => call("EXISTS", key))) === 1;
  for (let left = MAX_EXPIRY_CHECKS; left > 0; left--) {
    await delay(ttlMs + EXPIRY_MS);
    // Not in a transaction, which would end the watch.
    if ((await call("SET", witness, "", "NX", "PX", "1")) !== null) return isInTime;
  }
  throw new DrillError("not-settled", "the key has not expired yet");
}

/** The command is very likely blocked by then. If not, it gets the same reply. */
const HEAD_START_MS = 20;
const WAKE_UP_MS = 1000;

/**
 * Sends the command that blocks. Returns the function that resolves with its reply, after the write that should wake it.
 * Its timeout counts only if the server answered others for a second after that write, and before the timeout.
 */
async function block(channel: RedisChannel, command: Command, key: string): Promise<() => Promise<RedisReply>> {
  const second = await channel.other("waiter");
  const endsAt = performance.now() + BLOCK_MS;
  const answer = second(...command).then((reply) => ({ reply, atMs: performance.now() }));
  await Promise.race([answer, delay(HEAD_START_MS)]);
  return async () => {
    const early = await Promise.race([answer, delay(WAKE_UP_MS, undefined, { ref: false })]);
    const wasServing = !early && (await channel("EXISTS", key).then(() => performance.now() < endsAt));
    const { reply, atMs } = await answer;
    const isEmpty = reply === null || (Array.isArray(reply) && reply.length === 0);
    if (!isEmpty || (wasServing && atMs > endsAt - HEAD_START_MS)) return reply;
    throw new DrillError("not-settled", "the blocked client's time was over too soon");
  };
}

/** The commands have taken effect by now, whatever a later error promises. */
function afterEffect(cause: unknown): never {
  throw isDrillError(cause, "impossible") ? cause : new DrillError("not-settled", `EXEC failed: ${reasonOf(cause)}`);
}

/** `named` gives the model's words the form in which they are sent. */
export async function sendCase(channel: RedisChannel, request: RedisCase, named: (words: Words) => Command) {
  const { setUp, expire: expiring, watch, blocked, through, commands } = request;
  const inFull = (word: string): string => named([word])[0] as string;
  const keys = named([...KEYS, SCRATCH_KEY]);
  // A transaction would end its own connection's watch.
  const watcher = watch && through.includes("MULTI") ? await channel.other("watcher") : channel;
  if (setUp) await channel(...named(setUp));
  const isWatchedToEnd = watch !== undefined && expiring !== undefined && !expiring.fields;
  const fields = expiring?.fields?.map(inFull);
  const isInTime = expiring && (await expire(watcher, inFull(expiring.key), fields, isWatchedToEnd));
  if (watch && !isWatchedToEnd) await watcher("WATCH", inFull(watch));
  const awaitServed = blocked && (await block(channel, named(blocked), inFull("a")));
  const replies = await SEND[through](channel, commands.map(named), keys);
  // Before version 7, Redis reads its clock twice in PEXPIRE, and removes the key at once if the time is over by then.
  if (commands[1]?.[0] === COUNT_EXISTS && listOf(replies)[1] === 0)
    throw new DrillError("not-settled", "the key expired at once");
  const served = await awaitServed?.();
  const outcome = watch && (await multi(watcher, [["DEL", inFull(SCRATCH_KEY)]]).catch(afterEffect));
  const exec = isWatchedToEnd && !isInTime ? WATCHED_LATE : outcome ? "committed" : "aborted";
  return { replies, blocked: served, exec: watch && exec };
}
