/** Starts and stops processes, and reads their CPU time and memory from Linux's /proc. */
import { type ChildProcess, type ForkOptions, fork, type SpawnOptions, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { defer } from "./cleanup.ts";

const TICKS_PER_SECOND = 100;

/** The program that the environment variable names, or else `name` on the PATH. */
export function findProgram(name: string, variable = ""): string | undefined {
  const onPath = (process.env.PATH ?? "").split(delimiter).map((dir) => join(dir, name));
  return [process.env[variable], ...onPath].find((path) => path !== undefined && existsSync(path));
}

/** The process is stopped at the end of the scope. Unless the options say otherwise, its output is dropped. */
export function startProcess(command: string, args: readonly string[], options: SpawnOptions = {}): ChildProcess {
  const child = spawn(command, args, { stdio: "ignore", ...options });
  defer(() => stopProcess(child));
  return child;
}

/** Like `startProcess`, for a module that exchanges messages with this process. */
export function forkProcess(module: URL, args: readonly string[] = [], options: ForkOptions = {}): ChildProcess {
  const child = fork(module, args, options);
  defer(() => stopProcess(child));
  return child;
}

export async function stopProcess(child: ChildProcess, signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
  if (child.kill(signal)) await once(child, "exit");
}

/** Rejects if the child ends before it sends one. */
export function nextMessage<T>(child: ChildProcess): Promise<T> {
  return new Promise((resolve, reject) => {
    const onExit = (code: number | null) => reject(new TypeError(`${child.spawnargs.join(" ")} ended with ${code}.`));
    child.once("exit", onExit).once("message", (message) => {
      child.off("exit", onExit);
      resolve(message as T);
    });
  });
}

/** Sends a message, and resolves with the child's next one. */
export function askProcess<T>(child: ChildProcess, message: object | string | number): Promise<T> {
  child.send(message);
  return nextMessage(child);
}

/** The fields of /proc/PID/stat after the name, which may contain any characters. None if the process has ended. */
function statOf(pid: number): number[] {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, "utf8");
    const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
    return fields.map(Number);
  } catch {
    return [];
  }
}

/** The process and its descendants. It looks at all processes, since not every kernel lists a process's children. */
export function processTree(root: number): number[] {
  const pids = readdirSync("/proc").map(Number).filter(Boolean);
  const parents = new Map(pids.map((pid) => [pid, statOf(pid)[1]]));
  const isInTree = (pid = 0): boolean => pid === root || (pid > 1 && isInTree(parents.get(pid)));
  return pids.filter((pid) => isInTree(pid));
}

/** The user and system time of the processes so far, exact to a hundredth of a second. */
export function cpuSeconds(pids: readonly number[]): number {
  const ticks = pids.map(statOf).map((fields) => (fields[11] ?? 0) + (fields[12] ?? 0));
  return ticks.reduce((sum, each) => sum + each, 0) / TICKS_PER_SECOND;
}

/** Like `cpuSeconds`, for a process and all its descendants, also those that have ended and were waited for. */
export function treeCpuSeconds(root: number): number {
  const ticks = processTree(root).flatMap((pid) => statOf(pid).slice(11, 15));
  return ticks.reduce((sum, each) => sum + each, 0) / TICKS_PER_SECOND;
}

/** Kills a process that this one has started, with all its descendants, and waits until they have ended. */
export async function killTree(root: number): Promise<void> {
  if (!existsSync(`/proc/${root}`)) return;
  // Stopped, it starts no further process while they are listed.
  process.kill(root, "SIGSTOP");
  const pids = processTree(root);
  for (const pid of pids)
    try {
      process.kill(pid, "SIGKILL");
    } catch {
      // It has ended with its parent.
    }
  // A process that has ended has no memory any more, also while nobody has waited for it.
  while (pids.some((pid) => statOf(pid)[20])) await sleep(20);
}

export const threadCpuMicros = (pid: number, thread: number | string): number =>
  Number(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8").split(" ")[0]) / 1000;

/** How many system calls of the thread have read or written so far. */
export function threadIoCalls(pid: number, thread: number): number {
  const counts = readFileSync(`/proc/${pid}/task/${thread}/io`, "utf8").matchAll(/^sysc[rw]: (\d+)/gm);
  return [...counts].reduce((sum, [, count]) => sum + Number(count), 0);
}

/** More exact than `cpuSeconds`, but without the time of threads that have ended. */
export const cpuMicros = (pid: number): number =>
  readdirSync(`/proc/${pid}/task`).reduce((sum, thread) => sum + threadCpuMicros(pid, thread), 0);

/** A field of /proc/PID/status, such as `RssAnon`. */
export function memoryBytes(pid: number, field = "VmRSS"): number {
  const status = readFileSync(`/proc/${pid}/status`, "utf8");
  return Number(new RegExp(`^${field}:\\s+(\\d+)`, "m").exec(status)?.[1]) * 1024;
}

/** The peak of the largest process. Without mapped files, whose pages the kernel takes back at a memory limit. */
export function trackMemory(pids: () => readonly number[], everyMs = 100) {
  let peakBytes = 0;
  const timer = setInterval(() => {
    for (const pid of pids())
      try {
        peakBytes = Math.max(peakBytes, memoryBytes(pid, "RssAnon") || 0);
      } catch {
        // It has just ended.
      }
  }, everyMs);
  return { peakBytes: () => peakBytes, [Symbol.dispose]: () => clearInterval(timer) };
}

/** The bytes read from, or written to, all disks. A process's own count takes a partly changed folio for a whole one. */
export const diskBytes = (direction: "in" | "out"): number =>
  1024 * Number(new RegExp(`^pgpg${direction} (\\d+)`, "m").exec(readFileSync("/proc/vmstat", "utf8"))?.[1]);

export const residentMb = (pid: number): number => Math.round(memoryBytes(pid) / 2 ** 20);
