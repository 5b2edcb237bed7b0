/** How many members must be in sync: the setting, or more if an annotation of the Lease says so. */
import type { NodeState } from "./node.ts";

export const minInSyncKey = (annotation: string): string => `${annotation}-min`;

/** Keeps the last value while there is no Lease. Returns whether it has changed. */
export function updateMinInSync(node: NodeState): boolean {
  const { observed, config, minInSync: before } = node;
  if (!observed) return false;
  const text = observed.annotations[minInSyncKey(config.annotation)] ?? "";
  node.minInSync = Math.max(config.minInSync, /^\d{1,2}$/.test(text) ? Number(text) : 1);
  return node.minInSync !== before;
}
