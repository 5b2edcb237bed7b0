/** Metrics of the event loop's delay. They replace prom-client's own, which wrongly include the sampling interval. */
import perfHooks from "node:perf_hooks";
import type { Gauge, Registry } from "prom-client";

/**
 * How often the delay is sampled. Each sample wakes the process: with the library's default of 10 ms, this took a
 * quarter of the CPU time of an idle member of whitewater.
 */
const SAMPLE_MS = 500;

/** The sampling interval for prom-client's own monitor, which can't be turned off: one day. */
export const UNUSED_SAMPLE_MS = 86_400_000;

type Delays = ReturnType<typeof perfHooks.monitorEventLoopDelay>;

const minusInterval = (ns: number): number => Math.max(0, ns - SAMPLE_MS * 1e6);

/** In nanoseconds. */
const statistics: Readonly<Record<string, (delays: Delays) => number>> = {
  min: ({ min }) => minusInterval(min),
  max: ({ max }) => minusInterval(max),
  mean: ({ mean }) => minusInterval(mean),
  stddev: ({ stddev }) => stddev,
  p50: (delays) => minusInterval(delays.percentile(50)),
  p90: (delays) => minusInterval(delays.percentile(90)),
  p99: (delays) => minusInterval(delays.percentile(99)),
};

/** Replaces the metrics that `collectDefaultMetrics` has registered. Each scrape resets the histogram. */
export function reportLoopDelay(registry: Registry, GaugeClass: typeof Gauge): void {
  const delays = perfHooks.monitorEventLoopDelay({ resolution: SAMPLE_MS });
  delays.enable();
  const gauges = Object.entries(statistics).map(([name, statisticOf], index) => {
    const fullName = `nodejs_eventloop_lag_${name}_seconds`;
    const help = `How late the event loop was since the last collection: ${name}`;
    registry.removeSingleMetric(fullName);
    // The first gauge is collected first, and sets all.
    const collect = index === 0 ? { collect: setAll } : {};
    return { statisticOf, gauge: new GaugeClass({ name: fullName, help, registers: [registry], ...collect }) };
  });
  function setAll(): void {
    for (const { gauge, statisticOf } of gauges) gauge.set(delays.count === 0 ? 0 : statisticOf(delays) / 1e9);
    delays.reset();
  }
}
