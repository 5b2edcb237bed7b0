/** Pipelines that mix writes, reads, transactions, scripts and messages share commits, and behave as if they ran one by one. */
import { LeaseLogError } from "@coracle/lease-log";
import { Random } from "@coracle/sim";
import { testSeed, until } from "@coracle/testing";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { LongScript } from "../src/server/scripts/long-script.ts";
import { Channels } from "../src/server/session/channels.ts";
import { Session } from "../src/server/session/session.ts";
import { workLimitsOf } from "../src/server/work-limits.ts";
import { slotOf } from "../src/shards/slot.ts";
import type { Shards } from "../src/shards/types.ts";
import { received, send, wordsOf } from "./support/conversation.ts";
import { sharedRedis74, sharedSolo } from "./support/fixtures.ts";
import { Group } from "./support/group.ts";
import { redis74 } from "./support/redis-server.ts";
import { type SoloServer, startSolo } from "./support/solo-server.ts";
import { TestConnection } from "./support/test-connection.ts";

const RUNS = Number(process.env.REDIS_FUZZ_RUNS ?? 12);
const solo = sharedSolo();
const commandsIn = (lines: string) => lines.split(";").map(wordsOf);
const run = (lines: string, port = solo.server.port) => send(port, ...commandsIn(lines));
const INDETERMINATE = new LeaseLogError("indeterminate", "deposed");
const script = (...calls: string[]): string =>
  `eval "return {${calls.map((words) => `redis.call('${words.replaceAll(" ", "','")}')`).join()}}" 0`;
const stopClock = () => vi.spyOn(performance, "now").mockReturnValue(performance.now());

beforeEach(async () => {
  await run("flushall; config resetstat");
});
afterEach(() => void vi.restoreAllMocks());

it.each([
  "set a 1; get a; set a 2; hgetall h; get a; del a",
  "multi; incr a; exec; multi; incr a; get a; exec; incr a",
  "set a 1; select 1; set a 2; select 0; incr a",
  "setex a 9 1; publish c m; setex a 9 2; spublish c m; del a",
  `${script("get a")}; get a; set a 1; publish c m; ${script("incr a")}; multi; incr a; exec`,
  `hello 3; client tracking on; ${script("incr a")}; ${script("incr a")}`,
])("%s takes one entry", async (lines) => {
  // On a busy machine, the clock would end the entry early.
  stopClock();
  const { entries } = solo.log;
  expect((await run(lines)).join()).not.toContain("ERR");
  expect(solo.log.entries - entries).toBe(1);
});

it("50 requests of EVAL, GET and SET take one entry", async () => {
  stopClock();
  const { entries } = solo.log;
  const replies = await run(
    Array(50)
      .fill(`${script("incr n")}; get n; set a 1`)
      .join(";"),
  );
  expect([...replies.slice(-3), solo.log.entries - entries]).toEqual(["*1 [:50]", "$2 50", "+OK", 1]);
});

/** Runs the lines, and returns their replies and the messages that a subscriber has got. */
async function withMessages(lines: string) {
  using subscriber = await TestConnection.open(solo.server.port);
  await subscriber.sendLine("psubscribe *");
  const push = vi.spyOn(Session.prototype, "push");
  return { replies: await run(lines), messages: push.mock.calls.map(([{ items }]) => String(items.at(-1))).join(" ") };
}

it.each([
  ['""', "1 2 3"],
  ["E$", "a 1 b 2 c 3 d"],
])("keeps the order of messages, with notify-keyspace-events %s", async (flags, expected) => {
  await run(`config set notify-keyspace-events ${flags}`);
  const { replies, messages } = await withMessages(
    `incr a; publish c 1; incr b; ${script("publish c 2")}; incr c; publish c 3; incr d`,
  );
  await run('config set notify-keyspace-events ""');
  expect([replies.join(" "), messages]).toEqual([":1 :1 :1 *1 [:1] :1 :1 :1", expected]);
});

it.each([
  ["nothing of an entry in doubt", INDETERMINATE, ""],
  ["once if the log refuses the entry at first", new LeaseLogError("overloaded", "later"), "1 2"],
])("publishes %s", async (_, error, expected) => {
  stopClock();
  vi.spyOn(solo.log, "propose").mockRejectedValueOnce(error);
  const { replies, messages } = await withMessages(`${script("incr a", "publish c 1")}; publish c 2; get a; incr a`);
  expect(messages).toBe(expected);
  expect(replies.filter((reply) => reply.startsWith("-UNCERTAIN"))).toHaveLength(expected ? 0 : 4);
});

it("answers all steps if a PUBLISH throws after the commit", async () => {
  vi.spyOn(Channels.prototype, "publish").mockImplementationOnce(() => expect.fail("broken"));
  expect((await run("incr a; publish c 1; publish c 2; incr a")).join()).toMatch(/^:1,-ERR internal error.*,:0,:2$/);
});

