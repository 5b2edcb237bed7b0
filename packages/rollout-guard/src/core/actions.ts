/** What the guard's decisions ask its driver to do. */
import type { Member, MemberSet } from "./members.ts";

export type Change =
  | { readonly do: "patch"; readonly patch: object }
  | { readonly do: "patch-status"; readonly status: object }
  | { readonly do: "delete-set" }
  /** An eviction also respects the PodDisruptionBudget, so it takes turns with a drain. */
  | { readonly do: "delete-pod" | "evict-pod"; readonly pod: Member }
  | { readonly do: "report" };

export type Action = Change & {
  readonly set: MemberSet;
  /** For the log, and for an Event of the StatefulSet. */
  readonly event?: GuardEvent;
};

export const isWrite = (action: Action): boolean => action.do !== "report";

export interface GuardEvent {
  readonly type: "Normal" | "Warning";
  readonly reason: string;
  readonly message: string;
}

export const normal = (reason: string, message: string): GuardEvent => ({ type: "Normal", reason, message });
export const warning = (reason: string, message: string): GuardEvent => ({ type: "Warning", reason, message });
