import { items, setDefaults } from "../../defaulting.ts";
import { listMapKeys } from "../../merge-schema/merge-schema.ts";
import type { Kind, WriteContext } from "../../resources/kind.ts";
import { keyOfResource } from "../../resources/resource-info.ts";
import { timestamp } from "../../time.ts";
import type { ApiObject } from "../../types.ts";
import { validateCustomResourceDefinition } from "./validation.ts";

/** The kind CustomResourceDefinition. `catalogue/custom.ts` makes a resource of each definition. */
export const customResourceDefinition: Kind = {
  apiVersion: "apiextensions.k8s.io/v1",
  kind: "CustomResourceDefinition",
  plural: "customresourcedefinitions",
  scope: "Cluster",
  shortNames: ["crd", "crds"],
  categories: ["api-extensions"],
  subresources: ["status"],
  hasGeneration: true,
  isVersionRequired: true,
  hasExpressions: true,
  mergeSchema: { status: { fields: { conditions: listMapKeys(["type"]) } } },
  defaults,
  prepare,
  validate: validateCustomResourceDefinition,
  deletion: {
    finalizers: (definition, list) => (list(instancesOf(definition)).length > 0 ? [INSTANCES_FINALIZER] : []),
  },
};

/** Keeps a definition until its controller has deleted all objects of its kind. */
export const INSTANCES_FINALIZER = "customresourcecleanup.apiextensions.k8s.io";

const instancesOf = ({ spec }: ApiObject) => keyOfResource({ group: spec?.group, plural: spec?.names.plural });

function defaults({ spec }: ApiObject): void {
  if (!spec?.names?.kind) return;
  setDefaults(spec, { conversion: { strategy: "None" } });
  setDefaults(spec.names, { singular: String(spec.names.kind).toLowerCase(), listKind: `${spec.names.kind}List` });
}

/**
 * Sets the definition's conditions. It is established as soon as it is stored, since this cluster never refuses its
 * names.
 */
function prepare(definition: ApiObject, context: WriteContext, old?: ApiObject): void {
  const { names, versions } = definition.spec ?? {};
  const time = timestamp(context.now);
  const condition = (type: string, reason: string, message: string) => ({
    type,
    status: "True",
    reason,
    message,
    lastTransitionTime: time,
  });
  const stored = items(versions)
    .filter(({ storage }) => storage)
    .map(({ name }) => name);
  definition.status = {
    conditions: old?.status?.conditions ?? [
      condition("NamesAccepted", "NoConflicts", "no conflicts found"),
      condition("Established", "InitialNamesAccepted", "the initial names have been accepted"),
    ],
    acceptedNames: names,
    storedVersions: [...new Set([...(old?.status?.storedVersions ?? []), ...stored])],
  };
}
