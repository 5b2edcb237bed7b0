/**
 * `matchLabelKeys` and `mismatchLabelKeys`: constraints on pods that have the same, or another, value of a label as the
 * pod itself. As in Kubernetes, they become part of the selector when the pod is created.
 */
import { items } from "../../defaulting.ts";
import type { ApiObject } from "../../types.ts";

const rules = [
  "requiredDuringSchedulingIgnoredDuringExecution",
  "preferredDuringSchedulingIgnoredDuringExecution",
] as const;

export function mergeLabelKeys({ metadata, spec }: ApiObject): void {
  const { podAffinity, podAntiAffinity } = spec.affinity ?? {};
  const terms = [podAffinity, podAntiAffinity].flatMap((affinity) =>
    rules.flatMap((rule) => items(affinity?.[rule]).map((term) => term.podAffinityTerm ?? term)),
  );
  for (const constraint of [...items(spec.topologySpreadConstraints), ...terms])
    merge(constraint, metadata?.labels ?? {});
}

function merge(constraint: ApiObject, labels: Readonly<Record<string, string>>): void {
  const { labelSelector, matchLabelKeys = [], mismatchLabelKeys = [] } = constraint;
  const expressions = [
    ...requirements(matchLabelKeys, "In", labels),
    ...requirements(mismatchLabelKeys, "NotIn", labels),
  ];
  if (labelSelector === undefined || expressions.length === 0) return;
  const present = items(labelSelector.matchExpressions);
  constraint.labelSelector = { ...labelSelector, matchExpressions: [...present, ...expressions] };
}

/** Labels that the pod does not have are ignored. */
const requirements = (keys: readonly string[], operator: string, labels: Readonly<Record<string, string>>) =>
  keys.filter((key) => Object.hasOwn(labels, key)).map((key) => ({ key, operator, values: [labels[key]] }));
