/**
 * The CPU time of this thread, by which batches, scripts and time slices are measured. By the wall clock, each wait for
 * a core would end them, so a member that is short of CPU time would make itself more work. The CPU time of the process
 * won't do either: it includes V8's compilers and the thread that writes to LMDB.
 */
import { openSync, readSync } from "node:fs";

/** A reading takes a system call, so for this long afterwards the thread is assumed to be running. */
const EXTRAPOLATED_MS = 2;

const totalMs = ({ user, system }: NodeJS.CpuUsage): number => (user + system) / 1000;

/** Linux's own count, for versions of Node.js without `threadCpuUsage`. The file stays open until the thread ends. */
function openSchedstat(): (() => number) | undefined {
  try {
    const [file, text] = [openSync("/proc/thread-self/schedstat", "r"), Buffer.alloc(24)];
    const readMs = (): number =>
      Number.parseInt(text.toString("latin1", 0, readSync(file, text, 0, text.length, 0)), 10) / 1e6;
    // A kernel that keeps no such statistics reports zero.
    return readMs() > 0 ? readMs : undefined;
  } catch {
    return undefined;
  }
}

function chooseSource(): () => number {
  const { threadCpuUsage } = process as { threadCpuUsage?: () => NodeJS.CpuUsage };
  if (threadCpuUsage) return () => totalMs(threadCpuUsage());
  return openSchedstat() ?? (() => totalMs(process.cpuUsage()));
}

let source: (() => number) | undefined;
const last = { wallMs: Number.NEGATIVE_INFINITY, cpuMs: 0 };

export const cpuTime = {
  /** In milliseconds, and as cheap as `performance.now`. It may be off by a few of them, in either direction. */
  now(wallMs = performance.now()): number {
    if (Math.abs(wallMs - last.wallMs) > EXTRAPOLATED_MS) {
      source ??= chooseSource();
      last.cpuMs = source();
      last.wallMs = wallMs;
    }
    return last.cpuMs + wallMs - last.wallMs;
  },
};
