/** What hashes, sets, lists and sorted sets have in common. A large one must answer like a small one. */
import { Random } from "@coracle/sim";
import { describe, expect, it } from "vitest";
import { sharedSolo } from "./support/fixtures.ts";
import { flat, framesIn } from "./support/frames.ts";
import { resp, talk } from "./support/raw.ts";

const solo = sharedSolo();

type Words = readonly (string | number)[];

async function send(...commands: readonly Words[]): Promise<string[]> {
  const bytes = commands.map((words) => resp(...words.map(String)));
  return framesIn(await talk(solo.server.port, Buffer.concat([...bytes, resp("quit")])))
    .slice(0, -1)
    .map(flat);
}

interface Type {
  readonly name: string;
  readonly add: (key: string, ...members: string[]) => Words;
  readonly remove: (key: string, ...members: string[]) => Words;
  readonly all: (key: string) => Words;
  readonly count: string;
  /** Commands that change a key of this type. `pick` chooses members. */
  readonly changes: readonly ((key: string, pick: () => string) => Words)[];
  readonly reads: readonly ((key: string, pick: () => string) => Words)[];
  readonly isUnordered: boolean;
}

const TYPES: readonly Type[] = [
  {
    name: "hash",
    add: (key, ...members) => ["hset", key, ...members.flatMap((member) => [member, 1])],
    remove: (key, ...members) => ["hdel", key, ...members],
    all: (key) => ["hgetall", key],
    count: "hlen",
    changes: [
      (key, pick) => ["hset", key, pick(), pick(), pick(), pick()],
      (key, pick) => ["hsetnx", key, pick(), pick()],
      (key, pick) => ["hincrby", key, `n${pick()}`, 3],
      (key, pick) => ["hdel", key, pick(), pick()],
    ],
    reads: [(key, pick) => ["hmget", key, pick(), pick()], (key, pick) => ["hexists", key, pick()]],
    isUnordered: true,
  },
  {
    name: "set",
    add: (key, ...members) => ["sadd", key, ...members],
    remove: (key, ...members) => ["srem", key, ...members],
    all: (key) => ["smembers", key],
    count: "scard",
    changes: [
      (key, pick) => ["sadd", key, pick(), pick()],
      (key, pick) => ["srem", key, pick(), pick()],
      (key) => ["sunionstore", "union", key, "none"],
    ],
    reads: [(key, pick) => ["smismember", key, pick(), pick()], (key) => ["sintercard", 2, key, key]],
    isUnordered: true,
  },
  {
    name: "list",
    add: (key, ...members) => ["rpush", key, ...members],
    remove: (key, first, ...more) => (more.length > 0 ? ["ltrim", key, 0, 0] : ["lrem", key, 0, first as string]),
    all: (key) => ["lrange", key, 0, -1],
    count: "llen",
    changes: [
      (key, pick) => ["lpush", key, pick(), pick()],
      (key, pick) => ["rpush", key, pick(), pick(), pick()],
      (key) => ["lpop", key],
      (key) => ["rpop", key, 2],
      (key, pick) => ["linsert", key, "before", pick(), pick()],
      (key, pick) => ["lrem", key, -2, pick()],
      (key, pick) => ["lset", key, 3, pick()],
      (key) => ["lmove", key, key, "left", "right"],
      (key) => ["ltrim", key, 1, -2],
    ],
    reads: [(key, pick) => ["lpos", key, pick(), "rank", -1, "count", 0], (key) => ["lindex", key, -4]],
    isUnordered: false,
  },
  {
    name: "zset",
    add: (key, ...members) => ["zadd", key, ...members.flatMap((member) => [5, member])],
    remove: (key, ...members) => ["zrem", key, ...members],
    all: (key) => ["zrange", key, 0, -1, "withscores"],
    count: "zcard",
    changes: [
      (key, pick) => ["zadd", key, pick().length, pick(), Number(pick()) / 8, pick()],
      (key, pick) => ["zincrby", key, -1.5, pick()],
      (key, pick) => ["zrem", key, pick(), pick()],
      (key) => ["zremrangebyrank", key, 2, 3],
      (key) => ["zpopmax", key],
      (key, pick) => ["zadd", key, "gt", "ch", pick(), pick()],
    ],
    reads: [
      (key, pick) => ["zrank", key, pick()],
      (key, pick) => ["zrangebyscore", key, `(${pick()}`, "+inf", "limit", 1, 3],
      (key) => ["zcount", key, -1, 4],
      (key, pick) => ["zrevrange", key, 1, pick()],
    ],
    isUnordered: false,
  },
];

