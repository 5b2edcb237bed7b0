/** Reads the certificates of Ingresses from their Secrets. */
import { createPrivateKey, X509Certificate } from "node:crypto";
import type { Secret } from "kubernetes-types/core/v1.js";
import type { Ingress, IngressTLS } from "kubernetes-types/networking/v1.js";
import type { IngressCertificate } from "../proxy/ingress-table.ts";

/** All `tls` entries, each with the key of its Secret (`namespace/name`). */
export const tlsEntries = (ingresses: readonly Ingress[]): { readonly secret: string; readonly entry: IngressTLS }[] =>
  ingresses.flatMap(({ metadata, spec }) =>
    (spec?.tls ?? []).flatMap((entry) =>
      entry.secretName ? [{ secret: `${metadata?.namespace}/${entry.secretName}`, entry }] : [],
    ),
  );

/** All hosts that appear in rules or `tls` entries. A fallback certificate must cover them. */
export const hostsOf = (ingresses: readonly Ingress[]): string[] => [
  ...new Set(
    ingresses
      .flatMap(({ spec }) => [
        ...(spec?.rules ?? []).map(({ host = "" }) => host),
        ...(spec?.tls ?? []).flatMap(({ hosts }) => hosts ?? []),
      ])
      .filter((host) => host !== "")
      .map((host) => host.toLowerCase()),
  ),
];

/**
 * The certificate and key in a Secret of type kubernetes.io/tls. Undefined if one is missing, or if the key does not
 * belong to the certificate.
 */
export function certificateOf({ hosts = [] }: IngressTLS, secret: Secret | undefined): IngressCertificate | undefined {
  const certificatePem = decoded(secret, "tls.crt");
  const keyPem = decoded(secret, "tls.key");
  try {
    const isPair = new X509Certificate(certificatePem).checkPrivateKey(createPrivateKey(keyPem));
    return isPair ? { names: hosts.map((host) => host.toLowerCase()), certificatePem, keyPem } : undefined;
  } catch {
    // The data is missing or not valid PEM.
    return undefined;
  }
}

const decoded = (secret: Secret | undefined, field: string): string =>
  Buffer.from(secret?.data?.[field] ?? "", "base64").toString();
