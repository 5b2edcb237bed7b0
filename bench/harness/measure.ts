/** Times work, repeats it in rounds, and computes statistics. */
import { handleSignals } from "./cleanup.ts";

export interface Timing {
  readonly seconds: number;
  readonly cpuSeconds: number;
}

export function ownCpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

/** `readCpu` returns the CPU seconds so far of whoever does the work: by default, this process with all its threads. */
export async function timed<T>(work: () => T, readCpu = ownCpuSeconds): Promise<Timing & { result: Awaited<T> }> {
  const cpuBefore = readCpu();
  const startedAt = performance.now();
  const result = await work();
  return { seconds: (performance.now() - startedAt) / 1000, cpuSeconds: readCpu() - cpuBefore, result };
}

/** In each round, how many of `count` operations there were in a second, and the CPU microseconds for one. */
export const perOperation = (timings: readonly Timing[], count: number) => ({
  rates: timings.map(({ seconds }) => count / seconds),
  micros: timings.map(({ cpuSeconds }) => (cpuSeconds * 1e6) / count),
});

export interface Rounds {
  readonly rounds: number;
  /** Rounds before those that count, in which V8 still compiles the code. Default 1. */
  readonly warmUp?: number;
}

/**
 * Runs each contender once in each round, so that a change in the machine's speed affects all of them alike. Returns
 * the results of each, in the order of the contenders. `run` gets the number of the round, warm-up included, from 0.
 */
export async function alternate<const C extends readonly unknown[], R>(
  contenders: C,
  { rounds, warmUp = 1 }: Rounds,
  run: (contender: C[number], round: number) => R,
): Promise<{ -readonly [K in keyof C]: Awaited<R>[] }> {
  const results = contenders.map((): Awaited<R>[] => []);
  for (let round = 0; round < warmUp + rounds; round++)
    for (const [index, contender] of contenders.entries()) {
      const result = await run(contender, round);
      if (round >= warmUp) results[index]?.push(result);
      await handleSignals();
    }
  return results as never;
}

export const inParallel = <T>(count: number, work: (index: number) => Promise<T>): Promise<T[]> =>
  Promise.all(Array.from({ length: count }, (_, index) => work(index)));

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  return ((sorted[(sorted.length - 1) >> 1] ?? Number.NaN) + (sorted[sorted.length >> 1] ?? Number.NaN)) / 2;
}

/** The ratio in each round. */
export const ratios = (ours: readonly number[], peer: readonly number[]): number[] =>
  ours.map((value, round) => value / (peer[round] ?? Number.NaN));

/** One field of each result. */
export const pluck = <T, K extends keyof T>(results: readonly T[], key: K): T[K][] => results.map((each) => each[key]);

export interface Throughput {
  readonly count: number;
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
}

/** Summarises the latencies of the requests that were answered within `seconds`. */
export function throughput(latenciesMs: readonly number[], seconds: number): Throughput {
  const sorted = latenciesMs.toSorted((a, b) => a - b);
  const count = sorted.length;
  const quantile = (share: number): number => sorted[Math.min(count - 1, Math.floor(count * share))] ?? Number.NaN;
  return { count, perSecond: count / seconds, p50Ms: quantile(0.5), p99Ms: quantile(0.99), maxMs: quantile(1) };
}