it("runs a long script and a long write once and in their places, and shares commits again after them", async () => {
  await using member = await startSolo({ workLimits: { ...workLimitsOf(), longSteps: 1000 } });
  await run(`sadd s ${ITEMS}`, member.server.port);
  const longScripts = vi.spyOn(LongScript.prototype, "run");
  const rest = Array(20)
    .fill(`${script("incr n")}; get n`)
    .join(";");
  const { entries } = member.log;
  const replies = await run(
    `incr n; ${script("incr n", "sunionstore t s")}; incr n; get n; sunionstore u t; scard u; ${rest}`,
    member.server.port,
  );
  expect([...replies.slice(0, 6), replies.at(-1)]).toEqual([
    ":1",
    "*2 [:2, :1200]",
    ":3",
    "$1 3",
    ":1200",
    ":1200",
    "$2 23",
  ]);
  expect(longScripts).toHaveBeenCalledOnce();
  expect(member.log.entries - entries).toBeLessThan(12);
});

it("serves blocked clients between scripts, within their entry", async () => {
  const popped = [run("blpop l 0"), run("blpop l 0")];
  await until(async () => (await run("info clients")).join().includes("blocked_clients:2"));
  stopClock();
  const { entries } = solo.log;
  const replies = await run(`incr n; ${script("rpush l x")}; incr n; ${script("rpush l x")}; llen l; incr n`);
  expect([replies.join(" "), solo.log.entries - entries]).toEqual([":1 *1 [:1] :2 *1 [:1] :0 :3", 1]);
  expect((await Promise.all(popped)).flat()).toEqual(Array(2).fill("*2 [$1 l, $1 x]"));
});

it("counts the reads between writes, and does not log them", async () => {
  const propose = vi.spyOn(solo.log, "propose");
  const info = (await run("set a 1; get a; get missing; set a 2; info all")).at(-1);
  for (const line of ["keyspace_hits:1", "keyspace_misses:1", "cmdstat_get:calls=2,"]) expect(info).toContain(line);
  expect(Buffer.concat(propose.mock.calls.map(([entry]) => entry)).includes("missing")).toBe(false);
});

it("serves a blocked client before the writer's next read", async () => {
  const popped = run("blpop l 0");
  await until(async () => (await run("info clients")).join().includes("blocked_clients:1"));
  expect(await run("rpush l x; llen l; lpop l")).toEqual([":1", ":0", "$-1"]);
  expect(await popped).toEqual(["*2 [$1 l, $1 x]"]);
});

it("serves a blocked client between two pipelined BLMOVEs", async () => {
  const popped = run("blpop b 0");
  await until(async () => (await run("info clients")).join().includes("blocked_clients:1"));
  const replies = await run("rpush a x; blmove a b left left 0; blmove b c left left 0.01; rpush b y");
  expect([replies[2], ...(await popped)]).toEqual(["*-1", "*2 [$1 b, $1 x]"]);
});

it("reads nothing while this member can't be sure that it is the primary", async () => {
  vi.spyOn(solo.log, "canRead").mockReturnValue(false);
  vi.spyOn(solo.log, "readBarrier").mockRejectedValue(new LeaseLogError("not-primary", "deposed"));
  expect((await run("set a 1; get b; set a 2"))[1]).toMatch(/^-(MOVED|CLUSTERDOWN)/);
});

it("answers the reads between writes that get BUSY", async () => {
  await run("config set busy-reply-threshold 300");
  const { commands } = solo.server.stats;
  const endless = run(`eval "while true do end" 0`);
  await until(() => solo.server.stats.commands > commands);
  const replies = await run("set a 1; get a; set a 2; script kill");
  await endless;
  await run("config set busy-reply-threshold 5000");
  expect(replies.slice(0, 3).map((reply) => reply.split(" ")[0])).toEqual(["-BUSY", "$-1", "-BUSY"]);
});

const ITEMS = Array.from({ length: 600 }, (_, i) => `${i} old${i}`).join(" ");

it.each([
  [`rpush k ${ITEMS}`, "lrange k 0 3", "lset k 1 new#"],
  [`hset k ${ITEMS}`, "hget k 1", "hset k 1 new#"],
  [`zadd k ${ITEMS}`, "zrange k 0 3", "zadd k -# new#"],
  ["xadd k 1 a old; xadd k 2 b mid; xadd k 3 c new", "xrange k - +", "xdel k #"],
  ["setrange k 200000 x; setrange k 0 old; ping; setrange k 0 old", "getrange k 0 9", "setrange k 0 new#"],
])("keeps a reply as it was read, when later writes change the row in place (%#)", async (fill, read, write) => {
  const lines = ["set a 1", ...["1", "2"].flatMap((n) => [read, write.replaceAll("#", n)])];
  const oneByOne: string[] = [];
  await run(fill);
  for (const line of lines) oneByOne.push(...(await run(line)));
  await run(`del k; ${fill}`);
  expect(await run(lines.join(";"))).toEqual(oneByOne);
});

