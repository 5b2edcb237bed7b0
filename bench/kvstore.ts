/**
 * Compares kvstore with Redis on this machine, in the same run. Redis has a primary with `appendfsync always` and two
 * replicas. Run: npm run bench -- kvstore
 *
 * Three systems of three processes each run side by side: Redis, kvstore in sync mode and kvstore in async mode. Rounds
 * alternate between them, so that other load on the machine affects all of them. The result is the median of the
 * rounds' ratios. This process holds the Lease.
 *
 *     npm run bench -- kvstore [--rounds 5] [--keys 1000000,10000000] [--only '500,000 keys']
 *
 * `BULLMQ=FOLDER` also measures jobs of BullMQ, which must be installed in that folder.
 *
 * To run only a part of it: `--only` selects the workloads whose names match, and `--keys ''` leaves out the
 * measurements of one member with many keys.
 */

import { execFileSync } from "node:child_process";
import { connect, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "@coracle/testing";
import { type MemberProcess, ProcessGroup } from "../systems/kvstore/dist/testing/process-group.js";
import { defer, tempDir, withCleanup } from "./harness/cleanup.ts";
import { alternate, inParallel, median, pluck, ratios, type Throughput, throughput, timed } from "./harness/measure.ts";
import { parseOptions } from "./harness/options.ts";
import { cpuSeconds, memoryBytes, residentMb } from "./harness/processes.ts";
import { benchmark, fixed, type Row, spread, table } from "./harness/report.ts";
import { hasBullMq, runJobs } from "./parts/bullmq.js";
import { callRedis, DURABLE, redisBenchmark, startRedis } from "./parts/redis.ts";

const options = parseOptions({ rounds: 5, keys: [1_000_000, 10_000_000], only: "" });
const HOST = "127.0.0.1";

interface System {
  readonly name: string;
  readonly port: number;
  /** The primary's process comes first. */
  readonly pids: readonly number[];
  /** A command after each SET that makes the write as safe as in kvstore's sync mode. */
  readonly barrier: string;
}

async function startRedisGroup(): Promise<System> {
  const settings = { ...DURABLE, "repl-diskless-sync-delay": 0 };
  const { port, pid } = await startRedis(settings);
  const replicas = await inParallel(2, () => startRedis({ ...settings, replicaof: `${HOST} ${port}` }));
  await eventually(async () => String(await callRedis(port, "WAIT", "2", "100")) === "2", Boolean);
  return { name: "Redis", port, pids: [pid, ...pluck(replicas, "pid")], barrier: "WAIT 1 0\r\n" };
}

async function startKvstore(mode: "sync" | "async", members = 3): Promise<System & { readonly group: ProcessGroup }> {
  const group = new ProcessGroup({ dir: tempDir(), leaseMs: 15_000, flags: ["--replication-mode", mode] });
  defer(() => group[Symbol.asyncDispose]());
  for (let i = 0; i < members; i++) await group.start(`kvstore-${i}`);
  let primary: MemberProcess | undefined;
  await eventually(async () => {
    primary = await group.holder();
    const status = JSON.parse(String(await callRedis(primary?.port ?? 0, "STATUS")));
    return status.role === "primary" && status.inSync.length === members;
  }, Boolean);
  const first = primary as MemberProcess;
  return {
    name: `kvstore ${mode}`,
    port: first.port,
    pids: [first, ...group.members.filter((member) => member !== first)].map(({ pid }) => pid),
    barrier: "",
    group,
  };
}

type Result = Pick<Throughput, "perSecond" | "p50Ms" | "p99Ms">;

const SAFE_WRITES = 20_000;
const SAFE_CLIENTS = 50;

/** Each client has one write under way. With Redis it sends SET and WAIT in one packet, and waits for both replies. */
async function safeWrites(system: System): Promise<Result> {
  const command = Buffer.from(`*3\r\n$3\r\nSET\r\n$3\r\nkey\r\n$3\r\nxxx\r\n${system.barrier}`);
  const lines = system.barrier === "" ? 1 : 2;
  const latencies: number[] = [];
  let left = SAFE_WRITES;
  const one = async (): Promise<void> => {
    const socket = await open(system.port);
    while (left-- > 0) {
      const sentAt = performance.now();
      socket.write(command);
      await linesOf(socket, lines);
      latencies.push(performance.now() - sentAt);
    }
    socket.destroy();
  };
  const { seconds } = await timed(() => inParallel(SAFE_CLIENTS, one));
  return throughput(latencies, seconds);
}

const JOBS = 5000;

async function jobs({ port }: System): Promise<Result> {
  const { result, seconds } = await timed(() => runJobs(port, JOBS));
  return throughput(result, seconds);
}

const open = (port: number): Promise<Socket> =>
  new Promise((resolve, reject) => {
    const socket = connect({ host: HOST, port, noDelay: true }, () => resolve(socket));
    socket.once("error", reject);
  });

function linesOf(socket: Socket, count: number): Promise<void> {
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

interface Workload {
  readonly name: string;
  readonly operations: number;
  readonly systems: readonly string[];
  run(system: System): Promise<Result>;
}

const ALL = ["Redis", "kvstore sync", "kvstore async"];

const workload = (name: string, operations: number, ...words: string[]): Workload => ({
  name,
  operations,
  systems: ALL,
  run: ({ port }) => redisBenchmark(HOST, port, ["-n", String(operations), ...words]),
});

const TYPES: readonly (readonly [name: string, ...command: string[]])[] = [
  ["HSET", "hset", "hash", "field:__rand_int__", "value"],
  ["SADD", "sadd", "set", "member:__rand_int__"],
  ["ZADD", "zadd", "scores", "__rand_int__", "member:__rand_int__"],
  ["RPUSH", "rpush", "list", "item"],
  ["LPOP", "lpop", "list"],
  ["XADD", "xadd", "stream", "MAXLEN", "~", "10000", "*", "field", "value"],
  ["EVAL of one INCR", "eval", "return redis.call('incr', KEYS[1])", "1", "counter:__rand_int__"],
  ["HGET", "hget", "hash", "field:__rand_int__"],
  ["ZRANGE of 10 in the midst", "zrange", "scores", "10000", "10009"],
];

const WORKLOADS: readonly Workload[] = [
  workload("SET, 50 clients", 100_000, "-t", "set", "-c", "50"),
  workload("GET, 50 clients", 100_000, "-t", "get", "-c", "50"),
  workload("SET, 50 clients, 16 at once", 400_000, "-t", "set", "-c", "50", "-P", "16"),
  workload("GET, 50 clients, 16 at once", 400_000, "-t", "get", "-c", "50", "-P", "16"),
  // The workloads above use a single key. These use 500,000, which is more than kvstore caches in memory.
  workload("SET of 500,000 keys, 16 at once", 400_000, "-t", "set", "-c", "50", "-P", "16", "-r", "500000"),
  workload("GET of 500,000 keys, 50 clients", 100_000, "-t", "get", "-c", "50", "-r", "500000"),
  workload("GET of 500,000 keys, 16 at once", 400_000, "-t", "get", "-c", "50", "-P", "16", "-r", "500000"),
  // One workload for each type, on a collection that grows to some ten thousand members.
  ...TYPES.map(([name, ...words]) => workload(name, 40_000, "-c", "50", "-P", "4", "-r", "50000", ...words)),
  ...(hasBullMq() ? [{ name: "job of BullMQ, added and processed", operations: JOBS, systems: ALL, run: jobs }] : []),
  {
    name: "SET on a second disk: Redis SET + WAIT 1, kvstore SET",
    operations: SAFE_WRITES,
    systems: ["Redis", "kvstore sync"],
    run: safeWrites,
  },
];

/**
 * The memory of the process itself and, separately, the pages of the data file that the system caches while it has
 * room.
 */
function memoryOf(pid: number): string {
  const mb = (field: string): number => Math.round(memoryBytes(pid, field) / 2 ** 20);
  return `${mb("RssAnon")} MB (+ ${mb("RssFile")} MB of cached files)`;
}

/** Redis is the first of the systems. */
async function measure(all: readonly System[], { name, operations, systems: names, run }: Workload): Promise<Row[]> {
  const systems = all.filter((system) => names.includes(system.name));
  const results = await alternate(systems, options, async (system) => {
    const readCpu = () => system.pids.map((pid) => cpuSeconds([pid]));
    const before = readCpu();
    const result = await run(system);
    const [primary = 0, replica = 0] = readCpu().map((now, i) => ((now - (before[i] ?? 0)) * 1e6) / operations);
    return { ...result, primary, replica };
  });
  const rates = results.map((rounds) => pluck(rounds, "perSecond"));
  console.error(name, rates.map((each) => fixed(median(each))).join(" : "));
  return results.map((rounds, i) => [
    name,
    systems[i]!.name,
    spread(rates[i]!),
    i === 0 ? "1" : spread(ratios(rates[i]!, rates[0]!), 2),
    fixed(median(pluck(rounds, "p50Ms")), 2),
    fixed(median(pluck(rounds, "p99Ms")), 2),
    fixed(median(pluck(rounds, "primary")), 1),
    fixed(median(pluck(rounds, "replica")), 1),
  ]);
}

const VALUE = "x".repeat(100);
const LOAD_BATCH = 1000;

const SIZE_ROWS = [
  `loading, 16 clients with ${LOAD_BATCH} SETs at once`,
  "memory after it",
  "on disk, the log included",
  "a whole snapshot, streamed to a client",
  "memory after it",
  "kill -9, then from the start of the process until it listens",
  "memory after it",
];

/**
 * Measures one member with many keys of 100 bytes: its memory, a start after kill -9, and a whole snapshot. Returns one
 * cell for each row of `SIZE_ROWS`.
 */
async function measureSize(keys: number): Promise<string[]> {
  const { group, port, pids } = await startKvstore("sync", 1);
  const loading = await timed(() => load(port, keys));
  const memoryAfterLoad = memoryOf(pids[0] as number);
  const snapshot = await timed(() => readSnapshot(port));
  const memoryAfterSnapshot = memoryOf(pids[0] as number);
  const diskMb = Number.parseInt(String(execFileSync("du", ["-sm", group.dirOf("kvstore-0")])), 10);
  await group.members[0]?.kill("SIGKILL");
  const restart = await timed(() => group.start("kvstore-0"));
  const memoryAfterRestart = memoryOf(restart.result.pid);
  await eventually(async () => Number(await callRedis(restart.result.port, "DBSIZE")) === keys, Boolean);
  return [
    `${fixed(loading.seconds, 1)} s (${fixed(keys / loading.seconds)} keys/s)`,
    memoryAfterLoad,
    `${diskMb} MB`,
    `${fixed(snapshot.seconds, 1)} s`,
    memoryAfterSnapshot,
    `${fixed(restart.seconds * 1000)} ms`,
    memoryAfterRestart,
  ];
}

async function sizeSection(): Promise<string[]> {
  if (options.keys.length === 0) return [];
  const columns: string[][] = [];
  for (const keys of options.keys) columns.push(await withCleanup(() => measureSize(keys)));
  const rows = SIZE_ROWS.map((name, i) => [name, ...pluck(columns, i)]);
  return ["## Many keys of 100 bytes, one member", table(["", ...options.keys.map((keys) => fixed(keys))], rows)];
}

async function load(port: number, keys: number): Promise<void> {
  let next = 0;
  const one = async (): Promise<void> => {
    const socket = await open(port);
    while (next < keys) {
      const first = next;
      next = Math.min(keys, first + LOAD_BATCH);
      let text = "";
      for (let i = first; i < next; i++) {
        // Scatter the keys over the whole range, like real ones.
        const key = `key:${((i * 7_919) % keys).toString().padStart(10, "0")}`;
        text += `*3\r\n$3\r\nSET\r\n$${key.length}\r\n${key}\r\n$100\r\n${VALUE}\r\n`;
      }
      socket.write(text);
      await linesOf(socket, next - first);
    }
    socket.destroy();
  };
  await inParallel(16, one);
}

/** Reads until the empty bulk string that ends the snapshot. */
async function readSnapshot(port: number): Promise<void> {
  const socket = await open(port);
  let tail = "";
  socket.write("SNAPSHOT\r\n");
  for await (const chunk of socket) {
    tail = (tail + (chunk as Buffer).toString("latin1")).slice(-10);
    if (tail.endsWith("\r\n$0\r\n\r\n")) break;
  }
  socket.destroy();
}

async function comparison(): Promise<string[]> {
  const systems = [await startRedisGroup(), await startKvstore("sync"), await startKvstore("async")];
  const memory = () => systems.map(({ name, pids }) => `${name} ${pids.map(residentMb).join(", ")}`).join("; ");
  await sleep(1000);
  const idle = memory();
  const rows: Row[] = [];
  for (const each of WORKLOADS)
    if (new RegExp(options.only).test(each.name)) rows.push(...(await measure(systems, each)));
  return [
    `${String(execFileSync("redis-server", ["--version"])).trim()}: \`appendfsync always\`, two replicas; it answers before its replicas have the write.`,
    "kvstore: three processes; sync answers when the disks of all three have it, async when the primary's has. Client and servers share the processors.",
    `Medians of ${options.rounds} rounds; the ratio is the median of the rounds' own ratios. Processor time is microseconds per command.`,
    table(
      ["workload", "system", "per second", "to Redis", "p50 ms", "p99 ms", "primary's CPU", "a replica's CPU"],
      rows,
    ),
    `Resident memory in MB, idle: ${idle}. After the load: ${memory()}.`,
    "See [what bounds it](../kvstore/bounds.md).",
  ];
}

await benchmark(async () => [...(await withCleanup(comparison)), ...(await sizeSection())]);
