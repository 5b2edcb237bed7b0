/** Runs a workload on several systems in turn, and makes a row for each. */
import { setTimeout as sleep } from "node:timers/promises";
import { alternate, median, pluck, type Rounds, ratios } from "../harness/measure.ts";
import { cpuSeconds, diskBytes } from "../harness/processes.ts";
import { fixed, type Row, spread, table } from "../harness/report.ts";
import type { System } from "./systems.ts";
import type { Workload } from "./workloads.ts";

const SAMPLE_MS = 150;
const MAX_SETTLE_MS = 10_000;
/** kvstore begins to write its last changes to LMDB after half a second. */
const WRITE_DELAY_MS = 450;

export const COSTS_NOTE =
  "CPU time is that of all members, and disk traffic the machine's. Both are for one command, and include the background work after a round. The slowest command is that of all rounds.";

export const comparisonTable = (peer: string, rows: readonly Row[]): string =>
  table(
    [
      "workload",
      "system",
      "per second",
      `to ${peer}`,
      "p50 ms",
      "p99 ms",
      "slowest ms",
      "CPU µs",
      "bytes read",
      "bytes written",
    ],
    rows,
  );

const costsOf = ({ pids }: System): number[] => [1e6 * cpuSeconds(pids), diskBytes("in"), diskBytes("out")];

/** Waits for flushes, compactions and replicas that lag. That work must not fall into another system's round. */
export async function settle({ name, pids }: System, maxMs = MAX_SETTLE_MS): Promise<void> {
  if (name !== "Valkey" && name !== "Kvrocks") await sleep(WRITE_DELAY_MS);
  for (let waitedMs = 0; waitedMs < maxMs; waitedMs += SAMPLE_MS) {
    const before = cpuSeconds(pids);
    await sleep(SAMPLE_MS);
    if (1000 * (cpuSeconds(pids) - before) < SAMPLE_MS / 6) return;
  }
}

/** The ratios are to the first system. */
export async function compare(
  systems: readonly System[],
  { name, operations, run }: Workload,
  rounds: Rounds,
): Promise<Row[]> {
  const results = await alternate(systems, rounds, async (system) => {
    const before = costsOf(system);
    const result = await run(system);
    if (!name.startsWith("GET")) await settle(system);
    return { ...result, costs: costsOf(system).map((now, i) => (now - before[i]!) / (result.count ?? operations)) };
  });
  const rates = results.map((each) => pluck(each, "perSecond"));
  const rows = results.map((each, i) => [
    name,
    systems[i]!.name,
    spread(rates[i]!),
    i === 0 ? "1" : spread(ratios(rates[i]!, rates[0]!), 2),
    fixed(median(pluck(each, "p50Ms")), 1),
    fixed(median(pluck(each, "p99Ms")), 1),
    fixed(Math.max(...pluck(each, "maxMs"))),
    // The mean, since a flush or a compaction falls into only some of the rounds.
    ...each[0]!.costs.map((_, column) => fixed(each.reduce((sum, { costs }) => sum + costs[column]!, 0) / each.length)),
  ]);
  for (const row of rows) console.error(row.join(" | "));
  return rows;
}
