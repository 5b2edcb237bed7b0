import { isIP } from "node:net";
import { column, nameColumn, printer } from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
import { type FieldError, invalid, required } from "../validation/field-error.ts";
import { immutable, present } from "../validation/rules.ts";

/**
 * The kind IPAddress. The server keeps one for the cluster IP of each Service. Whoever creates another reserves that
 * address.
 */
export const ipAddress: Kind = {
  apiVersion: "networking.k8s.io/v1",
  kind: "IPAddress",
  plural: "ipaddresses",
  scope: "Cluster",
  shortNames: ["ip"],
  nameRule: "pathSegment",
  hasGeneration: true,
  validate,
  validateUpdate: ({ spec }, old) => immutable("spec.parentRef", spec?.parentRef, old.spec?.parentRef),
  printer: printer<ApiObject>(
    nameColumn,
    column("ParentRef", ({ spec }) => {
      const { resource, namespace, name } = spec.parentRef;
      return `${resource}/${namespace}/${name}`;
    }),
  ),
};

function validate({ metadata, spec = {} }: ApiObject): FieldError[] {
  return [
    ...(isIP(metadata?.name ?? "") ? [] : [invalid("metadata.name", metadata?.name, "must be a valid IP address")]),
    ...(spec.parentRef
      ? [
          ...present("spec.parentRef.resource", spec.parentRef.resource),
          ...present("spec.parentRef.name", spec.parentRef.name),
        ]
      : [required("spec.parentRef")]),
  ];
}
