/** `maxmemory`: what is counted, which keys go, and what is refused. */
import { until } from "@coracle/testing";
import { beforeEach, describe, expect, it } from "vitest";
import { send, type Words, wordsOf } from "./support/conversation.ts";
import { sharedSolo } from "./support/fixtures.ts";
import { TestConnection } from "./support/test-connection.ts";

const OOM = "-OOM command not allowed when used memory > 'maxmemory'.";
const VALUE = "v".repeat(100);

const solo = sharedSolo();
beforeEach(() => run("config set maxmemory 0 maxmemory-policy noeviction", "flushall", "config resetstat"));

const run = (...lines: string[]): Promise<string[]> => send(solo.server.port, ...lines.map(wordsOf));
const names = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, i) => `${prefix}:${String(i).padStart(4, "0")}`);
const each = (keys: readonly string[], make: (key: string, i: number) => Words) =>
  send(solo.server.port, ...keys.map(make));
const existing = async (keys: readonly string[]): Promise<number> =>
  Number((await send(solo.server.port, ["exists", ...keys]))[0]?.slice(1));

async function info(field: string): Promise<number> {
  return Number(new RegExp(`\\n${field}:(\\d+)`).exec(String(await run("info")))?.[1]);
}

/** Lowers the bound to this share of the data, and waits until the data is within it. */
async function shrinkTo(share: number): Promise<void> {
  const bound = Math.floor((await info("used_memory_dataset")) * share);
  // A write starts the eviction sooner than the timer does.
  await run(`config set maxmemory ${bound}`, "del nothing");
  await until(async () => (await info("used_memory_dataset")) <= bound, "eviction");
}

describe("the maxmemory settings", () => {
  it("accept Redis' notation, and refuse invalid values", async () => {
    expect(
      await run(
        "config set maxmemory 2mb maxmemory-policy ALLKEYS-LRU maxmemory-samples 10",
        "config set maxmemory 3k maxmemory-samples 65",
        "config set maxmemory 2Gi",
        "config set maxmemory-policy lru",
        "config get maxmemory*",
        "config set maxmemory-samples 5",
      ),
    ).toEqual([
      "+OK",
      expect.stringMatching(/'maxmemory-samples'\) - argument must be between 1 and 64/),
      expect.stringMatching(/argument must be a memory value/),
      expect.stringMatching(/must be one of the following: volatile-lru/),
      "*6 [$9 maxmemory, $7 2097152, $16 maxmemory-policy, $11 allkeys-lru, $17 maxmemory-samples, $2 10]",
      "+OK",
    ]);
  });

  it("count a key, its value and 17 bytes of overhead, and nothing while maxmemory is unset", async () => {
    await run("set key value");
    expect([await info("used_memory_dataset"), solo.store.ownership.keys.sizeCounter]).toEqual([Number.NaN, undefined]);
    expect((await run("object freq key"))[0]).toMatch(/only while maxmemory is set/);
    await run("config set maxmemory 1mb", "set other 12", "append key s");
    expect(await info("used_memory_dataset")).toBe(3 + 6 + 17 + (5 + 2 + 17));
  });
});

describe("the eviction policy", () => {
  const [hot, cold, lasting] = [names("hot", 50), names("cold", 450), names("lasting", 100)];
  const fill = async (policy: string): Promise<void> => {
    await run(`config set maxmemory 1gb maxmemory-policy ${policy}`);
    await each(lasting, (key) => ["set", key, VALUE]);
    await each([...hot, ...cold], (key, i) => ["set", key, VALUE, "ex", `${100_000 - i}`]);
  };

  it.each(["allkeys-lru", "volatile-lru"])(
    "%s keeps recently read keys, including those read by scripts",
    async (policy) => {
      await fill(policy);
      await each(hot, (key, i) => (i % 2 ? ["get", key] : ["eval", "return redis.call('get', KEYS[1])", "1", key]));
      // Looking at a key is no use of it.
      await each(cold, (key) => ["ttl", key]);
      await shrinkTo(0.5);
      expect(await existing(hot)).toBe(50);
      expect(await existing(lasting)).toBe(policy === "volatile-lru" ? 100 : 0);
      expect(await info("evicted_keys")).toBe(600 - (await existing([...hot, ...cold, ...lasting])));
    },
  );

  it.each(["allkeys-lfu", "volatile-lfu"])(
    "%s keeps frequently read keys, although others were read more recently",
    async (policy) => {
      await fill(policy);
      const payload = String((await run("dump hot:0000"))[0]).replace(/^\$\d+ /, "");
      await each(hot, (key) => ["restore", key, "100000000", payload, "replace", "freq", "50"]);
      await each([...cold, ...lasting], (key) => ["get", key]);
      await shrinkTo(0.5);
      expect(await existing(hot)).toBe(50);
      expect(await existing(policy === "volatile-lfu" ? cold : [...cold, ...lasting])).toBeLessThan(260);
    },
  );

  it("volatile-ttl evicts the keys that expire first", async () => {
    await fill("volatile-ttl");
    await shrinkTo(0.5);
    expect([await existing([...hot, ...lasting, ...cold.slice(0, 100)]), await existing(cold.slice(200))]).toEqual([
      250, 0,
    ]);
  });

  it.each(["allkeys-random", "volatile-random"])("%s evicts no more keys than needed", async (policy) => {
    await fill(policy);
    await shrinkTo(0.5);
    expect(await existing([...hot, ...cold, ...lasting])).toBeGreaterThan(290);
    expect((await existing(lasting)) === 100).toBe(policy === "volatile-random");
  });

  it.each(["allkeys-lru", "volatile-ttl"])(
    "%s evicts in all databases, and publishes `evicted` notifications",
    async (policy) => {
      using listener = await TestConnection.open(solo.server.port);
      await listener.sendLine("psubscribe __keyevent@*__:*");
      await run(`config set maxmemory 1gb maxmemory-policy ${policy}`);
      await run("select 15", `set old ${VALUE.repeat(10)} ex 1000`, "select 0", "set new v ex 2000", "set gone v");
      await run("config set notify-keyspace-events Eeg", "del gone");
      await shrinkTo(0.5);
      await run("config set notify-keyspace-events g");
      const events = (await listener.sendLine("ping")).flatMap((line) => /__keyevent@\d.*/.exec(line) ?? []);
      expect(events).toEqual(["__keyevent@0__:del, $4 gone]", "__keyevent@15__:evicted, $3 old]"]);
    },
  );
});

