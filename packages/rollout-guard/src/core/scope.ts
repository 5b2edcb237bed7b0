/** Sorts StatefulSets by how they are guarded. */
import { shardOfStatefulSet } from "@coracle/kube/shards";
import { isNumbered, type MemberSet, memberSetOf, type Observation } from "./members.ts";

/** The names of the StatefulSets that a guard watches over. */
export interface Scope {
  /** Those whose pods replicate each other. Their shards are included. */
  readonly statefulsets: readonly string[];
  /** NAME, if each member has a StatefulSet NAME-0, NAME-1 and so on. */
  readonly validators?: string | undefined;
  /** One with OrderedReady and no quorum: only its stuck pods are replaced. */
  readonly orderedStatefulset?: string | undefined;
}

export interface GuardedSets {
  readonly replicated: readonly MemberSet[];
  readonly validators: readonly MemberSet[];
  readonly ordered: readonly MemberSet[];
}

export function guardedSets(
  { statefulsets, validators, orderedStatefulset }: Scope,
  observation: Observation,
): GuardedSets {
  const sets = observation.sets
    .filter(({ metadata }) => !metadata?.deletionTimestamp)
    .map((object) => memberSetOf(object, observation))
    .sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }));
  return {
    replicated: sets.filter(({ name }) => statefulsets.some((first) => shardOfStatefulSet(first, name) !== undefined)),
    validators: sets.filter(({ name }) => validators !== undefined && isNumbered(validators, name)),
    ordered: sets.filter(({ name }) => name === orderedStatefulset),
  };
}
