/** What random calls don't show of the commands of Redis 8 and Valkey 9: time, rights, memory, layouts and upgrades. */
import { programIn, until } from "@coracle/testing";
import { beforeEach, describe, expect, it } from "vitest";
import { ReplyError } from "../src/reply.ts";
import { operation } from "../src/store/apply/operations.ts";
import { splitHeadIn } from "../src/store/collections/strings.ts";
import { encodeEntry } from "../src/store/encoding/entry.ts";
import { SHARDS_VERSION } from "../src/store/versions.ts";
import { received, send } from "./support/conversation.ts";
import { sharedSolo } from "./support/fixtures.ts";
import { commandsIn } from "./support/random-newer-commands.ts";
import { startRedisAt } from "./support/redis-server.ts";
import { type SoloServer, startSolo } from "./support/solo-server.ts";

const REDIS_8 = programIn("REDIS_8", "redis-server 8.8");

const solo = sharedSolo();
const run = (text: string, { server } = solo) => send(server.port, ...commandsIn(text));
beforeEach(() => run("flushall"));

const STREAM = "xadd s 1 f v | xadd s 2 f v | xadd s 3 f v | xgroup create s g 0 | xreadgroup group g c streams s >";
const NEW_OPTIONS = `bitop one a b c | xadd s acked 9 f v | xtrim s maxlen 9 delref | hexpire h 99 fields 1 f nx
  | zunionstore z 1 y aggregate count | zinterstore z 1 y aggregate count`;
const POLYGON = "geosearchstore z y bypolygon 3 0 0 1 1 0 1";
const WRITES = `${NEW_OPTIONS} | set a 1 ifne 2 | delex a ifeq 1 | delex a | msetex 2 a 1 b 2 ex 99 | increx n
  | hsetex h fields 1 f v | hgetex h persist fields 1 f | hgetdel h fields 1 f | xdelex s ids 1 8 | xackdel s g ids 1 8
  | xnack s g fail ids 1 8 | xreadgroup group g c claim 999999 streams s >`;

describe.skipIf(!REDIS_8)("as in Redis 8", () => {
  async function compare(text: string, comparable = (reply: string) => reply): Promise<string[]> {
    await using redis = await startRedisAt(REDIS_8 as string);
    const commands = commandsIn(text);
    const [ours, theirs] = await Promise.all([solo.server, redis].map(({ port }) => send(port, ...commands)));
    expect(received(commands, ours.map(comparable))).toEqual(received(commands, theirs.map(comparable)));
    return ours;
  }

  it("the commands have their keys, and need their rights", async () => {
    const calls = `${WRITES} | digest a`.split("|");
    const users = ["%R~* +@all", "%W~* +@all", "~a +@all", "~* +@fast", "~* +@write", "~* +@string +@hash"];
    const checks = users.flatMap((rules) => [
      `acl setuser u reset ${rules}`,
      ...calls.map((call) => `acl dryrun u ${call}`),
    ]);
    await compare([...calls.map((call) => `command getkeys ${call}`), ...checks].join("|"));
  });

  it("only those that add data are refused above maxmemory", async () => {
    // HEXPIRE is refused as in Redis 7.4.
    const writes = WRITES.replace(/hexpire[^|]+\|/, "");
    const replies = await compare(`${STREAM} | config set maxmemory 1 | ${writes} | config set maxmemory 0`);
    expect(replies).toContainEqual(expect.stringMatching(/^-OOM/));
  });

  it("times to live count from now, and past times remove", async () => {
    await compare(
      `msetex 1 a 1 ex 500 | ttl a | set a 2 ifeq 1 px 700000 | ttl a | increx n ex 300 enx | increx n ex 900 enx | ttl n
      | hsetex h ex 200 fields 1 f v | httl h fields 1 f | hgetex h px 400000 fields 1 f | httl h fields 1 f
      | set a 3 ifeq 2 pxat 1 | msetex 1 n 1 xx exat 1 | hsetex i pxat 1 fields 1 f v | exists a n i`,
      (reply) => reply.replace(/\d{3}/, (seconds) => `${Math.round(Number(seconds) / 100)}00`),
    );
  });

  it("split strings are compared, digested and combined whole", async () => {
    const long = "0123456789".repeat(4000);
    await compare(`delex none | set a ${long} | append a x | copy a kept | digest a | increx a | delex a ifeq ${long}y
      | setrange b 20000 b | bitop one b a b a b a | digest b | bitop diff1 b none a | digest b
      | set a ${long} ifeq ${long}x get | delex a ifeq ${long}`);
    expect(splitHeadIn(solo.store.reader().get(Buffer.from("kept")))).toBeDefined();
  });

  it("CLAIM delivers released entries, then the longest idle, then new ones", async () => {
    const claim = (count: number) => `xreadgroup group g d count ${count} claim 60000 streams s >`;
    await compare(
      `${STREAM} | xadd s 4 f v | xadd s 5 f v | xclaim s g c 0 1 time 9000 | xclaim s g c 0 2 time 5000
      | xnack s g fatal ids 1 3 | xinfo groups s | xpending s g - + 9 | ${claim(1)} | ${claim(1)} | ${claim(2)}
      | xinfo groups s | xreadgroup group g d claim 0 streams s 0`,
      (reply) => reply.replace(/:\d{13}\b/g, "long"),
    );
  });

  it("approximate trimming regards the groups too", async () => {
    await compare(
      `${STREAM} | xack s g 2 | xtrim s maxlen ~ 1 acked | xtrim s delref minid ~ 2 | xpending s g | xrange s - +`,
    );
  });
});

