/** Queues in Redis: a list with blocking pops, and a stream with a consumer group. */
import type { QueueInput as In, QueueOutput as Out } from "../../anomalies/queue.ts";
import { type Round, type RoundPlan, type Script, untilAnswered } from "../../client-workload.ts";
import { reasonOf } from "../../wait.ts";
import type { RedisReply } from "../redis.ts";
import { listOf, numberIn, type RedisCall, type RedisCommands } from "./client.ts";
import { listByIndex } from "./second-look.ts";

/** The short waits end at about the time when a push that was sent with them is committed. */
const BLOCKS_MS = [5, 10, 20, 50, 1000, 1000];
const GROUP = "drill";
/** Only the first of the entries that a consumer gets at once may be acknowledged. */
const MAX_TAKEN = 3;
/** Some items stay pending, which a failover must not forget. */
const ACK_SHARE = 0.8;
/** Each client's share of pushes. Pushes should often meet each other, and a list should often be empty. */
const PUSH_SHARES = { list: [1, 0.3, 0], stream: [1, 1, 0.8, 0.1, 0, 0] };

export function planQueue({ random, value }: Round, type: "list" | "stream"): RoundPlan<In, Out> {
  let current = 0;
  function* client(pushShare: number): Script<In, Out> {
    if (type === "stream") yield* untilAnswered<In, Out>({ op: "create", queue: current });
    for (;;) {
      const queue = current;
      if (random.chance(pushShare)) {
        yield { op: "push", queue, item: value() };
        continue;
      }
      const outcome = yield { op: "take", queue, blockMs: random.pick(BLOCKS_MS) };
      // A pop without an answer could excuse any later loss, so its list gets no more items.
      if (outcome.kind === "unknown" && type === "list" && queue === current) current++;
      const { items: [item] = [], id } = outcome.kind === "done" ? outcome.output : ({} as Out);
      if (item !== undefined && id !== undefined && random.chance(ACK_SHARE)) yield { op: "ack", queue, item, id };
    }
  }
  function* finish(): Script<In, Out> {
    for (let queue = 0; queue <= current; queue++) yield* untilAnswered<In, Out>({ op: "remaining", queue });
  }
  return { clients: PUSH_SHARES[type].map(client), finish: finish() };
}

const waitMs = (input: In): number => (input.op === "take" ? input.blockMs : 0);

export const redisLists: RedisCommands<In, Out> = {
  operations: { push: "RPUSH", take: "BLPOP" },
  secondLook: {
    after: "remaining",
    by: "LLEN and LINDEX",
    commandOf: (key, { queue }) => `LRANGE ${key}:${queue} 0 -1`,
    look: async (call, key, { queue }) => ({ items: await listByIndex(call, `${key}:${queue}`) }),
  },
  waitMs,
  async perform(call, prefix, input) {
    const key = `${prefix}:${input.queue}`;
    if (input.op === "push") return call("RPUSH", key, String(input.item)).then(() => ({}));
    if (input.op !== "take") return { items: listOf(await call("LRANGE", key, "0", "-1")).map(numberIn) };
    const popped = await call("BLPOP", key, String(input.blockMs / 1000));
    return { items: popped === null ? [] : [numberIn(listOf(popped)[1])] };
  },
};

/** `from` is `>` for entries that were never delivered, and `0` for those that are pending. */
async function readGroup(call: RedisCall, key: string, from: string, ...options: string[]) {
  const reply = await call("XREADGROUP", "GROUP", GROUP, "consumer", ...options, "STREAMS", key, from);
  const entries = reply === null ? [] : listOf(listOf(listOf(reply)[0])[1]).map(listOf);
  // A pending entry that is no longer in the stream has no fields.
  return entries.flatMap(([id, fields]) => (fields ? [{ id: String(id), item: numberIn(listOf(fields)[1]) }] : []));
}

/** Returns a handler that takes the error with this code for an empty answer. */
const orNothing =
  (code: string) =>
  (error: unknown): never[] => {
    if (reasonOf(error).startsWith(code)) return [];
    throw error;
  };

/** More than a round can add. */
const MAX_ENTRIES = "10000";

/** An entry that the group has forgotten is still in the stream, so it counts too. `pending` shows the difference. */
async function pendingByRange(call: RedisCall, key: string): Promise<Out> {
  const entries = listOf(await call("XRANGE", key, "-", "+", "COUNT", MAX_ENTRIES)).map(listOf);
  const rows = await call("XPENDING", key, GROUP, "-", "+", MAX_ENTRIES).catch(orNothing("NOGROUP"));
  const ids = new Set(listOf(rows).map((row) => listOf(row)[0]));
  const itemsOf = (some: typeof entries) => some.map(([, fields]) => numberIn(listOf(fields)[1]));
  return { items: itemsOf(entries), pending: itemsOf(entries.filter(([id]) => ids.has(id))) };
}

const nothing = (_: RedisReply): Out => ({});

export const redisStreams: RedisCommands<In, Out> = {
  operations: { push: "XADD", take: "XREADGROUP", ack: "XACK" },
  secondLook: {
    after: "remaining",
    by: "XRANGE",
    commandOf: (key) => `XREADGROUP GROUP ${GROUP} consumer STREAMS ${key} 0`,
    look: pendingByRange,
  },
  waitMs,
  async perform(call, key, input) {
    if (input.op === "push") return call("XADD", key, "*", "item", String(input.item)).then(nothing);
    if (input.op === "ack") return call("XACK", key, GROUP, input.id).then(nothing);
    if (input.op === "create")
      return call("XGROUP", "CREATE", key, GROUP, "0", "MKSTREAM").catch(orNothing("BUSYGROUP")).then(nothing);
    if (input.op === "take") {
      const taken = await readGroup(call, key, ">", "COUNT", String(MAX_TAKEN), "BLOCK", String(input.blockMs));
      return { items: taken.map(({ item }) => item), ...(taken[0] && { id: taken[0].id }) };
    }
    // The first read makes all that is left pending. A stream that has lost its group has nothing left to deliver.
    const pending = await readGroup(call, key, ">")
      .then(() => readGroup(call, key, "0"))
      .catch(orNothing("NOGROUP"));
    return { items: pending.map(({ item }) => item) };
  },
};
