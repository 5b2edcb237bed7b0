/**
 * Chooses the form of a response from the Accept header. All responses are JSON, even if protobuf is requested, because
 * clients that ask for protobuf accept JSON too.
 */
import { lookup } from "@coracle/base";
import { StatusError } from "../../machinery/errors.ts";

export type ResponseKind = "object" | "table" | "partial";

/** Common headers that ask for no special form. They need no parsing. */
const plain = new Set([undefined, "", "*/*", "application/json", "application/json, */*"]);
const accepted = new Set([
  "application/json",
  "application/yaml",
  "application/vnd.kubernetes.protobuf",
  "application/*",
  "*/*",
]);
const forms: Readonly<Record<string, ResponseKind>> = {
  Table: "table",
  PartialObjectMetadata: "partial",
  PartialObjectMetadataList: "partial",
};

/** Throws NotAcceptable if the server supports none of the requested forms. */
export function negotiate(accept: string | undefined): ResponseKind {
  if (plain.has(accept)) return "object";
  for (const clause of accept?.split(",") ?? []) {
    const [type = "", ...parameters] = clause.split(";").map((part) => part.trim());
    if (!accepted.has(type.toLowerCase())) continue;
    const as = parameters.find((parameter) => parameter.startsWith("as="))?.slice(3);
    if (as === undefined) return "object";
    const form = lookup(forms, as);
    if (form !== undefined && parameters.includes("g=meta.k8s.io")) return form;
  }
  throw notAcceptable();
}

/** For responses that have no table. Throws NotAcceptable if the client accepts nothing but a table. */
export function refuseTable(accept: string | undefined): void {
  if (negotiate(accept) === "table") throw notAcceptable();
}

const notAcceptable = () =>
  new StatusError(
    "NotAcceptable",
    "only the following media types are accepted: application/json, application/yaml, application/vnd.kubernetes.protobuf",
  );
