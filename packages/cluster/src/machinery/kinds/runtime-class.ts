/** The Kubernetes kind RuntimeClass: its validation and columns in `kubectl get`. */
import { ageColumn, column, nameColumn, printer } from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
import { immutable, labelName } from "../validation/rules.ts";
import { warnOnWrite } from "./warn-on-write.ts";

export const runtimeClass: Kind = {
  apiVersion: "node.k8s.io/v1",
  kind: "RuntimeClass",
  plural: "runtimeclasses",
  scope: "Cluster",
  admit: warnOnWrite("every pod of this cluster runs as processes of this machine, whatever its runtimeClassName"),
  validate: ({ handler }) => labelName("handler", handler),
  validateUpdate: ({ handler }, old) => immutable("handler", handler, old.handler),
  printer: printer<ApiObject>(
    nameColumn,
    column("Handler", ({ handler }) => handler ?? ""),
    ageColumn,
  ),
};
