/** Sends the requests of `redis-model.ts`, and gives their replies the model's form. */
import type { CommandInput, CommandOutput } from "../../anomalies/commands.ts";
import type { RedisReply } from "../redis.ts";
import { listOf, type RedisCall, type RedisCommands } from "./client.ts";
import { requireNoEviction } from "./locks.ts";
import { KEYS, REDIS_COMMANDS, type RedisRequest, TTL_UNIT_MS, type Type } from "./redis-model.ts";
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

export const redisCommands: RedisCommands<CommandInput<RedisRequest>, CommandOutput> = {
  operations: Object.fromEntries(REDIS_COMMANDS.map((name) => [name, name])),
  async perform(call, key, { set, request }) {
    const prefix = `${key}:${set}:`;
    if (request === "probe") return requireNoEviction(call).then(() => ({ reply: null }));
    if ("inspect" in request) return { reply: await inspect(call, prefix, request.inspect) };
    return {
      reply: await call(...request.map((word) => (word === "a" || word === "b" ? prefix + word : String(word)))),
    };
  },
};
