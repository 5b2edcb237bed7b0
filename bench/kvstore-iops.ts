/**
 * Compares kvstore with Kvrocks on many small keys, while each member's disk has the limits of a cloud's volume.
 *
 *     npm run bench -- kvstore-iops [--keys 5000000] [--iops 3000] [--megabytes 125] [--limit 0] [--members 3]
 *                                   [--seconds 120] [--pipeline 64] [--only kvstore] [--loaded DIR]
 *
 * It needs root (harness/limited-disk.ts). `--limit` is each member's memory in MiB, page cache included. `--loaded` keeps
 * the loaded stores for the next run. `KVROCKS=` names that server, if it is not on the PATH. `BASELINE=FOLDER` adds the
 * kvstore of another checkout.
 */
import { execFile, execFileSync } from "node:child_process";
import { randomBytes, randomInt } from "node:crypto";
import { existsSync, mkdirSync, renameSync } from "node:fs";
import { loadavg } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { eventually } from "@coracle/testing";
import { ProcessGroup } from "../systems/kvstore/dist/testing/process-group.js";
import { withMemoryLimit } from "./harness/cgroup.ts";
import { defer, tempDir, withCleanup } from "./harness/cleanup.ts";
import { createLimitedDisk, type LimitedDisk } from "./harness/limited-disk.ts";
import { pluck } from "./harness/measure.ts";
import { isChosen } from "./harness/only.ts";
import { parseOptions } from "./harness/options.ts";
import { cpuSeconds, trackMemory } from "./harness/processes.ts";
import { benchmark, fixed, type Row, table } from "./harness/report.ts";
import { command, OK, runLoad } from "./kvstore/load.ts";
import { HOST, heapFlagFor, KVROCKS, kvrocksVersion, settledPrimary } from "./kvstore/systems.ts";
import { callRedis, startServer } from "./parts/redis.ts";

const { keys, iops, megabytes, limit, members, seconds, pipeline, only, loaded } = parseOptions({
  ...{ keys: 5_000_000, iops: 3000, megabytes: 125, limit: 0, members: 3 },
  ...{ seconds: 120, pipeline: 64, only: "", loaded: "" },
});
const CLIENTS = 16;
/** What an idle member writes in three seconds, at most. */
const IDLE_WRITES = 30;
const VALUE_BYTES = 100;
const LOAD_PIPELINE = 1000;
const NOISE = randomBytes(2 ** 20).toString("base64");

interface Running {
  readonly port: number;
  readonly pids: readonly number[];
  /** Failovers, and the members that were called slow or left the in-sync set. */
  incidents(): Promise<string>;
}

const limited = <T>(start: () => Promise<T>): Promise<T> => (limit ? withMemoryLimit(limit * 2 ** 20, start) : start());

async function startKvrocks(dirs: readonly string[], sync = "no"): Promise<Running> {
  const memory = { "rocksdb.block_cache_size": (limit || 1024) / 4, "rocksdb.write_options.sync": sync };
  const servers: { port: number; pid: number }[] = [];
  for (const dir of dirs) {
    const settings = { ...memory, dir, ...(servers[0] && { slaveof: `${HOST} ${servers[0].port}` }) };
    servers.push(await limited(() => startServer(settings, KVROCKS)));
  }
  const { port } = servers[0]!;
  const hasReplicas = (info: unknown) => String(info).includes(`connected_slaves:${dirs.length - 1}`);
  await eventually(() => callRedis(port, "INFO", "replication"), hasReplicas);
  return { port, pids: pluck(servers, "pid"), incidents: async () => "" };
}

