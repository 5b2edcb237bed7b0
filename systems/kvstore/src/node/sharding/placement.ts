/**
 * Decides in which shard a pod starts. Pure.
 *
 * A pod whose number belongs to a later shard may hold a copy of shard 0's data: it was a replica of a larger store, or
 * started before there was a layout. That copy is deleted, but only while the Lease shows that every member of shard 0
 * has the same data and that this pod has left the in-sync set. A primary must be renewing the Lease, since a stale one
 * may list lost disks.
 *
 * A pod that the layout does not have comes from wrong manifests. It waits, so that it never founds an empty shard.
 */
import type { DiskCode } from "@coracle/base/integrity";
import { type Layout, layoutOf } from "./layout.ts";
import { type PodName, podsOfShard, shardOf } from "./pod-names.ts";
import { DEFAULT_MEMBERS_PER_SHARD, type ShardSettings } from "./shard-settings.ts";

/** What a member keeps on its disk once it belongs to a shard. */
export interface Membership extends Layout {
  readonly shard: number;
}

/** What shard 0's Lease says. Both fields are undefined if there is none. */
export interface FirstLease {
  readonly layout: Layout | undefined;
  readonly data: { readonly dataId: string; readonly members: readonly string[] } | undefined;
}

export interface PlacementInputs extends PodName {
  readonly set: string;
  readonly settings: ShardSettings;
  readonly membership: Membership | undefined;
  /** The id of the data on this disk; undefined if it is empty. */
  readonly dataId: string | undefined;
  /** Whether the disk has a record of its membership that can't be read. */
  readonly isMembershipDamaged?: boolean;
  /** The id of the data in the Lease of the disk's shard, or else of the one that the layout gives this pod. */
  readonly shardDataId?: string | undefined;
  /** Undefined if the Lease could not be read. */
  readonly lease: FirstLease | undefined;
  /** Whether the Lease was renewed since it was read before. */
  readonly isRenewed: boolean;
}

export type Placement =
  | { readonly kind: "start"; readonly shard: number; readonly layout: Layout | undefined }
  /** Whatever is on the disk must be deleted first. */
  | { readonly kind: "start-empty"; readonly shard: number; readonly layout: Layout }
  /** `shard` is set if the disk has other data than that of this, the pod's shard. */
  | { readonly kind: "wait"; readonly reason: string; readonly code?: DiskCode; readonly shard?: number };

const NOT_BEGUN = "shard 0 has not begun to use shards. See why: coracle status kvstore";

const wait = (reason: string): Placement => ({ kind: "wait", reason });
const inFirstShard = (layout: Layout | undefined): Placement => ({ kind: "start", shard: 0, layout });

export function placeMember(inputs: PlacementInputs): Placement {
  const { membership, lease } = inputs;
  if (membership) return placeByMembership(inputs, membership);
  if (!lease?.layout && inputs.isMembershipDamaged)
    return wait("shard.json is damaged, and the Lease of shard 0 does not give the layout yet");
  if (!lease?.layout) return withoutLayout(inputs);
  const shard = shardOf(inputs, lease.layout);
  if (shard === undefined) return outsideLayout(inputs, lease.layout);
  if (shard === 0) return inFirstShard(lease.layout);
  const placement = inLaterShard(inputs, shard, lease.layout);
  return placement.kind === "wait" ? { ...placement, shard } : placement;
}

/** What never changes within a store. */
const formOf = ({ membersPerShard, statefulSetPerShard }: Layout): string =>
  `${membersPerShard} members per shard${statefulSetPerShard ? ", each shard in its own StatefulSet" : ""}`;

