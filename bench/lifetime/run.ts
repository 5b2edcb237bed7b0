/** One lifetime: the workload and the sampling go on, while an operator works through a plan. */
import { setTimeout as sleep } from "node:timers/promises";
import { messageOf } from "@coracle/base";
import { pause } from "@coracle/base/async";
import { Random } from "@coracle/sim";
import { defer } from "../harness/cleanup.ts";
import { apply, settle, waitFor } from "./cluster.ts";
import { send } from "./http.ts";
import { checkData, type Installation, install } from "./installation.ts";
import type { Journal } from "./journal.ts";
import { agentManifests } from "./manifests.ts";
import type { Observer } from "./members.ts";
import { OPERATIONS, type Operation, restoreFromArchive } from "./operations.ts";
import { planRounds } from "./plan.ts";
import { sample } from "./sample.ts";
import { FACTOR } from "./scaling.ts";
import { measure, measuredSteps, setPace } from "./sizes.ts";
import type { System } from "./system.ts";

export interface RunOptions {
  readonly checkout: string;
  /** The run ends with whichever of these comes first, and once all operations are done. */
  readonly seconds: number;
  readonly blocks: number;
  /** How often each operation is done. */
  readonly rounds: number;
  /** Chooses among the operations by their names. Default: all. */
  readonly only?: RegExp;
  readonly seed: number;
  /** Ends the run early. */
  readonly signal: AbortSignal;
}

const TIMEOUT_MS = 1_200_000;
const SAMPLES = 400;
const MIN_SAMPLE_MS = 2000;
const MAX_SAMPLE_MS = 10_000;

/** Whatever goes wrong is recorded in the journal. Call it in a scope of `withCleanup`. */
export async function runLifetime(system: System, options: RunOptions, journal: Journal): Promise<void> {
  const stop = new AbortController();
  const signal = AbortSignal.any([options.signal, stop.signal]);
  const onFailure = (text: string): void => void (signal.aborted || journal.add({ type: "failure", text }));
  const giveUp = (error: unknown): void => {
    onFailure(messageOf(error));
    stop.abort();
  };
  const onRestart: Observer["onRestart"] = ({ name: member, id }, seconds, cpuSeconds) => {
    if (signal.aborted) return;
    const sampled = { type: "sample", member, process: id.slice(-8) } as const;
    journal.add({ ...sampled, resource: "time of a restart", value: seconds });
    journal.add({ ...sampled, resource: "CPU time of a restart", value: cpuSeconds });
  };
  try {
    const where = { checkout: options.checkout, timeoutMs: TIMEOUT_MS, signal };
    const installation = await install(system, where, { onFailure, onRestart });
    defer(() => journal.add({ type: "cost", cpuSeconds: installation.cluster.cpuSeconds() }));
    await prepare(installation);
    const sampleMs = Math.min(MAX_SAMPLE_MS, Math.max(MIN_SAMPLE_MS, (options.seconds * 1000) / SAMPLES));
    const background = [keepWriting(installation), keepSampling(installation, journal, sampleMs)];
    for (const task of background) task.catch(giveUp);
    await operate(installation, options, journal, onFailure);
    journal.add({ type: "end" });
  } catch (error) {
    giveUp(error);
  }
  stop.abort();
}

/** Loads the live data, and waits until the backup agent has archived it. */
async function prepare({ system, cluster, members, workload }: Installation): Promise<void> {
  const { liveMegabytes } = system;
  if (liveMegabytes) await waitFor(cluster, "the live data", () => workload.growTo(liveMegabytes));
  await apply(cluster, agentManifests(cluster.checkout, system.name, system.agentSettings));
  await settle(cluster, system.lease);
  const { address } = await members.find(`${system.name}-backup-agent`);
  const status = async () => JSON.parse((await send(`http://${address}:8080/backups`)).body);
  await waitFor(cluster, "the first backup", async () => (await status()).restorableAtMs > 0);
}

async function keepWriting({ system, cluster, workload, betweenSteps }: Installation): Promise<void> {
  while (await pause(system.stepMs, cluster.signal))
    await betweenSteps(() => waitFor(cluster, "a write", () => workload.step()));
}

