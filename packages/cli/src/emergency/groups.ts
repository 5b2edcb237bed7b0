/** Finds the members that share a Lease, and what the Lease says about them. Pure. */
import { isOutsideShard } from "@coracle/base/integrity";
import { isObjectName } from "@coracle/base/quote";
import { shardOfStatefulSet } from "@coracle/kube/shards";
import type { Annotations, LeftClaim, Member, Survey } from "./types.ts";

const IN_SYNC = "coracle.dev/in-sync";
export const WRITTEN_OFF = `${IN_SYNC}-without`;

export interface Group {
  readonly lease: string;
  /** Undefined if the Lease does not exist. */
  readonly annotations: Annotations | undefined;
  readonly answering: readonly Member[];
  readonly silent: readonly string[];
  readonly ready: readonly string[];
  /** The PVCs of former members. */
  readonly podless: readonly LeftClaim[];
}

export const namesOf = (members: readonly Member[]): string[] => members.map(({ name }) => name);

export const leaseOfShard = (first: string, shard = 0): string => (shard === 0 ? first : `${first}-${shard}`);

/** For a member that reports no loss yet: whether it runs, and has no other trouble. */
export const isOpening = ({ hasAnswered, witness, problem }: Member): boolean =>
  (hasAnswered || witness !== undefined) && problem === undefined;

/** By the layout in shard 0's Lease. `first` is that shard's StatefulSet. Undefined if the layout has no such pod. */
export function shardByName(first: string, pod: string, layout: Annotations = {}): number | undefined {
  const [, set = "", ordinal] = /^(.+)-(\d+)$/.exec(pod) ?? [];
  const named = shardOfStatefulSet(first, set) ?? 0;
  const block = Math.floor(Number(ordinal) / Number(layout["coracle.dev/members-per-shard"] ?? Infinity));
  if (layout["coracle.dev/statefulset-per-shard"] === "true") return block === 0 ? named : undefined;
  return named === 0 ? block : undefined;
}

interface InSync {
  /** Changes with the data, the primary and the members. */
  readonly id: string;
  readonly dataId: string;
  readonly members: readonly string[];
}

/** Undefined if the record is missing or malformed. */
export function inSyncIn(annotations: Annotations = {}): InSync | undefined {
  try {
    const { dataId, epoch, version, members } = JSON.parse(annotations[IN_SYNC] ?? "");
    return { id: `${dataId}/${epoch}/${version}`, dataId, members: members.filter(isObjectName) };
  } catch {
    return undefined;
  }
}

/** The groups of these members, each once. */
export function groupsOf(survey: Survey, members: readonly Member[]): Group[] {
  const oneOfEach = new Map(members.map((member) => [`${member.container} ${member.shard ?? 0}`, member]));
  return [...oneOfEach.values()].flatMap((member) => groupOf(survey, member) ?? []);
}

/** Undefined for a member that has no part in the Lease, such as a signer. */
function groupOf(
  { members, claims, lease: first, leases }: Survey,
  { container, shard = 0, witness }: Member,
): Group | undefined {
  if (first === undefined) return undefined;
  const lease = leaseOfShard(first, shard);
  const inSyncOf = (name: string) => inSyncIn(leases.get(name))?.members ?? [];
  const inSync = inSyncOf(lease);
  const elsewhere = [...leases.keys()].filter((name) => name !== lease).flatMap(inSyncOf);
  // A silent pod whose shard is unknown may be of any.
  const isInShard = (each: Member): boolean =>
    each.shard === undefined && !each.hasAnswered ? !elsewhere.includes(each.name) : (each.shard ?? 0) === shard;
  const peers = members.filter((each) => each.container === container && isInShard(each));
  const isOthers = members.some((each) => inSync.includes(each.name) && each.container !== container);
  if (isOthers || (witness?.lease ?? lease) !== lease) return undefined;
  const answering = peers.filter(({ hasAnswered }) => hasAnswered);
  const silent = [...new Set([...namesOf(peers), ...inSync])].filter((name) => !namesOf(answering).includes(name));
  const ready = namesOf(peers.filter(({ isReady }) => isReady));
  const podless = claims.filter((each) => each.container === container && each.shard === shard);
  return { lease, annotations: leases.get(lease), answering, silent, ready, podless };
}

/**
 * Adds the silent members to those that are given up. The others would wait for them, and at a first start also for any
 * PVC, and for a member that can't start on its disk.
 */
export function withoutSilent(group: Group, changes: Readonly<Record<string, string | null>>) {
  const { annotations, answering, podless } = group;
  const outside = namesOf(answering.filter(({ witness }) => isOutsideShard(witness)));
  const isFirstStart = !{ ...annotations, ...changes }[IN_SYNC];
  const silent = [...group.silent, ...(isFirstStart ? [...podless.map(({ pod }) => pod), ...outside] : [])];
  if (silent.length === 0) return changes;
  const before = { ...annotations, ...changes }[WRITTEN_OFF]?.split(",").filter(isObjectName) ?? [];
  return { ...changes, [WRITTEN_OFF]: [...new Set([...before, ...silent])].join() };
}
