/** TLS files. They are read each time they are used, so that renewed files take effect without a restart. */
import type { SecureContextOptions } from "node:tls";
import { isDeepStrictEqual } from "node:util";
import type { Logger } from "@coracle/pod";
import {
  checkTlsCredentials,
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

const requireTls13 = (read: TlsCredentials): SecureContextOptions => ({ ...read, minVersion: "TLSv1.3" });

type Validity = ReturnType<typeof checkTlsCredentials>;

const isValidNow = ({ from, to }: Validity): boolean => from <= Date.now() && Date.now() <= to;

const periodOf = ({ from, to }: Validity): string =>
  `from ${new Date(from).toISOString()} to ${new Date(to).toISOString()}`;

/** The last usable content of the files. Kept outside `ServerFiles`, which is copied to Raft's worker thread. */
const lastGood = new WeakMap<ServerFiles, { credentials: TlsCredentials; valid: Validity }>();

/** Throws `config` if a certificate that is not valid now would replace one that is. */
function rememberAsLastGood(files: ServerFiles, credentials: TlsCredentials, valid: Validity): void {
  const former = lastGood.get(files);
  if (former && isValidNow(former.valid) && !isValidNow(valid))
    throw new WhitewaterError("config", `${files.certFile} is only valid ${periodOf(valid)}.`);
  lastGood.set(files, { credentials, valid });
}

function readCredentials(files: ServerFiles): TlsCredentials {
  const former = lastGood.get(files)?.credentials;
  let found: TlsCredentials | undefined;
  try {
    found = readTlsFiles(files);
    if (!isDeepStrictEqual(found, former)) rememberAsLastGood(files, found, checkTlsCredentials(files, found));
    return found;
  } catch (cause) {
    // Without earlier files, use these anyway: Node.js accepts some that our check refuses.
    const fallback = former ?? found;
    if (fallback) return fallback;
    throw new WhitewaterError("config", messageOf(cause), { cause });
  }
}

/** The present files or, while they can't be used, the last good ones. Throws `config` if there are neither. */
export const readTls = (files: ServerFiles): SecureContextOptions => requireTls13(readCredentials(files));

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
    current: readCredentials(files),
    onRenewed: (renewed, valid) => {
      rememberAsLastGood(files, renewed, valid);
      use(requireTls13(renewed));
      if (!isValidNow(valid)) logger.warn("the certificate in use is not valid now", { valid: periodOf(valid) });
    },
    onProblem: (problem) =>
      problem && logger.warn("the new files of TLS can't be used; the former ones stay in use", { problem }),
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
