/** The Kubernetes kind ConfigMap: its validation and columns in `kubectl get`. */
import type { ConfigMap } from "kubernetes-types/core/v1.js";
import { checkBase64 } from "../base64.ts";
import { ageColumn, count, nameColumn, printer, sizeOf } from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
import { MAX_DATA_BYTES, sizeOfData, validateImmutableData, validateKeys } from "../validation/config-data.ts";
import { type FieldError, invalid, tooLong } from "../validation/field-error.ts";

export const configMap: Kind = {
  apiVersion: "v1",
  kind: "ConfigMap",
  plural: "configmaps",
  scope: "Namespaced",
  shortNames: ["cm"],
  prepare: ({ binaryData }, _context, old) => checkBase64(binaryData, old?.binaryData),
  validate,
  validateUpdate: validateImmutableData,
  printer: printer<ConfigMap>(
    nameColumn,
    count("Data", ({ data, binaryData }) => sizeOf(data) + sizeOf(binaryData)),
    ageColumn,
  ),
};

function validate({ data, binaryData }: ApiObject): FieldError[] {
  const size = sizeOfData(data) + sizeOfData(binaryData, "base64");
  return [
    ...validateKeys("data", data),
    ...validateKeys("binaryData", binaryData),
    ...Object.keys(binaryData ?? {})
      .filter((key) => data && Object.hasOwn(data, key))
      .map((key) => invalid(`data[${key}]`, key, "duplicate of key present in binaryData")),
    ...(size > MAX_DATA_BYTES ? [tooLong("", MAX_DATA_BYTES)] : []),
  ];
}
