/** The commands as people and pods run them: with standard streams, and while others write to the store. */
import { execFile, spawn } from "node:child_process";
import { createReadStream, createWriteStream } from "node:fs";
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { promisify } from "node:util";
import { ownProgram, tempDir } from "@coracle/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { open, requestJson, sendRequest } from "../../src/cli/client.ts";
import { startServer } from "../etcd/testing.ts";
import { processGroup } from "../process-group.ts";

const program = ownProgram("systems/whitewater/bin/whitewater.js");
const dir = tempDir(beforeAll, afterAll);
const group = processGroup({ dir, size: 1 });
beforeAll(() => group.startAll(1), 60_000);
afterAll(() => group[Symbol.asyncDispose]());

const target = () => ({ endpoints: group.endpoints, timeoutMs: 10_000 });
const put = (key) => sendRequest(target(), { method: "PUT", path: `/v1/kv/${key}`, body: "1" });
const keys = async () => (await requestJson(target(), { path: "/v1/kv/?prefix" })).kvs.map(({ key }) => key);

/** Starts a command whose input stays open, as in a pod. */
function start(...args) {
  const child = spawn(
    process.execPath,
    [program, "--endpoint", group.endpoints.join(), "--json", "snapshot", ...args],
    { cwd: dir },
  );
  child.stdin.on("error", () => undefined);
  return { child, ended: new Promise((resolve) => child.once("close", resolve)) };
}

it("`snapshot save -` and `snapshot restore -` stream through standard output and input", async () => {
  const file = join(dir, "copy");
  await put("copied");
  const saving = start("save", "-");
  await pipeline(saving.child.stdout, createWriteStream(file));
  expect(await saving.ended).toBe(0);
  await put("later");
  const restoring = start("restore", "-", "--replace", "--size", String((await stat(file)).size));
  createReadStream(file).pipe(restoring.child.stdin, { end: false });
  expect(await restoring.ended).toBe(0);
  expect(await keys()).toEqual(["copied"]);
}, 60_000);

it("`snapshot restore --follow` copies live writes until a line on stdin ends it", async () => {
  const source = await startServer();
  await source.kv.put({ key: "early" });
  const { child, ended } = start(
    "restore",
    "--from",
    `http://127.0.0.1:${source.port}`,
    "--follow",
    "--replace",
    "--no-backup",
  );
  await new Promise((resolve) => child.stderr.once("data", resolve));
  await source.kv.put({ key: "late" });
  child.stdin.write("\n");
  expect(await ended).toBe(0);
  expect(await keys()).toEqual(["early", "late"]);
  await source.stop();
}, 60_000);

const run = (...args) =>
  promisify(execFile)(process.execPath, [program, "--endpoint", group.endpoints.join(), ...args], { cwd: dir });

it.each([
  ["snapshot", "restore", "old.db", "--replace"],
  ["del", "", "--prefix"],
])(
  "`%s %s` first saves the keys that go, and says how to undo it",
  async (...args) => {
    await run("snapshot", "save", "old.db");
    await put(args[0]);
    await expect(run(...args, "--backup-dir", "old.db")).rejects.toThrow("can't be saved first");
    const { stderr } = await run(...args);
    expect(await keys()).not.toContain(args[0]);
    await run(.../To undo: whitewater (.*)/.exec(stderr)[1].split(" "));
    expect(await keys()).toContain(args[0]);
  },
  60_000,
);

it("`snapshot restore --dry-run` changes nothing", async () => {
  await run("snapshot", "save", "old.db");
  await put("stays");
  const { stdout } = await run("snapshot", "restore", "old.db", "--replace", "--dry-run");
  expect(await keys()).toContain("stays");
  expect(stdout).toContain(`would replace ${(await keys()).length} keys. Nothing was changed.`);
}, 60_000);

it("after the loss of a cluster, watchers are told, and --bump-revision uses no revision twice", async () => {
  const write = async () => JSON.parse((await put("config")).body).revision;
  const saved = await write();
  await run("snapshot", "save", "disaster.db");
  let seen = await write();
  const restoreIntoNewCluster = async (...flags) => {
    await group[Symbol.asyncDispose]();
    await group.wipe("w-0");
    await group.startAll(1);
    const path = `/v1/watch/config?revision=${seen + 1}`;
    const watch = await open({ timeoutMs: 60_000 }, group.endpoints[0], { path });
    await run("snapshot", "restore", "disaster.db", ...flags);
    expect(await text(watch)).toContain('"compacted"');
    seen = await write();
    return seen;
  };
  expect(await restoreIntoNewCluster()).toBe(saved + 1);
  expect(await restoreIntoNewCluster("--bump-revision", "1000", "--mark-compacted")).toBe(saved + 1001);
  const first = await restoreIntoNewCluster("--bump-revision", "auto");
  expect(await restoreIntoNewCluster("--bump-revision", "auto")).toBeGreaterThan(first + 1);
}, 120_000);
