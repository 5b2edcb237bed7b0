/** Selects the pods that a fault affects. */
import type { Pod } from "kubernetes-types/core/v1.js";
import { matchesSelector, parseSelector } from "../machinery/selectors.ts";
import type { Registry, Stored } from "../machinery/types.ts";
import { FaultError } from "./errors.ts";

export interface PodTarget {
  readonly namespace?: string | undefined;
  readonly pods?: readonly string[] | undefined;
  readonly selector?: string | undefined;
}

export const namespaceOf = ({ namespace = "default" }: PodTarget): string => namespace;

export const targetsPods = ({ pods, selector }: PodTarget): boolean => pods !== undefined || selector !== undefined;

/** Tests whether a pod matches the target. Without names and selector, no pod does. */
export function podFilter(target: PodTarget): (pod: Pod) => boolean {
  const { pods, selector } = target;
  const parsed = selector === undefined ? undefined : parseSelector(selector);
  return ({ metadata }) =>
    metadata?.namespace === namespaceOf(target) &&
    ((pods?.includes(metadata.name ?? "") ?? false) ||
      (parsed !== undefined && matchesSelector(parsed, metadata.labels)));
}

export const podsOf = (registry: Pick<Registry, "list">, target: PodTarget): Stored<Pod>[] =>
  registry.list("pods", { namespace: namespaceOf(target) }).filter(podFilter(target));

export const refOf = ({ metadata }: Stored<Pod>) => ({ namespace: metadata.namespace ?? "", name: metadata.name });

export const qualifiedNameOf = ({ metadata }: Stored<Pod>): string => `${metadata.namespace}/${metadata.name}`;

/** Throws FaultError if one of the pods was deleted or replaced. */
export function requireSamePods(registry: Pick<Registry, "get">, pods: readonly Stored<Pod>[]): void {
  for (const pod of pods) {
    const { namespace, name } = refOf(pod);
    if (registry.get("pods", namespace, name)?.metadata.uid !== pod.metadata.uid)
      throw new FaultError("no-target", `${qualifiedNameOf(pod)} was deleted meanwhile, so nothing was done.`);
  }
}

/** Says that none of the pods runs, and where they are if another namespace has them. */
export function noRunningPodMessage(target: PodTarget, registry: Pick<Registry, "list">, which = "these pods"): string {
  const isElsewhere = (pod: Stored<Pod>) =>
    pod.metadata.namespace !== namespaceOf(target) && podFilter({ ...target, namespace: pod.metadata.namespace })(pod);
  const elsewhere = registry.list("pods").find(isElsewhere);
  const advice = elsewhere
    ? `To reach ${qualifiedNameOf(elsewhere)}, set namespace=${elsewhere.metadata.namespace}.`
    : "See: kubectl get pods --all-namespaces";
  return `None of ${which} runs in the namespace ${namespaceOf(target)}. ${advice}`;
}
