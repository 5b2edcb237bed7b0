/**
 * Whole jobs where commits are the limit, as on a cloud's disks: kvstore beside Valkey with `WAITAOF`.
 *
 *     npm run bench -- kvstore-commits [--sync 20,2] [--link 0,1] [--clients 50] [--rounds 3] [--seconds 1.5] [--only TEXT]
 *
 * `--sync` and `--link` are pairs of milliseconds. `VALKEY=` names that server, and `BASELINE=` adds another checkout.
 */
import { strict as assert } from "node:assert";
import { Client } from "../systems/kvstore/dist/client/client.js";
import { defer, withCleanup } from "./harness/cleanup.ts";
import { alternate, inParallel, median, pluck, ratios, throughput } from "./harness/measure.ts";
import { isChosen } from "./harness/only.ts";
import { parseOptions } from "./harness/options.ts";
import { cpuSeconds } from "./harness/processes.ts";
import { benchmark, fixed, type Row, spread, table } from "./harness/report.ts";
import { commitsOf, HOST, type System, startAllIn, valkeyVersion } from "./kvstore/systems.ts";
import { withDelays } from "./kvstore-commits/delays.ts";
import { JOBS, type Job, SET_UP, type Session } from "./kvstore-commits/jobs.ts";
import { callRedis } from "./parts/redis.ts";

const options = parseOptions({ sync: [20, 2], link: [0, 1], clients: 50, rounds: 3, seconds: 1.5, only: "" });

async function openSession({ name, port }: System, number: number): Promise<Session> {
  const client = await Client.open({ host: HOST, port, timeoutMs: 30_000 });
  defer(() => client[Symbol.asyncDispose]());
  return {
    key: `client:${number}`,
    read: (...words) => client.call(...words),
    async write(...commands) {
      if (name !== "Valkey") return (await client.callAll(commands)).at(-1);
      const replies = await client.callAll([...commands, ["WAITAOF", "1", "2", "0"]]);
      assert.equal(String(replies.pop()), "1,2");
      return replies.at(-1);
    },
  };
}

/** Jobs that end after the round don't count for its rate: once the load stops, WAITAOF can take a second. */
async function runRound(system: System, job: Job) {
  const sessions = await inParallel(options.clients, (number) => openSession(system, number));
  const [commitsBefore, cpuBefore] = [await commitsOf(system), cpuSeconds(system.pids)];
  const jobs: { readonly ms: number; readonly endedAt: number }[] = [];
  const beganAt = performance.now();
  const endsAt = beganAt + 1000 * options.seconds;
  const repeat = async (session: Session): Promise<void> => {
    for (let startedAt = beganAt; startedAt < endsAt; startedAt = performance.now()) {
      await job.run(session);
      jobs.push({ ms: performance.now() - startedAt, endedAt: performance.now() });
    }
  };
  await Promise.all(sessions.map(repeat));
  const counted = jobs.filter(({ endedAt }) => endedAt <= endsAt);
  return {
    ...throughput(pluck(counted, "ms"), ((counted.at(-1)?.endedAt ?? endsAt) - beganAt) / 1000),
    cpuMicros: (1e6 * (cpuSeconds(system.pids) - cpuBefore)) / jobs.length,
    commitShare: (jobs.length * job.commits) / options.clients / ((await commitsOf(system)) - commitsBefore),
  };
}

async function rowsOf(systems: readonly System[], job: Job, commitMs: number): Promise<Row[]> {
  const limit = (1000 * options.clients) / (job.commits * commitMs);
  const results = await alternate(systems, options, (system) => withCleanup(() => runRound(system, job)));
  const rates = results.map((each) => pluck(each, "perSecond"));
  assert(Math.max(...rates.flat()) <= limit, "A system has escaped the delays.");
  return results.map((each, i) => [
    job.name,
    systems[i]!.name,
    spread(rates[i]!),
    fixed(median(rates[i]!) / limit, 2),
    i === 0 ? "" : fixed(median(pluck(each, "commitShare")), 2),
    i === 0 ? "1" : spread(ratios(rates[i]!, rates[0]!), 2),
    fixed(median(pluck(each, "p99Ms")), 1),
    fixed(median(pluck(each, "cpuMicros"))),
  ]);
}

async function sectionOf(syncMs: number, linkMs: number): Promise<string[]> {
  const systems = await startAllIn(withDelays(syncMs, linkMs));
  for (const { port } of systems) await callRedis(port, ...SET_UP);
  const rows: Row[] = [];
  for (const job of JOBS.filter(({ name }) => isChosen(name, options.only)))
    rows.push(...(await rowsOf(systems, job, syncMs + 2 * linkMs)));
  return [
    `## ${syncMs} ms for a sync, ${linkMs} ms between members`,
    table(
      ["job", "system", "per second", "share of the limit", "clients in a commit", "to Valkey", "p99 ms", "CPU µs"],
      rows,
    ),
  ];
}

await benchmark(async () => {
  const sections: string[] = [];
  for (const [i, syncMs] of options.sync.entries())
    sections.push(...(await withCleanup(() => sectionOf(syncMs, options.link[i] ?? 0))));
  return [
    `Each system has a primary and two replicas, with the same delays. ${options.clients} clients have one job under way each. ${valkeyVersion()} runs with \`appendfsync always\`, and gets \`WAITAOF 1 2 0\` with each write.`,
    "At the limit, each of a job's commits takes only the added delays: one sync, and the way to a replica and back. The real disk, the servers and the clients come on top. The next column is the share of the clients that a commit serves.",
    ...sections,
  ];
});
