/** Sends the requests of `redis-model.ts`, and gives their replies the model's form. */
import type { CommandInput, CommandOutput } from "../../anomalies/commands.ts";
import { DrillError } from "../../errors.ts";
import { reasonOf } from "../../wait.ts";
import type { RedisReply } from "../redis.ts";
import { listOf, type RedisCall, type RedisChannel, type RedisCommands } from "./client.ts";
import { requireNoEviction } from "./locks.ts";
import { pipeline, sendCase } from "./redis-case-steps.ts";
import { REDIS_COMMANDS, type RedisRequest, redisModel } from "./redis-model.ts";
import { FIELDS, KEYS, SCRATCH_KEY, TTL_UNIT_MS, type Words } from "./redis-types/draw.ts";
import { HSETEX_KEEPTTL } from "./redis-types/expiring-hashes.ts";
import { GROUP, MAX_LISTED } from "./redis-types/streams.ts";
import { BLOCK_BYTES, BLOCK_LETTERS } from "./redis-types/strings.ts";
import type { Type } from "./redis-types/types.ts";
import { BLOCK_MS } from "./redis-types/waiters.ts";
import { repliesOfExec } from "./transactions.ts";

const pairsIn = (reply: RedisReply) =>
  Object.fromEntries(listOf(reply).flatMap((name, n, all) => (n % 2 === 0 ? [[name, Number(all[n + 1])]] : [])));

/** The command that reads a whole key, with the words after the key; the one that counts it; and the value in a reply. */
type Read = readonly [words: readonly [string, ...string[]], count: string, valueIn: (reply: RedisReply) => unknown];

const READS: Record<Type, Read> = {
  string: [["GET"], "STRLEN", (reply) => reply ?? ""],
  text: [["GET"], "STRLEN", (reply) => reply ?? ""],
  list: [["LRANGE", "0", "-1"], "LLEN", listOf],
  hash: [["HGETALL"], "HLEN", pairsIn],
  expiringHash: [["HGETALL"], "HLEN", pairsIn],
  set: [["SMEMBERS"], "SCARD", (reply) => Object.fromEntries(listOf(reply).map((member) => [member, 1]))],
  zset: [["ZRANGE", "0", "-1", "WITHSCORES"], "ZCARD", pairsIn],
  stream: [["XRANGE", "-", "+"], "XLEN", listOf],
};

const unitsOf = (ttlMs: RedisReply | undefined): number =>
  Number(ttlMs) < 0 ? 0 : Math.max(1, Math.round(Number(ttlMs) / TTL_UNIT_MS));

/** What else is read of a key: the times to live of its fields, or its consumer group. */
const detailsOf = (type: Type, key: string): Words[] => {
  if (type === "expiringHash") return [["HPTTL", key, "FIELDS", FIELDS.length, ...FIELDS]];
  return type === "stream"
    ? [
        ["XINFO", "GROUPS", key],
        ["XPENDING", key, GROUP, "-", "+", MAX_LISTED],
      ]
    : [];
};

function contentIn(type: Type, replies: readonly RedisReply[]) {
  const [whole = null, length, ttlMs] = repliesOfExec(replies.slice(0, 3));
  const [details, pending] = replies.slice(3);
  const value = READS[type][2](whole);
  const content = { value, length: Number(length) / (type === "text" ? BLOCK_BYTES : 1), ttl: unitsOf(ttlMs) };
  if (type === "expiringHash") {
    const ttlOf = (field: string): number => unitsOf(listOf(details)[FIELDS.indexOf(field.charAt(0))]);
    const fields = Object.entries(value as object).map(([field, number]) => [field, { number, ttl: ttlOf(field) }]);
    return { ...content, value: Object.fromEntries(fields) };
  }
  // Both fail for a stream that does not exist.
  if (!Array.isArray(details) || !Array.isArray(pending)) return content;
  const info = listOf(details[0] ?? []);
  return { ...content, group: { lastDelivered: info[info.indexOf("last-delivered-id") + 1], pending } };
}

