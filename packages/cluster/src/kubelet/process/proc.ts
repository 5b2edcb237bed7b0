/**
 * Reads information about processes from /proc. Without /proc (on macOS), processes are identified with ps(1), and
 * their usage is unknown.
 */
import { existsSync, readFileSync } from "node:fs";
import { tryReadDir, tryReadFile } from "../host-files.ts";
import { CONTAINER_MARK } from "../isolation/container-mark.ts";

export const hasProc = existsSync(`/proc/${process.pid}/stat`);

export interface ProcessStat {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  readonly state: string;
  readonly startTicks: string;
  /** User and system time of the process and its reaped children. */
  readonly cpuTicks: number;
  readonly residentBytes: number;
  /** The process has variables, or execve(2) has yet to set them up. False for kernel threads, and after `env -i`. */
  readonly mayHaveEnvironment: boolean;
}

/** Reads AT_PAGESZ (key 6) from the auxiliary vector, a list of pairs. Some kernels have pages of 16 or 64 KiB. */
function readPageBytes(): number {
  try {
    const numbers = new BigUint64Array(new Uint8Array(readFileSync("/proc/self/auxv")).buffer);
    for (let at = 0; at + 1 < numbers.length; at += 2) if (numbers[at] === 6n) return Number(numbers[at + 1]);
  } catch {
    // There is no /proc, so nothing will be counted in pages.
  }
  return 4096;
}

export const pageBytes = readPageBytes();
export const TICKS_PER_SECOND = 100;

/** Parses /proc/PID/stat. Fields are numbered as in proc(5); the third follows the name, which may contain spaces. */
export function statOf(pid: number): ProcessStat | undefined {
  const text = tryReadFile(`/proc/${pid}/stat`);
  if (text === undefined) return undefined;
  const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
  const field = (index: number): number => Number(fields[index - 3]);
  return {
    pid,
    state: fields[0] ?? "",
    parent: field(4),
    group: field(5),
    cpuTicks: field(14) + field(15) + field(16) + field(17),
    startTicks: fields[19] ?? "",
    residentBytes: field(24) * pageBytes,
    // The kernel sets the start of the code (26) after the bounds of the environment (50, 51).
    mayHaveEnvironment: field(23) > 0 && (field(26) === 0 || field(51) > field(50)),
  };
}

/** Sends a signal. A negative pid means a process group. Returns false if there is no such process or group. */
export function signal(pid: number, name: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, name);
  } catch {
    return false;
  }
}

export const allPids = (): number[] =>
  tryReadDir("/proc")
    .filter((name) => /^\d+$/.test(name))
    .map(Number);

export const allProcesses = (): ProcessStat[] => allPids().flatMap((pid) => statOf(pid) ?? []);

/** The id that the kernel gave out last. As long as it stays the same, no process has started. Undefined if unknown. */
export const newestPid = (): number | undefined => Number(tryReadFile("/proc/loadavg")?.split(" ")[4]) || undefined;

/** The process and all its descendants. */
export const treeOf = (root: number): ProcessStat[] => pidsBelow(root).flatMap((pid) => statOf(pid) ?? []);

/**
 * The pids of the process and all its descendants, level by level and beginning with the process itself. Reads the
 * children of each process, since a machine has many unrelated processes.
 */
export function pidsBelow(root: number): number[] {
  const found = new Set([root]);
  const childrenOf = listsChildren ? listedChildren : childrenAmong(allProcesses());
  for (const pid of found) for (const child of childrenOf(pid)) found.add(child);
  return [...found];
}

/** Some kernels don't provide lists of children. */
const listsChildren = existsSync(`/proc/self/task/${process.pid}/children`);

/** The children are listed separately for each thread that started them. */
const listedChildren = (pid: number): number[] =>
  tryReadDir(`/proc/${pid}/task`).flatMap((thread) =>
    (tryReadFile(`/proc/${pid}/task/${thread}/children`) ?? "").split(" ").filter(Boolean).map(Number),
  );

const childrenAmong = (processes: readonly ProcessStat[]) => (pid: number) =>
  processes.filter(({ parent }) => parent === pid).map((child) => child.pid);

/** The container's identifier without the name of the runtime in front. */
export const bareID = (containerID: string): string => containerID.slice(containerID.indexOf("//") + 2);

/** All processes with the container's `CONTAINER_MARK` in their environment, even outside its process group. */
export const processesOf = (containerID: string): number[] => findProcesses(containerID).members;

/**
 * Like `processesOf`. `isComplete` is false if a process is in execve(2): its environment is empty for a moment, so it
 * may yet turn out to belong to the container.
 */
export function findProcesses(containerID: string): { readonly members: number[]; readonly isComplete: boolean } {
  const mark = `${CONTAINER_MARK}=${containerID}`;
  const members: number[] = [];
  let isComplete = true;
  for (const pid of allPids()) {
    const environment = tryReadFile(`/proc/${pid}/environ`);
    if (environment?.split("\0").includes(mark)) members.push(pid);
    // The status is read last, since execve(2) may begin or end between the two reads.
    else if (environment === "" && statOf(pid)?.mayHaveEnvironment) isComplete = false;
  }
  return { members, isComplete };
}

/** The container that the process belongs to, from its environment. */
export const containerIdOf = (pid: number): string | undefined =>
  environmentOf(pid)
    ?.find((each) => each.startsWith(`${CONTAINER_MARK}=`))
    ?.slice(CONTAINER_MARK.length + 1);

/** Undefined if the environment can't be read or the process is gone. */
export const environmentOf = (pid: number): string[] | undefined =>
  tryReadFile(`/proc/${pid}/environ`)?.split("\0").filter(Boolean);

/** How many processes the kernel has killed since boot because memory ran out. */
export const oomKills = (): number => Number(/^oom_kill (\d+)$/m.exec(tryReadFile("/proc/vmstat") ?? "")?.[1] ?? 0);
