/** How much CPU and memory containers use, from /proc. */

import type { ContainerUsage } from "../controllers/metrics-source.ts";
import type { Clock } from "../machinery/types.ts";
import type { RunningContainer } from "./pod/running-container.ts";
import { statOf, TICKS_PER_SECOND } from "./process/proc.ts";
import { ContainerProcessIndex } from "./process/process-index.ts";

interface Sample {
  readonly at: number;
  readonly cpuTicks: number;
  readonly cpuNanoCores: number;
}

/** Within this time after a measurement, its rate is returned again: clock ticks are too coarse for less. */
const MIN_SPAN_MS = 1_000;

export class UsageMeter {
  readonly #clock: Clock;
  readonly #processIndex = new ContainerProcessIndex();
  readonly #samples = new WeakMap<RunningContainer, Sample>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  measure(containers: Iterable<RunningContainer>): ContainerUsage[] {
    this.#processIndex.refresh();
    return [...containers].map((container) => {
      const processes = this.#processIndex.pidsOf(container).flatMap((pid) => statOf(pid) ?? []);
      const cpuTicks = processes.reduce((sum, each) => sum + each.cpuTicks, 0);
      const memoryBytes = processes.reduce((sum, each) => sum + each.residentBytes, 0);
      return { name: container.name, cpuNanoCores: this.#rate(container, cpuTicks), memoryBytes };
    });
  }

  /** The CPU rate since the last measurement. For the first one, since the container started. */
  #rate(container: RunningContainer, cpuTicks: number): number {
    const at = this.#clock.now();
    const last = this.#samples.get(container) ?? { at: container.startedAt, cpuTicks: 0, cpuNanoCores: 0 };
    const spanMs = at - last.at;
    if (spanMs < MIN_SPAN_MS && last.cpuNanoCores > 0) return last.cpuNanoCores;
    const seconds = Math.max(spanMs, 1) / 1000;
    const cpuNanoCores = Math.max(0, Math.round(((cpuTicks - last.cpuTicks) / TICKS_PER_SECOND / seconds) * 1e9));
    this.#samples.set(container, { at, cpuTicks, cpuNanoCores });
    return cpuNanoCores;
  }
}
