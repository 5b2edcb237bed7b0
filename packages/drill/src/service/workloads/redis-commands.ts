/** Sends the requests of `redis-model.ts`, and gives their replies the model's form. */
import type { CommandInput, CommandOutput } from "../../anomalies/commands.ts";
import { DrillError, isDrillError } from "../../errors.ts";
import { reasonOf } from "../../wait.ts";
import type { RedisReply } from "../redis.ts";
import { listOf, type RedisCall, type RedisCommands } from "./client.ts";
import { requireNoEviction } from "./locks.ts";
import { FIELDS, KEYS, REDIS_COMMANDS, type RedisRequest, TTL_UNIT_MS, type Type, type Words } from "./redis-model.ts";
import { multi } from "./transactions.ts";

const pairsIn = (reply: RedisReply) =>
  Object.fromEntries(listOf(reply).flatMap((name, n, all) => (n % 2 === 0 ? [[name, Number(all[n + 1])]] : [])));

/** The command that reads a whole key, with the words that follow the key, and the value in its reply. */
const READS: Record<Type, readonly [words: readonly [string, ...string[]], valueIn: (reply: RedisReply) => unknown]> = {
  string: [["GET"], (reply) => reply ?? ""],
  list: [["LRANGE", "0", "-1"], listOf],
  hash: [["HGETALL"], pairsIn],
  set: [["SMEMBERS"], (reply) => Object.fromEntries(listOf(reply).map((member) => [member, 1]))],
  zset: [["ZRANGE", "0", "-1", "WITHSCORES"], pairsIn],
};

/** In a transaction, because a command without an answer may take effect between two reads. */
async function inspect(call: RedisCall, prefix: string, type: Type) {
  const [[name, ...rest], valueIn] = READS[type];
  const reads = KEYS.map((key) => [name, prefix + key, ...rest]);
  const ttls = KEYS.map((key) => ["PTTL", prefix + key]);
  const [a = null, b = null, ...times] = listOf(await multi(call, [...reads, ...ttls]));
  const [ttlOfA, ttlOfB] = times.map(Number).map((ms) => (ms < 0 ? 0 : Math.max(1, Math.round(ms / TTL_UNIT_MS))));
  return { values: { a: valueIn(a), b: valueIn(b) }, ttls: { a: ttlOfA, b: ttlOfB } };
}

/** Servers change a collection's encoding when it grows. So each set of keys has its own length of fields and items. */
const PADDINGS = [0, 700, 100].map((length) => ".".repeat(length));
const withoutPadding = (reply: unknown): unknown => JSON.parse(JSON.stringify(reply).replaceAll(/\.{100,}/g, ""));

type Commands = readonly (readonly string[])[];

/** Each command is in ARGV, after the number of its words. */
const SCRIPT = `local replies, at = {}, 1
while at <= #ARGV do
  local last = at + tonumber(ARGV[at])
  replies[#replies + 1] = redis.call(unpack(ARGV, at + 1, last))
  at = last + 1
end
return replies`;

const SEND_SEVERAL = {
  MULTI: multi,
  async DISCARD(call: RedisCall, commands: Commands) {
    for (const words of [["MULTI"], ...commands]) await call(...words);
    return call("DISCARD");
  },
  EVAL(call: RedisCall, commands: Commands, keys: readonly string[]) {
    const args = commands.flatMap((words) => [String(words.length), ...words]);
    return call("EVAL", SCRIPT, String(keys.length), ...keys, ...args);
  },
};

async function changeWatched(call: RedisCall, key: string, command: readonly string[]) {
  await call("WATCH", key);
  const reply = await call(...command);
  // The command has taken effect, whatever a later error promises.
  const outcome = await multi(call, [["DEL", `${key}:other`]]).catch((cause: unknown) => {
    throw isDrillError(cause, "impossible") ? cause : new DrillError("not-settled", `EXEC failed: ${reasonOf(cause)}`);
  });
  return [reply, outcome];
}

async function send(call: RedisCall, key: string, { set, request }: CommandInput<RedisRequest>): Promise<unknown> {
  const prefix = `${key}:${set}:`;
  const inFull = (word: string): string => {
    if (word === "a" || word === "b") return prefix + word;
    return FIELDS.includes(word) ? word + PADDINGS[set % PADDINGS.length] : word;
  };
  const named = (words: Words) => words.map(String).map(inFull);
  if (request === "probe") return requireNoEviction(call).then(() => null);
  if ("inspect" in request) return inspect(call, prefix, request.inspect);
  if ("watch" in request) return changeWatched(call, prefix + request.watch, named(request.command));
  if ("through" in request) return SEND_SEVERAL[request.through](call, request.commands.map(named), named(KEYS));
  return call(...named(request));
}

export const redisCommands: RedisCommands<CommandInput<RedisRequest>, CommandOutput> = {
  operations: Object.fromEntries(REDIS_COMMANDS.map((name) => [name, name])),
  perform: async (call, key, input) => ({ reply: withoutPadding(await send(call, key, input)) }),
};
