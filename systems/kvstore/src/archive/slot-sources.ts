/**
 * Decides from which shard each slot is restored. Every shard is replayed to the same time, but by its own clock, and a
 * handover takes two entries in two logs. So a slot may have two owners then, or none.
 *
 * With two, the claim with the higher epoch wins, as it does for clients. With none, the slot is between its release
 * and its acceptance. Nobody writes to it from the freeze until it is accepted, so these three copies are equal, and any
 * will do: the target's once it is sealed, the source's before the release, and the target's as it accepts.
 */
import { latestClaims } from "../shards/map.ts";
import { hasAccepted, type Move, ownClaims, type ShardRecord } from "../shards/record.ts";
import { intersection, SLOTS, type SlotRange, type SlotRanges, without } from "../shards/slot.ts";
import type { SlotClaim } from "../shards/types.ts";

export interface ReplayedShard {
  readonly shard: number;
  /** At the time to restore. Undefined until the shard has joined. */
  readonly record: ShardRecord | undefined;
  /** The moves that it released between its base backup and that time, with the index of that entry. */
  readonly releases: readonly { readonly move: Move; readonly index: number }[];
}

type Moment =
  | { readonly at: "target-time" }
  | { readonly at: "release"; readonly index: number }
  /** Replay further, until `acceptanceIn` tells. With `moveId`, no other move will do. */
  | { readonly at: "acceptance"; readonly epoch: number; readonly moveId?: string };

type Origin = Moment & { readonly shard: number };

export type SlotSource = Origin & { readonly slots: SlotRanges };
export type AwaitedSource = SlotSource & { readonly at: "acceptance" };

const UNSHARDED: readonly SlotClaim[] = [{ first: 0, last: SLOTS - 1, shard: 0, epoch: 1 }];

export const claimsOf = ({ shard, record }: Pick<ReplayedShard, "shard" | "record">): readonly SlotClaim[] =>
  record?.claims ?? (shard === 0 ? UNSHARDED : []);

const rangesOf = (claims: readonly SlotClaim[], epoch: number): SlotRanges =>
  claims.filter((claim) => claim.epoch === epoch).map(({ first, last }) => [first, last]);

const bySlot = ([a]: SlotRange, [b]: SlotRange): number => a - b;

/** No slot is in two sources. One that is in none belongs to a shard that is not archived up to this time. */
export function chooseSources(shards: readonly ReplayedShard[]): readonly SlotSource[] {
  const sources = new Map<string, SlotSource>();
  let left: SlotRanges = [[0, SLOTS - 1]];
  const take = (origin: Origin, slots: SlotRanges): void => {
    const taken = intersection(left, slots);
    if (taken.length === 0) return;
    const key = JSON.stringify(origin);
    sources.set(key, { ...origin, slots: [...(sources.get(key)?.slots ?? []), ...taken].sort(bySlot) });
    left = without(left, taken);
  };
  const claims = latestClaims(shards.flatMap(claimsOf));
  for (const claim of claims)
    for (const { slots, ...origin } of copiesOf(claim, shards))
      take(origin, intersection(slots, [[claim.first, claim.last]]));
  // A shard may be removed so soon after its last release that only the target's log tells of it.
  for (const { shard, record } of shards) {
    const move = record?.incoming?.isSealed ? record.incoming.move : undefined;
    if (move) take({ shard, at: "acceptance", epoch: move.epoch, moveId: move.id }, move.slots);
  }
  return [...sources.values()].sort((a, b) => a.shard - b.shard);
}

/** The copies that have slots of this claim, the cheapest first. */
function* copiesOf({ shard, epoch }: SlotClaim, shards: readonly ReplayedShard[]): Generator<SlotSource> {
  const owner = shards.find((candidate) => candidate.shard === shard);
  // An absent owner may have taken writes, so every other copy is stale.
  if (!owner) return;
  const { record } = owner;
  yield { shard, at: "target-time", slots: rangesOf(record ? ownClaims(record) : claimsOf(owner), epoch) };
  const isAwaited = (move: Move): boolean =>
    move.epoch === epoch && record?.incarnation === move.target && !hasAccepted(record, move);
  for (const { record: { outgoing } = {} } of shards) {
    const isSealed = record?.incoming?.isSealed && record.incoming.move.id === outgoing?.move.id;
    if (isSealed && outgoing?.stage === "released" && isAwaited(outgoing.move))
      yield { shard, at: "target-time", slots: outgoing.move.slots };
  }
  for (const source of shards)
    for (const { move, index } of source.releases)
      if (isAwaited(move)) yield { shard: source.shard, at: "release", index, slots: move.slots };
  yield { shard, at: "acceptance", epoch, slots: [[0, SLOTS - 1]] };
}

/**
 * Call this with each later record of a shard, and its sources that wait for an acceptance. Returns the slots to copy
 * now, and the sources that wait on.
 */
export function acceptanceIn(
  record: ShardRecord,
  sources: readonly AwaitedSource[],
): { readonly accepted: SlotRanges; readonly waiting: readonly AwaitedSource[] } {
  const ownedIn = (epoch: number): SlotRanges => rangesOf(ownClaims(record), epoch);
  const accepted = sources.flatMap(({ slots, epoch }) => intersection(slots, ownedIn(epoch))).sort(bySlot);
  const waiting = sources
    .map((source) => ({ ...source, slots: without(source.slots, accepted) }))
    .filter(({ slots, moveId }) => slots.length > 0 && (moveId === undefined || moveId === record.incoming?.move.id));
  return { accepted, waiting };
}
