/** Limits processes as a container's runtime does. Needs Linux, and the right to make cgroups. */
import { existsSync, mkdtempSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const ROOT = "/sys/fs/cgroup";
/** The kubelet's default. */
const PERIOD_MICROS = 100_000;

/**
 * A new cgroup below this process's own, whose limits still hold. Version 2 allows that only below a cgroup without
 * processes, so `CGROUP` may name the folder of one.
 */
export class Cgroup implements Disposable {
  readonly isVersion1: boolean;
  readonly #own: string;
  readonly #dir: string;

  constructor(controller: "cpu" | "memory") {
    this.isVersion1 = existsSync(join(ROOT, controller));
    const line = this.isVersion1 ? new RegExp(`^\\d+:[^:]*\\b${controller}\\b[^:]*:(.*)`, "m") : /^0::(.*)/m;
    const path = line.exec(readFileSync("/proc/self/cgroup", "utf8"))?.[1] ?? "";
    this.#own = join(ROOT, this.isVersion1 ? controller : "", path);
    this.#dir = mkdtempSync(join(process.env.CGROUP ?? this.#own, "coracle-"));
  }

  has(file: string): boolean {
    return existsSync(join(this.#dir, file));
  }

  write(file: string, value: string | number): void {
    writeFileSync(join(this.#dir, file), `${value}`, { flag: "r+" });
  }

  /** Takes in all threads of the process, and the processes that it starts from now on. */
  add(pid: number): void {
    this.write("cgroup.procs", pid);
  }

  release(pid: number): void {
    try {
      writeFileSync(join(this.#own, "cgroup.procs"), `${pid}`);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
    }
  }

  /** Releases the processes that still run, and removes the cgroup. Idempotent. */
  [Symbol.dispose](): void {
    if (!existsSync(this.#dir)) return;
    for (const pid of readFileSync(join(this.#dir, "cgroup.procs"), "utf8").match(/\d+/g) ?? []) this.release(+pid);
    rmdirSync(this.#dir);
  }
}

/** Lets the processes use so many cores together, until the result is disposed of. Do that before you end them. */
export function limitCpu(cores: number, ...pids: readonly number[]): Cgroup {
  const cgroup = new Cgroup("cpu");
  try {
    const quotaMicros = Math.round(cores * PERIOD_MICROS);
    if (cgroup.isVersion1) cgroup.write("cpu.cfs_quota_us", quotaMicros);
    else cgroup.write("cpu.max", `${quotaMicros} ${PERIOD_MICROS}`);
    for (const pid of pids) cgroup.add(pid);
    return cgroup;
  } catch (error) {
    cgroup[Symbol.dispose]();
    throw error;
  }
}

/** Whether `limitCpu` works here. If not, prints a warning. */
export function allowsCpuLimits(): boolean {
  try {
    limitCpu(1)[Symbol.dispose]();
    return true;
  } catch {
    console.warn("SKIPPED: no CPU quota can be set here. Name a cgroup of yours in CGROUP.");
    return false;
  }
}
