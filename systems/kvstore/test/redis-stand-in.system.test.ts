/** `kvstore redis-server`, which takes the arguments of Redis. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually, freePort, ownProgram } from "@coracle/testing";
import { afterEach, beforeEach, expect, it, onTestFinished } from "vitest";
import { parseRedisArguments } from "../src/node/redis-arguments.ts";
import { runRedisStandIn } from "../src/node/redis-stand-in.ts";
import { resp, talk } from "./support/raw.ts";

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

it("serves with the password, and keeps data only where Redis would", async () => {
  const port = await freePort();
  const run = async (flags: string[], ...lines: string[]): Promise<string> => {
    const argv = ["redis-server", "--port", `${port}`, "--requirepass", "secret", ...flags];
    const server = spawn(process.execPath, [ownProgram("systems/kvstore/bin/kvstore.js"), ...argv], { cwd: dir });
    onTestFinished(() => void server.kill("SIGKILL"));
    let log = "";
    for (const output of [server.stdout, server.stderr]) output.on("data", (chunk) => (log += chunk));
    await eventually(() => expect(log).toMatch(/stands in for redis-server.*Starting as MASTER/s), undefined, 30_000);
    const answers = await talk(port, Buffer.concat([...lines, "QUIT"].map((line) => resp(...line.split(" ")))));
    server.kill();
    await once(server, "exit");
    return answers;
  };
  expect(await run([], "GET a", "AUTH secret", "SET a kept")).toMatch(/^-NOAUTH.*\r\n(\+OK\r\n){3}$/);
  for (const _ of ["first", "again"]) expect(await run(["--save", ""], "AUTH secret", "INCR a")).toContain(":1\r\n");
  expect(await run([], "AUTH secret", "GET a")).toContain("kept");
}, 120_000);
