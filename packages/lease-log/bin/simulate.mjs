#!/usr/bin/env node
/** Runs the simulation of the core with many seeds, on all cores: `--help` says how. Exits with 1 when a promise was broken. */
import { once } from "node:events";
import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { Worker } from "node:worker_threads";

const HELP = `Runs the simulation of lease-log with many seeds, and prints the seed of each run that breaks a promise.

  node packages/lease-log/bin/simulate.mjs [--seeds N] [--kind NAME]... [--from SEED] [--seconds N] [--threads N]

  --seeds N     runs of each kind (default: 10000)
  --kind NAME   what happens in them (default: "repeated failovers": each primary is lost as soon as it leads)
  --from SEED   the first seed (default: 1)
  --seconds N   begin no more runs after that time
  --threads N   default: one for each core`;

/** Seeds that a thread is given at once. */
const SHARE = 50;

const { values } = parseArgs({
  options: {
    help: { type: "boolean" },
    seeds: { type: "string", default: "10000" },
    kind: { type: "string", multiple: true, default: ["repeated failovers"] },
    from: { type: "string", default: "1" },
    seconds: { type: "string", default: "Infinity" },
    threads: { type: "string", default: String(availableParallelism()) },
  },
});
if (values.help) console.log(HELP);
else process.exitCode = await simulate();

async function simulate() {
  const program = new URL("../test/sim/worker.ts", import.meta.url);
  const [kinds] = await once(new Worker(program, { workerData: "kinds" }), "message");
  const unknown = values.kind.find((kind) => !kinds.includes(kind));
  const numbers = [values.seeds, values.from, values.seconds, values.threads].map(Number);
  if (unknown !== undefined || !numbers.every((number) => number > 0)) {
    console.error(unknown === undefined ? HELP : `no kind is called "${unknown}"; there are: ${kinds.join(", ")}`);
    return 2;
  }
  const [seeds, from, seconds, threads] = numbers;
  const startedAt = Date.now();
  const tasks = shares(values.kind, seeds, from);
  const total = {};
  let broken = 0;
  let shownAt = startedAt;
  const note = ({ sum, found }) => {
    for (const [key, count] of Object.entries(sum)) total[key] = (total[key] ?? 0) + count;
    broken += found.length;
    for (const { kind, seed, problem } of found)
      console.log(`${kind}, seed ${seed}: ${problem}\n${replay(kind, seed)}`);
    if (Date.now() - shownAt < 60_000) return;
    shownAt = Date.now();
    console.log(summary(total, broken, startedAt));
  };
  const work = async () => {
    const worker = new Worker(program);
    while (Date.now() - startedAt < seconds * 1000) {
      const { value: task, done } = tasks.next();
      if (done) break;
      worker.postMessage(task);
      note((await once(worker, "message"))[0]);
    }
    await worker.terminate();
  };
  await Promise.all(Array.from({ length: threads }, work));
  console.log(summary(total, broken, startedAt));
  return broken > 0 ? 1 : 0;
}

/** All kinds side by side, so that each has had its part when the time is over. */
function* shares(kinds, seeds, first) {
  for (let from = first; from < first + seeds; from += SHARE)
    for (const kind of kinds) yield { kind, from, count: Math.min(SHARE, first + seeds - from) };
}

function replay(kind, seed) {
  return `  SIM_SEED=${seed} npx vitest run packages/lease-log/test/simulation.test.ts -t "${kind}"`;
}

function summary({ runs = 0, failovers = 0, epochs = 0, acknowledged = 0, reads = 0 }, broken, startedAt) {
  const { user, system } = process.cpuUsage();
  const seconds = `${Math.round((Date.now() - startedAt) / 1000)} s, ${Math.round((user + system) / 1e6)} s of CPU time`;
  return `${runs} runs: ${failovers} failovers, ${epochs} epochs, ${acknowledged} writes, ${reads} reads; ${broken} runs broke a promise (${seconds})`;
}
