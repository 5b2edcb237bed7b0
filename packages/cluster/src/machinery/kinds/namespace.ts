/** The Kubernetes kind Namespace: its validation, merge rules and columns in `kubectl get`. */
import type { Namespace } from "kubernetes-types/core/v1.js";
import { statusWithConditions } from "../merge-schema/merge-schema.ts";
import { admitNamespace, validatePodSecurityLabels } from "../pod-spec/security.ts";
import { ageColumn, column, nameColumn, printer } from "../print/columns.ts";
import type { Kind, WriteContext } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";

export const namespace: Kind = {
  apiVersion: "v1",
  kind: "Namespace",
  plural: "namespaces",
  scope: "Cluster",
  shortNames: ["ns"],
  subresources: ["finalize", "status"],
  // Namespaces can't be deleted as a collection.
  verbs: ["create", "delete", "get", "list", "patch", "update", "watch"],
  selectableFields: ["status.phase", "name"],
  fieldReaders: { name: ({ metadata }) => metadata?.name ?? "" },
  nameRule: "label",
  mergeSchema: { status: statusWithConditions },
  admit: admitNamespace,
  prepare,
  validate: validatePodSecurityLabels,
  deletion: {
    refusal: ({ metadata }) => (undeletable.includes(metadata.name) ? "this namespace may not be deleted" : undefined),
    // It remains until its contents are deleted. The namespace controller then empties `spec.finalizers`.
    isBlocked: ({ spec }) => (spec?.finalizers?.length ?? 0) > 0,
    begin(draft) {
      draft.status = { ...draft.status, phase: "Terminating" };
    },
  },
  printer: printer<Namespace>(
    nameColumn,
    column("Status", ({ status }) => status?.phase ?? ""),
    ageColumn,
  ),
};

export const systemNamespaces = ["default", "kube-system", "kube-public", "kube-node-lease"];
const undeletable = ["default", "kube-system", "kube-public"];
const NAME_LABEL = "kubernetes.io/metadata.name";

function prepare(object: ApiObject, _context: WriteContext, old?: ApiObject): void {
  const metadata = object.metadata!;
  metadata.labels = { ...metadata.labels, [NAME_LABEL]: metadata.name! };
  if (old) {
    object.spec = old.spec;
    return;
  }
  const finalizers: string[] = object.spec?.finalizers ?? [];
  object.spec = { finalizers: finalizers.includes("kubernetes") ? finalizers : [...finalizers, "kubernetes"] };
  object.status = { phase: "Active" };
}
