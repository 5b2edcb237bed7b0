/** Parses the discovery document (APIResourceList) of an aggregated API server. Pure. */
import { items } from "../../machinery/defaulting.ts";
import { isObject } from "../../machinery/json.ts";
import type { ApiObject } from "../../machinery/types.ts";
import type { ServedResource, ServedSubresource } from "../served.ts";

const stringsOf = (value: unknown): string[] => (Array.isArray(value) ? value.map(String) : []);

/** Converts an APIResourceList. Whatever is missing counts as empty. */
export function describeResources(group: string, version: string, list: unknown): readonly ServedResource[] {
  const resources: ApiObject[] = [];
  const subresourcesByParent = new Map<string, ServedSubresource[]>();
  for (const row of items(isObject(list) ? list.resources : undefined)) {
    const [parent = "", ...subresource] = nameOf(row).split("/");
    if (subresource.length === 0) {
      resources.push(row);
      continue;
    }
    const siblings = subresourcesByParent.get(parent) ?? [];
    subresourcesByParent.set(parent, siblings);
    siblings.push([subresource.join("/"), subresourceOf(group, version, row)]);
  }
  return resources.map((row) => ({
    group,
    version,
    kind: String(row.kind ?? ""),
    plural: nameOf(row),
    singular: String(row.singularName ?? ""),
    namespaced: row.namespaced === true,
    shortNames: stringsOf(row.shortNames),
    categories: stringsOf(row.categories),
    verbs: stringsOf(row.verbs),
    subresources: [],
    remoteSubresources: subresourcesByParent.get(nameOf(row)) ?? [],
  }));
}

const nameOf = ({ name }: ApiObject): string => String(name ?? "");

const subresourceOf = (group: string, version: string, row: ApiObject): ServedSubresource[1] => ({
  kind: {
    group: String(row.group ?? group),
    version: String(row.version ?? version),
    kind: String(row.kind ?? ""),
  },
  verbs: stringsOf(row.verbs),
});
