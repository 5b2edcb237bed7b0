/** Redis, Valkey or Kvrocks as a peer, and redis-benchmark as a client. */

import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { eventually, freePort } from "@coracle/testing";
import { callOnce } from "../../systems/kvstore/dist/index.js";
import { tempDir } from "../harness/cleanup.ts";
import { startProcess } from "../harness/processes.ts";

export type Settings = Record<string, string | number>;

/** Settings with which Redis syncs each write to its log before it answers. */
export const DURABLE = { appendonly: "yes", appendfsync: "always" };

export const callRedis = (port: number, ...words: string[]) =>
  callOnce({ host: "127.0.0.1", port, timeoutMs: 30_000 }, ...words);

/** Resolves once the server answers. */
export async function startServer(settings: Settings, program: string) {
  const port = await freePort();
  const all = { bind: "127.0.0.1", port, dir: tempDir(), ...settings };
  const flags = Object.entries(all).flatMap(([name, value]) => [`--${name}`, `${value}`]);
  const { pid = 0 } = startProcess(program, flags);
  const info = String(await eventually(() => callRedis(port, "INFO", "server")));
  if (!info.includes(`process_id:${pid}\r`)) throw new RangeError(`Another program listens on port ${port}.`);
  return { port, pid };
}

export const startRedis = (settings: Settings, program = "redis-server") =>
  startServer({ save: "", ...settings }, program);

export async function redisBenchmark(host: string, port: number, words: readonly string[]) {
  const { stdout } = await promisify(execFile)("redis-benchmark", ["-h", host, "-p", `${port}`, "--csv", ...words]);
  // The first column repeats the command, which may contain commas. So take the last seven.
  const cells = (stdout.trim().split("\n").at(-1) ?? "").split(",").slice(-7);
  const [perSecond = 0, , , p50Ms = 0, , p99Ms = 0, maxMs = 0] = cells.map((cell) => Number(cell.replaceAll('"', "")));
  return { perSecond, p50Ms, p99Ms, maxMs };
}
