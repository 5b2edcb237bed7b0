import { cpuWaitMs } from "@coracle/base/cpu-pressure";
import { Counter, type Registry } from "prom-client";

/** Exports `PREFIX_cpu_wait_seconds_total`. It has no sample where the system does not tell. */
export function registerCpuWaitMetric(registry: Registry, prefix: string): void {
  new Counter({
    name: `${prefix}_cpu_wait_seconds_total`,
    help: "How long the main thread has waited for a core, because the node was busy or the CPU limit was reached",
    registers: [registry],
    collect() {
      const waitMs = cpuWaitMs();
      this.reset();
      if (waitMs === undefined) this.remove();
      else this.inc(waitMs / 1000);
    },
  });
}