/** Drops a sample that ends after the run, since its volumes may have been deleted meanwhile. */
async function keepSampling({ system, cluster, members }: Installation, journal: Journal, everyMs: number) {
  do {
    for (const member of members.all)
      for (const reading of await sample(member, system.laws.log !== undefined))
        if (!cluster.signal.aborted) journal.add({ type: "sample", ...reading });
  } while (await pause(everyMs, cluster.signal));
}

async function keepHeight({ cluster, workload }: Installation, journal: Journal): Promise<void> {
  while (workload.height && (await pause(1000, cluster.signal)))
    journal.height = Math.max(journal.height, await workload.height().catch(() => 0));
}

async function operate(
  installation: Installation,
  options: RunOptions,
  journal: Journal,
  onFailure: Observer["onFailure"],
) {
  const { system, cluster, workload } = installation;
  const random = new Random(options.seed);
  const operations = OPERATIONS.filter(
    ({ name, appliesTo }) => (options.only?.test(name) ?? true) && (appliesTo?.(installation) ?? true),
  );
  const plan = planRounds(operations, options.rounds, random);
  const startedAt = journal.seconds;
  void keepHeight(installation, journal);
  const progress = () => Math.max((journal.seconds - startedAt) / options.seconds, journal.height / options.blocks);
  const reach = async (share: number): Promise<void> => {
    workload.aimAt?.(share * options.blocks);
    while (progress() < share) {
      // Gives up on a chain that stands still.
      const { height } = journal;
      if (workload.height) await waitFor(cluster, "the next block", () => journal.height > height);
      else await sleep(200, undefined, { signal: cluster.signal });
    }
  };
  const perform = async ({ name, run }: Operation, chance?: Random): Promise<void> => {
    const began = journal.seconds;
    journal.add({ type: "cost", cpuSeconds: cluster.cpuSeconds() });
    try {
      const wasInterrupted = await run(installation, chance);
      journal.add({ type: "operation", name, wasInterrupted, took: Math.round(journal.seconds - began) });
    } catch (error) {
      onFailure(`Failed to ${name}: ${messageOf(error)}`);
    }
    cluster.signal.throwIfAborted();
    await checkData(installation);
    journal.add({ type: "cost", cpuSeconds: cluster.cpuSeconds() });
  };
  // Growing a chain a second time would take as long as its lifetime, so it is measured at two sizes on the way.
  const comparesSizes = workload.height !== undefined && !options.only;
  const first = comparesSizes ? 1 / FACTOR : 0;
  if (comparesSizes) {
    await reach(first);
    await measureChain(installation, journal, onFailure);
    await setPace(installation, "fast");
  }
  for (const [at, { operation, isInterrupted }] of plan.entries()) {
    await reach(first + ((1 - first) * (at + 1)) / (plan.length + 1));
    await perform(operation, isInterrupted ? random.fork() : undefined);
  }
  await reach(1);
  if (comparesSizes) await measureChain(installation, journal, onFailure);
  else if (system.liveMegabytes && !options.only)
    await perform({ name: "restore from the archive", run: restoreFromArchive });
  else await checkData(installation);
}

/** Leaves the chain at its usual pace, at which blocks add little to the CPU time of an operation. */
async function measureChain(installation: Installation, journal: Journal, onFailure: Observer["onFailure"]) {
  const { cluster, betweenSteps } = installation;
  journal.add({ type: "cost", cpuSeconds: cluster.cpuSeconds() });
  await betweenSteps(async () => {
    await setPace(installation, "usual");
    const size = journal.height;
    for (const step of measuredSteps(installation)) {
      await measure(installation, step).then(
        (cost) => journal.add({ type: "measurement", name: step.name, size, cost }),
        (error: unknown) => onFailure(`Failed to ${step.name}: ${messageOf(error)}`),
      );
      cluster.signal.throwIfAborted();
    }
  });
  await checkData(installation);
  journal.add({ type: "cost", cpuSeconds: cluster.cpuSeconds() });
}
