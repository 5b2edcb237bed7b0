/** Judges and describes what operations cost at two sizes. Pure. */
import { fixed, mib, table } from "../harness/report.ts";
import type { System } from "./system.ts";
import { groupBy } from "./verdict.ts";

/** The larger size over the smaller one. */
export const FACTOR = 10;
/** Trees are deeper, and caches miss more often. */
const CPU_SLACK = 1.5;
/** The time on the clock also depends on what else the machine and its disk do. */
const CLOCK_SLACK = 3;

export interface Cost {
  readonly seconds: number;
  readonly cpuSeconds: number;
  readonly peakBytes: number;
  readonly limitBytes: number;
}

export interface Measurement {
  /** Of the operation. */
  readonly name: string;
  /** Megabytes in a store, blocks in a chain. */
  readonly size: number;
  readonly cost: Cost;
}

/** What is wrong, as the predicate of a sentence. `factor` is the ratio of the two sizes. */
export function faultOfCosts(small: Cost, large: Cost, factor = FACTOR): string | undefined {
  if ([small, large].some(({ peakBytes, limitBytes }) => peakBytes > limitBytes))
    return "takes more memory than the manifests allow";
  const [cpu, clock] = [large.cpuSeconds / small.cpuSeconds, large.seconds / small.seconds];
  const data = `${Math.round(factor)} times the data`;
  if (cpu > factor * CPU_SLACK) return `takes ${Math.round(cpu)} times the CPU time for ${data}`;
  if (clock > factor * CLOCK_SLACK) return `takes ${Math.round(clock)} times as long for ${data}`;
  return undefined;
}

/** `measurements` are in the order of time. */
export const faultsOfScaling = (measurements: readonly Measurement[]): string[] =>
  groupBy(measurements, ({ name }) => name).flatMap(([small, large]) => {
    const fault = small && large && faultOfCosts(small.cost, large.cost, large.size / small.size);
    return fault ? [`To ${small.name} ${fault}.`] : [];
  });

/** A paragraph and a table, or nothing if nothing was measured. */
export function describeScaling(system: Pick<System, "name" | "liveMegabytes">, measurements: readonly Measurement[]) {
  if (measurements.length === 0) return [];
  const sizes = [...new Set(measurements.map(({ size }) => size))];
  const labels = sizes.map((size) => `${fixed(size)} ${system.liveMegabytes ? "MB" : "blocks"}`);
  const rows = groupBy(measurements, ({ name }) => name).map((own) => {
    const costs = sizes.map((size) => own.find((measurement) => measurement.size === size)?.cost);
    const cells = (format: (cost: Cost) => string): string[] => costs.map((cost) => (cost ? format(cost) : ""));
    return [
      own[0]?.name ?? "",
      ...cells(({ seconds }) => fixed(seconds, 1)),
      ...cells(({ cpuSeconds }) => fixed(cpuSeconds, 1)),
      ...cells(({ peakBytes, limitBytes }) => `${mib(peakBytes)} of ${mib(limitBytes)}`),
    ];
  });
  const head = ["seconds", "CPU seconds", "memory"].flatMap((what) => labels.map((label) => `${what}, ${label}`));
  return [
    `${system.name} with ${labels.join(" and with ")}. CPU time is that of the cluster, all pods and the command. Memory is the peak of the member that came closest to its limit, without mapped files.`,
    table(["", ...head], rows),
  ];
}
