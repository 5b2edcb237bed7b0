/**
 * How many shards there are, and of which form. pod-names.ts says which pods that makes their members.
 *
 * The settings SHARDS and MEMBERS_PER_SHARD reach each pod at another time, and people change them by mistake. So only
 * shard 0's primary acts on them. It checks them, and writes the layout into annotations of its Lease, which all
 * members follow. Each member also keeps the layout on its disk, in case the Lease is lost.
 *
 * @format kvstore: `shard.json`, and the layout in the Lease's annotations
 * The file, next to `state/`, records the member's shard and the shard layout. The annotations are `coracle.dev/shards`
 * and `coracle.dev/members-per-shard`.
 * @since 0.1.0: older releases ignore them.
 * @since 0.2.0: the field `statefulSetPerShard`, and the annotation `coracle.dev/statefulset-per-shard`. With one
 * StatefulSet per shard, older releases don't start the members of shard 1 and above.
 */

export interface Layout {
  /** Never changes, since the data on a disk belongs to one shard. */
  readonly membersPerShard: number;
  /** How many shards should own slots. */
  readonly shards: number;
  /** Unset if one StatefulSet has all shards. Never changes, since it decides the names of the claims. */
  readonly statefulSetPerShard?: true;
}

/** The label with a pod's shard. A pod has it once it runs as a member of that shard. */
export const SHARD_LABEL = "coracle.dev/shard";

const MEMBERS_ANNOTATION = "coracle.dev/members-per-shard";
const SHARDS_ANNOTATION = "coracle.dev/shards";
const PER_SHARD_ANNOTATION = "coracle.dev/statefulset-per-shard";
/** With fewer pods in all, slots are unavailable. `coracle up` and the chart never set fewer. */
const MIN_REPLICAS_ANNOTATION = "coracle.dev/min-replicas";

/**
 * The RBAC Role in the manifests grants access to this many Leases.
 * @limit kvstore: shards | kvstore ignores a higher `SHARDS`, and keeps the last valid value
 */
export const MAX_SHARDS = 32;
/**
 * @limit kvstore: members of a shard | an existing store ignores a higher `MEMBERS_PER_SHARD`. A new store waits for a
 * valid value
 */
export const MAX_MEMBERS_PER_SHARD = 9;

export type Annotations = Readonly<Record<string, string>>;

/** Shard 0 keeps the Lease of the store that it once was. */
export const leaseOf = (base: string, shard: number): string => (shard === 0 ? base : `${base}-${shard}`);

/** Undefined unless the text is a whole number from 1 to `max`. */
export function countIn(text: unknown, max: number): number | undefined {
  const count = /^\d{1,4}$/.test(String(text)) ? Number(text) : 0;
  return count >= 1 && count <= max ? count : undefined;
}

export const layoutOf = (membersPerShard: number, shards: number, statefulSetPerShard = false): Layout => ({
  membersPerShard,
  shards,
  ...(statefulSetPerShard && { statefulSetPerShard }),
});

export function layoutFrom(members: unknown, count: unknown, statefulSetPerShard: boolean): Layout | undefined {
  const [membersPerShard, shards] = [countIn(members, MAX_MEMBERS_PER_SHARD), countIn(count, MAX_SHARDS)];
  return membersPerShard === undefined || shards === undefined
    ? undefined
    : layoutOf(membersPerShard, shards, statefulSetPerShard);
}

export const layoutIn = (annotations: Annotations | undefined): Layout | undefined =>
  layoutFrom(
    annotations?.[MEMBERS_ANNOTATION],
    annotations?.[SHARDS_ANNOTATION],
    annotations?.[PER_SHARD_ANNOTATION] === "true",
  );

export const minReplicasIn = (annotations: Annotations | undefined): number | undefined =>
  countIn(annotations?.[MIN_REPLICAS_ANNOTATION], MAX_SHARDS * MAX_MEMBERS_PER_SHARD);

/** Leave `minReplicas` out unless it is known: people remove pods by that number. */
export const annotationsOf = (
  { membersPerShard, shards, statefulSetPerShard }: Layout,
  minReplicas?: number,
): Annotations => ({
  [MEMBERS_ANNOTATION]: String(membersPerShard),
  [SHARDS_ANNOTATION]: String(shards),
  ...(statefulSetPerShard && { [PER_SHARD_ANNOTATION]: "true" }),
  ...(minReplicas !== undefined && { [MIN_REPLICAS_ANNOTATION]: String(minReplicas) }),
});
