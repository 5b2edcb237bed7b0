/**
 * Makes one store of a standby's shards. Each copy ends where its own archive does, and a move of slots takes entries in
 * two logs. So at a promotion a slot may have two owners, or none. Pure, and the same on every member.
 *
 * 1. A copy that has released slots goes no further until their keys are in another copy (`mustWait`). Until then it has
 *    them itself, hidden, and nobody has changed them since the freeze.
 * 2. That never deadlocks. It waits for the target's last batch, which was logged before the release. If the target waits
 *    too, then at a release that came earlier still.
 * 3. The claim with the highest epoch wins (`settle`). If its shard's copy lacks the keys, they go back to the shard that
 *    waits for it. No older copy is ever taken: it may be that of a shard that was removed long ago.
 *
 * Only a base backup can put a copy beyond a release that the target's archive has yet to reach. The slots then have no
 * keys anywhere, until that archive goes on.
 */
import { latestClaims } from "../../shards/map.ts";
import { type Move, ownSlots, type ShardRecord } from "../../shards/record.ts";
import { intersection, SLOTS, type SlotRanges, without } from "../../shards/slot.ts";
import type { SlotClaim } from "../../shards/types.ts";
import { claimsOf } from "../slot-sources.ts";

export interface CopiedShard {
  readonly shard: number;
  /** Undefined until the shard has joined. */
  readonly record: ShardRecord | undefined;
  /** Of its last entry. */
  readonly timeMs: number;
  /** See `ShardFacts`. */
  readonly removedAtMs?: number | undefined;
}

export interface Settlement {
  /** Who has the slots' keys, in order of the slots. */
  readonly owners: readonly SlotClaim[];
  /** The slots whose keys no copy has. */
  readonly lacking: SlotRanges;
  /** The shards that got slots, and have no copy at all. */
  readonly absent: readonly number[];
}

const slotsOf = (claims: readonly SlotClaim[]): SlotRanges => claims.map(({ first, last }) => [first, last]);

const releasedBy = (record: ShardRecord | undefined): Move | undefined =>
  record?.outgoing?.stage === "released" ? record.outgoing.move : undefined;

const sealedIn = (record: ShardRecord | undefined): Move | undefined =>
  record?.incoming?.isSealed ? record.incoming.move : undefined;

/** After a restore of the source, some copies are still those of the store before. */
const ofStore = (shards: readonly CopiedShard[], storeId: string | undefined): readonly CopiedShard[] =>
  shards.filter(({ record }) => !record || record.storeId === (storeId ?? record.storeId));

/** Whether the copy must not take its next entry yet. `shards` may be out of date. */
export function mustWait({ shard, record, timeMs }: CopiedShard, shards: readonly CopiedShard[]): boolean {
  const move = releasedBy(record);
  if (!move) return false;
  const others = ofStore(shards, record?.storeId).filter((other) => other.shard !== shard);
  const target = others.find((other) => other.shard === move.to);
  if (sealedIn(target?.record)?.id === move.id) return false;
  // The target has passed the slots on, and was removed or made anew. Perhaps no copy will ever show this move.
  if (target?.removedAtMs !== undefined && target.removedAtMs > timeMs) return false;
  if (target?.record && target.record.incarnation !== move.target && target.timeMs > timeMs) return false;
  const later = others.flatMap((other) => other.record?.claims ?? []).filter(({ epoch }) => epoch >= move.epoch);
  return without(move.slots, slotsOf(latestClaims(later))).length > 0;
}

export function settle(all: readonly CopiedShard[]): Settlement {
  const sorted = all.toSorted((a, b) => a.shard - b.shard);
  const shards = ofStore(sorted, sorted.find(({ record }) => record)?.record?.storeId);
  const claims = latestClaims(shards.flatMap(claimsOf));
  const owners = latestClaims(claims.flatMap((claim) => ownersOf(claim, shards)));
  const absent = new Set(claims.map(({ shard }) => shard));
  for (const { shard } of all) absent.delete(shard);
  return { owners, lacking: without([[0, SLOTS - 1]], slotsOf(owners)), absent: [...absent].sort((a, b) => a - b) };
}

function ownersOf(claim: SlotClaim, shards: readonly CopiedShard[]): readonly SlotClaim[] {
  const owners: SlotClaim[] = [];
  let left = slotsOf([claim]);
  for (const [shard, slots] of copiesOf(claim, shards)) {
    for (const [first, last] of intersection(left, slots)) owners.push({ first, last, shard, epoch: claim.epoch });
    left = without(left, slots);
  }
  return owners;
}

/** The copies that have keys of this claim, the newest first. */
function* copiesOf({ shard, epoch }: SlotClaim, shards: readonly CopiedShard[]): Generator<[number, SlotRanges]> {
  const isOfClaim = (move: Move | undefined): move is Move => move?.to === shard && move.epoch === epoch;
  const releases = shards.map(({ record }) => releasedBy(record)).filter(isOfClaim);
  const target = shards.find((each) => each.shard === shard);
  if (target) yield [shard, slotsOf(claimsOf(target).filter((own) => own.shard === shard && own.epoch === epoch))];
  const sealed = sealedIn(target?.record);
  // An attempt that was aborted has the epoch of the one that follows it.
  const others = releases.filter(({ id }) => id !== sealed?.id);
  if (isOfClaim(sealed)) yield [shard, others.reduce((left, { slots }) => without(left, slots), sealed.slots)];
  for (const { from, slots } of releases) yield [from, slots];
}

/** The shard's record in the new store. It takes part in no move, and sweeps the keys that are not its own. */
export function settledRecord(
  copy: CopiedShard,
  { owners }: Settlement,
  identity: Pick<ShardRecord, "storeId" | "incarnation">,
): ShardRecord {
  const { shard, record } = copy;
  const known = slotsOf(claimsOf(copy));
  const claims = owners.flatMap((claim) =>
    claim.shard === shard
      ? claim
      : intersection(slotsOf([claim]), known).map(([first, last]) => ({ ...claim, first, last })),
  );
  const settled = { ...identity, shard, version: (record?.version ?? 0) + 1, claims, hasLeftovers: false };
  const empty = { ...settled, hiddenKeys: 0, hiddenBytes: 0 };
  const [before, after] = [slotsOf(claimsOf(copy).filter((claim) => claim.shard === shard)), ownSlots(empty)];
  const [lost, gained] = [without(before, after), without(after, before)];
  const hidden = record?.incoming?.move.slots ?? [];
  const hasLeftovers = lost.length > 0 || record?.hasLeftovers === true || without(hidden, after).length > 0;
  // Keys are not counted by slot. The sweep makes the count exact again.
  const { hiddenKeys, hiddenBytes } = record && gained.length === 0 ? record : empty;
  return { ...settled, hasLeftovers, hiddenKeys, hiddenBytes };
}
