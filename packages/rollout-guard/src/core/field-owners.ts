/** With server-side apply, a field belongs to whoever changed it last, and Helm 4 refuses to change another's. */
import type { ManagedFieldsEntry } from "kubernetes-types/meta/v1.js";
import type { Action } from "./actions.ts";
import type { MemberSet } from "./members.ts";

export const FIELD_MANAGER = "rollout-guard";

const specFieldsOf = ({ fieldsV1 }: ManagedFieldsEntry) =>
  (fieldsV1 as { readonly "f:spec"?: Readonly<Record<string, object>> } | undefined)?.["f:spec"];

/** Gives up the fields that the guard has written. Their values stay. */
export function planDisown(set: MemberSet): Action[] {
  const entries = set.object.metadata?.managedFields ?? [];
  const others = entries.filter((entry) => entry.manager !== FIELD_MANAGER || !specFieldsOf(entry));
  // Kubernetes takes an empty list for no change.
  if (others.length === entries.length || others.length === 0) return [];
  return [{ do: "patch", set, patch: { metadata: { managedFields: others } } }];
}

/** The program that has set `replicas`, by the name that it gave. */
export const ownerOfReplicas = ({ object }: MemberSet): string | undefined =>
  object.metadata?.managedFields?.findLast((entry) => specFieldsOf(entry)?.["f:replicas"])?.manager;