async function startKvstore(dirs: readonly string[], Group = ProcessGroup): Promise<Running> {
  const ids = dirs.map((_, i) => `kvstore-${i}`);
  const slow = new Set<string>();
  const group = new Group({
    dir: "",
    dirs: Object.fromEntries(ids.map((id, i) => [id, dirs[i]!])),
    leaseMs: 15_000,
    nodeFlags: [heapFlagFor(limit || 1024)],
    onLine: (id, line) => {
      if (/has a slow/.test(line)) slow.add(/kvstore-\d/.exec(line.slice(line.indexOf("member")))?.[0] ?? id);
      if (/warn|error/i.test(line)) console.error(id, line);
    },
  });
  defer(async () => {
    // A loaded store is stopped in order, so that its copies have no log to replay.
    if (ids.length === 1) await group.members[0]?.kill("SIGTERM");
    await group.killAll();
  });
  for (const id of ids) await limited(() => group.start(id));
  const { port } = await settledPrimary(group);
  const { epoch } = (await group.status())!;
  let minInSync = ids.length;
  const timer = setInterval(async () => {
    minInSync = Math.min(minInSync, (await group.status())?.inSync.length ?? minInSync);
  }, 500);
  defer(() => clearInterval(timer));
  const incidents = async () =>
    `${((await group.status())?.epoch ?? Number.NaN) - epoch}, ${slow.size}, ${ids.length - minInSync}`;
  return { port, pids: pluck(group.members, "pid"), incidents };
}

/** Names are scattered, and values hardly compress. */
function sets(count: number, numberOf: () => number): [request: string, reply: string] {
  let request = "";
  for (let i = 0; i < count; i++) {
    const [name, at] = [Math.imul(numberOf(), 0x9e3779b1) >>> 0, randomInt(NOISE.length - VALUE_BYTES)];
    const key = `key:${String(Math.imul(name ^ (name >>> 15), 0x85ebca6b) >>> 0).padStart(16, "0")}`;
    request += command("SET", key, NOISE.slice(at, at + VALUE_BYTES));
  }
  return [request, OK.repeat(count)];
}

type Start = (dirs: readonly string[]) => Promise<Running>;

/** Loads one member on the machine's own disk, and returns its folder. */
async function load(format: string, start: Start, parent: string): Promise<string> {
  const [dir, partial] = [join(parent, `${format}-${keys}`), join(parent, `${format}-${keys}-${process.pid}`)];
  if (existsSync(dir)) return dir;
  mkdirSync(partial, { recursive: true });
  await withCleanup(async () => {
    const { port } = await start([partial]);
    let next = 0;
    await runLoad(port, CLIENTS, () => (next < keys ? sets(LOAD_PIPELINE, () => next++) : undefined));
  });
  renameSync(partial, dir);
  return dir;
}

/** Writes for so many seconds, and returns when each pipeline was answered. */
async function write(port: number, forSeconds: number) {
  const [startedAt, times] = [performance.now(), [] as number[]];
  const { maxMs } = await runLoad(port, CLIENTS, () => {
    const atMs = performance.now() - startedAt;
    times.push(atMs);
    return atMs < 1000 * forSeconds ? sets(pipeline, () => randomInt(keys)) : undefined;
  });
  return { times: times.slice(CLIENTS), maxMs };
}

const countsOf = (disks: readonly LimitedDisk[]): number[] =>
  (["reads", "writes", "bytes"] as const).map((what) => disks.reduce((sum, disk) => sum + disk.count(what), 0));

/** Lifts the limits, and waits until what the members have buffered is written. */
async function drain(disks: readonly LimitedDisk[], { pids }: Running): Promise<void> {
  for (const disk of disks) disk.limit(Infinity, Infinity);
  for (let isBusy = true; isBusy;) {
    // Reads don't count, since kvstore's scrub goes on for many minutes.
    const [writes, cpu] = [countsOf(disks)[1]!, cpuSeconds(pids)];
    await sleep(3000);
    isBusy = countsOf(disks)[1]! - writes > IDLE_WRITES * members || cpuSeconds(pids) - cpu > 0.1 * members;
  }
}

