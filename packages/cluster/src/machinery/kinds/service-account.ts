/** The Kubernetes kind ServiceAccount: its merge rules and columns in `kubectl get`. */
import type { ServiceAccount } from "kubernetes-types/core/v1.js";
import { ageColumn, nameColumn, printer } from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";
import { listBy } from "../shape/shape.ts";

export const serviceAccount: Kind = {
  apiVersion: "v1",
  kind: "ServiceAccount",
  plural: "serviceaccounts",
  scope: "Namespaced",
  shortNames: ["sa"],
  subresources: ["token"],
  shape: { secrets: listBy(["name"]) },
  printer: printer<ServiceAccount>(nameColumn, ageColumn),
};
