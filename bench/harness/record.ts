/** Decides whether a run may be recorded: only if the machine was idle around it, and its host took little. */
import { readFileSync } from "node:fs";
import { cpus } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { root } from "@coracle/testing";
import { percent } from "./report.ts";

/** An idle Linux uses a few hundredths of a core. */
const MAX_BUSY_CORES = 0.2;
/** A virtual machine whose cores often sleep and wake sees some steal even on a quiet host. */
const MAX_STEAL = 0.1;
const SAMPLE_MS = 3000;
/** The kernel may still be writing what the last benchmark left, so the first samples may be too high. */
const MAX_SAMPLES = 3;

const busyMs = (): number =>
  cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys + times.irq, 0);

/** How many cores are in use now. The load average would not do: it remembers the last benchmark for minutes. */
export async function sampleBusyCores(): Promise<number> {
  const before = busyMs();
  await sleep(SAMPLE_MS);
  return (busyMs() - before) / SAMPLE_MS;
}

export interface Recorder {
  busyCores(): Promise<number>;
  trackSteal(): () => number;
  /** Returns whether the benchmark succeeded. */
  run(name: string): boolean;
  /** Replaces the recorded result by that of the last run. */
  save(name: string): void;
}

/** Runs the benchmarks in turn, and stops once the machine is busy. Returns why, for each one that was not recorded. */
export async function recordAll(names: readonly string[], recorder: Recorder): Promise<Map<string, string>> {
  const problems = new Map<string, string>();
  let busy = await whyBusy(recorder);
  for (const name of names) {
    const failure = busy ?? runChecked(name, recorder);
    busy ??= await whyBusy(recorder);
    const problem = failure ?? busy;
    if (problem) problems.set(name, problem);
    else recorder.save(name);
  }
  return problems;
}

/** Returns why the run's result can't be used, if so. */
function runChecked(name: string, recorder: Recorder): string | undefined {
  const stolenShare = recorder.trackSteal();
  if (!recorder.run(name)) return "it failed";
  const stolen = stolenShare();
  return stolen > MAX_STEAL ? `CPU steal was ${percent(stolen)}, and the limit is ${percent(MAX_STEAL)}` : undefined;
}

async function whyBusy({ busyCores }: Recorder): Promise<string | undefined> {
  for (let sample = 1; ; sample++) {
    const cores = await busyCores();
    if (cores <= MAX_BUSY_CORES) return undefined;
    if (sample === MAX_SAMPLES)
      return `other programs use ${cores.toFixed(1)} cores, and at most ${MAX_BUSY_CORES} may be in use`;
  }
}

/** The major version of the images' Node.js. */
const IMAGES_NODE = /^ARG NODE_IMAGE=node:(\d+)/m.exec(readFileSync(join(root, "Dockerfile"), "utf8"))?.[1];

/** A run on another major version of Node.js than that of the images is kept beside the benchmark's main page. */
export function pageFor(name: string, nodeVersion = process.versions.node): string {
  const [major] = nodeVersion.split(".");
  return major === IMAGES_NODE ? name : `${name}-node${major}`;
}

export const recordedPath = (page: string): string => join(root, "bench/results", `${page}.md`);
