/** How full a pod's disk and memory are. Each system's alerts forecast from these ratios when they will be full. */
import { readFile } from "node:fs/promises";
import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import { diskSpace } from "@coracle/base/disk";
import { memoryLimitBytes } from "@coracle/base/memory-limit";
import { Gauge, type Registry } from "prom-client";
import { withDeadline } from "../deadline.ts";
import { registerCpuWaitMetric } from "./cpu-metric.ts";

/** Returns the used share of a resource, where 1 is full. If it fails or gives no finite number, there is no sample. */
export type UsedRatio = () => number | undefined | Promise<number | undefined>;

export interface CapacityOptions {
  /** The start of the metric's name, such as `kvstore`. */
  readonly prefix: string;
  /** A folder on the pod's volume, if it has one. */
  readonly dataDir?: string | undefined;
  /** The system's own limits, such as a quota, by their label. */
  readonly resources?: Readonly<Record<string, UsedRatio>>;
}

/** A disk that hangs must not hide the pod's other metrics. */
const TIMEOUT_MS = 1000;
/** V8's limit includes the young generation, which can't hold lasting data. It takes about this much, or a fifth. */
const YOUNG_GENERATION_BYTES = 48 << 20;

/**
 * Exports `PREFIX_capacity_used_ratio` for the resources `disk`, `heap`, `memory`, and those given, and
 * `PREFIX_cpu_wait_seconds_total`.
 */
export function registerCapacityMetrics(registry: Registry, { prefix, dataDir, resources }: CapacityOptions): void {
  registerCpuWaitMetric(registry, prefix);
  const disk: UsedRatio = () => (dataDir === undefined ? undefined : diskRatio(dataDir));
  const all = Object.entries({ disk, heap: heapRatio, memory: memoryRatio, ...resources });
  new Gauge({
    name: `${prefix}_capacity_used_ratio`,
    help: "The used share of the pod's disk, heap, memory and other limits; full at 1",
    labelNames: ["resource"],
    registers: [registry],
    async collect() {
      const ratios = await Promise.all(
        all.map(([name, read]) => withDeadline(name, TIMEOUT_MS, Promise.resolve().then(read)).catch(() => undefined)),
      );
      this.reset();
      for (const [index, [resource]] of all.entries())
        if (Number.isFinite(ratios[index])) this.set({ resource }, ratios[index] as number);
    },
  });
}

async function diskRatio(dir: string): Promise<number> {
  const { freeBytes, totalBytes } = await diskSpace(dir);
  return 1 - freeBytes / totalBytes;
}

function heapRatio(): number {
  const { used_heap_size: usedBytes, heap_size_limit: limitBytes } = getHeapStatistics();
  return usedBytes / (limitBytes - Math.min(YOUNG_GENERATION_BYTES, limitBytes / 5));
}

/** Only on Linux. The resident size would include mapped files, whose pages the kernel takes back when it needs them. */
async function memoryRatio(): Promise<number> {
  const kibibytes = /^RssAnon:\s+(\d+)/m.exec(await readFile("/proc/self/status", "latin1"))?.[1];
  // In a real container, a flag may give the heap less than half of the limit.
  const containerBytes = process.constrainedMemory() || Number.POSITIVE_INFINITY;
  const limitBytes = containerBytes < totalmem() ? containerBytes : (memoryLimitBytes() ?? totalmem());
  return (Number(kibibytes) * 1024) / limitBytes;
}
