/** Times the operations at two sizes, one ten times the other. */
import { messageOf } from "@coracle/base";
import { pause } from "@coracle/base/async";
import { timed } from "../harness/measure.ts";
import { memoryBytes } from "../harness/processes.ts";
import { fixed, mib, table } from "../harness/report.ts";
import { settle, waitFor } from "./cluster.ts";
import { checkData, type Installation, install } from "./installation.ts";
import { memoryLimitBytes } from "./members.ts";
import { backUp, compact, type Operation, replaceDisk, restart, restoreLast, verify } from "./operations.ts";
import type { RunOptions } from "./run.ts";
import { type Cost, FACTOR, faultOfCosts } from "./scaling.ts";
import type { System } from "./system.ts";

const TIMEOUT_MS = 7_200_000;
const SAMPLE_MS = 200;

const STEPS: readonly Operation[] = [
  { name: "start", run: restart },
  { name: "replace a disk", run: replaceDisk },
  { name: "scrub", run: verify },
  { name: "back up", run: backUp },
  { name: "restore", run: restoreLast },
  { name: "compact", run: compact, appliesTo: ({ canCompact }) => canCompact },
];

/** `size` is the larger one. Call it in a scope of `withCleanup`. */
export async function compareSizes(system: System, size: number, options: Pick<RunOptions, "checkout" | "signal">) {
  const faults: string[] = [];
  const costs = new Map<string, Cost[]>();
  try {
    const observer = { onRestart: () => {}, onFailure: (text: string) => void faults.push(text) };
    const installation = await install(system, { ...options, timeoutMs: TIMEOUT_MS }, observer);
    for (const each of [size / FACTOR, size]) {
      await waitFor(installation.cluster, "the data", () => installation.workload.growTo(each));
      for (const step of STEPS.filter(({ appliesTo }) => appliesTo?.(installation) ?? true)) {
        const cost = await measure(installation, step);
        console.error(JSON.stringify({ size: each, step: step.name, ...cost }));
        costs.set(step.name, [...(costs.get(step.name) ?? []), cost]);
      }
      await checkData(installation);
    }
  } catch (error) {
    faults.push(`The run was not finished: ${messageOf(error)}`);
  }
  for (const [name, [small, large]] of costs) {
    const fault = small && large && faultOfCosts(small, large);
    if (fault) faults.push(`To ${name} ${fault}.`);
  }
  return { faults, paragraphs: describe(system, size, costs, faults) };
}

async function measure(installation: Installation, { run }: Operation): Promise<Cost> {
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

function describe(system: System, size: number, costs: ReadonlyMap<string, Cost[]>, faults: readonly string[]) {
  const [small, large] = [size / FACTOR, size].map(
    (each) => `${fixed(each)} ${system.liveMegabytes ? "MB" : "blocks"}`,
  );
  const rows = [...costs].map(([name, both]) => {
    const cells = (format: (cost: Cost) => string): string[] => [0, 1].map((at) => (both[at] ? format(both[at]) : ""));
    return [
      name,
      ...cells(({ seconds }) => fixed(seconds, 1)),
      ...cells(({ cpuSeconds }) => fixed(cpuSeconds, 1)),
      ...cells(({ peakBytes, limitBytes }) => `${mib(peakBytes)} of ${mib(limitBytes)}`),
    ];
  });
  const head = ["seconds", "CPU seconds", "memory"].flatMap((what) => [`${what}, ${small}`, `${what}, ${large}`]);
  return [
    `${system.name} with ${small} and with ${large}. CPU time is that of the cluster, all pods and the command. Memory is the peak of the member that came closest to its limit, without mapped files.`,
    faults.length > 0 ? `**Failed.**\n\n${faults.map((fault) => `- ${fault}`).join("\n")}` : "**No fault was found.**",
    table(["", ...head], rows),
  ];
}
