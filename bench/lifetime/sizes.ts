/** Times the operations at two sizes, one ten times the other. */
import { messageOf } from "@coracle/base";
import { pause } from "@coracle/base/async";
import { timed } from "../harness/measure.ts";
import { memoryBytes } from "../harness/processes.ts";
import { type ClusterOptions, settle, waitFor } from "./cluster.ts";
import { describeFaults } from "./findings.ts";
import { checkData, type Installation, install } from "./installation.ts";
import { memoryLimitBytes } from "./members.ts";
import { backUp, compact, type Operation, replaceDisk, restart, restoreLast, verify } from "./operations.ts";
import { type Cost, describeScaling, FACTOR, faultsOfScaling, type Measurement } from "./scaling.ts";
import type { Pace, System } from "./system.ts";

const TIMEOUT_MS = 7_200_000;
const SAMPLE_MS = 200;

const STEPS: readonly Operation[] = [
  { name: "start", run: restart },
  { name: "scrub", run: verify },
  { name: "back up", run: backUp },
  { name: "restore", run: restoreLast },
  // After the restore, so that mezo does it in the same way at both sizes: a restored chain is copied, not synced.
  { name: "replace a disk", run: replaceDisk },
  { name: "compact", run: compact, appliesTo: ({ canCompact }) => canCompact },
];

/** `size` is the larger one. Call it in a scope of `withCleanup`. */
export async function compareSizes(system: System, size: number, options: Pick<ClusterOptions, "checkout" | "signal">) {
  const faults: string[] = [];
  const measurements: Measurement[] = [];
  try {
    const observer = { onRestart: () => {}, onFailure: (text: string) => void faults.push(text) };
    const installation = await install(system, { ...options, timeoutMs: TIMEOUT_MS }, observer);
    for (const each of [size / FACTOR, size]) {
      await setPace(installation, "fast");
      await waitFor(installation.cluster, "the data", () => installation.workload.growTo(each));
      await setPace(installation, "usual");
      for (const step of measuredSteps(installation)) {
        measurements.push({ name: step.name, size: each, cost: await measure(installation, step) });
        console.error(JSON.stringify(measurements.at(-1)));
      }
      await checkData(installation);
    }
  } catch (error) {
    faults.push(`The run was not finished: ${messageOf(error)}`);
  }
  faults.push(...faultsOfScaling(measurements));
  return { faults, paragraphs: [describeFaults(faults), ...describeScaling(system, measurements)] };
}

/** They must be done in this order, while the workload takes no step. */
export const measuredSteps = (installation: Installation): Operation[] =>
  STEPS.filter(({ appliesTo }) => appliesTo?.(installation) ?? true);

export async function setPace({ system, cluster }: Installation, pace: Pace): Promise<void> {
  await system.setPace?.(cluster, pace);
  await settle(cluster, system.lease);
}

export async function measure(installation: Installation, { run }: Operation): Promise<Cost> {
  const { system, cluster, members } = installation;
  await settle(cluster, system.lease);
  let fullest = { peakBytes: 0, limitBytes: 1 };
  const done = new AbortController();
  const sampling = (async () => {
    while (await pause(SAMPLE_MS, done.signal))
      for (const { pid, container } of members.all)
        try {
          const [peakBytes, limitBytes = Infinity] = [memoryBytes(pid, "RssAnon"), memoryLimitBytes(container)];
          if (peakBytes / limitBytes > fullest.peakBytes / fullest.limitBytes) fullest = { peakBytes, limitBytes };
        } catch {
          // The process has ended.
        }
  })();
  const work = () => run(installation).then(() => settle(cluster, system.lease));
  const { seconds, cpuSeconds } = await timed(work, cluster.cpuSeconds).finally(() => done.abort());
  await sampling;
  return { seconds, cpuSeconds, ...fullest };
}
