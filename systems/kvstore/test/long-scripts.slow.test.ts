/** Scripts that take long: what others may do meanwhile, how they are ended, and what is left of them. */
import type { Redis } from "ioredis";
import { beforeEach, describe, expect, it } from "vitest";
import { LongScript } from "../src/server/scripts/long-script.ts";
import { redisClient, sharedSolo } from "./support/fixtures.ts";
import { startSolo } from "./support/solo-server.ts";

const solo = sharedSolo();

beforeEach(async () => {
  await client().flushall();
  await client().config("SET", "busy-reply-threshold", "1");
});

const client = (port = solo.server.port) => redisClient(port);

const failure = (error: Error): string => error.message;
const ENDLESS = "redis.call('set', 'half', 1) while true do end";
/** Runs for a tenth of a second, which is longer than a script may run on the server's main thread here. */
const SLOW = "local start = os.clock() while os.clock() - start < 0.1 do end";

/** Resolves once the server refuses work because of a script. */
const busy = (other: Redis) => expect.poll(() => other.ping().catch(failure)).toMatch(/^BUSY /);

describe("an endless script", () => {
  it("lets other clients read but not write, and SCRIPT KILL discards its writes", async () => {
    const [runner, other, transaction] = [client(), client(), client()];
    await other.set("a", "1");
    await transaction.multi({ pipeline: false });
    const ended = runner.eval(ENDLESS, 0).catch(failure);
    await busy(other);
    expect(await other.mget("a", "half")).toEqual(["1", null]);
    expect(await other.set("a", "2").catch(failure)).toBe(
      "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.",
    );
    expect(await transaction.set("a", "2").catch(failure)).toMatch(/^BUSY /);
    expect(await other.call("FUNCTION", "KILL").catch(failure)).toMatch(/^BUSY .*SCRIPT KILL/);
    expect(await other.call("SCRIPT", "KILL")).toBe("OK");
    expect(await ended).toContain("Script killed by user");
    expect(await transaction.exec().catch(failure)).toMatch(/^EXECABORT /);
    expect(await other.mget("a", "half")).toEqual(["1", null]);
    expect(await other.set("a", "3")).toBe("OK");
    expect(await other.call("SCRIPT", "KILL").catch(failure)).toBe("NOTBUSY No scripts in execution right now.");
  });

  it("called by FCALL shows in FUNCTION STATS, and needs FUNCTION KILL", async () => {
    const [runner, other] = [client(), client()];
    await other.call(
      "FUNCTION",
      "LOAD",
      "REPLACE",
      "#!lua name=lib\nredis.register_function('spin', function() while true do end end)",
    );
    const ended = runner.call("FCALL", "spin", "0").catch(failure);
    await busy(other);
    const [, running] = (await other.call("FUNCTION", "STATS")) as unknown[];
    expect(running).toEqual(["name", "spin", "command", ["fcall", "spin", "0"], "duration_ms", expect.any(Number)]);
    expect(await other.call("SCRIPT", "KILL").catch(failure)).toMatch(/^BUSY .*FUNCTION KILL/);
    expect(await other.call("FUNCTION", "KILL")).toBe("OK");
    expect(await ended).toContain("killed by user");
  });

  it("ends when the member is no longer the primary", async () => {
    await using other = await startSolo();
    const [runner, asker] = [client(other.server.port), client(other.server.port)];
    await asker.config("SET", "busy-reply-threshold", "1");
    const ended = runner.eval(ENDLESS, 0).catch(failure);
    await busy(asker);
    other.log.become({ role: "replica", primary: "kvstore-2" });
    other.server.retireClients();
    expect(await ended).toBe("MOVED 0 kvstore-2.kv.example:5555");
    expect(other.store.reader().size).toBe(0);
  });

  it("is not rerun on a worker thread if the member is no longer the primary", async () => {
    await using other = await startSolo();
    const runner = client(other.server.port);
    await runner.config("SET", "busy-reply-threshold", "1");
    const { readBarrier } = other.log;
    // The member asks for this after the first run, which wrote nothing.
    other.log.readBarrier = () => {
      other.log.become({ role: "replica", primary: "kvstore-2" });
      return readBarrier();
    };
    expect(await runner.eval(ENDLESS, 0).catch(failure)).toBe("MOVED 0 kvstore-2.kv.example:5555");
  });

  it("that floods the server's log is rate-limited, and can still be killed", async () => {
    let lines = 0;
    const logger = { info: () => {}, error: () => {}, warn: () => void lines++ };
    await using other = await startSolo({ logger });
    const [runner, asker] = [client(other.server.port), client(other.server.port)];
    await asker.config("SET", "busy-reply-threshold", "1");
    const ended = runner.eval("while true do redis.log(redis.LOG_WARNING, 'again') end", 0).catch(failure);
    await busy(asker);
    await expect.poll(() => lines, { timeout: 60_000 }).toBeGreaterThan(0);
    expect(await asker.call("SCRIPT", "KILL")).toBe("OK");
    expect(await ended).toContain("killed by user");
    expect(lines).toBeLessThanOrEqual(200);
  });
});

