/** The Kubernetes kind Lease: its defaults, validation and columns in `kubectl get`. */
import type { Lease } from "kubernetes-types/coordination/v1.js";
import { DecodeError } from "../errors.ts";
import { ageColumn, column, nameColumn, printer } from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
import type { FieldError } from "../validation/field-error.ts";
import { notNegative, positive } from "../validation/rules.ts";

export const lease: Kind = {
  apiVersion: "coordination.k8s.io/v1",
  kind: "Lease",
  plural: "leases",
  scope: "Namespaced",
  isVersionRequired: true,
  isCreatedByPut: true,
  defaults: checkTimes,
  validate,
  printer: printer<Lease>(
    nameColumn,
    column("Holder", ({ spec }) => spec?.holderIdentity ?? ""),
    ageColumn,
  ),
};

const MICRO_TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}(Z|[+-]\d\d:\d\d)$/;
const MICRO_TIME_LAYOUT = "2006-01-02T15:04:05.000000Z07:00";

/** Kubernetes only accepts times of a Lease with six fractional digits. Throws DecodeError. */
function checkTimes({ spec = {} }: ApiObject): void {
  for (const time of [spec.acquireTime, spec.renewTime])
    if (time !== undefined && !MICRO_TIME.test(String(time)))
      throw new DecodeError(
        `parsing time ${JSON.stringify(time)} as ${JSON.stringify(MICRO_TIME_LAYOUT)}: cannot parse`,
      );
}

function validate({ spec = {} }: ApiObject): FieldError[] {
  return [
    ...positive("spec.leaseDurationSeconds", spec.leaseDurationSeconds),
    ...notNegative("spec.leaseTransitions", spec.leaseTransitions),
  ];
}
