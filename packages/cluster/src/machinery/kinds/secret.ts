/** The Kubernetes kind Secret: its defaults, validation and columns in `kubectl get`. */
import { lookup } from "@coracle/base";
import type { Secret } from "kubernetes-types/core/v1.js";
import { checkBase64 } from "../base64.ts";
import { setDefaults } from "../defaulting.ts";
import { jsonSyntaxError } from "../json-error.ts";
import { ageColumn, column, count, nameColumn, printer, sizeOf } from "../print/columns.ts";
import type { Kind } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
import { MAX_DATA_BYTES, sizeOfData, validateImmutableData, validateKeys } from "../validation/config-data.ts";
import { type FieldError, invalid, required, tooLong } from "../validation/field-error.ts";
import { immutable, present } from "../validation/rules.ts";

export const secret: Kind = {
  apiVersion: "v1",
  kind: "Secret",
  plural: "secrets",
  scope: "Namespaced",
  selectableFields: ["type"],
  defaults,
  prepare: ({ data }, _context, old) => checkBase64(data, old?.data),
  validate,
  validateUpdate: (object, old) => [...immutable("type", object.type, old.type), ...validateImmutableData(object, old)],
  printer: printer<Secret>(
    nameColumn,
    column("Type", ({ type }) => type ?? ""),
    count("Data", ({ data }) => sizeOf(data)),
    ageColumn,
  ),
};

/** `stringData` can only be written: it becomes part of `data`. */
function defaults(object: ApiObject): void {
  setDefaults(object, { type: "Opaque" });
  if (!object.stringData) return;
  object.data ??= {};
  for (const [key, text] of Object.entries(object.stringData))
    object.data[key] = Buffer.from(String(text)).toString("base64");
  delete object.stringData;
}

/** The keys that a secret must have, by its type. */
const keysOfType: Readonly<Record<string, readonly string[]>> = {
  "kubernetes.io/tls": ["tls.crt", "tls.key"],
  "kubernetes.io/dockerconfigjson": [".dockerconfigjson"],
  "kubernetes.io/dockercfg": [".dockercfg"],
  "kubernetes.io/ssh-auth": ["ssh-privatekey"],
};

const ACCOUNT = "kubernetes.io/service-account.name";
const HIDDEN = "<secret contents redacted>";

/** Further checks of a secret, by its type. */
const checksOfType: Readonly<Record<string, (secret: ApiObject) => FieldError[]>> = {
  "kubernetes.io/service-account-token": ({ metadata }) =>
    present(`metadata.annotations[${ACCOUNT}]`, metadata?.annotations?.[ACCOUNT]),
  "kubernetes.io/basic-auth": ({ data }) =>
    data?.username === undefined && data?.password === undefined
      ? [required("data[username]"), required("data[password]")]
      : [],
  "kubernetes.io/dockerconfigjson": ({ data }) => validateJson("data[.dockerconfigjson]", data?.[".dockerconfigjson"]),
  "kubernetes.io/dockercfg": ({ data }) => validateJson("data[.dockercfg]", data?.[".dockercfg"]),
};

/** The message never quotes the value, since it is secret. */
function validateJson(field: string, encoded: unknown): FieldError[] {
  if (encoded === undefined) return [];
  const text = Buffer.from(String(encoded), "base64").toString("utf8");
  try {
    JSON.parse(text);
    return [];
  } catch {
    return [invalid(field, HIDDEN, jsonSyntaxError(text))];
  }
}

function validate({ metadata, type, data }: ApiObject): FieldError[] {
  const missing = (lookup(keysOfType, type) ?? []).filter((key) => data?.[key] === undefined);
  return [
    ...validateKeys("data", data),
    ...(sizeOfData(data, "base64") > MAX_DATA_BYTES ? [tooLong("data", MAX_DATA_BYTES)] : []),
    ...missing.map((key) => required(`data[${key}]`)),
    ...(lookup(checksOfType, type)?.({ metadata, data }) ?? []),
  ];
}
