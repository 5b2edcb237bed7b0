/** Field ownership after an ordinary write: whoever changes a field becomes its only owner. */
import { jsonEqual } from "../json.ts";
import { apiVersionOf, type ResourceInfo } from "../resources/resource-info.ts";
import { timestamp } from "../time.ts";
import type { ApiObject } from "../types.ts";
import { differenceOf } from "./compare.ts";
import { isEmptySet, subtract, union } from "./fields.ts";
import {
  encode,
  entriesOf,
  fieldsOwnedBy,
  inOrder,
  type ManagerEntry,
  ownerOf,
  takeFromOthers,
  withFields,
} from "./managers.ts";
import { ownableFields } from "./ownable.ts";

export interface UpdateSource {
  readonly manager: string | undefined;
  readonly subresource: string | undefined;
  readonly now: number;
}

/**
 * Sets the draft's managedFields according to how `requested` differs from `old`. `requested` is the draft without what the
 * server itself adds, such as a pod's tolerations: as in Kubernetes, nobody owns that.
 */
export function trackUpdate(
  resource: ResourceInfo,
  old: ApiObject | undefined,
  draft: ApiObject,
  author: UpdateSource,
  requested = draft,
): void {
  const { manager, subresource, now } = author;
  const { added, modified, removed } = differenceOf(
    old ? ownableFields(resource, old, subresource) : {},
    ownableFields(resource, requested, subresource),
    resource.mergeSchema,
  );
  const owner = ownerOf(manager, "Update", apiVersionOf(resource), subresource);
  const before = startingEntries(old, draft);
  const written = union(added, modified);
  const ownedFields = subtract(union(fieldsOwnedBy(before, owner), written), removed);
  const others = takeFromOthers(before, owner, union(modified, removed));
  setEntries(draft, withFields(others, owner, ownedFields, timestamp(now), !isEmptySet(written)));
}

/** A writer may send managedFields itself, as kubectl does to hand fields over. `[{}]` clears them. */
function startingEntries(old: ApiObject | undefined, draft: ApiObject): readonly ManagerEntry[] {
  const sent = draft.metadata?.managedFields;
  const isReset = sent?.length === 1 && Object.keys(sent[0]!).length === 0;
  if (isReset) return [];
  const entries = entriesOf(draft);
  return entries.length > 0 ? entries : entriesOf(old);
}

export function setEntries(draft: ApiObject, entries: readonly ManagerEntry[]): void {
  draft.metadata ??= {};
  if (entries.length > 0) draft.metadata.managedFields = inOrder(entries).map(encode);
  else delete draft.metadata.managedFields;
}

/**
 * Whether the objects differ at most in the times of their managers. An apply renews its time before defaults are set,
 * which may undo its change. As in Kubernetes, nothing is written then.
 */
export const isSameExceptTimes = (a: ApiObject, b: ApiObject): boolean => jsonEqual(withoutTimes(a), withoutTimes(b));

function withoutTimes(object: ApiObject) {
  const managedFields = inOrder(entriesOf(object).map(({ time: _, ...entry }) => entry));
  return { ...object, metadata: { ...object.metadata, managedFields } };
}
