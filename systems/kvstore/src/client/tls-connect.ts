/** Opens a TLS connection to a server. Loaded only when it is needed, since loading TLS would slow every command. */
import { X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import {
  type ConnectionOptions,
  checkServerIdentity,
  connect,
  createSecureContext,
  rootCertificates,
  type SecureContext,
  type TLSSocket,
} from "node:tls";
import { KvStoreError, messageOf } from "../errors.ts";
import type { Pem, TlsTarget } from "./tls-target.ts";

/** The extended key usage of clients (RFC 5280, 4.2.1.12). */
const CLIENT_AUTH = "1.3.6.1.5.5.7.3.2";

/** The server's certificate is always verified. Throws `bad-config` for certificates or keys that can't be used. */
export function connectTls(host: string, port: number, { members, name, ...given }: TlsTarget): TLSSocket {
  try {
    const expected = name ?? host;
    const options: ConnectionOptions = {
      checkServerIdentity: (_, peer) => checkServerIdentity(expected, peer),
      ...(members && memberTlsOptions(members, expected)),
      ...(given.ca !== undefined && { ca: given.ca }),
      ...(given.cert !== undefined && { cert: given.cert, key: given.key }),
    };
    return connect({
      host,
      port,
      ...(isIP(expected) === 0 && { servername: expected }),
      ...options,
      secureContext: contextOf(options),
    }).setNoDelay(true);
  } catch (cause) {
    throw new KvStoreError("bad-config", `The certificate or key for TLS can't be used: ${messageOf(cause)}`, {
      cause,
    });
  }
}

let last: { readonly id: string; readonly context: SecureContext } | undefined;

/** Keeps the last one, because each new one parses all root certificates, and a drill connects many times a second. */
function contextOf(options: ConnectionOptions): SecureContext {
  const id = JSON.stringify(options);
  if (last?.id !== id) last = { id, context: createSecureContext(options) };
  return last.context;
}

function memberTlsOptions({ cert, key, ca }: Pem, expected: string): ConnectionOptions {
  if (cert === undefined) return ca ? { ca } : {};
  const { subjectAltName, keyUsage } = new X509Certificate(cert);
  const [first] = namesIn(subjectAltName);
  const mayBeClient = keyUsage === undefined || keyUsage.includes(CLIENT_AUTH);
  return {
    // The members' own certificate is trusted even if its CA is not available.
    allowPartialTrustChain: true,
    ca: [cert, ...(ca ? [ca] : rootCertificates)],
    checkServerIdentity: (_, peer) =>
      first !== undefined && namesIn(peer.subjectaltname).includes(first)
        ? undefined
        : checkServerIdentity(expected, peer),
    ...(key !== undefined && mayBeClient && { cert, key }),
  };
}

/** Node.js escapes commas within a name. */
const namesIn = (altNames: string | undefined): readonly string[] => altNames?.split(", ") ?? [];
