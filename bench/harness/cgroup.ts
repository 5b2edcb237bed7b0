/** Limits the memory of processes as a container does, page cache included. Needs Linux, and the right to make cgroups. */
import { existsSync, mkdtempSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { defer } from "./cleanup.ts";

const VERSION_1 = {
  root: "/sys/fs/cgroup/memory",
  line: /^\d+:memory:(.*)/m,
  limit: "memory.limit_in_bytes",
  swap: "memory.swappiness",
};
const VERSION_2 = { root: "/sys/fs/cgroup", line: /^0::(.*)/m, limit: "memory.max", swap: "memory.swap.max" };

/**
 * The processes that `start` starts share the limit. Their cgroup lies below this process's own, whose limits still
 * hold. Version 2 allows that only below a cgroup without processes, so `CGROUP` may name the folder of one.
 */
export async function withMemoryLimit<T>(limitBytes: number, start: () => Promise<T>): Promise<T> {
  const { root, line, limit, swap } = existsSync(VERSION_1.root) ? VERSION_1 : VERSION_2;
  const own = join(root, line.exec(readFileSync("/proc/self/cgroup", "utf8"))?.[1] ?? "");
  const parent = process.env.CGROUP ?? own;
  try {
    const dir = mkdtempSync(join(parent, "coracle-bench-"));
    defer(() => rmdirSync(dir));
    writeFileSync(join(dir, limit), `${limitBytes}`, { flag: "r+" });
    if (existsSync(join(dir, swap))) writeFileSync(join(dir, swap), "0");
    enter(dir);
  } catch (cause) {
    throw new RangeError(`No memory limit can be set below ${parent}. Name a cgroup of yours in CGROUP.`, { cause });
  }
  return start().finally(() => enter(own));
}

const enter = (dir: string): void => writeFileSync(join(dir, "cgroup.procs"), `${process.pid}`);