it("answers a read that is too large for the dry run in its place", async () => {
  const replies = await run("setrange a 300000 x; get a; append a y; get a; del a");
  expect(replies.map((reply) => reply.slice(0, 7))).toEqual([":300001", "$300001", ":300002", "$300002", ":1"]);
});

it.each([true, false])("shows nothing of an entry in doubt, and never repeats it (stored: %s)", async (isStored) => {
  stopClock();
  const { propose } = solo.log;
  let seenByOthers: string[] = [];
  vi.spyOn(solo.log, "propose").mockImplementationOnce(async (...args) => {
    seenByOthers = await run("get a");
    if (isStored) await propose(...args);
    throw INDETERMINATE;
  });
  const replies = await run("incr a; get a; multi; incr a; exec");
  expect(replies.map((reply) => reply.split(" ")[0]).join(" ")).toBe("-UNCERTAIN -UNCERTAIN +OK +QUEUED -UNCERTAIN");
  expect([...seenByOthers, ...(await run("get a"))]).toEqual(["$-1", isStored ? "$1 2" : "$-1"]);
});

it.each([
  ["multi; incr a; ping; exec", /^-EXECABORT/],
  ["get a; strlen a", /^-NOPERM/],
])("checks %s again if its user has lost rights during the write before it", async (lines, refusal) => {
  await run("acl setuser ann on nopass ~* +@all");
  const { propose } = solo.log;
  let written: Promise<string[]> | undefined;
  vi.spyOn(solo.log, "propose").mockImplementationOnce(async (...args) => {
    const { commands } = solo.server.stats;
    written = run(`auth ann x; set a 1; ${lines}`);
    await until(() => solo.server.stats.commands >= commands + 2);
    return propose(...args);
  });
  await run("acl setuser ann -incr -strlen");
  expect((await written)?.at(-1)).toMatch(refusal);
});

it("stores a script again that is loaded while SCRIPT FLUSH is being committed", async () => {
  await run(`script load "return 1"`);
  const { propose, entries } = solo.log;
  let loaded: Promise<string[]> | undefined;
  vi.spyOn(solo.log, "propose").mockImplementationOnce(async (...args) => {
    const { commands } = solo.server.stats;
    loaded = run(`script load "return 1"`);
    await until(() => solo.server.stats.commands > commands);
    return propose(...args);
  });
  await run("script flush");
  await loaded;
  expect(solo.log.entries - entries).toBe(2);
});

it("shows only what the next primary has, if the role moves in the middle of a pipeline", async () => {
  await using group = await Group.create();
  for (const id of ["kvstore-0", "kvstore-1"]) await group.start(id);
  const { log, server } = (await group.settled()).replica;
  const propose = log.propose.bind(log);
  let switchover: Promise<unknown> | undefined;
  vi.spyOn(log, "propose").mockImplementationOnce((...args) => {
    const committed = propose(...args);
    switchover = log.switchover(log.status().id === "kvstore-0" ? "kvstore-1" : "kvstore-0");
    return committed;
  });
  const replies = await run(Array(1100).fill("incr n; get n").join(";"), server.port);
  await switchover;
  let count = 0;
  for (const reply of replies)
    if (reply.startsWith(":")) expect(reply).toBe(`:${++count}`);
    else expect(reply).toMatch(new RegExp(`^\\$\\d ${count}$|^-(MOVED|READONLY .* no primary now)`));
  expect(count).toBeGreaterThan(0);
  expect(count).toBeLessThan(1100);
  expect(await run("incrby n 0", (await group.settled()).replica.server.port)).toEqual([`:${count}`]);
});

const WRITES =
  `set {s} #; incr {s}; append {s} #; setrange {s} 1 #; del {s}; getex {s} persist; hset {h} f #; hdel {h} f;
  hincrby {h} g #; rpush {l} #; lpop {l}; lset {l} 0 #; zadd {z} # m#; zpopmin {z}; lpush {h}x #; incr {h}x`.split(";");
const READS =
  `get {s}; get {s}; strlen {s}; hget {h} f; hmget {h} f g; lrange {l} 0 -1; zrange {z} 0 -1; get {h}x`.split(";");
