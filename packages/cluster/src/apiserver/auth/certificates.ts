/**
 * Identifies users by their client certificate: the subject's common name is the user, and its organizations are the
 * groups.
 */
import type { Socket } from "node:net";
import type { PeerCertificate, TLSSocket } from "node:tls";
import { type UserInfo, withAuthenticated } from "./user.ts";

/**
 * Caches the user of each connection, whose certificate never changes. Reading it for every request would cost as much
 * as a small request.
 */
const usersBySocket = new WeakMap<Socket, UserInfo>();

/** Undefined unless the client has a certificate of the cluster's authority. */
export function certifiedUser(socket: Socket): UserInfo | undefined {
  const { authorized, getPeerCertificate } = socket as TLSSocket;
  if (authorized !== true || getPeerCertificate === undefined) return undefined;
  const user = usersBySocket.get(socket) ?? userOf((socket as TLSSocket).getPeerCertificate());
  if (user) usersBySocket.set(socket, user);
  return user;
}

/** The extended key usage of TLS clients (RFC 5280, section 4.2.1.12). */
const CLIENT_AUTH_OID = "1.3.6.1.5.5.7.3.2";

/** Server certificates of the same authority don't identify a user. */
function userOf({ subject, ext_key_usage: usages = [] }: PeerCertificate): UserInfo | undefined {
  const [username] = [subject?.CN ?? []].flat();
  if (!username || !usages.includes(CLIENT_AUTH_OID)) return undefined;
  return { username, groups: withAuthenticated([subject.O ?? []].flat()) };
}
