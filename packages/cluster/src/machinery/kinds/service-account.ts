/** The Kubernetes kind ServiceAccount: its merge rules and columns in `kubectl get`. */
import type { ServiceAccount } from "kubernetes-types/core/v1.js";
import { listBy } from "../merge-schema/merge-schema.ts";
import { ageColumn, nameColumn, printer } from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";

export const serviceAccount: Kind = {
  apiVersion: "v1",
  kind: "ServiceAccount",
  plural: "serviceaccounts",
  scope: "Namespaced",
  shortNames: ["sa"],
  subresources: ["token"],
  mergeSchema: { secrets: listBy(["name"]) },
  printer: printer<ServiceAccount>(nameColumn, ageColumn),
};
