/** Starts the systems that are compared, and connects to them. This process holds kvstore's Lease. */
import { execFileSync } from "node:child_process";
import { connect, type Socket } from "node:net";
import { join, resolve } from "node:path";
import { eventually } from "@coracle/testing";
import { readStatus } from "../../systems/kvstore/dist/client/status.js";
import { type MemberProcess, ProcessGroup } from "../../systems/kvstore/dist/testing/process-group.js";
import { defer, tempDir } from "../harness/cleanup.ts";
import { inParallel, pluck } from "../harness/measure.ts";
import { findProgram, forkProcess, nextMessage } from "../harness/processes.ts";
import { callRedis, DURABLE, type Settings, startRedis, startServer } from "../parts/redis.ts";

export const HOST = "127.0.0.1";
export const VALKEY = findProgram("valkey-server", "VALKEY") ?? "valkey-server";
export const KVROCKS = findProgram("kvrocks", "KVROCKS") ?? "kvrocks";
/** What a pod gets with this memory limit. */
export const heapFlagFor = (limitMib: number): string => `--max-old-space-size=${limitMib / 2}`;
/** For the manifest's limit. */
export const HEAP_FLAG = heapFlagFor(1024);

export interface System {
  readonly name: "Valkey" | "Kvrocks" | "kvstore sync" | "kvstore async" | "baseline" | "bare Node.js" | "bare group";
  readonly port: number;
  /** The primary's process comes first. */
  readonly pids: readonly number[];
}

/** What stands between a server and its disk or its replicas. */
export interface Surroundings {
  /** A program that runs this one with the same arguments. */
  launcherOf(program: string): string;
  /** Lets the other members reach this port. */
  expose(port: number): Promise<void>;
}

export const valkeyVersion = (): string => String(execFileSync(VALKEY, ["--version"])).trim();

export async function startValkey(surroundings?: Surroundings): Promise<System> {
  const program = surroundings?.launcherOf(VALKEY) ?? VALKEY;
  const settings = { ...DURABLE, "repl-diskless-sync-delay": 0 };
  const { port, pid } = await startRedis(settings, program);
  await surroundings?.expose(port);
  const replicas = await inParallel(2, () => startRedis({ ...settings, replicaof: `${HOST} ${port}` }, program));
  await eventually(async () => String(await callRedis(port, "WAIT", "2", "100")) === "2", Boolean);
  return { name: "Valkey", port, pids: [pid, ...pluck(replicas, "pid")] };
}

export const kvrocksVersion = (): string => String(execFileSync(KVROCKS, ["--version"])).trim();

/** It syncs each write to its log, and does not wait for its replicas. */
export async function startKvrocks(members = 3, more: Settings = {}): Promise<System> {
  const settings = { "rocksdb.write_options.sync": "yes", ...more };
  const { port, pid } = await startServer(settings, KVROCKS);
  const replicas = await inParallel(members - 1, () =>
    startServer({ ...settings, slaveof: `${HOST} ${port}` }, KVROCKS),
  );
  await callRedis(port, "SET", "replicated", "yes");
  for (const replica of replicas) await eventually(() => callRedis(replica.port, "GET", "replicated"), Boolean);
  return { name: "Kvrocks", port, pids: [pid, ...pluck(replicas, "pid")] };
}

/** kvstore as it is built in the checkout that `BASELINE` names. None without that variable. */
export async function startBaseline(members = 3, heapFlag = HEAP_FLAG, surroundings?: Surroundings): Promise<System[]> {
  if (!process.env.BASELINE) return [];
  const other = await import(resolve(process.env.BASELINE, "systems/kvstore/dist/testing/process-group.js"));
  return [{ ...(await startKvstore("sync", members, other.ProcessGroup, [heapFlag], surroundings)), name: "baseline" }];
}

/** `Group` may be that of another checkout. */
export async function startKvstore(
  mode: "sync" | "async",
  members = 3,
  Group = ProcessGroup,
  nodeFlags: readonly string[] = [HEAP_FLAG],
  surroundings?: Surroundings,
): Promise<System & { readonly group: ProcessGroup }> {
  const group = new Group({
    dir: tempDir(),
    leaseMs: 15_000,
    flags: ["--replication-mode", mode],
    nodeFlags,
  });
  defer(() => group[Symbol.asyncDispose]());
  const node = process.execPath;
  for (let i = 0; i < members; i++) {
    // The group of an earlier checkout has no option for this.
    process.execPath = surroundings?.launcherOf(node) ?? node;
    const starting = group.start(`kvstore-${i}`);
    process.execPath = node;
    const { address } = await starting;
    await surroundings?.expose(address.port);
  }
  const first = await settledPrimary(group);
  return {
    name: `kvstore ${mode}`,
    port: first.port,
    pids: [first, ...group.members.filter((member) => member !== first)].map(({ pid }) => pid),
    group,
  };
}

export const startAllIn = async (surroundings?: Surroundings): Promise<System[]> => [
  await startValkey(surroundings),
  await startKvstore("sync", 3, ProcessGroup, [HEAP_FLAG], surroundings),
  ...(await startBaseline(3, HEAP_FLAG, surroundings)),
];

/** kvstore commits one entry at a time. */
export const commitsOf = async ({ name, port }: System): Promise<number> =>
  name === "Valkey" ? Number.NaN : (await readStatus({ host: HOST, port, timeoutMs: 30_000 })).commitIndex;

/** Resolves once all members are in sync. */
export async function settledPrimary(group: ProcessGroup): Promise<MemberProcess> {
  await eventually(async () => (await group.status())?.inSync.length === group.members.length, Boolean);
  return (await group.holder()) as MemberProcess;
}

export async function startBareServer(): Promise<System> {
  const child = forkProcess(new URL("./bare-server.js", import.meta.url));
  return { name: "bare Node.js", port: await nextMessage<number>(child), pids: [child.pid ?? 0] };
}

export async function startBareGroup(): Promise<System> {
  const start = async (...ports: number[]) => {
    const args = [join(tempDir(), "log"), ...ports.map(String)];
    const child = forkProcess(new URL("./bare-member.js", import.meta.url), args);
    return { port: await nextMessage<number>(child), pid: child.pid ?? 0 };
  };
  const replicas = await inParallel(2, () => start());
  const { port, pid } = await start(...pluck(replicas, "port"));
  return { name: "bare group", port, pids: [pid, ...pluck(replicas, "pid")] };
}

export const open = (port: number): Promise<Socket> =>
  new Promise((resolve, reject) => {
    const socket = connect({ host: HOST, port, noDelay: true }, () => resolve(socket));
    socket.once("error", reject);
  });

export function linesOf(socket: Socket, count: number): Promise<void> {
  return new Promise((resolve) => {
    let missing = count;
    const take = (chunk: Buffer): void => {
      for (const byte of chunk) if (byte === 10) missing--;
      if (missing > 0) return;
      socket.off("data", take);
      resolve();
    };
    socket.on("data", take);
  });
}
