/**
 * Fields of hashes that expire. The log's time is far ahead of the clock here, so it stands still until a test moves it,
 * and nothing is removed until a test asks for it.
 */
import { Random } from "@coracle/sim";
import { testSeed } from "@coracle/testing";
import { beforeAll, beforeEach, describe, expect, it } from "vitest";
import { backup } from "../src/backup/backup.ts";
import { restore } from "../src/backup/restore.ts";
import { operation } from "../src/store/apply/operations.ts";
import { isSystemRow } from "../src/store/collections/parts.ts";
import { encodeEntry } from "../src/store/encoding/entry.ts";
import { decodeSnapshot } from "../src/store/snapshot.ts";
import { DATABASES_VERSION } from "../src/store/versions.ts";
import { send, wordsOf } from "./support/conversation.ts";
import { sharedSolo, tempDir } from "./support/fixtures.ts";
import { startSolo } from "./support/solo-server.ts";
import { TestConnection } from "./support/test-connection.ts";

const solo = sharedSolo();
let now = 4_000_000_000_000;

const linesIn = (text: string): string[] => text.split(/\s*[|\n]\s*/).filter(Boolean);
const run = (text: string, { server } = solo) => send(server.port, ...linesIn(text).map(wordsOf));
const names = (count: number): string[] => Array.from({ length: count }, (_, n) => `f${n}`);
const pairs = (count: number): string => `${names(count).join(" 1 ")} 1`;
const reap = (limit = 1000) => solo.log.propose(encodeEntry(now, [operation("reap", String(limit))]));
const LONG = "x".repeat(70);
/** A long value moves a hash's fields into rows of their own. */
const FORMS = [
  ["packed", "1"],
  ["large", LONG],
] as const;

async function pass(ms: number): Promise<void> {
  now += ms;
  await solo.log.propose(encodeEntry(now, []));
}

async function reapAll(): Promise<void> {
  while ((solo.store.nextReap() ?? Number.POSITIVE_INFINITY) <= now) await reap();
}

beforeAll(() => pass(0));
beforeEach(() => run("flushall | config resetstat"));

describe.each(FORMS)("in a %s hash", (_, value) => {
  it("an expired field is invisible to commands at once, before it is deleted", async () => {
    await run(`hset h a 1 b ${value} | hpexpire h 1500 fields 1 a | rpush keys h`);
    await pass(1499);
    expect(await run("httl h fields 3 a b c | hpttl h fields 1 a | hlen h")).toEqual([
      "*3 [:1, :-1, :-2]",
      "*1 [:1]",
      ":2",
    ]);
    await pass(1);
    const answers = await run(`
      hget h a | hlen h | hkeys h | hscan h 0 match a | hrandfield h | hrandfield h 5 | hrandfield h -2 | hdel h a
      hpersist h fields 1 a | hexpire h 9 fields 1 a | sort keys by nosort get *->a | hincrby h a 5 | httl h fields 1 a`);
    expect(answers).toEqual([
      ...["$-1", ":1", "*1 [$1 b]", "*2 [$1 0, *0]", "$1 b", "*1 [$1 b]", "*2 [$1 b, $1 b]", ":0"],
      ...["*1 [:-2]", "*1 [:-2]", "*1 [$-1]", ":5", "*1 [:-1]"],
    ]);
  });

  it("the key and its TTL disappear when the last field expires", async () => {
    await run(`hset h a 1 b ${value} | pexpireat h ${now + 900} | hpexpire h 10 fields 1 a | hpexpire h 20 fields 1 b`);
    await pass(20);
    expect(await run("exists h | type h | keys * | hset h c 1 | hgetall h | ttl h")).toEqual([
      ...[":0", "+none", "*0", ":1", "*2 [$1 c, $1 1]", ":-1"],
    ]);
  });

  it("expired fields cause notifications and invalidations, also after MOVE and SWAPDB", async () => {
    await run(`hset h a 1 b ${value} | hpexpire h 10 fields 1 a | hpexpire h 20 fields 1 b | move h 3 | swapdb 3 5`);
    using line = await TestConnection.open(solo.server.port);
    for (const text of ["hello 3", "select 5", "client tracking on", "hlen h", "psubscribe __keyevent@5*"])
      await line.sendLine(text);
    await line.sendLine("config set notify-keyspace-events EA");
    const heard = async (): Promise<string> => {
      await pass(10);
      await reapAll();
      return String(
        (await line.sendLine("echo"))
          .join()
          .match(/(?<=5__:)\w+|invalidate/g)
          ?.sort(),
      );
    };
    expect([await heard(), await heard()]).toEqual(["hexpired,invalidate", "del,hexpired"]);
    expect((await run("info stats"))[0]).toMatch(/expired_subkeys:2\s+expired_keys:0/);
  });

  it("INFO counts a field that a script lets expire at once", async () => {
    await run("hset h a 1 b 2");
    await run("eval redis.call(unpack(ARGV)) 0 hexpire h 0 fields 1 a");
    expect((await run("info stats"))[0]).toMatch(/expired_subkeys:1\s/);
  });

  it("WATCH notices each field that expires, before it is removed", async () => {
    await run(`hset h a 1 b 1 c ${value} | hpexpire h 10 fields 1 a | hpexpire h 20 fields 1 b`);
    using line = await TestConnection.open(solo.server.port);
    const outcomes: unknown[] = [];
    for (const ms of [9, 1, 9, 1]) {
      for (const text of ["watch h", "multi", "set k 1"]) await line.sendLine(text);
      await pass(ms);
      outcomes.push(...(await line.sendLine("exec")));
    }
    expect(outcomes).toEqual(["*1 [+OK]", "*-1", "*1 [+OK]", "*-1"]);
  });
});

