/**
 * Compares whitewater with Debian's etcd on this machine, in the same run and with the same clients. Each has three
 * members, and makes every write durable on a majority before it answers. Run: npm run bench -- whitewater
 *
 *     npm run bench -- whitewater [--rounds 3] [--seconds 3] [--kills 5] [--clients 1,16,100,1000]
 *         [--wide] [--large 200000] [--only etcd]
 *
 * If `KUBE_APISERVER=` names that program, or it is on the PATH, writes through it are measured too. `BASELINE=FOLDER`
 * adds the whitewater of another checkout.
 */

import { execFileSync } from "node:child_process";
import { withCleanup } from "./harness/cleanup.ts";
import { alternate, median, pluck } from "./harness/measure.ts";
import { MEMORY_NOTE, memoryRow } from "./harness/memory.ts";
import { parseOptions } from "./harness/options.ts";
import { cpuSeconds, findProgram } from "./harness/processes.ts";
import { benchmark, fixed, type Row, spread, table } from "./harness/report.ts";
import { timeFailover } from "./whitewater/failover.ts";
import { apiServerVersion, type Create, createConfigMaps, startApiServer } from "./whitewater/kube-apiserver.ts";
import { LARGE_HEAD, large } from "./whitewater/large.js";
import { fill, type LoadResult, load, PUT, putOf, RANGE, rangeOf, VALUE } from "./whitewater/load.js";
import { type System, startBaseline, startEtcd, startWhitewater } from "./whitewater/servers.js";
import { watched } from "./whitewater/watchers.js";

const options = parseOptions({
  rounds: 3,
  seconds: 3,
  kills: 5,
  clients: [1, 16, 100, 1000],
  large: 0,
  /** Long ranges and many watchers. */
  wide: false,
  /** Measures only one of the two systems, for when the machine is not quiet long enough for both. */
  only: "",
});
const { rounds, seconds } = options;
const KEYS = 10_000;
const RANGE_CLIENTS = 4;
const WATCHERS = 1000;
const LOAD_HEAD = ["", "per second", "p50 ms", "p99 ms", "slowest ms", "CPU µs each", "failed"];

const put = (n: number): Buffer => putOf(`bench/${n % KEYS}`, VALUE);

/** One row for each system. */
async function compare<S extends System>(systems: readonly S[], what: string, run: (system: S) => Promise<LoadResult>) {
  const results = await alternate(systems, { rounds, warmUp: 0 }, async (system) => {
    const before = cpuSeconds(system.pids());
    const result = await run(system);
    return { ...result, micros: ((cpuSeconds(system.pids()) - before) * 1e6) / result.count };
  });
  console.error(what, results.map((runs) => spread(pluck(runs, "perSecond"))).join(" : "));
  return results.map((runs, i) => [
    `${what}, ${systems[i]?.name}`,
    spread(pluck(runs, "perSecond")),
    fixed(median(pluck(runs, "p50Ms")), 1),
    fixed(median(pluck(runs, "p99Ms")), 1),
    fixed(Math.max(...pluck(runs, "maxMs"))),
    fixed(median(pluck(runs, "micros"))),
    runs.reduce((sum, { failed }) => sum + failed, 0),
  ]);
}

async function singleKeys(systems: readonly System[]): Promise<Row[]> {
  const rows: Row[] = [];
  const kinds: readonly (readonly [string, string, (n: number) => Buffer])[] = [
    ["put of 1 KiB", PUT, put],
    ["linearizable get", RANGE, (n) => rangeOf(`bench/${n % KEYS}`, false)],
    ["serializable get", RANGE, (n) => rangeOf(`bench/${n % KEYS}`, true)],
  ];
  for (const [kind, method, messageOf] of kinds)
    for (const clients of method === PUT ? options.clients : options.clients.slice(-2, -1)) {
      const what = `${kind}, ${clients} ${clients === 1 ? "client" : "clients"}`;
      rows.push(...(await compare(systems, what, ({ ports }) => load(ports, clients, seconds, method, messageOf))));
    }
  return rows;
}

