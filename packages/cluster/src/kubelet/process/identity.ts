/**
 * Identifies processes. Pids are reused. So before signalling a pid that was recorded earlier, its start time, which
 * the kernel keeps, is compared.
 */
import { execFileSync } from "node:child_process";
import { tryReadFile } from "../host-files.ts";
import { hasProc, signal, statOf } from "./proc.ts";

export interface ProcessIdentity {
  readonly pid: number;
  /**
   * The start time in clock ticks since boot, from /proc/<pid>/stat. Without /proc, the start date from ps(1). Empty if
   * unknown.
   */
  readonly startTicks: string;
  /** Identifies the boot to which the ticks refer. Absent in records of earlier versions, and without /proc. */
  readonly boot?: string;
}

const boot = hasProc ? tryReadFile("/proc/sys/kernel/random/boot_id")?.trim() : undefined;

export function identityOf(pid: number): ProcessIdentity {
  if (!hasProc) return { pid, startTicks: startDate(pid) };
  return { pid, startTicks: statOf(pid)?.startTicks ?? "", ...(boot && { boot }) };
}

/** Whether this same process is still running. A zombie is not. */
export function isAlive(identity: ProcessIdentity): boolean {
  const { pid, startTicks } = identity;
  if (!(pid > 0)) return false;
  if (!hasProc) return signal(pid, 0) && (startTicks === "" || startDate(pid) === startTicks);
  const stat = statOf(pid);
  return stat !== undefined && isSame(identity, stat.startTicks) && stat.state !== "Z" && stat.state !== "X";
}

/**
 * Signals the process group that the process leads, unless another process has its pid now. The kernel does not reuse
 * the number of a group that still has members. So if no process has this pid, the group is still the same.
 */
export function signalGroup(identity: ProcessIdentity, name: NodeJS.Signals): void {
  const { pid } = identity;
  const stat = statOf(pid);
  if (pid > 0 && (stat === undefined || isSame(identity, stat.startTicks))) signal(-pid, name);
}

const isSame = (identity: ProcessIdentity, startTicks: string): boolean =>
  identity.startTicks === startTicks && (identity.boot === undefined || identity.boot === boot);

/**
 * The start date in whole seconds. The time zone is fixed, so that it does not depend on the user's. Empty if there is
 * no such process.
 */
export function startDate(pid: number): string {
  const env = { PATH: process.env.PATH ?? "/usr/bin:/bin", LC_ALL: "C", TZ: "UTC0" };
  try {
    return execFileSync("ps", ["-o", "lstart=", "-p", String(pid)], { env, encoding: "utf8", stdio: "pipe" }).trim();
  } catch {
    return "";
  }
}
