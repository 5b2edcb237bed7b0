/** Chooses the certificate for a TLS client by the server name that it asks for (SNI, RFC 6066 3). */
import { createSecureContext, type SecureContext, type SecureContextOptions, type TlsOptions } from "node:tls";
import type { IngressCertificate } from "../ingress-table.ts";
import { candidates, hostName } from "./match.ts";

const MIN_TLS_VERSION = "TLSv1.2" satisfies SecureContextOptions["minVersion"];

export class ServerNames {
  /** By certificate and key, so that contexts are reused when only the routes change. */
  #contexts = new Map<string, SecureContext>();
  #byName = new Map<string, SecureContext>();
  #fallback: IngressCertificate | undefined;

  update(certificates: readonly IngressCertificate[]): void {
    const contexts = new Map<string, SecureContext>();
    this.#byName = new Map();
    for (const { names, certificatePem: cert, keyPem: key } of certificates) {
      const id = `${cert}${key}`;
      const context = this.#contexts.get(id) ?? createSecureContext({ cert, key, minVersion: MIN_TLS_VERSION });
      contexts.set(id, context);
      for (const name of names) if (!this.#byName.has(name)) this.#byName.set(name, context);
    }
    this.#contexts = contexts;
    // The first certificate for any name, otherwise the last one.
    this.#fallback = certificates.find(({ names }) => names.length === 0) ?? certificates.at(-1);
  }

  /**
   * The certificate for clients that ask for no name, or for a name without a certificate. A failed handshake would not
   * tell them the reason.
   */
  get fallback(): SecureContextOptions {
    return { cert: this.#fallback?.certificatePem, key: this.#fallback?.keyPem, minVersion: MIN_TLS_VERSION };
  }

  /** The context for the exact name or for its wildcard. Undefined if the fallback applies. */
  contextFor(serverName: string): SecureContext | undefined {
    return candidates(hostName(serverName))
      .map((name) => this.#byName.get(name))
      .find((context) => context !== undefined);
  }
}

export const secureOptions = (names: ServerNames): TlsOptions => ({
  ...names.fallback,
  ALPNProtocols: ["http/1.1"],
  SNICallback: (serverName, done) => done(null, names.contextFor(serverName)),
});