describe("a key's idle time", () => {
  /** Makes `key` of database 0 long idle. Then runs the commands, and resolves with whether the key is still idle. */
  async function staysIdle(made: string, used: readonly string[], database = 0): Promise<boolean> {
    const payload = String((await run("config set maxmemory 1gb", made, "dump key"))[2]).replace(/^\$\d+ /, "");
    await send(solo.server.port, ["restore", "key", "0", payload, "replace", "idletime", "1000000"]);
    expect((await run(...used)).join()).not.toMatch(/-(ERR|WRONGTYPE)/);
    const [, idle] = await run(`select ${database}`, "object idletime key");
    expect(idle).toMatch(/^:\d+$/);
    return Number(idle?.slice(1)) >= 1_000_000;
  }

  it.each([
    ["xadd key 1-1 f v", ["xread streams key 0"]],
    ["xadd key 1-1 f v", [`eval "return redis.call('xread', 'streams', 'key', 0)" 0`]],
    ["xadd key 1-1 f v", ["multi", "xread streams key 0", "exec"]],
    ["set key v", ["select 1", "multi", "select 0", "get key", "exec"]],
    ["set key v", ["multi", "getex key", "exec"]],
    ["rpush key 1", [`eval "return redis.call('sort', 'key')" 0`]],
    ["zadd key 1 m", ["zunionstore other 1 key"]],
  ])("is reset after %s by %j", async (made, used) => {
    expect(await staysIdle(made, used)).toBe(false);
  });

  it("is reset neither by a discarded transaction nor by SWAPDB", async () => {
    expect(await staysIdle("set key v", ["multi", "get key", "discard"])).toBe(true);
    expect(await staysIdle("set key v", ["select 1", "set key other", "swapdb 0 1"], 1)).toBe(true);
  });
});

describe("OBJECT", () => {
  it("reports idle time and frequency, without changing them", async () => {
    await run("config set maxmemory 1gb", "set key v");
    const payload = String((await run("dump key"))[0]).replace(/^\$\d+ /, "");
    await send(solo.server.port, ["restore", "idle", "0", payload, "idletime", "1000000"]);
    const number = async (line: string): Promise<number> => Number((await run(line))[0]?.slice(1));
    await run("client no-touch on", "get idle");
    for (const _ of [1, 2]) expect(await number("object idletime idle")).toBeGreaterThanOrEqual(1_000_000);
    await run(...Array.from({ length: 500 }, () => "get idle"));
    expect(await number("object idletime idle")).toBeLessThan(1000);
    expect(await number("object freq idle")).toBeGreaterThan(7);
    expect(await run("object freq missing")).toEqual(["$-1"]);
  });
});

describe.each(["noeviction", "volatile-lru"])("a store that is full under %s", (policy) => {
  beforeEach(() =>
    run(`set big ${VALUE.repeat(100)}`, "rpush jobs 1 2 3", `config set maxmemory 5000 maxmemory-policy ${policy}`),
  );

  it("replies OOM to writes that need memory, and accepts reads and deletes", async () => {
    expect(await run("set a 1", "lpush jobs 0", "blmove jobs other left left 1")).toEqual([OOM, OOM, OOM]);
    expect(await run("llen jobs", "blpop jobs 1", "rename jobs work", "del big")).toEqual([
      ...[":3", "*2 [$4 jobs, $1 1]", "+OK", ":1"],
    ]);
    expect(await run("set a 1")).toEqual(["+OK"]);
  });

  it("replies OOM to HEXPIRE, as Redis does, but accepts EXPIRE", async () => {
    const lines = ["hexpire", "hpexpire", "hexpireat", "hpexpireat"].map((name) => `${name} h 9 fields 1 a`);
    expect(await run(...lines, "hpersist h fields 1 a", "expire h 9")).toEqual([OOM, OOM, OOM, OOM, "*1 [:-2]", ":0"]);
  });

  it("aborts a whole transaction if one of its commands needs memory", async () => {
    expect(await run("multi", "lpop jobs", "set a 1", "exec", "llen jobs")).toEqual([
      ...["+OK", "+QUEUED", OOM, expect.stringMatching(/^-EXECABORT/), ":3"],
    ]);
  });

  it("refuses a script's first write, but does not stop a script that has already written", async () => {
    const script = (text: string): Words => ["eval", text, "0"];
    const set = "return redis.call('set', 'a', 1)";
    expect(
      await send(
        solo.server.port,
        ...[set, `redis.call('lpop', 'jobs') ${set}`, `#!lua\nreturn 1`, `#!lua flags=allow-oom\n${set}`].map(script),
      ),
    ).toEqual([expect.stringContaining(OOM), "+OK", OOM, "+OK"]);
  });
});