const SELECTS = ["select 0", "select 1", "select 99"];
const ODD = [
  "nonsense",
  "get",
  "set {s} 1 2",
  "ping",
  "multi; incr {s}; get; exec",
  "multi; incr {s}; discard",
  "exec",
];
const tagOf = (line: string) => /\{.\}/.exec(line)?.[0];

/** Each step is a command, or a transaction within one slot. */
function randomSteps(random: Random, selects: readonly string[]): string[] {
  const transaction = (write: string): string => {
    const others = [...WRITES, ...READS].filter((line) => tagOf(line) === tagOf(write));
    return ["multi", random.pick(others), write, random.pick(others), "exec"].join(";");
  };
  const inScript = (line: string): string => {
    const [name, key, ...rest] = wordsOf(line);
    return `eval "return redis.pcall('${name}', KEYS[1], unpack(ARGV))" 1 ${[key, ...rest].join(" ")}`;
  };
  const step = (): string => {
    if (random.chance(0.05)) return random.pick(ODD);
    if (random.chance(0.2)) return inScript(random.pick(random.pick([WRITES, READS])));
    if (random.chance(0.05)) return "publish c #";
    if (random.chance(0.2)) return transaction(random.pick(WRITES));
    return random.pick(random.chance(0.1) ? selects : random.pick([WRITES, READS]));
  };
  return Array.from({ length: 60 }, () => step().replaceAll("#", () => random.pick(["1", "2", "3", "45"])));
}

describe.skipIf(!redis74())("random pipelines get the replies that Redis gives to the steps that took effect", () => {
  const redis = sharedRedis74();
  const REFUSED = /^-(NOREPLICAS|MISCONF|MOVED|UNCERTAIN)/;

  /** `fault` runs before each entry, and may throw. Returns how many steps were refused. */
  async function compare(
    { server, log }: SoloServer,
    fault: (random: Random) => void,
    heal = () => {},
    selects = SELECTS,
  ) {
    const { propose } = log;
    let refused = 0;
    for (let seed = testSeed; seed < testSeed + RUNS; seed++) {
      const random = new Random(seed);
      const steps = randomSteps(random, selects);
      const spy = vi.spyOn(log, "propose").mockImplementation(async (...args) => {
        fault(random);
        return propose(...args);
      });
      const replies = await run(steps.join(";"), server.port);
      spy.mockRestore();
      heal();
      const kept = steps
        .map((lines) => ({ lines, replies: replies.splice(0, lines.split(";").length) }))
        .filter((step) => !step.replies.some((reply) => REFUSED.test(reply)));
      refused += steps.length - kept.length;
      const audit = [...selects.flatMap((select) => [select, ...READS]), "flushall"].join(";");
      kept.push({ lines: audit, replies: await run(audit, server.port) });
      const commands = kept.flatMap(({ lines }) => commandsIn(lines));
      const ours = kept.flatMap((step) => step.replies);
      expect(received(commands, ours), `seed ${seed}`).toEqual(received(commands, await send(redis.port, ...commands)));
    }
    return refused;
  }

  it("without faults", async () => expect(await compare(solo, () => {})).toBe(0));

  it.each([
    ["refuses", new LeaseLogError("blocked", "no replica")],
    ["loses", INDETERMINATE],
  ])("when the log %s entries", async (_, error) => {
    const fault = (random: Random): void => {
      if (random.chance(0.3)) throw error;
    };
    expect(await compare(solo, fault)).toBeGreaterThan(0);
  });

  it("when the disk is full at times", async () => {
    let refusal: string | undefined;
    await using member = await startSolo({}, { disk: { freeBytes: 0, refusal: () => refusal } });
    const fault = (random?: Random): void => {
      refusal = random?.chance(0.4) ? "The disk is full." : undefined;
    };
    expect(await compare(member, fault, fault)).toBeGreaterThan(0);
  });

  it("when a slot moves away and back", async () => {
    let movedSlot: number | undefined;
    const other = { id: "other", client: { host: "other.example", port: 5555 }, isReady: true };
    const shards = {
      isOn: true,
      route: (slot: number) => (slot === movedSlot ? { kind: "moved", shard: 1 } : { kind: "serve" }),
      topology: { shard: 0, groups: () => [{ shard: 1, primary: other.id, members: [other] }] },
      subscribe: () => {},
      onSlotsLeft: () => {},
      bus: { onMessage: () => {}, broadcast: () => {} },
    };
    await using member = await startSolo({}, { shards: shards as unknown as Shards });
    const fault = (random?: Random): void => {
      movedSlot = random?.chance(0.4) ? slotOf(Buffer.from("s")) : undefined;
    };
    expect(await compare(member, fault, fault, ["select 0"])).toBeGreaterThan(0);
    expect((await run("incr a; multi; incr a; incr b; exec", member.server.port)).at(-1)).toMatch(/^-CROSSSLOT/);
  });
});