async function measure(name: string, start: Start, source: string): Promise<Row> {
  const disks = Array.from({ length: members }, createLimitedDisk);
  const dirs = disks.map(({ dir }) => join(dir, "data"));
  for (const dir of dirs) {
    execFileSync("cp", ["-r", source, dir]);
    execFileSync("sync", ["--file-system", dir]);
    // Cached pages count for the process that has read them first.
    if (limit) execFileSync("find", [dir, ..."-type f -exec dd if={} iflag=nocache count=0 status=none ;".split(" ")]);
  }
  const running = await start(dirs);
  await drain(disks, running);
  // Some machines drop pages that have not been used for a minute.
  if (!limit) await promisify(execFile)("find", [...dirs, ..."-type f -exec cksum {} +".split(" ")]).catch(() => {});
  for (const disk of disks) disk.limit(iops, 1e6 * megabytes);
  using memory = trackMemory(() => running.pids);
  const [before, cpuBefore] = [countsOf(disks), cpuSeconds(running.pids)];
  const { times, maxMs } = await write(running.port, seconds);
  const [reads, writes] = countsOf(disks).map((count, i) => count - before[i]!);
  const incidents = await running.incidents();
  await drain(disks, running);
  const perSecond = Array.from({ length: seconds }, () => 0);
  for (const atMs of times) if (atMs < 1000 * seconds) perSecond[Math.floor(atMs / 1000)]! += pipeline;
  console.error(`${name}, in each second: ${perSecond.join(" ")}`);
  const late = perSecond.slice(seconds / 2);
  const perWrite = (total: number): number => total / members / (times.length * pipeline);
  const row = [
    name,
    fixed(late.reduce((sum, count) => sum + count, 0) / late.length),
    fixed(Math.min(...perSecond)),
    fixed(maxMs),
    incidents,
    fixed(memory.peakBytes() / 2 ** 20),
    fixed((reads! + writes!) / members / seconds),
    ...countsOf(disks).map((count, i) => fixed(perWrite(count - before[i]!), i < 2 ? 3 : 0)),
    fixed(perWrite(1e6 * (cpuSeconds(running.pids) - cpuBefore))),
    fixed(Number.parseInt(String(execFileSync("du", ["-sm", dirs[0]!])), 10)),
    fixed(loadavg()[0]!, 1),
  ];
  console.error(row.join(" | "));
  return row;
}

await benchmark(async () => {
  const parent = loaded || tempDir();
  const { BASELINE } = process.env;
  const other = BASELINE && (await import(resolve(BASELINE, "systems/kvstore/dist/testing/process-group.js")));
  const startBaseline: Start = (dirs) => startKvstore(dirs, other.ProcessGroup);
  const loadKvrocks = () => load("kvrocks", startKvrocks, parent);
  const loadKvstore = () => load("kvstore", other ? startBaseline : startKvstore, parent);
  const contenders: [name: string, Start, load: () => Promise<string>][] = [
    ["Kvrocks with syncs", (dirs) => startKvrocks(dirs, "yes"), loadKvrocks],
    ["Kvrocks without syncs", startKvrocks, loadKvrocks],
    ["kvstore", startKvstore, loadKvstore],
  ];
  if (other) contenders.push(["baseline", startBaseline, loadKvstore]);
  const rows: Row[] = [];
  for (const [name, start, loadOnce] of contenders.filter(([name]) => isChosen(name, only))) {
    const source = await loadOnce();
    rows.push(await withCleanup(() => measure(name, start, source)));
  }
  return [
    `${fixed(keys)} keys of 20 bytes with random names, and values of ${VALUE_BYTES}. Each of ${members} members has a disk that allows ${fixed(iops)} operations and ${megabytes} MB a second, and ${limit ? `${limit} MiB of memory, page cache included` : "memory for all its files"}. ${CLIENTS} clients overwrite random keys for ${seconds} s, with pipelines of ${pipeline}.`,
    `${kvrocksVersion()} does not wait for its replicas. With syncs, it has \`rocksdb.write_options.sync yes\`; without, a power failure loses acknowledged writes.`,
    "The rate is that of the second half, when the buffers are full. Costs are for one write and member, and include the background work after the run. Memory is the largest member's peak, without mapped files.",
    table(
      [
        ...["system", "writes a second", "in the worst second", "longest wait, ms"],
        ...["failovers, members called slow, out of sync", "memory, MiB", "disk operations a second"],
        ...["disk reads", "disk writes", "bytes", "CPU µs", "files, MiB", "load average"],
      ],
      rows,
    ),
  ];
});
