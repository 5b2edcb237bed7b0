/** The Kubernetes kind ControllerRevision: its merge rules and columns in `kubectl get`. */
import type { ControllerRevision } from "kubernetes-types/apps/v1.js";
import { atomic } from "../merge-schema/merge-schema.ts";
import { ageColumn, column, count, NONE, nameColumn, printer } from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";

export const controllerRevision: Kind = {
  apiVersion: "apps/v1",
  kind: "ControllerRevision",
  plural: "controllerrevisions",
  scope: "Namespaced",
  mergeSchema: { data: atomic },
  printer: printer<ControllerRevision>(
    nameColumn,
    column("Controller", controllerOf),
    count("Revision", ({ revision }) => revision),
    ageColumn,
  ),
};

function controllerOf({ metadata }: ControllerRevision): string {
  const owner = metadata?.ownerReferences?.find(({ controller }) => controller);
  if (owner === undefined) return NONE;
  const group = owner.apiVersion.includes("/") ? `.${owner.apiVersion.split("/")[0]}` : "";
  return `${owner.kind.toLowerCase()}${group}/${owner.name}`;
}
