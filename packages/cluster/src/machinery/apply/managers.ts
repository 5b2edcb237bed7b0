/** The entries of `metadata.managedFields`: who owns which fields. Entries are never changed, only replaced. */

import type { ManagedFieldsEntry } from "kubernetes-types/meta/v1.js";
import { jsonEqual } from "../json.ts";
import type { ApiObject } from "../types.ts";
import { type FieldSet, isEmptySet, isFields, noFields, subtract, union } from "./fields.ts";

export type Operation = "Apply" | "Update";

export interface FieldOwner {
  readonly manager: string;
  readonly operation: Operation;
  readonly apiVersion: string;
  readonly subresource?: string;
}

export interface ManagerEntry extends FieldOwner {
  readonly time?: string;
  readonly fields: FieldSet;
}

/** Bounds the list: beyond this many Update entries, the oldest are merged into one. */
const MAX_UPDATERS = 10;
const MERGED_MANAGER = "ancient-changes";
const MAX_MANAGER_LENGTH = 128;

/** The readable entries of an object. Malformed entries are ignored. */
export function entriesOf(object: ApiObject | undefined): readonly ManagerEntry[] {
  const entries = object?.metadata?.managedFields;
  return Array.isArray(entries) ? entries.flatMap(decode) : [];
}

function decode(entry: ManagedFieldsEntry): ManagerEntry[] {
  const { manager = "unknown", operation, apiVersion = "", subresource, time, fieldsV1 } = entry;
  if ((operation !== "Apply" && operation !== "Update") || !isFields(fieldsV1)) return [];
  const owner = { manager, operation, apiVersion, ...(subresource && { subresource }) } as const;
  return [{ ...owner, ...(time && { time }), fields: fieldsV1 }];
}

export const encode = ({
  fields,
  manager,
  operation,
  apiVersion,
  time,
  subresource,
}: ManagerEntry): ManagedFieldsEntry => ({
  manager,
  operation,
  apiVersion,
  ...(time && { time }),
  fieldsType: "FieldsV1",
  fieldsV1: fields as object,
  ...(subresource && { subresource }),
});

/** Kubernetes' order: Apply entries first, then older ones, then by name. */
export const inOrder = (entries: readonly ManagerEntry[]): readonly ManagerEntry[] =>
  [...entries].sort(
    (a, b) =>
      compare(a.operation, b.operation) ||
      compare(a.time, b.time) ||
      compare(a.manager, b.manager) ||
      compare(a.apiVersion, b.apiVersion) ||
      compare(a.subresource, b.subresource),
  );

const compare = (a = "", b = ""): number => (a < b ? -1 : a > b ? 1 : 0);

export const ownerOf = (
  manager: string | undefined,
  operation: Operation,
  apiVersion: string,
  subresource: string | undefined,
): FieldOwner => ({
  manager: (manager ?? "unknown").slice(0, MAX_MANAGER_LENGTH),
  operation,
  apiVersion,
  ...(subresource && { subresource }),
});

export const isSameOwner = (a: FieldOwner, b: FieldOwner): boolean =>
  a.manager === b.manager &&
  a.operation === b.operation &&
  a.apiVersion === b.apiVersion &&
  a.subresource === b.subresource;

/** The fields of the owner; none if it has no entry. */
export const fieldsOwnedBy = (entries: readonly ManagerEntry[], owner: FieldOwner): FieldSet =>
  entries.find((entry) => isSameOwner(entry, owner))?.fields ?? noFields;

/** Gives the owner exactly these fields. The entry's time changes only if the fields do, or their values. */
export function withFields(
  entries: readonly ManagerEntry[],
  owner: FieldOwner,
  fields: FieldSet,
  time: string,
  hasNewValues = false,
): readonly ManagerEntry[] {
  const old = entries.find((entry) => isSameOwner(entry, owner));
  const others = entries.filter((entry) => entry !== old);
  if (isEmptySet(fields)) return others;
  if (old && !hasNewValues && jsonEqual(old.fields, fields)) return entries;
  return mergeOldestUpdaters([...others, { ...owner, time, fields }]);
}

/** Removes the fields from every entry except the owner's. */
export function takeFromOthers(
  entries: readonly ManagerEntry[],
  owner: FieldOwner,
  fields: FieldSet,
): readonly ManagerEntry[] {
  if (isEmptySet(fields)) return entries;
  return entries
    .map((entry) => (isSameOwner(entry, owner) ? entry : { ...entry, fields: subtract(entry.fields, fields) }))
    .filter((entry) => !isEmptySet(entry.fields));
}

function mergeOldestUpdaters(entries: readonly ManagerEntry[]): readonly ManagerEntry[] {
  const updaters = entries.filter(({ operation, subresource }) => operation === "Update" && !subresource);
  const excess = updaters.slice(0, Math.max(0, updaters.length - MAX_UPDATERS));
  const [first] = excess;
  if (!first) return entries;
  const fields = excess.reduce((sum, entry) => union(sum, entry.fields), noFields);
  return [{ ...first, manager: MERGED_MANAGER, fields }, ...entries.filter((entry) => !excess.includes(entry))];
}
