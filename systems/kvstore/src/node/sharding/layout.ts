/**
 * Which pods make up which shard. Pod number `n` belongs to shard `floor(n / membersPerShard)`.
 *
 * The settings SHARDS and MEMBERS_PER_SHARD reach each pod at another time, and people change them by mistake. So only
 * shard 0's primary acts on them. It checks them, and writes the layout into annotations of its Lease, which all
 * members follow. Each member also keeps the layout on its disk, in case the Lease is lost.
 */

export interface Layout {
  /** Never changes, since the data on a disk belongs to one shard. */
  readonly membersPerShard: number;
  /** How many shards should own slots. */
  readonly shards: number;
}

/** The label with a pod's shard. A pod has it once it runs as a member of that shard. */
export const SHARD_LABEL = "coracle.dev/shard";

const MEMBERS_ANNOTATION = "coracle.dev/members-per-shard";
const SHARDS_ANNOTATION = "coracle.dev/shards";
/** With fewer pods, slots are unavailable. `coracle up` and the chart never set fewer. */
const MIN_REPLICAS_ANNOTATION = "coracle.dev/min-replicas";

/** The RBAC Role in the manifests grants access to this many Leases. */
export const MAX_SHARDS = 32;
export const MAX_MEMBERS_PER_SHARD = 9;

export type Annotations = Readonly<Record<string, string>>;

export const shardOf = (ordinal: number, { membersPerShard }: Layout): number => Math.floor(ordinal / membersPerShard);

/** Shard 0 keeps the Lease of the store that it once was. */
export const leaseOf = (base: string, shard: number): string => (shard === 0 ? base : `${base}-${shard}`);

/** The names of the pods from number `first` up to, but not including, `end`. */
export const podNames = (set: string, first: number, end: number): string[] =>
  Array.from({ length: Math.max(0, end - first) }, (_, n) => `${set}-${first + n}`);

/** Undefined for a pod of another StatefulSet. */
export function ordinalOf(set: string, name: string): number | undefined {
  const digits = name.startsWith(`${set}-`) ? name.slice(set.length + 1) : "";
  return /^\d{1,9}$/.test(digits) ? Number(digits) : undefined;
}

/** Undefined unless the text is a whole number from 1 to `max`. */
export function countIn(text: unknown, max: number): number | undefined {
  const count = /^\d{1,4}$/.test(String(text)) ? Number(text) : 0;
  return count >= 1 && count <= max ? count : undefined;
}

export function layoutFrom(members: unknown, count: unknown): Layout | undefined {
  const [membersPerShard, shards] = [countIn(members, MAX_MEMBERS_PER_SHARD), countIn(count, MAX_SHARDS)];
  return membersPerShard === undefined || shards === undefined ? undefined : { membersPerShard, shards };
}

export const layoutIn = (annotations: Annotations | undefined): Layout | undefined =>
  layoutFrom(annotations?.[MEMBERS_ANNOTATION], annotations?.[SHARDS_ANNOTATION]);

export const minReplicasIn = (annotations: Annotations | undefined): number | undefined =>
  countIn(annotations?.[MIN_REPLICAS_ANNOTATION], MAX_SHARDS * MAX_MEMBERS_PER_SHARD);

/** Leave `minReplicas` out unless it is known: people remove pods by that number. */
export const annotationsOf = ({ membersPerShard, shards }: Layout, minReplicas?: number): Annotations => ({
  [MEMBERS_ANNOTATION]: String(membersPerShard),
  [SHARDS_ANNOTATION]: String(shards),
  ...(minReplicas !== undefined && { [MIN_REPLICAS_ANNOTATION]: String(minReplicas) }),
});