function placeByMembership(pod: PlacementInputs, { shard, ...layout }: Membership): Placement {
  const current = pod.lease?.layout;
  const isOtherStore = pod.shardDataId !== undefined && pod.shardDataId !== pod.dataId;
  // It would take other pods for its peers than they do, and wait for them for ever.
  if (current && isOtherStore && formOf(current) !== formOf(layout)) {
    const reason = `this disk is of a store with ${formOf(layout)}, but the Lease of shard 0 says ${formOf(current)}`;
    const wanted = shardOf(pod, current);
    return wanted === undefined ? wait(reason) : { kind: "wait", reason, code: "other-layout", shard: wanted };
  }
  const own = shardOf(pod, layout);
  if (own === shard) return { kind: "start", shard, layout: { ...layout, shards: (current ?? layout).shards } };
  const reason = `this disk belongs to shard ${shard}, and this pod does not: mount its own claim`;
  return own === undefined ? wait(reason) : { kind: "wait", reason, code: "other-member", shard: own };
}

function outsideLayout(inputs: PlacementInputs, layout: Layout): Placement {
  if (!layout.statefulSetPerShard)
    return wait(`this store has all its shards in the StatefulSet ${inputs.set}, so this pod belongs to none`);
  if (inputs.dataId !== undefined && isInSync(inputs) && !isComplete(inputs, layout)) return inFirstShard(layout);
  return wait(`each shard has a StatefulSet of ${layout.membersPerShard} replicas, so this pod belongs to none`);
}

function withoutLayout({ ordinal, namedShard, settings, dataId, lease }: PlacementInputs): Placement {
  if (namedShard !== undefined) return wait(lease ? NOT_BEGUN : "the Lease of shard 0 can't be read");
  const { shards, membersPerShard = DEFAULT_MEMBERS_PER_SHARD, problem } = settings;
  // Unsharded, this pod could serve as an empty store in place of a lost shard 0, and take keys of any slot.
  if (problem !== undefined && dataId === undefined && lease?.data === undefined)
    return wait(`the store may be new, and its settings do not say whether it has shards: ${problem}`);
  if (shards === undefined || dataId !== undefined) return inFirstShard(undefined);
  if (lease === undefined) return wait("SHARDS is set, and the Lease of shard 0 can't be read");
  // Otherwise this pod would copy all of shard 0's data, only to delete it again.
  if (ordinal >= membersPerShard) return wait(`SHARDS is set, but ${NOT_BEGUN}`);
  // A new shard 0 may replace one that was lost. So it must not serve before it has heard from the other shards.
  return inFirstShard(
    lease.data === undefined ? layoutOf(membersPerShard, shards, settings.statefulSetPerShard) : undefined,
  );
}

function inLaterShard(inputs: PlacementInputs, shard: number, layout: Layout): Placement {
  const { dataId, shardDataId, lease, isRenewed } = inputs;
  if (dataId === undefined) return { kind: "start-empty", shard, layout };
  // The disk has lost its record of the membership, but its data shows where it belongs.
  if (dataId === shardDataId) return { kind: "start", shard, layout };
  if (dataId !== lease?.data?.dataId)
    return {
      kind: "wait",
      reason: `this pod belongs to shard ${shard}, but its disk has data of another store (${dataId}). If nobody needs that data, delete this pod's claim and the pod`,
      code: "other-store",
    };
  if (!isComplete(inputs, layout))
    return isInSync(inputs)
      ? inFirstShard(layout)
      : wait("this disk keeps its copy until all members of shard 0 are in sync");
  if (isInSync(inputs)) return wait("shard 0 still counts this pod as in sync");
  return isRenewed
    ? { kind: "start-empty", shard, layout }
    : wait("this disk keeps its copy until shard 0 has a primary");
}

const isInSync = ({ set, ordinal, namedShard, lease }: PlacementInputs): boolean =>
  namedShard === undefined && lease?.data?.members.includes(`${set}-${ordinal}`) === true;

const isComplete = ({ set, lease }: PlacementInputs, layout: Layout): boolean =>
  isFirstShardComplete(set, layout, lease?.data?.members ?? []);

export const isFirstShardComplete = (set: string, layout: Layout, inSync: readonly string[]): boolean =>
  podsOfShard(set, 0, layout).every((name) => inSync.includes(name));
