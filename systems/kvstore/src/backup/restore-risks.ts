/** Finds the ways in which a restore would end with fewer keys than its user expects. Each is a text for that user. */
import { basename } from "node:path";
import type { Client } from "../client/client.ts";
import { evictionBoundOf } from "../client/eviction-bound.ts";
import { KvStoreError } from "../errors.ts";
import { humanBytes } from "../server/info/fields.ts";
import { without } from "../shards/slot.ts";
import type { ContentSize } from "./content-size.ts";
import type { PausedShard } from "./restore-shards.ts";
import type { RestoreSource } from "./restore-source.ts";

export async function evictionRisks(
  { sizeBytes }: ContentSize,
  client: Client,
  shard?: PausedShard,
): Promise<string[]> {
  const maxBytes = await evictionBoundOf(client);
  if (maxBytes === undefined || sizeBytes <= maxBytes) return [];
  return [
    `The keys${shard ? ` of shard ${shard.shard}` : ""} need about ${humanBytes(sizeBytes)}, and maxmemory is ${humanBytes(maxBytes)}, ` +
      "so some would be evicted. Raise MAXMEMORY first.",
  ];
}

/** For the restore of one shard. A backup of the kind `incomplete` does not record which slots it lacks. */
export function missingSlotsRisks(source: RestoreSource, size: ContentSize, { shard, slots }: PausedShard): string[] {
  const name = basename(source.facts.file);
  const lacksSlots =
    without(slots, source.backup?.slots ?? slots).length > 0 || (name.startsWith("incomplete-") && !size.hasKeys);
  return lacksSlots ? [`${name} lacks slots of shard ${shard}. Use a backup of all shards.`] : [];
}

export function refuseRisks(risks: readonly string[], isForced = false): void {
  if (risks.length > 0 && !isForced)
    throw new KvStoreError("refused", `${risks.join(" ")} Nothing was changed. To go on anyway, add --force.`);
}
