/** Reads the CPU time of a server's process, exactly enough for work of a millisecond. */
import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { cpuSeconds, threadCpuMicros } from "./processes.ts";

/** Microseconds of CPU time. */
export interface Cost {
  readonly mainThread: number;
  readonly allThreads: number;
}

/** A process's user and system time are each rounded down to 10 ms. */
const ROUNDING_MICROS = 20_000;
const MAX_WAITS = 20;

/** Linux updates the time of a running thread only at each tick, so this first lets the main thread fall asleep. */
async function read(pid: number) {
  const isRunning = (): boolean => readFileSync(`/proc/${pid}/task/${pid}/stat`, "latin1").includes(") R ");
  for (let waits = 0; waits < MAX_WAITS && isRunning(); waits++) await sleep(1);
  const threads = new Map<number, number>();
  for (const thread of readdirSync(`/proc/${pid}/task`))
    try {
      threads.set(Number(thread), threadCpuMicros(pid, thread));
    } catch {
      // The thread has just ended.
    }
  return { threads, total: cpuSeconds([pid]) * 1e6 };
}

/** What the process spends during `work`. Threads that end meanwhile are only in the process's less exact total. */
export async function costOf(pid: number, work: () => Promise<unknown>): Promise<Cost> {
  const before = await read(pid);
  await work();
  const after = await read(pid);
  const spentBy = (thread: number): number => (after.threads.get(thread) ?? 0) - (before.threads.get(thread) ?? 0);
  const living = [...after.threads.keys()].reduce((sum, thread) => sum + spentBy(thread), 0);
  return { mainThread: spentBy(pid), allThreads: Math.max(living, after.total - before.total - ROUNDING_MICROS) };
}
