/** ResourceQuota: how much of a quota is used, and whether another object still fits. Pure. */

import { lookup } from "@coracle/base";
import { items } from "../../defaulting.ts";
import type { ResourceKey } from "../../descriptor.ts";
import {
  add,
  formatResourceList,
  isGreater,
  pick,
  type ResourceList,
  subtractQuantities,
} from "../../resource-list.ts";
import type { ApiObject } from "../../types.ts";
import { computeUsage, countedKinds, usageOf } from "./usage.ts";

/** Lists the objects of a kind in the quota's namespace. */
export type ListKind = (key: ResourceKey) => readonly ApiObject[];

/**
 * Leaves out terminating pods past their grace period. Their node is unreachable, and without this, nothing could
 * replace them within the quota.
 */
export const withoutOverdue =
  (list: ListKind, now: number): ListKind =>
  (key) =>
    key === "pods" ? list(key).filter((pod) => !isOverdue(pod, now)) : list(key);

function isOverdue({ metadata }: ApiObject, now: number): boolean {
  const { deletionTimestamp, deletionGracePeriodSeconds = 0 } = metadata ?? {};
  return deletionTimestamp !== undefined && now > Date.parse(deletionTimestamp) + deletionGracePeriodSeconds * 1000;
}

const hardOf = (quota: ApiObject): ResourceList => quota.spec?.hard ?? {};

/** The usage of each resource that the quota limits. */
export function usedOf(quota: ApiObject, list: ListKind): ResourceList {
  const names = Object.keys(hardOf(quota));
  const zeroUsage = Object.fromEntries(names.map((name) => [name, "0"]));
  return countedKinds(names).reduce(
    (used, key) =>
      list(key)
        .filter((object) => isInScope(quota, key, object))
        .reduce((sum: ResourceList, object) => add(sum, pick(usageOf(key, object), names)), used),
    zeroUsage as ResourceList,
  );
}

/** How much more an object asks for than before. */
const increaseOf = (wanted: ResourceList, previous: ResourceList): ResourceList =>
  Object.fromEntries(
    Object.entries(wanted)
      .filter(([name, amount]) => isGreater(amount, previous[name] ?? "0"))
      .map(([name, amount]) => [name, subtractQuantities(amount, previous[name] ?? "0")]),
  );

/** Why the quota refuses a new object, or the increase of a changed one, in Kubernetes' words. Undefined if it fits. */
export function quotaViolationOf(
  quota: ApiObject,
  key: ResourceKey,
  object: ApiObject,
  list: ListKind,
  old?: ApiObject,
): string | undefined {
  const hard = hardOf(quota);
  const names = Object.keys(hard);
  const name = quota.metadata?.name;
  if (!isInScope(quota, key, object)) return undefined;
  const missing = key === "pods" && !old ? describeUnspecified(object, names) : "";
  if (missing !== "") return `failed quota: ${name}: must specify ${missing}`;
  const wanted = pick(usageOf(key, object), names);
  const requested = old && isInScope(quota, key, old) ? increaseOf(wanted, usageOf(key, old)) : wanted;
  if (Object.keys(requested).length === 0) return undefined;
  const used = usedOf(quota, list);
  const usedAfter = add(used, requested);
  const exceeded = Object.keys(requested).filter(
    (each) => isGreater(requested[each] ?? "0", "0") && isGreater(usedAfter[each] ?? "0", hard[each] ?? "0"),
  );
  if (exceeded.length === 0) return undefined;
  const formatExceeded = (amounts: ResourceList) => formatResourceList(pick(amounts, exceeded));
  return `exceeded quota: ${name}, requested: ${formatExceeded(requested)}, used: ${formatExceeded(used)}, limited: ${formatExceeded(hard)}`;
}

const mustBeSpecified = ["cpu", "memory", "requests.cpu", "requests.memory", "limits.cpu", "limits.memory"];

/** The required requests and limits that containers leave out, such as `limits.cpu for: web; memory for: web`. */
function describeUnspecified({ spec }: ApiObject, names: readonly string[]): string {
  const wanted = mustBeSpecified.filter((name) => names.includes(name)).sort();
  const containers = [...items(spec?.containers), ...items(spec?.initContainers)];
  return wanted
    .map((name) => {
      const containerNames = containers
        .filter(({ resources }) => computeUsage(resources?.requests ?? {}, resources?.limits ?? {})[name] === undefined)
        .map((container) => container.name as string);
      return containerNames.length > 0 ? `${name} for: ${containerNames.sort().join(",")}` : "";
    })
    .filter((text) => text !== "")
    .join("; ");
}

const scopes: Readonly<Record<string, (pod: ApiObject) => boolean>> = {
  Terminating: ({ spec }) => spec?.activeDeadlineSeconds !== undefined,
  NotTerminating: ({ spec }) => spec?.activeDeadlineSeconds === undefined,
  BestEffort: isBestEffort,
  NotBestEffort: (pod) => !isBestEffort(pod),
  PriorityClass: ({ spec }) => Boolean(spec?.priorityClassName),
  CrossNamespacePodAffinity: ({ spec }) => hasCrossNamespaceAffinity(spec?.affinity ?? {}),
};

/** Each entry of `spec.scopes` is short for a `scopeSelector` expression with the operator Exists. */
function isInScope({ spec }: ApiObject, key: ResourceKey, object: ApiObject): boolean {
  const selected = [
    ...((spec?.scopes as string[] | undefined) ?? []).map((scopeName) => ({ scopeName, operator: "Exists" })),
    ...items(spec?.scopeSelector?.matchExpressions),
  ];
  return selected.length === 0 || (key === "pods" && selected.every((requirement) => isSelected(requirement, object)));
}

/** Only the scope PriorityClass has values: the names of classes. */
function isSelected({ scopeName, operator, values = [] }: ApiObject, pod: ApiObject): boolean {
  if (operator === "In") return values.includes(pod.spec?.priorityClassName);
  if (operator === "NotIn") return !values.includes(pod.spec?.priorityClassName);
  const isIn = lookup(scopes, scopeName)?.(pod) ?? false;
  return operator === "DoesNotExist" ? !isIn : isIn;
}

/** Whether any term of the affinity is about pods in other namespaces. */
const hasCrossNamespaceAffinity = ({ podAffinity, podAntiAffinity }: ApiObject): boolean =>
  [podAffinity, podAntiAffinity]
    .flatMap((affinity) => Object.values(affinity ?? {}).flatMap(items))
    .map((term) => term.podAffinityTerm ?? term)
    .some(({ namespaces, namespaceSelector }) => namespaces?.length > 0 || namespaceSelector !== undefined);

function isBestEffort({ spec }: ApiObject): boolean {
  return [...items(spec?.containers), ...items(spec?.initContainers)].every(
    ({ resources }) => Object.keys({ ...resources?.requests, ...resources?.limits }).length === 0,
  );
}
