/**
 * Measures warm walks over ordered keys beside Valkey, in CPU time of the serving thread: all pages of a SCAN, and the
 * oldest entry of a stream that is used as a queue. Run:
 *
 *     npm run bench -- kvstore-scans [--keys 4000] [--checkout FOLDER] [--profile FOLDER]
 */
import { setTimeout as sleep } from "node:timers/promises";
import { root } from "@coracle/testing";
import { median } from "./harness/measure.ts";
import { parseOptions } from "./harness/options.ts";
import { threadCpuMicros } from "./harness/processes.ts";
import { benchmark, fixed, type Row, table } from "./harness/report.ts";
import { type RedisServer, startKvstore, startValkey } from "./kvstore-commands/servers.ts";
import { inBatches, member, type Words } from "./kvstore-commands/template.ts";

const options = parseOptions({ keys: 4000, checkout: root, profile: "" });
const CALLS = 200;
const [WARMING_ROUNDS, ROUNDS] = [8, 7];
const QUEUED = 100;

/** Brings the data into its state before each round, and resolves with the calls to measure. */
type Workload = (server: RedisServer, round: number) => Promise<readonly Words[]>;

const times = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));

/** With `changedShare` of the keys in memory, and all in the data file. */
const scan =
  (changedShare: number, ...more: Words): Workload =>
  async ({ send, settle }, round) => {
    const write = (share: number) => send(inBatches("MSET", options.keys * share, (i) => `${member(i / share)} value`));
    if (round === 0) await write(1).then(settle);
    await write(changedShare);
    const pages: Words[] = [];
    for (let cursor = "0"; pages.length === 0 || cursor !== "0"; ) {
      pages.push(["SCAN", cursor, "COUNT", "100", ...more]);
      cursor = (await send(pages.slice(-1))).split("\r\n")[2] as string;
    }
    return times(Math.max(CALLS, pages.length), (i) => pages[i % pages.length] as Words);
  };

const queue =
  (key: string, remove: (id: number) => Words): Workload =>
  async ({ send }, round) => {
    const add = (id: number) => ["XADD", key, `${id}`, "field", "value"];
    if (round === 0) await send(times(QUEUED, (i) => add(i + 1)));
    await send(times(CALLS, (i) => round * CALLS + i + 1).flatMap((id) => [add(id + QUEUED), remove(id)]));
    return times(CALLS, () => ["XRANGE", key, "-", "+", "COUNT", "1"]);
  };

const WORKLOADS: Readonly<Record<string, Workload>> = {
  "SCAN COUNT 100, no key changed lately": scan(0),
  "the same with MATCH": scan(0, "MATCH", "*1"),
  "SCAN COUNT 100, a quarter changed": scan(0.25),
  "SCAN COUNT 100, all changed": scan(1),
  "oldest entry after XTRIM": queue("trimmed", () => ["XTRIM", "trimmed", "MAXLEN", `${QUEUED}`]),
  "oldest entry after XDEL": queue("deleted", (id) => ["XDEL", "deleted", `${id}`]),
};

async function microsPerCall(server: RedisServer, calls: readonly Words[]): Promise<number> {
  const before = threadCpuMicros(server.pid, server.pid);
  await server.send(calls);
  // The kernel books a thread's time when it next sleeps.
  await sleep(10);
  return (threadCpuMicros(server.pid, server.pid) - before) / calls.length;
}

await benchmark(async () => {
  const profiling = options.profile === "" ? [] : ["--cpu-prof", `--cpu-prof-dir=${options.profile}`];
  const servers = [await startKvstore(options.checkout, profiling), await startValkey()];
  const rows: Row[] = [];
  for (const [name, prepare] of Object.entries(WORKLOADS)) {
    const costs = servers.map((): number[] => []);
    for (let round = 0; round < WARMING_ROUNDS + ROUNDS; round++)
      for (const [n, server] of servers.entries())
        costs[n]?.push(await microsPerCall(server, await prepare(server, round)));
    const [ours = 0, theirs = 0] = costs.map((micros) => median(micros.slice(WARMING_ROUNDS)));
    rows.push([name, fixed(ours, 1), fixed(theirs, 1), fixed(ours / theirs, 1)]);
  }
  return [table(["µs for one call", "kvstore", "Valkey", "ratio"], rows)];
});