describe("a client that waits in XREADGROUP with CLAIM", () => {
  it("gets an entry once it is idle, without any write", async () => {
    const replies = await run(`${STREAM} | xreadgroup group g d count 1 block 0 claim 200 streams s >`);
    expect(Number(replies.at(-1)?.match(/1-0, .*, :(\d+), :1\]/)?.[1])).toBeGreaterThanOrEqual(200);
  });

  it.each([
    ["xnack s g fail ids 1 2", "2-0"],
    ["xadd s 4 f v", "4-0"],
    ["xclaim s g c 0 3 time 1", "3-0"],
    ["del s", "NOGROUP"],
  ])("is woken by %s", async (line, expected) => {
    await run(STREAM);
    const waiting = run("xreadgroup group g d block 0 claim 900000 streams s >");
    await until(async () => (await run("info clients"))[0].includes("blocked_clients:1"));
    await run(line);
    expect((await waiting)[0]).toContain(expected);
  });
});

it("idempotent XADD is refused by name", async () => {
  expect(await run("xadd s idmp p 1 * f v | xadd s maxlen 5 idmpauto p * f v | exists s")).toEqual([
    expect.stringContaining("XADD IDMP is not supported"),
    expect.stringContaining("XADD IDMPAUTO is not supported"),
    ":0",
  ]);
});

it("MSETEX sets no key if one is too long", async () => {
  expect(await run(`msetex 2 a 1 ${"k".repeat(5000)} 2 | exists a`)).toEqual([
    expect.stringMatching(/^-ERR a key is longer/),
    ":0",
  ]);
});

describe("during a rolling upgrade", () => {
  function addReplica({ log }: SoloServer, state: "streaming" | "connecting", commandsVersion: number): void {
    const lag = { durableIndex: 0, isFull: false, lagEntries: 0, lagBytes: 0, lagMs: 0 };
    log.become({ replicas: [{ id: "other", state, commandsVersion, ...lag }] });
  }

  it.each([
    ["streaming", SHARDS_VERSION, /^-ERR older version: other/],
    ["connecting", 0, /^-TRYAGAIN other must be running/],
  ] as const)("nothing new is logged while a member that is %s may be older", async (state, version, refusal) => {
    await using own = await startSolo();
    await run(STREAM, own);
    addReplica(own, state, version);
    const { entries } = own.log;
    const calls = commandsIn(`${WRITES} | ${POLYGON} | delifeq a 1`);
    const scripted = calls.map((words) => ["eval", "return redis.pcall(unpack(ARGV))", "0", ...words]);
    for (const reply of await send(own.server.port, ...calls, ...scripted)) expect(reply).toMatch(refusal);
    expect(own.log.entries).toBe(entries);
    expect(await run("set a ifeq ex 9 | xadd s 9 acked 1 | bitop or b a", own)).toEqual(["+OK", "$3 9-0", ":4"]);
  });

  it("an absent member stops nothing after the first use", async () => {
    await using own = await startSolo();
    await run("msetex 1 a 1", own);
    addReplica(own, "connecting", 0);
    expect(await run("delifeq a 1", own)).toEqual([":1"]);
  });

  it("SPLIT_STRINGS=false keeps the way back open", async () => {
    await using own = await startSolo({ splitStrings: false });
    expect(await run("increx a | exists a", own)).toEqual([expect.stringContaining("SPLIT_STRINGS=false"), ":0"]);
  });

  it("new options stay errors in what an older primary has logged", async () => {
    const logged = commandsIn(`${NEW_OPTIONS} | ${POLYGON}`).map((words) => operation("edit", ...words));
    expect(await solo.log.propose(encodeEntry(Date.now(), logged))).toEqual(logged.map(() => expect.any(ReplyError)));
  });
});
