/** Judges what an operation costs at two sizes. Pure. */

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

/** What is wrong, as the predicate of a sentence. */
export function faultOfCosts(small: Cost, large: Cost): string | undefined {
  if ([small, large].some(({ peakBytes, limitBytes }) => peakBytes > limitBytes))
    return "takes more memory than the manifests allow";
  const [cpu, clock] = [large.cpuSeconds / small.cpuSeconds, large.seconds / small.seconds];
  if (cpu > FACTOR * CPU_SLACK) return `takes ${Math.round(cpu)} times the CPU time for ${FACTOR} times the data`;
  if (clock > FACTOR * CLOCK_SLACK) return `takes ${Math.round(clock)} times as long for ${FACTOR} times the data`;
  return undefined;
}