describe("a slow script", () => {
  it("completes, with its reply and its writes", async () => {
    const [runner, waiter] = [client(), client()];
    const taken = waiter.blpop("list", 0);
    await expect.poll(() => runner.info("clients")).toContain("blocked_clients:1\r");
    const script = `${SLOW}
      redis.call('rpush', KEYS[1], ARGV[1], 'b')
      return {1, 'two', {3, redis.call('llen', KEYS[1])}, redis.status_reply('FINE'), redis.call('get', 'none')}`;
    expect(await runner.eval(script, 1, "list", "a\xff")).toEqual([1, "two", [3, 2], "FINE", null]);
    expect(await taken).toEqual(["list", "a\xff"]);
    expect(await runner.lrange("list", 0, -1)).toEqual(["b"]);
    expect(await runner.eval(`${SLOW} return redis.call('incr', KEYS[1])`, 1, "list").catch(failure)).toMatch(
      /^WRONGTYPE .*on @user_script:1\.$/,
    );
    expect(await runner.eval(`${SLOW} return nosuch`, 0).catch(failure)).toContain(
      "nonexistent global variable 'nosuch'",
    );
  });

  it("can call a thousand commands", async () => {
    const script = `${SLOW} for i = 1, 1000 do redis.call('incr', 'n') end return redis.call('get', 'n')`;
    expect(await client().eval(script, 0)).toBe("1000");
  });

  it("can run inside a transaction", async () => {
    const replies = await client()
      .multi()
      .set("n", 1)
      .eval(`${SLOW} return redis.call('incr', 'n')`, 0)
      .get("n")
      .exec();
    expect(replies).toEqual([
      [null, "OK"],
      [null, 2],
      [null, "2"],
    ]);
  });

  it("and another client's write both succeed within busy-reply-threshold", async () => {
    const [runner, other] = [client(), client()];
    await runner.config("SET", "busy-reply-threshold", "100000");
    const ended = runner.eval(`${SLOW} return redis.call('set', 'a', 1)`, 0);
    expect(await other.append("b", "x")).toBe(1);
    expect(await ended).toBe("OK");
  });
});

it("new writes get BUSY as soon as the waiting writes do, even if the busy timer fired early", async () => {
  const config = { busyMs: 1 };
  let script!: LongScript;
  await new Promise((refuseWaiting) => {
    script = new LongScript(config, refuseWaiting);
    script.begin({ name: "eval", isFunction: false, words: [] }, performance.now());
    config.busyMs = 60_000;
  });
  expect(script.refusal?.message).toMatch(/^BUSY /);
});

it("a slow script returns false as 0 after redis.setresp(3)", async () => {
  expect(await client().eval(`${SLOW} redis.setresp(3) return false`, 0)).toBe(0);
});

it("a slow script returns the items after a JSON null or a function", async () => {
  expect(await client().eval(`${SLOW} return {1, cjson.null, type, 4}`, 0)).toEqual([1, null, null, 4]);
});
