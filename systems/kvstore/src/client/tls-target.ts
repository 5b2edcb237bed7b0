/** Derives the CLI's TLS configuration from its flags and environment variables. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { readTextSync } from "@coracle/base/text";
import { KvStoreError, messageOf } from "../errors.ts";
import { SECRET_FILES } from "../tls/policy.ts";

/** Certificates and keys, in PEM. */
export interface Pem {
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  /** Default: the CAs that Node.js trusts. */
  readonly ca?: string | undefined;
}

export interface TlsTarget extends Pem {
  /** The name that the server's certificate must have. Default: the host. */
  readonly name?: string | undefined;
  /**
   * The members' own files, for tools that may read them. Such tools reach pods at addresses that no certificate names.
   * So they expect the first name of this certificate instead, and present it as their client certificate. Other fields
   * win.
   */
  readonly members?: Pem | undefined;
}

export interface TlsFlags {
  readonly tls?: boolean;
  readonly cacert?: string;
  readonly cert?: string;
  readonly key?: string;
  readonly sni?: string;
}

/** Undefined for a plain connection. Throws `bad-config`. */
export function tlsTargetOf({ tls, cacert, cert, key, sni }: TlsFlags, env: NodeJS.ProcessEnv): TlsTarget | undefined {
  if (tls === false) return undefined;
  if ((cert === undefined) !== (key === undefined))
    throw new KvStoreError("bad-config", "--cert and --key belong together.");
  const members = membersFiles(env);
  if (!tls && !members && (cacert ?? cert ?? sni) === undefined) return undefined;
  return { ca: read(cacert), cert: read(cert), key: read(key), name: sni, members };
}

export interface SourceTlsFlags {
  readonly from: string;
  readonly fromCacert?: string;
  readonly fromCert?: string;
  readonly fromKey?: string;
  readonly fromSni?: string;
}

/** TLS for the Redis that a restore copies. The members' certificates are not used there. Throws `bad-config`. */
export function sourceTlsOf({ from, fromCacert, fromCert, fromKey, fromSni }: SourceTlsFlags): TlsTarget | undefined {
  if ((fromCacert ?? fromCert ?? fromKey ?? fromSni) === undefined) return undefined;
  if (!from.startsWith("rediss:"))
    throw new KvStoreError(
      "bad-config",
      "--from-cacert, --from-sni, --from-cert and --from-key need --from rediss://.",
    );
  if ((fromCert === undefined) !== (fromKey === undefined))
    throw new KvStoreError("bad-config", "--from-cert and --from-key belong together.");
  return { ca: read(fromCacert), cert: read(fromCert), key: read(fromKey), name: fromSni };
}

/** A pod mounts the TLS Secret as a folder, empty if there is none. `coracle env` sets variables instead. */
function membersFiles({ KVSTORE_TLS_DIR: dir, ...env }: NodeJS.ProcessEnv): Pem | undefined {
  if (env.KVSTORE_TLS_CERT) return { cert: env.KVSTORE_TLS_CERT, key: env.KVSTORE_TLS_KEY, ca: env.KVSTORE_TLS_CA };
  if (!dir) return undefined;
  if (!existsSync(dir)) throw new KvStoreError("bad-config", `KVSTORE_TLS_DIR names ${dir}, which does not exist.`);
  const { cert, key, ca } = SECRET_FILES;
  const optional = (name: string) => (existsSync(join(dir, name)) ? read(join(dir, name)) : undefined);
  const found = { cert: optional(cert), key: optional(key), ca: optional(ca) };
  return (found.cert ?? found.key ?? found.ca) === undefined ? undefined : found;
}

function read(file: string | undefined): string | undefined {
  try {
    return file === undefined ? undefined : readTextSync(file);
  } catch (cause) {
    throw new KvStoreError("bad-config", `A file for TLS can't be read: ${messageOf(cause)}`, { cause });
  }
}