/** In a transaction, because a command without an answer may take effect between two reads. */
async function inspect(call: RedisCall, type: Type, named: (words: Words) => string[]) {
  const [[name, ...rest], count] = READS[type];
  const reads = KEYS.flatMap((key) => [[name, key, ...rest], [count, key], ["PTTL", key], ...detailsOf(type, key)]);
  const replies = listOf((await pipeline(call, [["MULTI"], ...reads.map(named), ["EXEC"]])).at(-1));
  const half = replies.length / 2;
  return { a: contentIn(type, replies.slice(0, half)), b: contentIn(type, replies.slice(half)) };
}

/** Servers change a collection's encoding when it grows. So each set of keys has its own length of fields and items. */
const PADDINGS = [0, 700, 100].map((length) => ".".repeat(length));
const TEXT = new RegExp(`^[${BLOCK_LETTERS}]+$`);
const BLOCK = new RegExp([...BLOCK_LETTERS].map((letter) => `${letter}{1,${BLOCK_BYTES}}`).join("|"), "g");

/** Undoes what `inFull` does to keys, fields and texts. */
function inBrief(reply: unknown, prefix: string): unknown {
  const text = JSON.stringify(reply).replaceAll(prefix, "");
  const short = text.replaceAll(BLOCK, (run) => (run.length === BLOCK_BYTES ? run.charAt(0) : run));
  return JSON.parse(short.replaceAll(/\.{100,}/g, ""));
}

/** By operation: the versions that have a bug which would end most of their drills before any fault, and its effect. */
const KNOWN_BUGS: Readonly<Record<string, readonly [versions: RegExp, effect: string]>> = {
  // valkey-io/valkey#3036, which Redis 8.8 has too.
  [HSETEX_KEEPTTL]: [/^(redis_version:8\.|valkey_version:9\.0\.)\S*/m, "lose the value of a field that had expired"],
  // redis/redis#10767: an assertion fails if the first member is too long for the compact encoding.
  ZRANGESTORE: [/^redis_version:(6\.2\.\d+|7\.0\.0\b)/m, "crash"],
};

/** Rejects with `impossible` for such a version. Only an operation that was answered alone becomes part of others. */
async function requireMended(call: RedisCall, op: string): Promise<void> {
  const [versions, effect] = KNOWN_BUGS[op] ?? [];
  const version = versions?.exec(String(await call("INFO", "server")))?.[0].replace("_version:", " ");
  if (version) throw new DrillError("impossible", `${version} has a known bug, and may ${effect}`);
}

async function send(channel: RedisChannel, prefix: string, { op, set, request }: CommandInput<RedisRequest>) {
  const inFull = (word: string): string => {
    if (word === "a" || word === "b" || word === SCRATCH_KEY) return prefix + word;
    if (TEXT.test(word)) return word.replaceAll(/./g, (letter) => letter.repeat(BLOCK_BYTES));
    return FIELDS.includes(word) ? word + PADDINGS[set % PADDINGS.length] : word;
  };
  const named = (words: Words) => words.map(String).map(inFull);
  if (request === "probe") return requireNoEviction(channel).then(() => null);
  await requireMended(channel, op);
  if ("inspect" in request) return inspect(channel, request.inspect, named);
  return "through" in request ? sendCase(channel, request, named) : channel(...named(request));
}

/** These errors are answers about the data, which the model never predicts. */
const ABOUT_DATA = /WRONGTYPE|NOGROUP|BUSYGROUP|no such key|index out of range|not an integer|equal or smaller/;

/** Of several steps, one may fail because an earlier one was refused, or because the key has not expired yet. */
const errorAsReply =
  ({ op }: CommandInput) =>
  (error: unknown): string => {
    const reason = reasonOf(error);
    if (!ABOUT_DATA.test(reason)) throw error;
    if (redisModel.nonAtomic?.includes(op)) throw new DrillError("not-settled", reason);
    return reason;
  };

export const redisCommands: RedisCommands<CommandInput<RedisRequest>, CommandOutput> = {
  operations: Object.fromEntries(REDIS_COMMANDS.map((name) => [name, name])),
  waitMs: ({ request }) => (typeof request === "object" && "blocked" in request ? BLOCK_MS : 0),
  async perform(channel, key, input) {
    const prefix = `${key}:${input.set}:`;
    return { reply: inBrief(await send(channel, prefix, input).catch(errorAsReply(input)), prefix) };
  },
};