it("a small hash orders fields as Redis does: expiring ones by time, then the others by insertion", async () => {
  const answers = await run(`
    hset h z 1 b 1 y 1 a 1 | hset h b 2 | hkeys h | hexpire h 20 fields 1 a | hexpire h 10 fields 1 y | hkeys h
    object encoding h | hpersist h fields 1 y | hkeys h`);
  const orders = answers.filter((answer) => answer.startsWith("*4")).map((answer) => answer.replace(/[^a-z]/g, ""));
  expect([orders, answers[6]]).toEqual([["zbya", "yazb", "azby"], "$10 listpackex"]);
});

it("one log entry deletes a limited number of expired fields, and later ones delete the rest", async () => {
  await run(`hset h ${pairs(700)} stays 1 | hpexpire h 5 fields 700 ${names(700).join(" ")} | copy h other`);
  await run("hpexpire other 5 fields 1 stays");
  await pass(5);
  await reap(300);
  expect(await run("hlen h | dbsize | info stats")).toEqual([":1", ":1", expect.stringContaining("subkeys:1001\r")]);
  await reapAll();
  expect([...solo.store.reader().parts.range({})].filter(({ key }) => !isSystemRow(key))).toHaveLength(1);
  expect([solo.store.nextReap(), await run("hkeys h")]).toEqual([undefined, ["*1 [$5 stays]"]]);
});

interface Field {
  value: string;
  at?: number;
}

it("random hash commands reply as a model does, regardless of when expired fields are deleted", async () => {
  const random = new Random(testSeed);
  const model = new Map<string, Map<string, Field>>();
  const keyOf = (): [string, string] => [random.pick(["0", "1"]), random.pick(["h", "i"])];
  for (let round = 0; round < 120; round++) {
    const script: [command: string, answer: unknown][] = [];
    for (let step = 0; step < 12; step++) {
      const [[database, key], name] = [
        keyOf(),
        random.pick(["a", "b", "c", "d", "n".repeat(1100)].slice(0, 4 + (round % 9 === 8 ? 1 : 0))),
      ];
      const hash = model.get(database + key) ?? new Map<string, Field>();
      model.set(database + key, hash);
      const field = hash.get(name);
      const add = (command: string, answer: unknown) => script.push([`select ${database}`, "+OK"], [command, answer]);
      const choice = random.int(20);
      if (choice < 4) {
        add(`hset ${key} ${name} 7`, field ? ":0" : ":1");
        hash.set(name, { value: "7" });
      } else if (choice < 7) {
        hash.set(name, { ...field, value: String(Number(field?.value ?? 0) + 1) });
        add(`hincrby ${key} ${name} 1`, `:${hash.get(name)?.value}`);
      } else if (choice < 15) {
        const ms = random.int(12);
        add(`hpexpire ${key} ${ms} fields 1 ${name}`, `*1 [:${field ? (ms === 0 ? 2 : 1) : -2}]`);
        if (field && ms > 0) field.at = now + ms;
        else hash.delete(name);
      } else if (choice < 16) {
        add(`hpersist ${key} fields 1 ${name}`, `*1 [:${field ? (field.at ? 1 : -1) : -2}]`);
        delete field?.at;
      } else if (choice < 17) add(`hdel ${key} ${name}`, hash.delete(name) ? ":1" : ":0");
      else if (choice < 19) {
        const [toDatabase, to] = keyOf();
        if (toDatabase + to === database + key || hash.size === 0) continue;
        add(`copy ${key} ${to} db ${toDatabase} replace`, ":1");
        model.set(toDatabase + to, structuredClone(hash));
      } else if (random.chance(0.3)) {
        add("flushdb", "+OK");
        for (const other of ["h", "i"]) model.delete(database + other);
      } else if (hash.size > 0) {
        add(`rename ${key} aside`, "+OK");
        add(`rename aside ${key}`, "+OK");
      }
    }
    for (const [[database, key], hash] of model) {
      const times = [...hash.values()].map(({ at }) => `, :${at ?? -1}`).join("");
      script.push([`select ${database}`, "+OK"], [`hlen ${key}`, `:${hash.size}`]);
      script.push([`exists ${key}`, `:${Math.min(1, hash.size)}`]);
      const fields = `${hash.size + 1} none ${[...hash.keys()].join(" ")}`;
      script.push([`hpexpiretime ${key} fields ${fields}`, `*${hash.size + 1} [:-2${times}]`]);
    }
    const answers = await run(script.map(([command]) => command).join("|"));
    expect(script.map(([command], i) => [command, answers[i]])).toEqual(script);
    await pass(random.int(5));
    for (const hash of model.values()) for (const [name, { at }] of hash) if (at && at <= now) hash.delete(name);
    if (round % 40 === 0) await solo.store.flush();
    if (random.chance(0.5)) await reap(1 + random.int(2));
    if (round % 10 !== 0) continue;
    await reapAll();
    const expiring = [...model.values()].filter((hash) => [...hash.values()].some(({ at }) => at));
    expect(solo.store.countExpiringHashes(0) + solo.store.countExpiringHashes(1)).toBe(expiring.length);
    expect(solo.store.count().expiring).toBe(0);
  }
});

