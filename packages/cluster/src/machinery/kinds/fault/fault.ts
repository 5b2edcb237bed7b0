import { ageColumn, column, firstThree, NONE, nameColumn, printer } from "../../print/columns.ts";
import type { Kind } from "../../resources/kind.ts";
import type { Fault } from "../../types.ts";
import { validateFault, validateFaultUpdate } from "./validation.ts";

/** Not a Kubernetes kind: faults that are injected into the cluster on purpose. */
export const fault: Kind = {
  apiVersion: "faults.coracle.dev/v1",
  kind: "Fault",
  plural: "faults",
  scope: "Cluster",
  subresources: ["status"],
  nameRule: "label",
  validate: validateFault,
  validateUpdate: validateFaultUpdate,
  printer: printer<Fault>(
    nameColumn,
    column("Kind", ({ spec }) => spec?.kind ?? ""),
    column("Phase", ({ status }) => status?.phase ?? "Pending"),
    column("Affected", ({ status }) => firstThree(status?.affected ?? []) || NONE),
    ageColumn,
  ),
};