/** What Kubernetes does most besides single keys: long lists, and changes that many watch. */
async function wide(systems: readonly System[]): Promise<Row[]> {
  for (const { ports } of systems) await fill(ports, 100, KEYS, (n) => `bench/${n}`);
  const list = ({ ports }: System) =>
    load(ports, RANGE_CLIENTS, seconds, RANGE, () => rangeOf("bench/", false, "bench0"));
  const watch = ({ ports }: System) => watched(ports, WATCHERS, seconds);
  return [
    ...(await compare(systems, `range of ${fixed(KEYS)} keys, ${RANGE_CLIENTS} clients`, list)),
    ...(await compare(systems, `a change seen by ${fixed(WATCHERS)} watchers`, watch)),
  ];
}

async function throughKubernetes(systems: readonly System[]): Promise<string[]> {
  const program = findProgram("kube-apiserver", "KUBE_APISERVER");
  if (!program) return [];
  const served: (System & { readonly create: Create })[] = [];
  const unreplicated = { ...(await startEtcd(1)), name: "no replication" };
  for (const system of [...systems, unreplicated])
    served.push({ ...system, create: await startApiServer(program, system.ports) });
  for (const { create } of served) await createConfigMaps(create, 16, 3 * seconds);
  const rows: Row[] = [];
  for (const clients of [1, 16, 100]) {
    const what = `new ConfigMap of 1 KiB, ${clients} at once`;
    rows.push(...(await compare(served, what, ({ create }) => createConfigMaps(create, clients, seconds))));
  }
  return [
    `## Through kube-apiserver\n\n${apiServerVersion(program)}, connected to all three members. The CPU time is the store's alone. The limit, "no replication", is a single member of etcd.`,
    table(LOAD_HEAD, rows),
  ];
}

async function kills(systems: readonly System[]): Promise<Row[]> {
  const results = await alternate(systems, { rounds: options.kills, warmUp: 0 }, timeFailover);
  return results.map((ms, i) => [systems[i]!.name, ms.map(Math.round).join(", "), spread(ms)]);
}

const etcdVersion = execFileSync("etcd", ["--version"], { encoding: "utf8" }).split("\n")[0];

await benchmark(async () => {
  const systems: System[] = [];
  if (options.only !== "etcd") systems.push(await startWhitewater(), ...(await startBaseline()));
  if (options.only !== "whitewater") systems.push(await startEtcd());
  const memoryNow = (when: string): Row =>
    memoryRow(
      when,
      systems.map(({ pids }) => pids()),
    );
  const memory = [memoryNow("idle")];
  // Warm up first: V8 compiles code while it runs, and the results should be those of a server that has been running
  // for a while.
  for (const { ports } of systems) await load(ports, 100, seconds, PUT, put);
  const keyRows = await singleKeys(systems);
  memory.push(memoryNow("after the puts and gets"));
  const wideRows = options.wide ? await wide(systems) : [];
  const kubernetes = await withCleanup(() => throughKubernetes(systems));
  const killRows = await kills(systems);
  const largeRows: Row[] = [];
  if (options.large > 0) for (const system of systems) largeRows.push(...(await large(system, options.large)));
  memory.push(memoryNow("at the end"));
  return [
    `Three members of whitewater and three of etcd (${etcdVersion}, its own defaults but for the quota) on one machine, clients included; every acknowledged write is synced by a majority. CPU: user and system time of all three members together.`,
    `## Requests from many connections\n\nConnections are spread over the members, each has one request under way. ${rounds} rounds of ${seconds} s.`,
    table(LOAD_HEAD, [...keyRows, ...wideRows]),
    ...kubernetes,
    `## Very many keys at once\n\n${options.large} keys of 1 KiB, and one client that writes all the time, one write after the other, each through the next member.`,
    table(LARGE_HEAD, largeRows),
    "## `kill -9` of the leader to the next acknowledged write, ms",
    table(["", "each round", "median"], killRows),
    "## Memory",
    MEMORY_NOTE,
    table(["MiB of a member", ...pluck(systems, "name")], memory),
    "See [what bounds it](../whitewater/bounds.md).",
  ];
});
