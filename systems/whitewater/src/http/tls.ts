/** TLS files. They are read each time they are used, so that renewed files take effect without a restart. */
import type { SecureContextOptions } from "node:tls";
import type { Logger } from "@coracle/pod";
import {
  followTlsFiles,
  readTlsFiles,
  type TlsFiles as ServerFiles,
  type TlsCredentials,
} from "@coracle/pod/tls-files";
import { messageOf, WhitewaterError } from "../errors.ts";
import { type AllowedNames, allowedNames } from "./allowed-names.ts";

export type { ServerFiles };

/** What a member needs to speak TLS with the others. */
export interface TlsFiles extends ServerFiles {
  readonly caFile: string;
  /** Which certificates of the CA belong to members; default: all. */
  readonly allowed?: AllowedNames | undefined;
}

const withVersion = (read: TlsCredentials): SecureContextOptions => ({ ...read, minVersion: "TLSv1.3" });

export function readTls(files: ServerFiles): SecureContextOptions {
  try {
    return withVersion(readTlsFiles(files));
  } catch (cause) {
    throw new WhitewaterError("config", messageOf(cause), { cause });
  }
}

/**
 * Calls `use` whenever the files have been renewed, until the returned function is called. Listeners need this, because
 * they keep the files that they were created with.
 */
export const followTls = (
  files: ServerFiles,
  logger: Pick<Logger, "warn">,
  use: (renewed: SecureContextOptions) => void,
): (() => void) =>
  followTlsFiles(files, {
    current: readTlsFiles(files),
    onRenewed: (renewed) => use(withVersion(renewed)),
    onProblem: (problem) =>
      problem && logger.warn("the new files of TLS can't be used; a port keeps the former ones", { problem }),
  });

interface Settings {
  readonly tlsCertFile: string | undefined;
  readonly tlsKeyFile: string | undefined;
  readonly tlsCaFile: string | undefined;
  readonly tlsAllowedCn: string | undefined;
  readonly tlsAllowedHostname: string | undefined;
}

/** Either all three files are set or none. Throws WhitewaterError `config`. */
export function tlsFiles(settings: Settings): TlsFiles | undefined {
  const { tlsCertFile: certFile, tlsKeyFile: keyFile, tlsCaFile: caFile } = settings;
  const allowed = allowedNames(settings.tlsAllowedCn, settings.tlsAllowedHostname);
  if (certFile !== undefined && keyFile !== undefined && caFile !== undefined)
    return { certFile, keyFile, caFile, allowed };
  if (certFile !== undefined || keyFile !== undefined || caFile !== undefined)
    throw new WhitewaterError(
      "config",
      "TLS_CERT_FILE, TLS_KEY_FILE and TLS_CA_FILE belong together: set all or none.",
    );
  if (allowed === undefined) return undefined;
  throw new WhitewaterError("config", "TLS_ALLOWED_CN and TLS_ALLOWED_HOSTNAME need TLS_CA_FILE.");
}
