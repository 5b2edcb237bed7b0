/** Runs `kvstore backups` as its pod does. */
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { AgentStatus } from "@coracle/backup/archive";
import { eventually, freePort, root, type S3Server } from "@coracle/testing";
import { tempDir } from "../harness/cleanup.ts";
import { startProcess } from "../harness/processes.ts";
import { HEAP_FLAG, HOST } from "../kvstore/systems.ts";
import { redisBenchmark } from "../parts/redis.ts";

export type Bucket = Pick<S3Server, "env" | "pid"> & { readonly url: string };
export type Archive = Readonly<Record<string, string>>;

const PROGRAM = join(root, "systems/kvstore/bin/kvstore.js");
const TIMEOUT_MS = 1_800_000;

/** The environment for a new folder of the bucket. */
export const newArchive = ({ url, env }: Bucket): Archive => ({
  ...env,
  BACKUP_URL: url.replace("?", `/${randomUUID()}?`),
  BACKUP_SCRATCH: tempDir(),
});

/** `port` is that of the primary. */
export function startBackups(archive: Archive, port: number, args: readonly string[]) {
  const env = { ...archive, KVSTORE_HOST: HOST, KVSTORE_PORT: String(port) };
  const argv = [HEAP_FLAG, PROGRAM, "backups", ...args];
  const child = startProcess(process.execPath, argv, { env, stdio: ["ignore", "pipe", "inherit"] });
  return { pid: child.pid ?? 0, lines: createInterface(child.stdout!), closed: once(child, "close") };
}

/** Resolves once the first base backup is stored. */
export async function startAgent(archive: Archive, port: number) {
  const healthPort = await freePort();
  const { pid } = startBackups({ ...archive, POD_IP: HOST, HEALTH_PORT: String(healthPort) }, port, ["agent"]);
  const restorableAtMs = async (): Promise<number> =>
    ((await (await fetch(`http://${HOST}:${healthPort}/backups`)).json()) as AgentStatus).restorableAtMs ?? 0;
  const caughtUp = (nowMs = Date.now()) => eventually(restorableAtMs, (atMs) => atMs >= nowMs, TIMEOUT_MS);
  await caughtUp();
  return { pid, restorableAtMs, caughtUp };
}

/** 50 clients without pipelines, values of 100 bytes. */
export const setRandomKeys = (port: number, writes: number) =>
  redisBenchmark(HOST, port, ["-t", "set", "-c", "50", "-d", "100", "-r", "100000", "-n", String(writes)]);
