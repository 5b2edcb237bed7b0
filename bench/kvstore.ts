/**
 * Compares kvstore with Valkey on this machine, in the same run. Each has a primary and two replicas. Rounds alternate
 * between the systems, so that other load on the machine affects all of them.
 *
 *     npm run bench -- kvstore [--rounds 4] [--keys 1000000,10000000] [--only '500,000 keys']
 *
 * `VALKEY=` names Valkey's server, if it is not on the PATH. `BULLMQ=FOLDER` also measures jobs of BullMQ, which must
 * be installed in that folder. `BASELINE=FOLDER` adds the kvstore of another checkout.
 *
 * To run only a part of it: `--only` selects the workloads whose names match (reads need the writes before them), and
 * `--keys ''` leaves out the measurements of one member with many keys.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { withCleanup } from "./harness/cleanup.ts";
import { alternate, median, pluck, ratios } from "./harness/measure.ts";
import { isChosen } from "./harness/only.ts";
import { parseOptions } from "./harness/options.ts";
import { cpuSeconds, memoryBytes, threadCpuMicros } from "./harness/processes.ts";
import { benchmark, fixed, type Row, spread, table } from "./harness/report.ts";
import { manyKeysSection } from "./kvstore/many-keys.ts";
import { ONE_OFF_SCRIPTS, oneOffScriptsSection } from "./kvstore/one-off-scripts.ts";
import {
  type System,
  startBareGroup,
  startBareServer,
  startBaseline,
  startKvstore,
  startValkey,
  valkeyVersion,
} from "./kvstore/systems.ts";
import { COMMON, LARGE_VALUES, MORE_DATA, type Workload } from "./kvstore/workloads.ts";

const options = parseOptions({ rounds: 4, keys: [1_000_000, 10_000_000], only: "" });

const COLUMNS = ["workload", "system", "per second", "to Valkey", "p50 ms", "p99 ms"];
const CPU_COLUMNS = ["primary's serving thread", "primary's CPU", "a replica's CPU"];

/** Each has the words for the memory that is in use afterwards. */
const STAGES = [
  ["After the first 100,000 keys", COMMON],
  ["After the load", MORE_DATA],
  ["After the values of 16 KiB too", LARGE_VALUES],
] as const;

/** The microseconds so far, for each of `CPU_COLUMNS`. */
const cpuOf = ({ pids: [primary = 0, ...replicas] }: System): number[] => [
  threadCpuMicros(primary, primary),
  1e6 * cpuSeconds([primary]),
  1e6 * cpuSeconds(replicas.slice(0, 1)),
];

/** Longer than kvstore takes to write its last changes to LMDB. That work must not fall into another system's round. */
const WRITE_BEHIND_MS = 1500;

/** Valkey is the first of the systems. */
async function measure(systems: readonly System[], { name, operations, run }: Workload): Promise<Row[]> {
  const results = await alternate(systems, options, async (system) => {
    const before = cpuOf(system);
    const result = await run(system);
    if (/kvstore|baseline/.test(system.name) && !/GET|RANGE/.test(name)) await sleep(WRITE_BEHIND_MS);
    return { ...result, micros: cpuOf(system).map((now, i) => (now - before[i]!) / operations) };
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
    ...CPU_COLUMNS.map((_, column) => fixed(median(rounds.map(({ micros }) => micros[column]!)), 1)),
  ]);
}

function memoryLine(when: string, [valkey, kvstore]: readonly [System, System]): string {
  const mb = ({ pids }: System, field = "VmRSS") =>
    pids.map((pid) => fixed(memoryBytes(pid, field) / 2 ** 20)).join(", ");
  return `- ${when}: ${valkey.name} ${mb(valkey)}; ${kvstore.name} ${mb(kvstore)}; of that, cached files ${mb(kvstore, "RssFile")}.`;
}

async function comparison(): Promise<string[]> {
  if (!STAGES.some(([, workloads]) => workloads.some(({ name }) => isChosen(name, options.only)))) return [];
  const pair = [await startValkey(), await startKvstore("sync")] as const;
  const compared = [...pair, ...(await startBaseline())];
  const others = [await startKvstore("async"), await startBareServer(), await startBareGroup()];
  await sleep(1000);
  const memory = [memoryLine("Idle", pair)];
  const rows: Row[] = [];
  for (const [when, workloads] of STAGES) {
    for (const each of workloads.filter(({ name }) => isChosen(name, options.only)))
      rows.push(...(await measure([...compared, ...others.filter(({ name }) => each.also?.includes(name))], each)));
    memory.push(memoryLine(when, pair));
  }
  return [
    `${valkeyVersion()}: \`appendfsync always\`, two replicas; it answers before its replicas have the write.`,
    "kvstore: three processes; sync answers when the disks of all three have it, async when the primary's has. The limits: bare Node.js answers without reading the request, and the bare group copies it to three disks first. Client and servers share the processors.",
    "Unless a row says otherwise: 50 clients with one command under way each, 100,000 random keys or members, and values of a few bytes.",
    `Medians of ${options.rounds} rounds; the ratio is the median of the rounds' own ratios. CPU time is microseconds per command, with what kvstore writes behind after a round. With a core for each thread, the serving thread's time bounds the rate.`,
    table([...COLUMNS, ...CPU_COLUMNS], rows),
    "Resident memory in MB of the primary and the replicas. The load is every row except those of 16 KiB.",
    memory.join("\n"),
    "See [what bounds it](../kvstore/bounds.md).",
  ];
}

await benchmark(async () => [
  ...(await withCleanup(comparison)),
  ...(isChosen(ONE_OFF_SCRIPTS, options.only) ? await withCleanup(oneOffScriptsSection) : []),
  ...(await manyKeysSection(options.keys)),
]);
