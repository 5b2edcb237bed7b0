import type { CertificateSigningRequest } from "kubernetes-types/certificates/v1.js";
import { listMapKeys } from "../../merge-schema/merge-schema.ts";
import { ageColumn, column, NONE, nameColumn, printer } from "../../print/columns.ts";
import { humanDuration } from "../../print/duration.ts";
import { forbiddenObject } from "../../resources/errors.ts";
import type { Kind, WriteContext } from "../../resources/kind.ts";
import type { ApiObject } from "../../types.ts";
import { type FieldError, invalid, required } from "../../validation/field-error.ts";
import { present } from "../../validation/rules.ts";
import { readCertificateRequest } from "./request.ts";

/**
 * The kind CertificateSigningRequest. The server records its author. The request itself never changes, and approval is
 * a subresource.
 */
export const certificateSigningRequest: Kind = {
  apiVersion: "certificates.k8s.io/v1",
  kind: "CertificateSigningRequest",
  plural: "certificatesigningrequests",
  scope: "Cluster",
  shortNames: ["csr"],
  subresources: ["approval", "status"],
  mergeSchema: { status: { fields: { conditions: listMapKeys(["type"]) } } },
  admit,
  prepare,
  validate,
  printer: printer<CertificateSigningRequest>(
    nameColumn,
    ageColumn,
    column("SignerName", ({ spec }) => spec.signerName || NONE),
    column("Requestor", ({ spec }) => spec.username ?? ""),
    column("RequestedDuration", ({ spec }) => durationOf(spec)),
    column("Condition", statusOf),
  ),
};

const CLIENT_SIGNER = "kubernetes.io/kube-apiserver-client";

const resource = { group: "certificates.k8s.io", plural: "certificatesigningrequests" };
const MIN_SECONDS = 600;

const requestOf = ({ spec }: ApiObject) =>
  readCertificateRequest(Buffer.from(String(spec?.request ?? ""), "base64").toString("latin1"));

/** Refuses certificates of the group `system:masters`: it has all rights, and a certificate can't be revoked. */
function admit(object: ApiObject, _context: WriteContext, old?: ApiObject): void {
  if (old || object.spec?.signerName !== CLIENT_SIGNER) return;
  if (!requestOf(object)?.organizations.includes("system:masters")) return;
  const why = `use of ${CLIENT_SIGNER} signer with system:masters group is not allowed`;
  throw forbiddenObject(resource, object.metadata?.name ?? "", why);
}

function prepare(object: ApiObject, _context: WriteContext, old?: ApiObject): void {
  if (old) object.spec = old.spec;
  else object.status = {};
}

function validate(object: ApiObject): FieldError[] {
  const { request, signerName, usages, expirationSeconds } = object.spec ?? {};
  return [
    ...(request === undefined ? [required("spec.request")] : []),
    ...(request !== undefined && !requestOf(object)
      ? [invalid("spec.request", request, "PEM block type must be CERTIFICATE REQUEST, signed with its own key")]
      : []),
    ...present("spec.usages", usages, "usages must be specified"),
    ...present("spec.signerName", signerName),
    ...(expirationSeconds < MIN_SECONDS
      ? [
          invalid(
            "spec.expirationSeconds",
            expirationSeconds,
            "may not specify a duration less than 600 seconds (10 minutes)",
          ),
        ]
      : []),
  ];
}

/** The decision, then whether a certificate was issued. */
function statusOf({ status }: CertificateSigningRequest): string {
  const has = (condition: string) => status?.conditions?.some(({ type }) => type === condition);
  const decision = has("Denied") ? "Denied" : has("Approved") ? "Approved" : "Pending";
  return [decision, ...(has("Failed") ? ["Failed"] : []), ...(status?.certificate ? ["Issued"] : [])].join(",");
}

function durationOf(spec: object): string {
  const { expirationSeconds } = spec as { expirationSeconds?: number };
  return expirationSeconds === undefined ? NONE : humanDuration(expirationSeconds * 1000);
}
