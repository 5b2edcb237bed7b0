/**
 * Metrics of the event loop's delay, under the names that prom-client gives them. Its own ones are the time between two
 * samples, and so are never shorter than the interval, although nothing was late.
 */
import perfHooks from "node:perf_hooks";
import type { Gauge, Registry } from "prom-client";

/**
 * How often the delay is sampled. Each sample wakes the process: with the library's default of 10 ms, this took a
 * quarter of the CPU time of an idle member of whitewater.
 */
const SAMPLE_MS = 500;

/** For `collectDefaultMetrics`, whose own samples are not used: it takes one a day. */
export const UNUSED_SAMPLE_MS = 86_400_000;

type Delays = ReturnType<typeof perfHooks.monitorEventLoopDelay>;

const late = (ns: number): number => Math.max(0, ns - SAMPLE_MS * 1e6);

/** In nanoseconds. */
const values: Readonly<Record<string, (delays: Delays) => number>> = {
  min: ({ min }) => late(min),
  max: ({ max }) => late(max),
  mean: ({ mean }) => late(mean),
  stddev: ({ stddev }) => stddev,
  p50: (delays) => late(delays.percentile(50)),
  p90: (delays) => late(delays.percentile(90)),
  p99: (delays) => late(delays.percentile(99)),
};

/** Replaces the metrics that `collectDefaultMetrics` has registered. Each collection begins anew. */
export function reportLoopDelay(registry: Registry, GaugeOf: typeof Gauge): void {
  const delays = perfHooks.monitorEventLoopDelay({ resolution: SAMPLE_MS });
  delays.enable();
  const gauges = Object.entries(values).map(([name, valueIn], index) => {
    const fullName = `nodejs_eventloop_lag_${name}_seconds`;
    const help = `How late the event loop was since the last collection: ${name}`;
    registry.removeSingleMetric(fullName);
    // The first gauge is collected first, and sets all.
    const collect = index === 0 ? { collect: setAll } : {};
    return { valueIn, gauge: new GaugeOf({ name: fullName, help, registers: [registry], ...collect }) };
  });
  function setAll(): void {
    for (const { gauge, valueIn } of gauges) gauge.set(delays.count === 0 ? 0 : valueIn(delays) / 1e9);
    delays.reset();
  }
}
