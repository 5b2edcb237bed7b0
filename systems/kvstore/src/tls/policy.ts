/** Derives the TLS policy for clients from the settings, and refuses contradictory ones. */
import { join } from "node:path";
import type { TlsFiles } from "@coracle/pod/tls-files";
import { KvStoreError } from "../errors.ts";

/** The files of a folder, named as in a Secret of the type `kubernetes.io/tls`. */
export const SECRET_FILES = { cert: "tls.crt", key: "tls.key", ca: "ca.crt" } as const;

export interface TlsSettings {
  readonly tlsDir: string | undefined;
  readonly tlsCertFile: string | undefined;
  readonly tlsKeyFile: string | undefined;
  readonly tlsCaFile: string | undefined;
  readonly tlsRequired: boolean | undefined;
  readonly tlsAuthClients: "no" | "optional" | "yes";
}

export interface TlsPolicy {
  /** `caFile` is set exactly if clients are asked for a certificate. */
  readonly files: TlsFiles;
  /** Whether plain clients are refused. */
  readonly isRequired: boolean;
  readonly needsClientCertificate: boolean;
  /** A folder that may be empty for now. Kubernetes mounts an optional Secret that does not exist yet like this. */
  readonly optionalDir: string | undefined;
}

/** Undefined if there is no TLS. Throws `bad-config`. */
export function tlsPolicyOf(settings: TlsSettings): TlsPolicy | undefined {
  const { tlsDir, tlsCertFile, tlsKeyFile, tlsCaFile, tlsRequired, tlsAuthClients } = settings;
  const inDir = (name: string): string | undefined => (tlsDir === undefined ? undefined : join(tlsDir, name));
  const certFile = tlsCertFile ?? inDir(SECRET_FILES.cert);
  const keyFile = tlsKeyFile ?? inDir(SECRET_FILES.key);
  const asksClients = tlsAuthClients !== "no";
  if (certFile === undefined || keyFile === undefined) {
    if ((certFile ?? keyFile ?? tlsCaFile) === undefined && !tlsRequired && !asksClients) return undefined;
    throw badConfig("TLS needs a certificate and its key: set TLS_CERT_FILE and TLS_KEY_FILE, or KVSTORE_TLS_DIR.");
  }
  const caFile = asksClients ? (tlsCaFile ?? inDir(SECRET_FILES.ca)) : undefined;
  if (asksClients && caFile === undefined)
    throw badConfig("TLS_AUTH_CLIENTS needs TLS_CA_FILE, to verify clients with.");
  if (!asksClients && tlsCaFile !== undefined)
    throw badConfig("TLS_CA_FILE is for verifying clients: set TLS_AUTH_CLIENTS to yes or optional, or leave it out.");
  const needsClientCertificate = tlsAuthClients === "yes";
  if (needsClientCertificate && tlsRequired === false)
    throw badConfig(
      "With TLS_REQUIRED=false, plain clients would get past TLS_AUTH_CLIENTS=yes. Use optional meanwhile.",
    );
  const hasOwnFile = tlsCertFile !== undefined;
  const isRequired = tlsRequired ?? (needsClientCertificate || hasOwnFile);
  return {
    files: { certFile, keyFile, caFile },
    isRequired,
    needsClientCertificate,
    optionalDir: isRequired || hasOwnFile ? undefined : tlsDir,
  };
}

const badConfig = (message: string): KvStoreError => new KvStoreError("bad-config", message);
