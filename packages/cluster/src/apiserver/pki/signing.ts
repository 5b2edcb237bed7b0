/**
 * Signs approved certificate signing requests for clients of the API. Requests for other signers are left to programs
 * that implement them.
 */
import type { CertificateSigningRequest } from "kubernetes-types/certificates/v1.js";
import { readCertificateRequest } from "../../machinery/kinds/certificate-signing-request/request.ts";
import type { Registry, Stored } from "../../machinery/types.ts";
import type { Pki } from "./pki.ts";

const RESOURCE = "certificatesigningrequests.certificates.k8s.io";
const signers = ["kubernetes.io/kube-apiserver-client", "kubernetes.io/kube-apiserver-client-kubelet"];
const MAX_SECONDS = 365 * 24 * 3600;

const hasCondition = ({ status }: CertificateSigningRequest, condition: string): boolean =>
  status?.conditions?.some(({ type }) => type === condition) ?? false;

const needsSigning = (request: CertificateSigningRequest): boolean =>
  signers.includes(request.spec.signerName) &&
  hasCondition(request, "Approved") &&
  !hasCondition(request, "Denied") &&
  !hasCondition(request, "Failed") &&
  !request.status?.certificate;

/** Follows the requests in `registry`. Returns the stop function. */
export function signCertificateRequests(registry: Registry, pki: Pki, report: (error: unknown) => void): () => void {
  return registry.subscribe(RESOURCE, ({ type, object }) => {
    if (type !== "DELETED" && needsSigning(object)) void sign(registry, pki, object).catch(report);
  });
}

async function sign(
  registry: Registry,
  pki: Pki,
  { metadata, spec }: Stored<CertificateSigningRequest>,
): Promise<void> {
  const request = readCertificateRequest(Buffer.from(spec.request, "base64").toString("latin1"));
  if (request === undefined) return; // such a request was refused when it was created
  const { expirationSeconds = MAX_SECONDS } = spec as { expirationSeconds?: number };
  const certificatePem = pki.issueClient(request, Math.min(expirationSeconds, MAX_SECONDS));
  const change = (draft: CertificateSigningRequest) => {
    if (!needsSigning(draft)) return false;
    draft.status = { ...draft.status, certificate: Buffer.from(certificatePem).toString("base64") };
    return undefined;
  };
  await registry.modify(RESOURCE, "", metadata.name, change, {
    subresource: "status",
    fieldManager: "kube-controller-manager",
  });
}
