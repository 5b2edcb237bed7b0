/** Transactions that read some of three lists, and append to some. */
import type { TransactionInput as In, TransactionOutput as Out } from "../../anomalies/transactions.ts";
import { type Round, type RoundPlan, type Script, untilAnswered } from "../../client-workload.ts";
import { DrillError } from "../../errors.ts";
import type { KeyValue } from "../etcd-messages.ts";
import type { RedisReply } from "../redis.ts";
import { type EtcdCommands, listOf, numberIn, type RedisCall, type RedisCommands } from "./client.ts";
import { get, isUnchanged, put, txn } from "./etcd-requests.ts";
import { listByIndex } from "./second-look.ts";

const LISTS = ["x", "y", "z"];
const CLIENTS = 3;
const MAX_APPENDS = 3;
/** A long transaction gives others more chances to come in between. It must find each list the same every time. */
const LONG_READS = [...LISTS, ...LISTS, ...LISTS, ...LISTS];

export function planTransactions({ random, operations, value }: Round): RoundPlan<In, Out> {
  const ways = operations.filter((op) => op !== "read");
  function* client(): Script<In, Out> {
    for (;;) {
      const some = LISTS.filter(() => random.chance(0.5));
      const appends = Array.from({ length: random.int(MAX_APPENDS + 1) }, () => [random.pick(LISTS), value()] as const);
      yield { op: random.pick(ways), reads: some.length > 0 ? some : [random.pick(LISTS)], appends };
    }
  }
  function* observer(): Script<In, Out> {
    for (;;) yield { op: ways.includes("multi") ? "multi" : random.pick(ways), reads: LONG_READS, appends: [] };
  }
  function* finish(): Script<In, Out> {
    for (const list of LISTS) yield* untilAnswered<In, Out>({ op: "read", reads: [list], appends: [] });
  }
  return { clients: ways.length > 0 ? [...Array.from({ length: CLIENTS }, client), observer()] : [], finish: finish() };
}

/** ARGV[1] is the number of keys that are read. Each further key gets one further argument. */
const SCRIPT = `local count, lists = tonumber(ARGV[1]), {}
for n = 1, count do lists[n] = redis.call('LRANGE', KEYS[n], 0, -1) end
for n = count + 1, #KEYS do redis.call('RPUSH', KEYS[n], ARGV[n - count + 1]) end
return lists`;

type Command = readonly string[];

/** Not pipelined: if MULTI were rejected, the commands behind it would run one by one. Null if WATCH has aborted it. */
export async function multi(call: RedisCall, commands: readonly Command[]): Promise<readonly RedisReply[] | null> {
  await call("MULTI");
  for (const command of commands) await call(...command);
  const reply = await call("EXEC");
  return reply === null ? null : repliesOfExec(reply);
}

export function repliesOfExec(reply: RedisReply | undefined): readonly RedisReply[] {
  const failure = listOf(reply).find((each) => each instanceof Error);
  if (failure) throw new DrillError("impossible", `a command within MULTI failed: ${failure.message}`);
  return listOf(reply);
}

async function readsOf(call: RedisCall, key: string, { op, reads, appends }: In) {
  const readKeys = reads.map((list) => `${key}:${list}`);
  const ranges = readKeys.map((each) => ["LRANGE", each, "0", "-1"]);
  const pushes = appends.map(([list, value]) => ["RPUSH", `${key}:${list}`, String(value)] as const);
  if (op === "multi") return multi(call, [...ranges, ...pushes]);
  if (op === "script") {
    const keys = [...readKeys, ...pushes.map((push) => push[1])];
    const values = pushes.map((push) => push[2]);
    return listOf(await call("EVAL", SCRIPT, String(keys.length), ...keys, String(reads.length), ...values));
  }
  if (op === "watch") await call("WATCH", ...readKeys);
  const lists: RedisReply[] = [];
  for (const range of ranges) lists.push(await call(...range));
  return op === "watch" && (await multi(call, pushes)) === null ? null : lists;
}

export const redisTransactions: RedisCommands<In, Out> = {
  operations: { multi: "MULTI", watch: "WATCH", script: "EVAL", read: "LRANGE" },
  secondLook: {
    after: "read",
    by: "LLEN and LINDEX",
    commandOf: (key, { reads }) => `LRANGE ${key}:${reads[0]} 0 -1`,
    look: async (call, key, { reads }) => [await listByIndex(call, `${key}:${reads[0]}`)],
  },
  async perform(call, key, input) {
    const lists = await readsOf(call, key, input);
    return lists ? input.reads.map((_, n) => listOf(lists[n]).map(numberIn)) : "aborted";
  },
};

const wordsIn = (pair: KeyValue | undefined): string[] => pair?.value.split(" ") ?? [];

/** etcd can't append. So a list is read, and written back on the condition that it has not changed. */
export const etcdTransactions: EtcdCommands<In, Out> = {
  operations: { txn: "Txn" },
  secondLook: {
    after: "read",
    by: "Range",
    commandOf: (key, { reads }) => `Txn with Range ${key}:${reads[0]}`,
    look: async (etcd, key, { reads }) => [
      wordsIn((await etcd.call("KV/Range", { key: `${key}:${reads[0]}` })).kvs[0]).map(numberIn),
    ],
  },
  async perform(etcd, key, { reads, appends }) {
    const keyOf = (list: string): string => `${key}:${list}`;
    const written = [...new Set(appends.map(([list]) => list))];
    const before = written.length > 0 ? (await txn(etcd, written.map(keyOf).map(get))).pairs : [];
    const conditions = written.map((list, n) => isUnchanged(keyOf(list), before[n]?.modRevision ?? 0));
    const puts = written.map((list, n) => {
      const values = appends.filter(([name]) => name === list).map(([, value]) => value);
      return put(keyOf(list), [...wordsIn(before[n]), ...values].join(" "));
    });
    const { hasSucceeded, pairs } = await txn(etcd, [...reads.map(keyOf).map(get), ...puts], conditions);
    return hasSucceeded ? reads.map((_, n) => wordsIn(pairs[n]).map(numberIn)) : "aborted";
  },
};
