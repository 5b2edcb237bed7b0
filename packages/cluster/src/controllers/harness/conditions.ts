/** Reads and updates the `status.conditions` of objects. */
import { timestamp } from "../../machinery/time.ts";

/** The fields that conditions of all kinds share. */
export interface Condition {
  readonly type: string;
  readonly status: string;
  readonly reason?: string;
  readonly message?: string;
  readonly lastTransitionTime?: string;
}

export const findCondition = <C extends { type?: string }>(conditions: readonly C[] | undefined, type: string) =>
  conditions?.find((condition) => condition.type === type);

/**
 * Adds `next` to the list or replaces the condition of its type. The transition time changes only if the status does.
 */
export function withCondition<C extends Condition>(conditions: readonly C[] | undefined, next: C, now: number): C[] {
  const old = findCondition(conditions, next.type);
  const lastTransitionTime = old?.status === next.status ? old.lastTransitionTime : timestamp(now);
  const merged = { ...next, lastTransitionTime } as C;
  return old
    ? (conditions ?? []).map((condition) => (condition === old ? merged : condition))
    : [...(conditions ?? []), merged];
}

export const withoutCondition = <C extends Condition>(conditions: readonly C[] | undefined, type: string) =>
  (conditions ?? []).filter((condition) => condition.type !== type);
