import type { Registry } from "prom-client";
import type { StandbyStatus } from "./status.ts";

const STATES: readonly StandbyStatus["state"][] = [
  "starting",
  "following",
  "degraded",
  "stalled",
  "stopped",
  "promoting",
];

/** Resolves with the function that removes them. */
export async function registerStandbyMetrics(registry: Registry, status: () => StandbyStatus): Promise<() => void> {
  const { Gauge } = (await import("prom-client")).default;
  const { system } = status();
  const gauges: Record<string, readonly [help: string, read: (now: StandbyStatus) => number]> = {
    coracle_standby_lag_seconds: [
      "Since when the standby may lack writes of its source; +Inf without a whole copy",
      ({ lagMs }) => (lagMs ?? Infinity) / 1000,
    ],
    coracle_standby_source_silent: [
      "1 if the next sign of life in the source's archive is overdue",
      ({ isSourceSilent }) => Number(isSourceSilent),
    ],
    coracle_standby_scrub_timestamp_seconds: [
      "The oldest of the copies' last scrubs, or 0 without a copy",
      ({ members }) => {
        const times = members.flatMap(({ scrubbedAtMs }) => scrubbedAtMs ?? []);
        return times.length > 0 ? Math.min(...times) / 1000 : 0;
      },
    ],
  };
  for (const [name, [help, read]] of Object.entries(gauges))
    new Gauge({
      ...{ name, help, registers: [registry], labelNames: ["system"] },
      collect() {
        this.set({ system }, read(status()));
      },
    });
  new Gauge({
    name: "coracle_standby_state",
    help: "1 for the standby's present state",
    registers: [registry],
    labelNames: ["system", "state"],
    collect() {
      const { state: present } = status();
      for (const state of STATES) this.set({ system, state }, Number(state === present));
    },
  });
  return () => {
    for (const name of [...Object.keys(gauges), "coracle_standby_state"]) registry.removeSingleMetric(name);
  };
}
