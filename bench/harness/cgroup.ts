/** Limits the memory of processes as a container does, page cache included. */
import { Cgroup } from "@coracle/testing";
import { defer } from "./cleanup.ts";

/** The processes that `start` starts share the limit. */
export async function withMemoryLimit<T>(limitBytes: number, start: () => Promise<T>): Promise<T> {
  const cgroup = enterCgroup(limitBytes);
  return start().finally(() => cgroup.release(process.pid));
}

function enterCgroup(limitBytes: number): Cgroup {
  try {
    const cgroup = new Cgroup("memory");
    defer(() => cgroup[Symbol.dispose]());
    cgroup.write(cgroup.isVersion1 ? "memory.limit_in_bytes" : "memory.max", limitBytes);
    const swap = cgroup.isVersion1 ? "memory.swappiness" : "memory.swap.max";
    if (cgroup.has(swap)) cgroup.write(swap, 0);
    cgroup.add(process.pid);
    return cgroup;
  } catch (cause) {
    throw new RangeError("No memory limit can be set here. Name a cgroup of yours in CGROUP.", { cause });
  }
}
