/** Samples the memory of the pods' processes. The embedded cluster limits only their heaps. */
import { defer } from "../harness/cleanup.ts";
import { memoryBytes } from "../harness/processes.ts";
import { type BenchCluster, podProcesses } from "../parts/cluster.ts";

export interface Peak {
  /** What a container's limit must hold. */
  anonymous: number;
  /** Includes mapped files, which Linux takes back when it needs the memory. */
  resident: number;
}

export const SAMPLE_MS = 250;

/** The peak of the processes that have this argument, which `combine` makes one figure of. It is kept up to date. */
export function watchMemory(cluster: BenchCluster, argument: string, combine: (a: number, b: number) => number): Peak {
  const peak = { anonymous: 0, resident: 0 };
  const timer = setInterval(() => {
    const pids = podProcesses(cluster, (args) => args.includes(argument));
    const read = (field: string) => pids.reduce((bytes, pid) => combine(bytes, bytesOf(pid, field)), 0);
    peak.anonymous = Math.max(peak.anonymous, read("RssAnon"));
    peak.resident = Math.max(peak.resident, read("VmHWM"));
  }, SAMPLE_MS);
  defer(() => clearInterval(timer));
  return peak;
}

function bytesOf(pid: number, field: string): number {
  try {
    return memoryBytes(pid, field) || 0;
  } catch {
    // The process has ended.
    return 0;
  }
}
