/**
 * The workload of `coracle drill kvstore --fault reshard`. It writes keys before the slots migrate and verifies them
 * afterwards. Meanwhile it increments counters, whose history the drill checks.
 */
import { setTimeout as delay } from "node:timers/promises";
import { type Access, DrillError, type Increment, type Member, type ShardsPlugin } from "@coracle/drill";
import { formatReply } from "./client/client.ts";
import { RoutingClient } from "./drill-client.ts";
import { openPrimary } from "./drill-connect.ts";
import { MAX_MEMBERS_PER_SHARD, MAX_SHARDS } from "./node/sharding/layout.ts";
import { DEFAULT_MEMBERS_PER_SHARD } from "./node/sharding/shard-settings.ts";
import type { Reply } from "./reply.ts";
import { SLOTS, slotOf } from "./shards/slot.ts";

/** Generous, since a timed-out increment would lengthen the write pause that the counters measure. */
const TIMEOUT_MS = 10_000;

/** The keys of a batch share a slot, so that one command writes them. */
const BATCHES = 128;
const KEYS_PER_BATCH = 400;
const MAX_TRIES = 200;
const RETRY_MS = 50;

const COUNTERS = 16;
const INCREMENT_EVERY_MS = 10;
/** How often replicas are polled, to find those that have become primaries. */
const POLL_MS = 200;

/** A hash tag of slot 0. Shards give away their highest slots, so this one stays with shard 0. */
export const SLOT_0_TAG = "{06S}";

export const shards: ShardsPlugin = {
  firstShardTag: SLOT_0_TAG,
  rule: {
    configMap: "kvstore-config",
    lease: "kvstore-leader",
    port: 8080,
    maxShards: MAX_SHARDS,
    maxMembersPerShard: MAX_MEMBERS_PER_SHARD,
    defaultMembersPerShard: DEFAULT_MEMBERS_PER_SHARD,
  },
  fill: writeKeys,
  count: startCounters,
};

/** Returns `count` hash tags whose slots are spread evenly over all slots. */
export function spreadTags(count: number): string[] {
  const tags = new Map<number, string>();
  for (let n = 0; tags.size < count; n++) tags.set(Math.floor((slotOf(Buffer.from(`${n}`)) * count) / SLOTS), `{${n}}`);
  return [...tags.values()];
}

/** Writes keys whose values are their names. The returned function verifies and deletes them, or says what is wrong. */
async function writeKeys(access: Access, prefix: string): Promise<() => Promise<string | undefined>> {
  const batches = spreadTags(BATCHES).map((tag) =>
    Array.from({ length: KEYS_PER_BATCH }, (_, n) => `${prefix}${tag}:${n}`),
  );
  await sendAll(access, batches, (keys) => ["MSET", ...keys.flatMap((key) => [key, key])]);
  return async () => {
    const values = (await sendAll(access, batches, (keys) => ["MGET", ...keys])).flatMap((reply) => reply as Reply[]);
    const wrong = batches.flat().filter((key, n) => formatReply(values[n] ?? null) !== key);
    if (wrong.length > 0)
      return `${wrong.length} keys that were written before are lost or changed, such as ${wrong[0]}.`;
    await sendAll(access, batches, (keys) => ["DEL", ...keys]);
    return undefined;
  };
}

/** Sends one command per batch, with retries. So the commands must be idempotent. */
async function sendAll(access: Access, batches: readonly string[][], commandOf: (keys: string[]) => string[]) {
  const client = new RoutingClient(access, TIMEOUT_MS);
  const sendWithRetry = async (words: readonly string[]): Promise<Reply> => {
    for (let left = MAX_TRIES; ; left--) {
      const outcome = await client.send(words);
      if (outcome.kind === "done") return outcome.output;
      if (left === 0)
        throw new DrillError("not-settled", `${words[0]} of ${words[1]} keeps failing: ${outcome.reason}`);
      await delay(RETRY_MS);
    }
  };
  try {
    const replies: Reply[] = [];
    for (const keys of batches) replies.push(await sendWithRetry(commandOf(keys)));
    return replies;
  } finally {
    client.close();
  }
}

/** An increment and one other command, so that slots move under a mixed pipeline. */
const incrementOf = (key: string, n: number): string[][] => [
  n % 2 === 0 ? ["INCR", key] : ["EVAL", "return redis.call('INCR', KEYS[1])", "1", key],
  n % 3 === 0 ? ["SPUBLISH", key, "message"] : ["GET", key],
];

/** Increments the counters on every member that answers as a primary, even a deposed one. Returns a stop function. */
function startCounters(access: Access, prefix: string, record: (increment: Increment) => void): () => Promise<void> {
  const keys = spreadTags(COUNTERS).map((tag) => `${prefix}${tag}:counter`);
  // Each redirection between two increments would cost a commit, and so lengthen the pauses that are measured.
  keys.sort((a, b) => slotOf(Buffer.from(a)) - slotOf(Buffer.from(b)));
  const commands = keys.flatMap(incrementOf);
  const running = new Map<string, Promise<unknown>>();
  let isStopping = false;
  const incrementOn = async (member: Member, shard: number): Promise<void> => {
    await using client = await openPrimary(access, member, TIMEOUT_MS);
    while (!isStopping) {
      const calledAt = performance.now();
      const replies = await client.callEach(commands);
      const returnedAt = performance.now();
      for (const [n, key] of keys.entries()) {
        const value = replies[2 * n];
        if (typeof value === "number") record({ key, shard, value, calledAt, returnedAt });
      }
      await delay(INCREMENT_EVERY_MS);
    }
  };
  const poll = (): void => {
    for (const member of access.members()) {
      if (member.shard === undefined || running.has(member.name)) continue;
      const end = () => running.delete(member.name);
      running.set(member.name, incrementOn(member, member.shard).then(end, end));
    }
  };
  const timer = setInterval(poll, POLL_MS);
  poll();
  return async () => {
    isStopping = true;
    clearInterval(timer);
    await Promise.all(running.values());
  };
}
