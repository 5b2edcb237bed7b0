import type { ServiceAccount } from "kubernetes-types/core/v1.js";
import { ageColumn, nameColumn, printer } from "../print/columns.ts";
import { listBy } from "../shape/shape.ts";
import type { Kind } from "./kind.ts";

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
