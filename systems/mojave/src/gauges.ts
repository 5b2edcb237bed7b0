/** Prometheus gauges as tables. Their values are read when Prometheus asks. */

import { damageIn } from "@coracle/base/integrity";
import { Gauge, type Registry } from "prom-client";

/** By the gauge's name without its prefix. */
export type GaugeTable<Source> = Readonly<
  Record<string, readonly [help: string, value: (source: Source, nowMs: number) => number]>
>;

export function addGauges<Source>(
  registry: Registry,
  prefix: string,
  table: GaugeTable<Source>,
  read: () => Source,
): void {
  for (const [name, [help, value]] of Object.entries(table))
    new Gauge({
      name: prefix + name,
      help,
      registers: [registry],
      collect() {
        try {
          this.set(value(read(), Date.now()));
        } catch (error) {
          // A failed scrape would also hide the metric that reports the damage.
          if (!damageIn(error)) throw error;
          this.set(Number.NaN);
        }
      },
    });
}
