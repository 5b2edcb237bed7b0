/** `kvstore redis-server`, which takes the arguments of Redis. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { parseRedisArguments } from "../src/node/redis-arguments.ts";
import { runRedisStandIn } from "../src/node/redis-stand-in.ts";

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "redis-stand-in-"));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

it("reads a configuration file, and flags override it", () => {
  const file = join(dir, "redis.conf");
  writeFileSync(file, '# A cache\nMaxmemory 1gb\nbind 127.0.0.1 -::1\nsave ""\nrequirepass "a \\"b\\""\r\n');
  expect(parseRedisArguments([file, "--maxmemory", "2mb", "--bind", "127.0.0.2"])).toEqual({
    flags: ["--port=6379", "--maxmemory=2mb", "--host=127.0.0.2"],
    password: 'a "b"',
    dir: ".",
    isPersistent: false,
  });
});

it.each([
  [[], true],
  [["--save", ""], false],
  [["--save", "--appendonly", "yes"], true],
  [["--save", "", "--save", "60", "1"], true],
])("with %j, it is %s that data outlasts a restart", (argv, expected) =>
  expect(parseRedisArguments(argv).isPersistent).toBe(expected),
);

it.each([
  [["--replicaof", "a", "1", "--sentinel", "--port", "1"], "can't honour replicaof, sentinel."],
  [["--databases", "32"], "can't honour this value of databases."],
])("refuses %j by name", (argv, message) => expect(() => parseRedisArguments(argv)).toThrow(message));

it("refuses to start beside data of Redis", async () => {
  writeFileSync(join(dir, "dump.rdb"), "");
  await expect(runRedisStandIn(["--dir", dir])).rejects.toThrow(/does not load .*dump\.rdb/);
});