const members = Array.from({ length: 700 }, (_, i) => `pad${i}`);
const items = (text: string | undefined) =>
  (text ?? "")
    .replace(/^[^[]*/, "")
    .slice(1, -1)
    .split(", ")
    .sort();

describe.each(TYPES)("a $name", (type) => {
  const { name, add, remove, all, count } = type;

  it("is deleted with its last member, and then the key may have any type", async () => {
    expect(await send(["del", "k"], add("k", "a"), remove("k", "a"), ["exists", "k"], ["set", "k", 1])).toEqual([
      ...[expect.any(String), ":1", ":1", ":0", "+OK"],
    ]);
  });

  it("makes commands of other types fail with WRONGTYPE", async () => {
    const others = TYPES.filter((other) => other !== type);
    const commands = others.flatMap((other) => [other.add("k", "b"), other.all("k"), [other.count, "k"]]);
    const replies = await send(
      ["del", "k"],
      add("k", "a"),
      ["type", "k"],
      ...commands,
      ["get", "k"],
      ["incr", "k"],
      [count, "k"],
    );
    expect(replies.slice(2, 3)).toEqual([`+${name}`]);
    expect(new Set(replies.slice(3, -1))).toEqual(
      new Set(["-WRONGTYPE Operation against a key holding the wrong kind of value"]),
    );
    expect(replies.at(-1)).toBe(":1");
  });

  it("keeps its TTL when it changes, and works with RENAME, COPY and SCAN TYPE", async () => {
    const replies = await send(
      ...[["flushall"], add("k", "a"), ["expireat", "k", 4000000000], add("k", "b"), remove("k", "a")],
      ...[["expiretime", "k"], ["rename", "k", "l"], ["copy", "l", "m"], add("m", "c"), [count, "l"], [count, "m"]],
      ...[
        ["expiretime", "m"],
        ["scan", 0, "type", name],
        ["scan", 0, "type", "string"],
      ],
    );
    expect(replies.slice(5)).toEqual([
      ...[":4000000000", "+OK", ":1", name === "list" ? ":2" : ":1", ":1", ":2", ":4000000000"],
      ...["*2 [$1 0, *2 [$1 l, $1 m]]", "*2 [$1 0, *0]"],
    ]);
  });

  it("aborts a WATCH when it changes, even if it is large", async () => {
    await send(["del", "k"], add("k", ...members));
    const talkOver = (...between: Words[]) =>
      send(["watch", "k"], ...between, ["multi"], ["set", "seen", 1], ["exec"]).then((replies) => replies.at(-1));
    expect(await talkOver([count, "k"], remove("k", "nobody"))).toBe("*1 [+OK]");
    expect(await talkOver(add("k", "new"))).toBe("*-1");
    expect(await talkOver(remove("k", "pad7"))).toBe("*-1");
  });

  it.each([1])("gives the same replies in its small (packed) and large (multi-row) encodings", async (seed) => {
    const random = new Random(seed);
    const pick = () => String(random.int(30));
    const commands: Words[] = [];
    for (let i = 0; i < 300; i++) {
      const command = random.pick([...type.changes, ...type.changes, ...type.reads]);
      const drawn = Array.from({ length: 8 }, pick);
      for (const key of ["small", "large"]) {
        const left = [...drawn];
        commands.push(command(key, () => left.shift() as string));
      }
      // The keys must never become empty, because a new key would be packed.
      for (const key of ["small", "large"]) commands.push(add(key, "base"));
    }
    commands.push(all("small"), all("large"));
    const replies = await send(
      ...[["flushall"], add("small", "base"), add("large", "base")],
      ...[add("large", ...members), remove("large", ...members)],
      // With these, the first removals do not empty the keys.
      ...["small", "large"].map((key) => add(key, ...members.slice(0, 10))),
      ...commands,
    );
    expect((await send(["object", "encoding", "large"]))[0]).toMatch(/ (hashtable|quicklist|skiplist)$/);
    const answers = replies.slice(-commands.length);
    for (let i = 0; i < commands.length; i += 2) {
      const [small, large] = [answers[i], answers[i + 1]];
      if (type.isUnordered && i === commands.length - 2) expect(items(small)).toEqual(items(large));
      else expect([commands[i], large]).toEqual([commands[i], small]);
    }
  });
});

describe("sets", () => {
  it("SPOP removes distinct members, and SRANDMEMBER draws them about uniformly", async () => {
    const replies = await send(["sadd", "r", ...members], ["spop", "r", 200], ["scard", "r"], ["spop", "r"]);
    expect(replies.slice(2)).toEqual([":500", expect.stringMatching(/^\$\d+ pad\d+$/)]);
    expect(new Set(items(replies[1])).size).toBe(200);
    const [drawn = ""] = await send(["srandmember", "r", -20000]);
    const counts = new Map<string, number>();
    for (const member of items(drawn)) counts.set(member, (counts.get(member) ?? 0) + 1);
    // Each is drawn 40 times on average. Chance alone never makes that fewer than 8 or more than 90 times.
    expect(counts.size).toBe(499);
    expect(Math.min(...counts.values())).toBeGreaterThan(8);
    expect(Math.max(...counts.values())).toBeLessThan(90);
  });

  it("a set of integers is listed in numeric order, with the encoding intset", async () => {
    const replies = await send(["sadd", "n", 10, 9, -3, 100, 0, -20], ["smembers", "n"], ["object", "encoding", "n"]);
    expect(replies.slice(1)).toEqual(["*6 [$3 -20, $2 -3, $1 0, $1 9, $2 10, $3 100]", "$6 intset"]);
  });
});

it("SORT, GEORADIUS, BITFIELD and GETEX add no log entry when they only read", async () => {
  await send(["rpush", "o", 2, 1], ["geoadd", "p", 1, 1, "a"], ["set", "b", "x"]);
  const before = solo.log.entries;
  const replies = await send(
    ...[
      ["sort", "o"],
      ["georadius", "p", 1, 1, 1, "km"],
      ["georadiusbymember", "p", "a", 1, "km"],
    ],
    ...[
      ["bitfield", "b", "get", "u8", 0],
      ["getex", "b"],
      ["getex", "none", "ex", 0],
    ],
  );
  expect(replies).toEqual(["*2 [$1 1, $1 2]", "*1 [$1 a]", "*1 [$1 a]", "*1 [:120]", "$1 x", "$-1"]);
  expect(solo.log.entries).toBe(before);
  await send(["sort", "o", "store", "q"]);
  expect(solo.log.entries).toBe(before + 1);
});

it("a score or timeout of a million digits and a letter is refused without stalling the server", async () => {
  const word = `${"1".repeat(1_000_000)}x`;
  expect(await send(["zadd", "digits", word, "a"], ["zcount", "digits", word, 1], ["blpop", "digits", word])).toEqual([
    "-ERR value is not a valid float",
    "-ERR min or max is not a float",
    "-ERR timeout is not a float or out of range",
  ]);
});
