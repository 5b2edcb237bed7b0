/** Opens a TLS connection to a server. Loaded only when it is needed, since loading TLS would slow every command. */
import { X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import {
  checkServerIdentity,
  connect,
  createSecureContext,
  rootCertificates,
  type SecureContext,
  type SecureContextOptions,
  type TLSSocket,
} from "node:tls";
import { KvStoreError, messageOf } from "../errors.ts";
import type { Pem, TlsTarget } from "./tls-target.ts";

/** The extended key usage of clients (RFC 5280, 4.2.1.12). */
const CLIENT_AUTH = "1.3.6.1.5.5.7.3.2";

/** The server's certificate is always verified. Throws `bad-config` for certificates or keys that can't be used. */
export function connectTls(host: string, port: number, { name, ...files }: TlsTarget): TLSSocket {
  try {
    const expected = name ?? host;
    const { secureContext, membersName } = trustOf(files);
    return connect({
      host,
      port,
      ...(isIP(expected) === 0 && { servername: expected }),
      secureContext,
      checkServerIdentity: (_, peer) =>
        membersName !== undefined && namesIn(peer.subjectaltname).includes(membersName)
          ? undefined
          : checkServerIdentity(expected, peer),
    }).setNoDelay(true);
  } catch (cause) {
    throw new KvStoreError("bad-config", `The certificate or key for TLS can't be used: ${messageOf(cause)}`, {
      cause,
    });
  }
}

interface Trust {
  readonly secureContext: SecureContext;
  /** The first name of the members' certificate. A server that has it need not have the expected one. */
  readonly membersName: string | undefined;
}

let last: (Trust & { readonly id: string }) | undefined;

/** Keeps the last one, because a new one may parse all root certificates, and a drill connects many times a second. */
function trustOf(files: Omit<TlsTarget, "name">): Trust {
  const id = JSON.stringify(files);
  if (last?.id === id) return last;
  const { members = {}, ca, cert, key } = files;
  const certificate = members.cert === undefined ? undefined : new X509Certificate(members.cert);
  const secureContext = createSecureContext({
    ...memberTlsOptions(members, certificate),
    ...(ca !== undefined && { ca }),
    ...(cert !== undefined && { cert, key }),
  });
  last = { id, secureContext, membersName: namesIn(certificate?.subjectAltName)[0] };
  return last;
}

function memberTlsOptions({ cert, key, ca }: Pem, certificate: X509Certificate | undefined): SecureContextOptions {
  if (cert === undefined) return ca ? { ca } : {};
  const mayBeClient = certificate?.keyUsage?.includes(CLIENT_AUTH) ?? true;
  return {
    // The members' own certificate is trusted even if its CA is not available.
    allowPartialTrustChain: true,
    ca: [cert, ...(ca ? [ca] : rootCertificates)],
    ...(key !== undefined && mayBeClient && { cert, key }),
  };
}

/** Node.js escapes commas within a name. */
const namesIn = (altNames: string | undefined): readonly string[] => altNames?.split(", ") ?? [];
