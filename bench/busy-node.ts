/**
 * Writes to members that each have a CPU quota: kvstore beside Valkey, whitewater beside etcd, and mojave.
 *
 *     npm run bench -- busy-node [--cores 0.1,0.5] [--only kvstore] [--phases patient,timeouts,switchover,warm]
 *         [--clients 200] [--seconds 30]
 *
 * The phases follow each other on members that have just started. Before `warm`, they work for a while without their
 * quota. `--only` is a pattern for the systems' names. Needs the right to make cgroups. `BASELINE=FOLDER` adds
 * the systems of another checkout.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { limitCpu, root } from "@coracle/testing";
import { runClients } from "./busy-node/clients.ts";
import { type Contender, etcd, kvstore, kvstoreBehindService, valkey, whitewater } from "./busy-node/contenders.ts";
import { mojave } from "./busy-node/mojave.ts";
import { defer, withCleanup } from "./harness/cleanup.ts";
import { isChosen } from "./harness/only.ts";
import { parseOptions } from "./harness/options.ts";
import { cpuSeconds, threadCpuMicros } from "./harness/processes.ts";
import { benchmark, fixed, percent, type Row, table } from "./harness/report.ts";

const TIMEOUTS_MS: Record<string, number> = {
  patient: Number.POSITIVE_INFINITY,
  timeouts: 1000,
  switchover: 1000,
  warm: Number.POSITIVE_INFINITY,
};
const WARM_UP_SECONDS = 15;
const SWITCHOVER_AFTER_MS = 3000;
const HEAD = [
  "",
  "cores",
  "writes a second",
  "clients served",
  "timeouts",
  "other failures",
  "longest silence, s",
  "CPU µs each",
  "main thread",
];

const phases = Object.keys(TIMEOUTS_MS).join();
const options = parseOptions({ cores: [0.1, 0.5], only: "", phases, clients: 200, seconds: 30 });
const { clients, seconds } = options;
const { BASELINE } = process.env;

const CONTENDERS: Record<string, () => Promise<Contender>> = {
  Valkey: valkey,
  kvstore: () => kvstore(root),
  "kvstore behind a Service": kvstoreBehindService,
  ...(BASELINE && { "baseline kvstore": () => kvstore(BASELINE) }),
  etcd,
  whitewater: () => whitewater(root),
  ...(BASELINE && { "baseline whitewater": () => whitewater(BASELINE) }),
  mojave: () => mojave(clients),
};

/** Returns a function that gives the CPU time since now of the member that has used most. */
function trackBusiest(pids: readonly number[]) {
  const since = (pid: number, start = { micros: 0, mainMicros: 0 }) => ({
    micros: 1e6 * cpuSeconds([pid]) - start.micros,
    mainMicros: threadCpuMicros(pid, pid) - start.mainMicros,
  });
  const starts = pids.map((pid) => since(pid));
  return () => pids.map((pid, i) => since(pid, starts[i])).reduce((a, b) => (a.micros > b.micros ? a : b));
}

/** Returns a function that lifts the quotas. */
function limitEach({ pids }: Contender, cores: number): () => void {
  const quotas = pids.map((pid) => limitCpu(cores, pid));
  const lift = (): void => {
    for (const quota of quotas) quota[Symbol.dispose]();
  };
  defer(lift);
  return lift;
}

async function trySwitchover(contender: Contender): Promise<string> {
  try {
    await sleep(SWITCHOVER_AFTER_MS).then(contender.switchover);
    return "switchover";
  } catch (error) {
    console.error(String(error));
    return "switchover (the command failed)";
  }
}

async function runPhase(name: string, contender: Contender, cores: number, phase: string): Promise<Row> {
  const timeoutMs = TIMEOUTS_MS[phase];
  if (!timeoutMs) throw new RangeError(`There is no phase ${phase}. Choose from ${phases}.`);
  const busiest = trackBusiest(contender.pids);
  const title = phase === "switchover" ? trySwitchover(contender) : phase;
  const { writes, served, timeouts, failures, silenceMs } = await runClients(contender.connect, {
    clients,
    seconds,
    timeoutMs,
  });
  const { micros, mainMicros } = busiest();
  const counts = [writes / seconds, served.size, timeouts].map((count) => fixed(count));
  const kinds = [...failures].map(([kind, count]) => `${fixed(count)} ${kind}`).join(", ") || "none";
  const costs = [fixed(micros / writes), percent(mainMicros / micros)];
  return [`${name}, ${await title}`, cores, ...counts, kinds, fixed(silenceMs / 1000, 1), ...costs];
}

await benchmark(async () => {
  const rows: Row[] = [];
  const chosen = Object.entries(CONTENDERS).filter(([name]) => isChosen(name, options.only));
  for (const cores of options.cores)
    for (const [name, start] of chosen)
      await withCleanup(async () => {
        const contender = await start();
        let liftQuotas = limitEach(contender, cores);
        for (const phase of options.phases.split(",")) {
          if (phase === "warm") {
            liftQuotas();
            await runClients(contender.connect, { clients, seconds: WARM_UP_SECONDS, timeoutMs: Infinity });
            liftQuotas = limitEach(contender, cores);
          }
          rows.push(await runPhase(name, contender, cores, phase));
        }
      });
  return [
    `Three members (two of mojave), each with its own quota. They begin cold; before the phase "warm", whose clients are patient, they work for ${WARM_UP_SECONDS} s without a quota. ${clients} clients have one write under way each, for ${seconds} s in a phase; at kvstore and Valkey, half of them a script of two lines. Patient clients wait. The others give up after a second, and connect again.`,
    "Valkey runs with `appendfsync always`, and does not wait for its replicas. CPU time is that of the busiest member, with the share of its main thread.",
    table(HEAD, rows),
  ];
});
