/** The commands as people and pods run them: with standard streams, and while others write to the store. */
import { spawn } from "node:child_process";
import { createReadStream, createWriteStream } from "node:fs";
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { ownProgram, tempDir } from "@coracle/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { requestJson, sendRequest } from "../../src/cli/client.ts";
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
  const child = spawn(process.execPath, [program, "--endpoint", group.endpoints.join(), "--json", "snapshot", ...args]);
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
  const { child, ended } = start("restore", "--from", `http://127.0.0.1:${source.port}`, "--follow", "--replace");
  await new Promise((resolve) => child.stderr.once("data", resolve));
  await source.kv.put({ key: "late" });
  child.stdin.write("\n");
  expect(await ended).toBe(0);
  expect(await keys()).toEqual(["early", "late"]);
  await source.stop();
}, 60_000);
