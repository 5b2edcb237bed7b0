/**
 * How long writers wait for a cutover by scan, from a Valkey without PSYNC and CONFIG. The comparison reads only the
 * store's primary, so the store is one server. Fails unless every key was compared.
 *
 *     npm run bench -- kvstore-scan-pause [--keys 200000]
 *
 * `VALKEY=` names Valkey 9's server, if it is not on the PATH.
 */
import { deepStrictEqual, ok } from "node:assert/strict";
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { eventually, freePort, root } from "@coracle/testing";
import { Redis } from "ioredis";
import { readMigrationStatus } from "../systems/kvstore/dist/migration/status.js";
import { defer, tempDir, withCleanup } from "./harness/cleanup.ts";
import { parseOptions } from "./harness/options.ts";
import { cpuSeconds, findProgram, startProcess } from "./harness/processes.ts";
import { benchmark, fixed, type Row, table } from "./harness/report.ts";
import { fill } from "./kvstore-migration/dataset.ts";
import { callRedis, startRedis } from "./parts/redis.ts";

const { keys } = parseOptions({ keys: 200_000 });
const KVSTORE = join(root, "systems/kvstore/bin/kvstore.js");
const CONFIG = ["notify-keyspace-events EA", ...["PSYNC", "SYNC", "CONFIG"].map((name) => `rename-command ${name} ""`)];
const DATASETS = {
  "strings of 100 bytes": (source: Redis) => source.call("DEBUG", "POPULATE", keys, "key", 100),
  "all types": (source: Redis) => fill(source, keys),
};

async function runTimed(...args: string[]) {
  const script = 'TIMEFORMAT="%R %U %S"; time "$@"';
  const { stdout, stderr } = await promisify(execFile)("bash", ["-c", script, "bash", process.execPath, ...args]);
  const [seconds = 0, user = 0, system = 0] = stderr.trim().split(/\s/).slice(-3).map(Number);
  return { ...JSON.parse(stdout), seconds, cpu: user + system };
}

async function startStore() {
  const port = await freePort();
  const { pid = 0 } = startProcess(process.execPath, [KVSTORE, "server", "--data-dir", tempDir(), "--port", `${port}`]);
  const info = String(await eventually(() => callRedis(port, "INFO", "server")));
  ok(info.includes(`process_id:${pid}\r`), `Another program listens on port ${port}.`);
  return { host: "127.0.0.1", port, pid, timeoutMs: 60_000 };
}

async function move(valkey: string, load: (source: Redis) => Promise<unknown>): Promise<Row> {
  const include = join(tempDir(), "valkey.conf");
  writeFileSync(include, CONFIG.join("\n"));
  const [source, store] = [await startRedis({ include, "enable-debug-command": "yes" }, valkey), await startStore()];
  const client = new Redis(source.port, "127.0.0.1");
  defer(() => client.disconnect());
  await load(client);
  const from = `redis://127.0.0.1:${source.port}`;
  const migrate = [KVSTORE, "migrate", "--from", from, "--host", store.host, "--port", `${store.port}`];
  const follower = startProcess(process.execPath, [...migrate, "follow", "--dir", tempDir()]);
  while ((await readMigrationStatus(store)).phase !== "following") {
    ok(follower.exitCode === null, "The follower has ended.");
    await sleep(1000);
  }
  const cutover = (flag: string) => runTimed(...migrate, "cutover", "--json", flag);
  const readSeconds = () => [store, source].map(({ pid }) => cpuSeconds([pid]));
  const { estimatedPauseMs } = await cutover("--dry-run");
  const before = readSeconds();
  const { pauseMs, comparison, seconds, cpu } = await cutover("--writers-stopped");
  const used = readSeconds().map((seconds, i) => seconds - (before[i] as number));
  deepStrictEqual(comparison, { keys, mendedKeys: 0 });
  return [estimatedPauseMs / 1000, pauseMs / 1000, seconds, cpu, ...used].map((each) => fixed(each, 1));
}

await benchmark(async () => {
  const valkey = findProgram("valkey-server", "VALKEY");
  ok(valkey, "Name Valkey 9's server with VALKEY=.");
  const rows: Row[] = [];
  for (const [name, load] of Object.entries(DATASETS))
    rows.push([name, ...(await withCleanup(() => move(valkey, load)))]);
  return [
    `A cutover of ${fixed(keys)} keys, in seconds. Writers wait for the whole command, which first watches them for a second.`,
    table(["keys", "estimate", "pause", "whole command", "CPU: command", "CPU: store", "CPU: source"], rows),
  ];
});