describe("snapshots and backups", () => {
  const WRITTEN = `
    hset h a 1 b 1 | hpexpire h 900000 fields 1 a | select 2 | hset h a 1 b ${LONG} | hpexpire h 900000 fields 2 a b
    select 0 | hset soon a 1 b 1 | hpexpire soon 5 fields 1 a | hset timed a 1 | pexpireat timed 5000000000000
    hpexpire timed 900000 fields 1 a`;
  const ASKED = "hpttl h fields 2 a b | select 2 | hpttl h fields 2 a b | info keyspace";
  const shown = async (): Promise<string> => (await run(ASKED)).join().replace(/\$\d+|avg_ttl=\d+/g, "");

  it("a backup keeps field TTLs, and passes verification although fields are about to expire", async () => {
    const dir = tempDir();
    await run(WRITTEN);
    const before = await shown();
    expect(before).toMatch(/db0:keys=3,expires=1,,subexpiry=3\s+db2:keys=1,expires=0,,subexpiry=1/);
    const { target } = solo;
    const { file } = await backup({ target, dir, keep: 1 });
    await run("flushall");
    const restored = await restore({ target, path: file, from: "latest", replace: false, now: () => now });
    expect([restored.verified, await shown()]).toEqual([4, before]);
  });

  it("a member restored from a snapshot also deletes expired fields", async () => {
    await run(WRITTEN);
    await using other = await startSolo();
    const { at, chunks } = await solo.store.snapshot();
    await other.store.restore(at, chunks);
    await other.log.propose(encodeEntry(now + 900_000, [operation("reap", "100")]));
    expect(await run("info keyspace", other)).toEqual([expect.stringMatching(/db0:keys=2,\S+subexpiry=0\s*$/)]);
  });

  it("backups use the older format until a field has a TTL, and again after FLUSHALL", async () => {
    const marks: unknown[] = [];
    for (const text of ["hset h a 1 | hexpire h 9 fields 1 none", "hexpire h 9 fields 1 a", "flushall"]) {
      await run(text);
      for await (const part of decodeSnapshot((await solo.store.backup()).chunks))
        if ("header" in part) marks.push(part.header.hasShardsFormat);
    }
    expect(marks).toEqual([undefined, true, undefined]);
  });
});

it.each([
  ["streaming", /^-ERR older version: other/],
  ["connecting", /^-TRYAGAIN other must be running/],
] as const)(
  "HEXPIRE and HPERSIST are refused while a member may run an older version (it is %s)",
  async (state, refusal) => {
    await using own = await startSolo();
    await run("select 1 | hset h a 1", own);
    const lag = { durableIndex: 0, isFull: false, lagEntries: 0, lagBytes: 0, lagMs: 0 };
    own.log.become({ replicas: [{ id: "other", state, commandsVersion: DATABASES_VERSION, ...lag }] });
    const { entries } = own.log;
    const answers = await run("select 1 | hexpire h 9 fields 1 a | hpersist h fields 1 a | httl h fields 1 a", own);
    expect(answers.slice(1)).toEqual([expect.stringMatching(refusal), expect.stringMatching(refusal), "*1 [:-1]"]);
    expect(own.log.entries).toBe(entries);
  },
);
