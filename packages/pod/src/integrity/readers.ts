/** Prometheus metrics about the backups, snapshots and scans that keep a member from reusing space. */
import { readerStats } from "@coracle/base/readers";
import { Counter, Gauge, type Registry } from "prom-client";

export function registerReaderMetrics(registry: Registry, prefix: string): void {
  const registers = [registry];
  new Gauge({
    name: `${prefix}_open_readers`,
    help: "Read transactions, streams and scans that are open for backups and snapshots. One copy may count twice",
    registers,
    collect() {
      this.set(readerStats().open);
    },
  });
  new Gauge({
    name: `${prefix}_oldest_reader_age_seconds`,
    help: "Age of the oldest open reader, which keeps the space of all later changes from being reused; 0 if there is none",
    registers,
    collect() {
      this.set(readerStats().oldestAgeMs / 1000);
    },
  });
  new Counter({
    name: `${prefix}_readers_ended_total`,
    help: "Readers that were ended because they had stalled, or were filling the disk",
    labelNames: ["reason"],
    registers,
    collect() {
      this.reset();
      for (const [reason, count] of Object.entries(readerStats().ended)) this.inc({ reason }, count);
    },
  });
}
