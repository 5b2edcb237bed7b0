/** Custom resources that the manifests themselves define. The server only knows them once their definitions are applied. */
import type { Resource } from "@coracle/kube";
import type { CustomResourceDefinition } from "kubernetes-types/apiextensions/v1.js";
import type { Manifest } from "./manifests.ts";

/** The resource of `object`, if one of `objects` defines its kind and version. */
export function definedResource(objects: readonly Manifest[], { apiVersion, kind }: Manifest): Resource | undefined {
  for (const each of objects) {
    if (each.kind !== "CustomResourceDefinition") continue;
    const { group = "", names, scope, versions } = (each as Partial<CustomResourceDefinition>).spec ?? {};
    const version = versions?.find(({ name }) => `${group}/${name}` === apiVersion)?.name;
    if (version !== undefined && names?.kind === kind)
      return { group, version, plural: names.plural, namespaced: scope === "Namespaced" };
  }
  return undefined;
}
