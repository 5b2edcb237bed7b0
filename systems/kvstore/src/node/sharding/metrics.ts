/** Metrics of shards. Once a store has shards, all metrics of a member get the label `shard`. */
import { type HealthServer, installationLabels } from "@coracle/pod";
import { Gauge } from "prom-client";
import type { Topology } from "../../shards/topology.ts";
import type { ShardsReport } from "./report.ts";

/** One row per gauge: name, help, value. Only shard 0's primary reports them, so that they need not be aggregated. */
const GAUGES: readonly (readonly [string, string, (report: ShardsReport) => number | undefined])[] = [
  ["kvstore_shards_wanted", "Shards that should own slots", ({ layout }) => layout?.shards],
  [
    "kvstore_slots_to_move",
    "Slots that still have to move",
    ({ layout, slotsLeft }) => (layout ? slotsLeft : undefined),
  ],
  [
    "kvstore_slots_unavailable",
    "Slots that no reachable shard serves",
    ({ layout, slotsUnavailable }) => (layout ? slotsUnavailable : undefined),
  ],
  ["kvstore_shard_problems", "Problems with shards that coracle status names", ({ problems }) => problems.length],
];

export function registerShardMetrics(
  registry: HealthServer["metrics"],
  topology: Pick<Topology, "shard" | "wanted" | "subscribe">,
  report: () => ShardsReport,
): void {
  const registers = [registry];
  const setShardLabel = (): void => {
    if (topology.wanted() !== undefined)
      registry.setDefaultLabels({ ...installationLabels(), shard: String(topology.shard) });
  };
  topology.subscribe(setShardLabel);
  setShardLabel();
  for (const [name, help, read] of GAUGES)
    new Gauge({
      name,
      help,
      registers,
      collect() {
        const current = report();
        const value = current.isCoordinator ? read(current) : undefined;
        if (value === undefined) this.remove();
        else this.set(value);
      },
    });
  new Gauge({
    name: "kvstore_slots",
    help: "Slots that this member's shard owns",
    registers,
    collect() {
      const own = report().shards.find(({ shard }) => shard === topology.shard);
      if (own) this.set(own.slots);
      else this.remove();
    },
  });
}
