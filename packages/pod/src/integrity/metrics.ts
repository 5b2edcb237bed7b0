/** Prometheus metrics about a member's stored data. */
import type { IntegrityReport } from "@coracle/base/integrity";
import { Counter, Gauge, type Registry } from "prom-client";

const GAUGES: Readonly<Record<string, readonly [help: string, read: (report: IntegrityReport) => number | boolean]>> = {
  data_damaged: [
    "1 while this member's data is corrupt or incomplete, also during its repair",
    ({ problem }) => problem !== undefined && problem.state !== "diverged",
  ],
  data_diverged: [
    "1 while members hold different data, and nothing says which one is wrong",
    ({ problem }) => problem?.state === "diverged",
  ],
  scrub_age_seconds: [
    "Time since the last complete check that found nothing, or since the start if there was none",
    ({ intactAgoMs }) => (intactAgoMs === undefined ? process.uptime() : intactAgoMs / 1000),
  ],
  scrub_progress_ratio: ["Progress of the check that is under way; 0 between checks", ({ progress }) => progress ?? 0],
};

export function registerIntegrityMetrics(registry: Registry, prefix: string, report: () => IntegrityReport): void {
  const registers = [registry];
  for (const [name, [help, read]] of Object.entries(GAUGES)) {
    const gauge: Gauge = new Gauge({
      name: `${prefix}_${name}`,
      help,
      registers,
      collect: () => gauge.set(Number(read(report()))),
    });
  }
  new Counter({
    name: `${prefix}_data_repairs_total`,
    help: "Repairs of this member's volume. It is stored there, so a restart does not reset it",
    registers,
    collect() {
      this.reset();
      this.inc(report().repairs);
    },
  });
}
