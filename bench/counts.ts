/**
 * Counts the commits, system calls and allocations of both stores' common operations, and fails if one has risen above
 * the recorded result. A busy machine adds heartbeats, so a workload that seems to have risen gets more rounds.
 *
 *     npm run bench -- counts [--rounds 3] [--warm-up 5] [--without-comparison]
 */
import { existsSync, readFileSync } from "node:fs";
import { COLUMNS, type Counts, countsIn, regressions } from "./counts/compare.ts";
import { usageOf } from "./counts/usage.ts";
import { KEYS, OPERATIONS, STORES, type Store } from "./counts/workloads.ts";
import { withCleanup } from "./harness/cleanup.ts";
import { alternate } from "./harness/measure.ts";
import { parseOptions } from "./harness/options.ts";
import { pageFor, recordedPath } from "./harness/record.ts";
import { benchmark, fixed, table } from "./harness/report.ts";

const options = parseOptions({ rounds: 3, "warm-up": 5, "without-comparison": false });
const MAX_ROUNDS = 15;

/** What V8 allocates depends on its version, so allocations are compared only with a page of the same Node.js. */
const hasAllocations = existsSync(recordedPath(pageFor("counts")));
const page = hasAllocations ? pageFor("counts") : "counts";
const recorded = options["without-comparison"] ? undefined : countsIn(readFileSync(recordedPath(page), "utf8"));
const risenIn = (counts: Counts): string[] => (recorded ? regressions(recorded, counts, hasAllocations) : []);

/** Heartbeats and work in the background only ever add. */
const lowestOf = (rounds: readonly number[][]): number[] =>
  COLUMNS.map((_, column) => Math.min(...rounds.map((round) => round[column]!)));

async function countRound({ pids, commits }: Store, run: Store["workloads"][string]): Promise<number[]> {
  const usage = async () => {
    const [leader, follower] = [await usageOf(pids[0]), await usageOf(pids[1])];
    return [leader.calls, follower.calls, leader.kib, follower.kib];
  };
  const before = [await commits(), ...(await usage())];
  for (let first = 0; first < KEYS; first += OPERATIONS) await run(first);
  const used = await usage();
  return [await commits(), ...used].map((after, column) => ((after - before[column]!) * OPERATIONS) / KEYS);
}

async function countAll(): Promise<Counts> {
  const counts = new Map<string, number[]>();
  for (const [system, start] of Object.entries(STORES))
    await withCleanup(async () => {
      const store = await start();
      for (const [workload, run] of Object.entries(store.workloads)) {
        const name = `${system}: ${workload}`;
        console.error(name);
        const plan = { rounds: options.rounds, warmUp: options["warm-up"] };
        const [rounds] = await alternate([run], plan, (each) => countRound(store, each));
        while (rounds.length < MAX_ROUNDS && risenIn(new Map([[name, lowestOf(rounds)]])).length > 0)
          rounds.push(await countRound(store, run));
        counts.set(name, lowestOf(rounds));
      }
    });
  return counts;
}

function compare(counts: Counts): string[] {
  const found = risenIn(counts);
  if (found.length > 0) process.exitCode = 1;
  return [
    `## Compared with results/${page}.md`,
    ...(hasAllocations ? [] : ["Allocations were not compared: none are recorded for this version of Node.js."]),
    ...(found.length > 0
      ? [
          `For ${OPERATIONS} operations, in the lowest of ${Math.max(MAX_ROUNDS, options.rounds)} rounds:`,
          found.map((line) => `- ${line}`).join("\n"),
          "If that is meant, record the new counts: `npm run bench -- all counts`.",
        ]
      : ["No count has risen."]),
  ];
}

await benchmark(async () => {
  const counts = await countAll();
  const rows = [...counts].map(([name, row]) => [name, ...COLUMNS.map(({ digits }, i) => fixed(row[i]!, digits))]);
  return [
    `Three members, and one client at the leader. Each count is for ${OPERATIONS} operations, and the lowest of ${options.rounds} rounds, after a warm-up of ${fixed(options["warm-up"] * KEYS)} operations.`,
    "System calls are reads and writes. They and the allocations on V8's heap are those of the thread that serves clients. Buffers outside the heap, and the threads that write files, are not counted.",
    table(["workload", ...COLUMNS.map(({ name }) => name)], rows),
    ...(options["without-comparison"] ? [] : compare(counts)),
  ];
});
