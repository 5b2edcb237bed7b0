/** Compares pod names of one StatefulSet by their ordinals. */
const byOrdinal = (a: string, b: string): number => a.length - b.length || (a < b ? -1 : 1);

/**
 * Orders the pods to which a stopping leader could hand over: those above it, and then those from the bottom.
 *
 * A StatefulSet replaces its pods from the top. So a pod above the leader has been replaced already, and the rollout
 * changes the leader once. Only if the top pod leads does it take two changes.
 */
export function inRolloutOrder(leader: string, others: readonly string[]): readonly string[] {
  const isBelow = (pod: string) => Number(byOrdinal(pod, leader) < 0);
  return others.toSorted((a, b) => isBelow(a) - isBelow(b) || byOrdinal(a, b));
}
