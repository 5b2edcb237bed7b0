/** The values by which the rollout guard holds a StatefulSet. */
import type { StatefulSetSpec } from "kubernetes-types/apps/v1.js";

/** Above every ordinal, and unlike any partition that an operator would set. */
export const HELD_PARTITION = 1_000_000;
/** Ten years. With OrderedReady, Kubernetes replaces no pod that has been ready for less. */
export const HELD_MIN_READY_SECONDS = 315_360_000;

/** With OnDelete or a partition of their own, operators pace the rollout themselves. */
export function isManualRollout(spec: StatefulSetSpec | undefined): boolean {
  const { type, rollingUpdate } = spec?.updateStrategy ?? {};
  return type === "OnDelete" || ![0, HELD_PARTITION].includes(rollingUpdate?.partition ?? 0);
}
