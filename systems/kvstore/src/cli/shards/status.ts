/** The part of `kvstore status` about shards. */

import { callOnce, type Target } from "../../client/client.ts";
import { jsonIn, readLayout } from "../../find-shards.ts";
import type { Layout } from "../../server/cluster/layout.ts";
import type { ReshardProgress } from "../../shards/types.ts";
import { tableOf } from "../status.ts";

export interface ShardsStatus {
  readonly layout: Layout;
  readonly progress: ReshardProgress;
}

/** Undefined for a kvstore without shards. */
export async function readShardsStatus(target: Target): Promise<ShardsStatus | undefined> {
  const layout = await readLayout(target);
  return layout && { layout, progress: jsonIn<ReshardProgress>(await callOnce(target, "CLUSTER", "PROGRESS")) };
}

export function shardsText({ layout, progress }: ShardsStatus): string {
  const rows = progress.shards.map(({ shard, slots, keys, isReachable, isBusy }) => {
    const { primary = "none", members = [] } = layout.shards.find((candidate) => candidate.shard === shard) ?? {};
    const ready = `${members.filter(({ isReady }) => isReady).length}/${members.length}`;
    return [
      `${shard}`,
      primary,
      ready,
      `${slots}`,
      `${keys}`,
      !isReachable ? "unreachable" : isBusy ? "moving" : "idle",
    ];
  });
  return [
    ...tableOf([["SHARD", "PRIMARY", "READY", "SLOTS", "KEYS", "STATE"], ...rows]),
    ...(progress.slotsLeft > 0
      ? [`${progress.slotsLeft} slots with about ${progress.keysLeft} keys have yet to move.`]
      : []),
    ...progress.waitsFor,
  ].join("\n");
}
