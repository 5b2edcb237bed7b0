import type { Node, Pod, Taint, Toleration } from "kubernetes-types/core/v1.js";

export const tolerates = ({ key, operator = "Equal", value = "", effect }: Toleration, taint: Taint) =>
  (!effect || effect === taint.effect) &&
  (key ? key === taint.key : operator === "Exists") &&
  (operator === "Exists" || value === (taint.value ?? ""));

export const isTolerated = ({ spec }: Pod, taint: Taint) =>
  (spec?.tolerations ?? []).some((toleration) => tolerates(toleration, taint));

/** Whether a pod tolerates the node's taints of the given effects. */
export const toleratesAll = (pod: Pod, { spec }: Node, effects: readonly string[]) =>
  (spec?.taints ?? []).every((taint) => !effects.includes(taint.effect) || isTolerated(pod, taint));
