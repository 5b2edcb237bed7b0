/** Chooses the TLS files for etcd's client port: its own certificate if one is set, otherwise the members'. */
import type { SecureContextOptions } from "node:tls";
import { WhitewaterError } from "../errors.ts";
import type { ServerFiles, TlsFiles } from "../http/tls.ts";
import type { ServerSettings } from "./settings.ts";

export interface ClientTls {
  readonly files: ServerFiles;
  /** Changes the options that were read from the files to suit this port. */
  readonly adapt: (read: SecureContextOptions) => SecureContextOptions;
}

type Settings = Pick<ServerSettings, "certFile" | "keyFile" | "trustedCaFile" | "clientCertAuth">;

/** Returns undefined if clients connect without TLS. Throws WhitewaterError `config`. */
export function clientTls(settings: Settings, members: TlsFiles | undefined): ClientTls | undefined {
  const { certFile, keyFile, trustedCaFile, clientCertAuth } = settings;
  if (clientCertAuth && trustedCaFile === undefined)
    throw new WhitewaterError("config", "CLIENT_CERT_AUTH needs a TRUSTED_CA_FILE, with which clients are verified.");
  if (certFile !== undefined && keyFile !== undefined)
    return { files: { certFile, keyFile, caFile: trustedCaFile }, adapt: allowTls12 };
  if (certFile !== undefined || keyFile !== undefined || trustedCaFile !== undefined)
    throw new WhitewaterError("config", "CERT_FILE and KEY_FILE belong together, and TRUSTED_CA_FILE needs both.");
  return members && { files: members, adapt: withoutCa };
}

/** Allows TLS 1.2, as etcd does, for older clients. */
const allowTls12 = (read: SecureContextOptions): SecureContextOptions => ({ ...read, minVersion: "TLSv1.2" });

/** With a CA, the server would ask clients for certificates, which only members have. */
const withoutCa = ({ ca: _, ...rest }: SecureContextOptions): SecureContextOptions => rest;
