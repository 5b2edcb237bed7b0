/**
 * Decides when to switch over to the preferred primary, the pod that MASTER_ORDINAL names. When its value changes, a
 * single switchover without data loss makes that pod the primary. An annotation of the Lease records the value that was
 * last acted on. A later failover is not undone, since going back would be a second interruption that nobody asked for.
 */

/** The Lease annotation with the last MASTER_ORDINAL that was acted on. */
export const HONOURED_ANNOTATION = "coracle.dev/master-ordinal";

export interface PreferredState {
  /** The value of MASTER_ORDINAL; undefined if it is not set. */
  readonly wanted: number | undefined;
  /** The value of the annotation. */
  readonly honoured: string | undefined;
  /** This pod's name, and the StatefulSet's name, from which the members' names are made. */
  readonly id: string;
  readonly set: string;
  readonly inSync: readonly string[];
}

export type PreferredStep =
  | { readonly kind: "nothing" }
  /** The wanted pod is already the primary; only the annotation must be written. */
  | { readonly kind: "note"; readonly value: string }
  | { readonly kind: "switchover"; readonly to: string; readonly value: string }
  | { readonly kind: "wait"; readonly reason: string };

/** What the primary should do about MASTER_ORDINAL now. */
export function nextPreferredStep({ wanted, honoured, id, set, inSync }: PreferredState): PreferredStep {
  if (wanted === undefined || honoured === String(wanted)) return { kind: "nothing" };
  const value = String(wanted);
  const to = `${set}-${wanted}`;
  if (to === id) return { kind: "note", value };
  if (inSync.includes(to)) return { kind: "switchover", to, value };
  return { kind: "wait", reason: `${to} is not in sync (in sync: ${inSync.join(", ")})` };
}

/**
 * When a kvstore starts for the first time, the other pods wait this long for the wanted one, so that no switchover is
 * needed right after the start. Pods that are created together may start seconds apart, and no client is served yet.
 */
export const FIRST_HEAD_START_MS = 10_000;
/** The same for a member that has data. It is short, because then the wait prolongs an outage. */
export const HEAD_START_MS = 1500;

/** Why this pod should not take the Lease yet; undefined if it may. */
export function headStart(
  state: Omit<PreferredState, "inSync">,
  { isHeld, hasData }: { readonly isHeld: boolean; readonly hasData: boolean },
  uptimeMs: number,
): string | undefined {
  const { wanted, honoured, id, set } = state;
  if (isHeld || wanted === undefined || `${set}-${wanted}` === id) return undefined;
  const waitMs = hasData ? HEAD_START_MS : FIRST_HEAD_START_MS;
  if (honoured === String(wanted) || uptimeMs >= waitMs) return undefined;
  return `${set}-${wanted} is to be primary and may be about to start`;
}
