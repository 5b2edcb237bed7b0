/**
 * Plans the rebalancing of hash slots: which shard gives how many slots to which. `wanted` is the number of shards that
 * should own slots. A shard's "record" (record.ts) has the slots that it owns, and its migration ("move"), if any.
 */
import { hasAccepted, isBusy, ownSlots, type ShardRecord } from "./record.ts";
import { countSlots, SLOTS } from "./slot.ts";
import type { MoveOrder, ShardStatus, StatusTable } from "./status.ts";

/** How many slots the shard should own. */
export const quotaOf = (shard: number, wanted: number): number =>
  shard >= wanted ? 0 : Math.floor(SLOTS / wanted) + (shard < SLOTS % wanted ? 1 : 0);

export type JoinedShardStatus = ShardStatus & { readonly record: ShardRecord };

export const joinedTo = (storeId: string | undefined, statuses: StatusTable): readonly JoinedShardStatus[] =>
  statuses
    .all()
    .filter((status): status is JoinedShardStatus => status.record !== undefined && status.record.storeId === storeId)
    .sort((a, b) => a.shard - b.shard);

/** How many slots each shard has once the moves under way are done. */
export function slotsAfterMoves(records: readonly ShardRecord[]): ReadonlyMap<number, number> {
  const counts = new Map(records.map((record) => [record.shard, countSlots(ownSlots(record))]));
  const add = (shard: number, count: number): void => void counts.set(shard, (counts.get(shard) ?? 0) + count);
  for (const { outgoing } of records) {
    if (!outgoing) continue;
    const { move, stage } = outgoing;
    if (stage !== "released") add(move.from, -countSlots(move.slots));
    if (!records.some((record) => hasAccepted(record, move))) add(move.to, countSlots(move.slots));
  }
  return counts;
}

/**
 * The moves to begin now. Slots only go from shards above their quota to shards below it, so none moves twice. Nothing
 * moves while the shards' reported slots don't add up to all slots, since some reports are then stale or missing.
 */
export function planMoves(storeId: string, statuses: StatusTable, wanted: number): readonly MoveOrder[] {
  const joined = joinedTo(storeId, statuses);
  const counts = slotsAfterMoves(joined.map(({ record }) => record));
  if ([...counts.values()].reduce((sum, count) => sum + count, 0) !== SLOTS) return [];
  const moveTargets = new Set(joined.map(({ record }) => record.outgoing?.move.to));
  const idle = joined
    .filter(({ shard, record, obstacle }) => statuses.isReachable(shard) && !isBusy(record) && obstacle === undefined)
    .filter(({ shard }) => !moveTargets.has(shard))
    .map((status) => ({ ...status, surplus: (counts.get(status.shard) ?? 0) - quotaOf(status.shard, wanted) }));
  const sources = idle.filter(({ surplus }) => surplus > 0).sort((a, b) => b.surplus - a.surplus);
  const targets = idle
    .filter(({ surplus, noRoom }) => surplus < 0 && noRoom === undefined)
    .sort((a, b) => a.surplus - b.surplus);
  return sources.flatMap(({ shard, surplus, record }, i) => {
    const target = targets[i];
    return target
      ? [{ from: shard, to: target.shard, count: Math.min(surplus, -target.surplus), version: record.version }]
      : [];
  });
}
