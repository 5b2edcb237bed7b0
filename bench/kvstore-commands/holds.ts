/**
 * How long a workload keeps another client's small read waiting, when many calls come as one pipeline, transaction or
 * script. The wait is counted in CPU time of the serving thread, so a busy machine hardly changes it.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { costOf } from "../harness/cpu-clock.ts";
import { threadCpuMicros } from "../harness/processes.ts";
import { fixed, table } from "../harness/report.ts";
import { nextBatch, selected } from "../harness/sweep.ts";
import { errorIn } from "./replies.ts";
import { openPipeline, type RedisServer, type Send } from "./servers.ts";
import type { RedisSuite, RedisWorkload } from "./suite.ts";
import type { Words } from "./template.ts";

const MAX_HOLD_MS = 100;
/** Enough to exceed the limit, if nothing interrupts the calls. */
const WORK_MS = 150;
const MAX_CALLS = 10_000;

/** Its arguments are commands, each after the number of its words. */
const SCRIPT = `local at = 1
while at <= #ARGV do
  local last = at + ARGV[at]
  redis.call(unpack(ARGV, at + 1, last))
  at = last + 1
end`;

const FORMS: Readonly<Record<string, (commands: Words[]) => Words[]>> = {
  pipeline: (commands) => commands,
  transaction: (commands) => [["MULTI"], ...commands, ["EXEC"]],
  script: (commands) => [["EVAL", SCRIPT, "0", ...commands.flatMap((words) => [`${words.length}`, ...words])]],
};

/** These change how the connection's later commands are understood or answered. */
const ONLY_PIPELINED = /MULTI|WATCH|SUBSCRIBE|^RESET|REPLY|PAUSE/;

async function longestHoldMs({ pid }: RedisServer, probe: Send, work: Promise<unknown>): Promise<number> {
  const done = work.then(() => true);
  let longest = 0;
  do {
    const before = threadCpuMicros(pid, pid);
    await probe([["GET", "probe"]]);
    longest = Math.max(longest, threadCpuMicros(pid, pid) - before);
  } while (!(await Promise.race([done, sleep(3, false)])));
  return longest / 1000;
}

async function holdsOf(server: RedisServer, probe: Send, workload: RedisWorkload) {
  const prepared = async (count: number): Promise<Words[]> => {
    const batch = nextBatch("usual", count);
    await workload.prepare?.(server, batch);
    return workload.commands(server, batch);
  };
  let count = 1;
  for (const ms of [WORK_MS / 20, WORK_MS / 10, WORK_MS]) {
    const commands = await prepared(count);
    const { mainThread } = await costOf(server.pid, () => server.send(commands));
    count = Math.min(workload.maxCalls ?? MAX_CALLS, Math.ceil((1000 * ms * count) / mainThread));
  }
  const holds: { ms: number; isRefused: boolean }[] = [];
  for (const form of Object.values(FORMS).slice(0, ONLY_PIPELINED.test(workload.name) ? 1 : undefined)) {
    const replies = server.send(form(await prepared(count)));
    holds.push({ ms: await longestHoldMs(server, probe, replies), isRefused: errorIn(await replies) !== undefined });
  }
  return { count, holds, longestMs: Math.max(...holds.map(({ ms }) => ms)) };
}

export async function holdsReport(server: RedisServer, suites: readonly RedisSuite[], only: string): Promise<string[]> {
  const probe = await openPipeline(server.port);
  const results = [];
  for (const suite of suites) {
    const workloads = selected(suite.name, suite.workloads, only);
    if (workloads.length > 0) await suite.fill(server, "usual");
    for (const workload of workloads) {
      const result = { label: `${suite.name}: \`${workload.name}\``, ...(await holdsOf(server, probe, workload)) };
      console.error(`${result.label}: ${result.holds.map(({ ms }) => fixed(ms)).join(", ")} ms`);
      results.push(result);
    }
  }
  results.sort((a, b) => b.longestMs - a.longestMs);
  const rows = results.map(({ label, count, holds }) => [
    label,
    fixed(count),
    ...holds.map(({ ms, isRefused }) => fixed(ms) + (isRefused ? " (error)" : "")),
  ]);
  const tooLong = results.filter(({ longestMs }) => longestMs >= MAX_HOLD_MS);
  return [
    `${tooLong.length} of ${results.length} workloads hold a read for ${MAX_HOLD_MS} ms or more.`,
    table(["longest wait of a GET, in ms", "calls", ...Object.keys(FORMS)], rows),
  ];
}
