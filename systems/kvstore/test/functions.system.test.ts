/** Libraries of functions: they answer like a real Redis, and are stored and replicated like other data. */
import { describe, expect, it } from "vitest";
import { backup } from "../src/backup/backup.ts";
import { restore } from "../src/backup/restore.ts";
import { payloadOfLibraries } from "../src/rdb/libraries.ts";
import { received, send, type Words } from "./support/conversation.ts";
import { sharedRedis74, sharedSolo, tempDir } from "./support/fixtures.ts";
import { redis74 } from "./support/redis-server.ts";
import { startSolo } from "./support/solo-server.ts";

const solo = sharedSolo();

const here = (...commands: Words[]) => send(solo.server.port, ...commands);
const library = (name: string, ...lines: string[]) => `#!lua name=${name}\n${lines.join("\n")}`;
const load = (name: string, ...lines: string[]): Words => ["function", "load", "replace", library(name, ...lines)];
const COUNT =
  "redis.register_function('count', function(keys, args) return redis.call('incrby', keys[1], args[1]) end)";

const CONVERSATIONS: Readonly<Record<string, readonly Words[]>> = {
  libraries: [
    ["function", "list"],
    ["function", "stats"],
    load("lib", COUNT),
    ["function", "load", library("lib", COUNT)],
    load("other", COUNT),
    ["fcall", "count", "1", "n", "5"],
    ["FCALL", "COUNT", "1", "n", "5"],
    ["fcall", "count", "x", "n"],
    ["fcall", "count", "3", "n"],
    ["fcall", "count", "-1", "n"],
    ["fcall", "nosuch", "0"],
    ["fcall_ro", "count", "1", "n", "5"],
    ["function", "list", "withcode"],
    ["function", "list", "libraryname", "L*"],
    ["function", "list", "libraryname", "x*"],
    ["function", "list", "libraryname"],
    ["function", "list", "nosuch"],
    ["function", "stats"],
    ["function", "kill"],
    ["function", "delete", "nosuch"],
    ["function", "delete", "lib"],
    ["fcall", "count", "1", "n", "5"],
    ["function", "flush", "maybe"],
    ["function", "flush", "sync"],
    ["function", "nosuch"],
    ["function", "restore", "x"],
    ["function", "restore", "x", "maybe"],
  ],
  "code that is not a library": [
    ["function", "load", "return 1"],
    ["function", "load", "#!lua name=x"],
    ["function", "load", "#!lua\nreturn 1"],
    ["function", "load", "#!js name=x\nreturn 1"],
    ["function", "load", "#!lua name=a-b\nreturn 1"],
    ["function", "load", "#!lua name=x name=y\nreturn 1"],
    ["function", "load", "#!lua name=x foo=y\nreturn 1"],
    ["function", "load", "#! name=x\nreturn 1"],
    ["function", "load", '#!lua name="x\nreturn 1'],
    ["function", "load", `#!lua name="quoted"\nredis.register_function('quoted', function() end)`],
    ["function", "delete", "quoted"],
    ["function", "load", "maybe", "#!lua name=x\nreturn 1"],
    load("x", "return 1"),
    load("x", "return math.random()"),
    load("x", "a = 1"),
    load("x", "redis.call('get', 'a')"),
    load("x", "redis.register_function('f')"),
    load("x", "redis.register_function('f', 1)"),
    load("x", "redis.register_function(1, 2, 3)"),
    load("x", "redis.register_function('a b', function() end)"),
    load("x", "redis.register_function{callback=function() end}"),
    load("x", "redis.register_function{function_name='f'}"),
    load("x", "redis.register_function{function_name='f', callback=function() end, flags={'nosuch'}}"),
    load("x", "redis.register_function{function_name='f', callback=function() end, nosuch=1}"),
    load("x", "redis.register_function('f', function() end) redis.register_function('f', function() end)"),
    ["function", "list"],
  ],
  calls: [
    load(
      "lib",
      "local calls = 0",
      "local function add(a, b) return a + b end",
      "redis.register_function('add', function(keys, args) return add(args[1], args[2]) end)",
      "redis.register_function('sizes', function(keys, args) return {#keys, #args, keys[1], args[2]} end)",
      "redis.register_function('unknown', function() return nosuch end)",
      "redis.register_function('global', function() x = 1 end)",
      "redis.register_function('fails', function() return redis.call('incr', 'text') end)",
      "redis.register_function('raises', function() error('mine') end)",
      "redis.register_function('keys', function() return KEYS end)",
      "redis.register_function{function_name='reads', callback=function(k) return redis.call('get', k[1]) end, flags={'no-writes'}}",
      "redis.register_function{function_name='lies', callback=function() return redis.call('set', 'a', 1) end, flags={'no-writes'}}",
      "local kept = redis",
      "redis.register_function('late', function() kept.register_function('x', function() end) end)",
      "redis.register_function('again', function() return redis.call('fcall', 'add', 0, 1, 2) end)",
    ),
    ["set", "text", "abc"],
    ["fcall", "add", "0", "1", "2"],
    ["fcall", "sizes", "2", "a", "b", "c", "d", "e"],
    ["fcall", "unknown", "0"],
    ["fcall", "global", "0"],
    ["fcall", "fails", "0"],
    ["fcall", "raises", "0"],
    ["fcall", "keys", "0"],
    ["fcall", "reads", "1", "text"],
    ["fcall_ro", "reads", "1", "text"],
    ["fcall", "lies", "0"],
    ["fcall", "late", "0"],
    ["fcall", "again", "0"],
    ["multi"],
    ["fcall", "add", "0", "1", "2"],
    ["function", "delete", "lib"],
    ["fcall", "add", "0", "1", "2"],
    ["exec"],
    ["eval", "return redis.call('fcall', 'add', 0, 1, 2)", "0"],
  ],
};

