/** What kvstore's releases can store, in the order in which it came. Most rows need a newer format than the last. */
import { createHash } from "node:crypto";
import { type Content, FAR_FUTURE_MS, range } from "../sample.ts";
import type { Site } from "../site.ts";

type Words = readonly (string | number)[];
export type Send = (...command: Words) => Promise<unknown>;

export interface Feature {
  readonly since: string;
  readonly writes: readonly Words[];
  /** Reads what the keys of database 0 and their values don't show. */
  read?(send: Send): Promise<Content>;
}

/** Enough that a collection is stored in several parts. */
const many = range(700);
const SCRIPT = "return 42";
const LIBRARY = '#!lua name=library\nredis.register_function("one", function() return 1 end)';

const FEATURES = {
  strings: {
    since: "preview-1",
    writes: [
      ...range(50).map((number) => ["SET", `key:${number}`, `value ${number}`]),
      ["SET", "é 漢字", "\0\r\n ü"],
      ["SET", "empty", ""],
      ["SET", "k".repeat(1500), "of a long key"],
      ["SET", "large", "0123456789".repeat(1000)],
      ["SET", "counter", 37],
      ["SET", "expiring", "in 2100", "PXAT", FAR_FUTURE_MS],
    ],
  },
  collections: {
    since: "preview-2",
    writes: [
      ["HSET", "hash", ...many.flatMap((number) => [`field ${number}`, number])],
      ["RPUSH", "list", ...many],
      ["SADD", "set", ...many.map((number) => `member ${number}`)],
      ["ZADD", "sorted", ...many.flatMap((number) => [((number * 7) % 101) + 0.5, `member ${number}`])],
      ...range(250).map((number) => ["XADD", "stream", `${number}-1`, "number", number]),
      ["XGROUP", "CREATE", "stream", "group", 0],
      ["XREADGROUP", "GROUP", "group", "consumer", "COUNT", 5, "STREAMS", "stream", ">"],
      ["PFADD", "distinct", ...many],
      ["HSET", "small hash", "a", 1],
      ["RPUSH", "small list", "a", "b"],
      ["SADD", "small set", 1, 2],
      ["ZADD", "small sorted", "-inf", "a"],
    ],
    read: async (send) => ({
      pending: await send("XPENDING", "stream", "group"),
      distinct: await send("PFCOUNT", "distinct"),
    }),
  },
  scriptsAndUsers: {
    since: "preview-2",
    writes: [
      ["SCRIPT", "LOAD", SCRIPT],
      ["FUNCTION", "LOAD", LIBRARY],
      ["ACL", "SETUSER", "reader", "on", ">test password", "~hash", "+@read"],
    ],
    read: async (send) => ({
      script: await send("EVALSHA", createHash("sha1").update(SCRIPT).digest("hex"), 0),
      function: await send("FCALL", "one", 0),
      user: ((await send("ACL", "LIST")) as string[]).filter((line) => line.startsWith("user reader ")),
    }),
  },
  databases: {
    since: "0.1.0",
    writes: [
      ["SELECT", 3],
      ["SET", "key:1", "of database 3", "PXAT", FAR_FUTURE_MS],
      ["SELECT", 9],
      ["RPUSH", "list", "of database 9, and then 15"],
      ["SELECT", 0],
      ["SWAPDB", 9, 15],
    ],
    async read(send) {
      const databases: Record<number, unknown> = {};
      for (const database of [3, 9, 15]) {
        await send("SELECT", database);
        databases[database] = await readKeys(send);
      }
      await send("SELECT", 0);
      return { databases };
    },
  },
  expiringFields: {
    since: "0.1.0",
    writes: [
      ["HSET", "session", "expiring", 1, "lasting", 2],
      ["HPEXPIREAT", "session", FAR_FUTURE_MS, "FIELDS", 1, "expiring"],
    ],
    read: async (send) => ({
      fieldExpiries: await send("HPEXPIRETIME", "session", "FIELDS", 2, "expiring", "lasting"),
    }),
  },
  splitStrings: {
    since: "0.2.0",
    writes: [
      ["SETRANGE", "split", 200_000, "end"],
      ["SETBIT", "split", 70_001, 1],
      ["APPEND", "split", " and more"],
    ],
  },
  settings: {
    since: "0.2.0",
    writes: [["CONFIG", "SET", "slowlog-max-len", 77]],
    read: async (send) => ({ setting: await send("CONFIG", "GET", "slowlog-max-len") }),
  },
} satisfies Record<string, Feature>;

export type FeatureName = keyof typeof FEATURES;

/** The features of the site's release, up to `last`. */
export function featuresOf(site: Site, last?: FeatureName): Feature[] {
  const count = last && Object.keys(FEATURES).indexOf(last) + 1;
  return Object.values(FEATURES)
    .slice(0, count)
    .filter(({ since }) => site.isSince(since));
}

const sorted = (answer: unknown) => (answer as string[]).toSorted();
const pairs = (answer: unknown) =>
  (answer as string[]).flatMap((field, index, all) => (index % 2 === 0 ? `${field}=${all[index + 1]}` : []));

const VALUE_READERS: Readonly<Record<string, (send: Send, key: string) => Promise<unknown>>> = {
  string: (send, key) => send("GET", key),
  hash: (send, key) => send("HGETALL", key).then(pairs).then(sorted),
  list: (send, key) => send("LRANGE", key, 0, -1),
  set: (send, key) => send("SMEMBERS", key).then(sorted),
  zset: (send, key) => send("ZRANGE", key, 0, -1, "WITHSCORES"),
  stream: (send, key) => send("XRANGE", key, "-", "+"),
};

/** Every key of the selected database, with its type, its expiry and its value. */
export async function readKeys(send: Send): Promise<Content> {
  const entries = sorted(await send("KEYS", "*")).map(async (key) => {
    const type = String(await send("TYPE", key));
    return [key, { type, expiry: await send("PEXPIRETIME", key), value: await VALUE_READERS[type]!(send, key) }];
  });
  return Object.fromEntries(await Promise.all(entries));
}