describe.skipIf(!redis74())("FUNCTION and FCALL behave as in a real Redis:", () => {
  const redis = sharedRedis74();

  it.each(Object.keys(CONVERSATIONS))("%s", async (name) => {
    for (const version of ["2", "3"]) {
      const commands: Words[] = [
        ["hello", version],
        ["flushall"],
        ["function", "flush"],
        ...(CONVERSATIONS[name] ?? []),
      ];
      const [ours, theirs] = [await here(...commands), await send(redis.port, ...commands)];
      expect(received(commands, ours).slice(1)).toEqual(received(commands, theirs).slice(1));
    }
  });

  it("each server restores the other's FUNCTION DUMP", async () => {
    await here(["function", "flush"], load("lib", COUNT));
    await send(redis.port, ["function", "flush"]);
    const dumpOf = async (port: number) => (await send(port, ["function", "dump"]))[0]?.replace(/^\$\d+ /, "") ?? "";
    const ours = await dumpOf(solo.server.port);
    expect(await send(redis.port, ["function", "restore", ours], ["fcall", "count", "1", "dumped", "5"])).toEqual([
      "+OK",
      ":5",
    ]);
    const theirs = await dumpOf(redis.port);
    const answers = await here(
      ["function", "restore", theirs],
      ["function", "restore", theirs, "replace"],
      ["function", "restore", theirs, "flush"],
      ["function", "restore", theirs.slice(1)],
      ["fcall", "count", "1", "restored", "5"],
    );
    expect(answers).toEqual([
      "-ERR Library lib already exists",
      "+OK",
      "+OK",
      "-ERR DUMP payload version or checksum are wrong",
      ":5",
    ]);
  });

  it("FUNCTION RESTORE refuses a payload whose libraries define the same function", async () => {
    const both = payloadOfLibraries([library("one", COUNT), library("two", COUNT)].map((code) => Buffer.from(code)));
    expect(await here(["function", "restore", both, "flush"])).toEqual(["-ERR Function count already exists"]);
  });
});

describe("function libraries", () => {
  it("survive FLUSHALL", async () => {
    await here(load("lib", COUNT), ["set", "a", "1"]);
    expect(await here(["flushall"], ["dbsize"], ["keys", "*"], ["fcall", "count", "1", "n", "1"])).toEqual([
      "+OK",
      ":0",
      "*0",
      ":1",
    ]);
  });

  it("are included in backups, as are ACL users, also when all keys are strings", async () => {
    const dir = tempDir();
    try {
      await here(["flushall"], load("lib", COUNT), ["acl", "setuser", "bob", "on", ">secret", "~*", "+@all"]);
      await here(["set", "a", "1"]);
      await backup({ target: solo.target, dir, keep: 1 });
      await using other = await startSolo();
      await restore({ target: other.target, path: dir, from: "latest", replace: false });
      expect(
        await send(other.server.port, ["fcall", "count", "1", "a", "1"], ["auth", "bob", "secret"], ["acl", "whoami"]),
      ).toEqual([":2", "+OK", "$3 bob"]);
    } finally {
      await here(["acl", "deluser", "bob"]);
    }
  });
});
