import { isIP } from "node:net";
import type { FastifyRequest } from "fastify";

/**
 * The address by which a client is limited.
 *
 * `trustedHops` is the number of proxies in front of this node. Each appends the address of its caller to
 * `X-Forwarded-For`. Anything to the left of these entries comes from the client and can't be trusted. With fewer
 * entries than proxies, the request came another way, and only the address of the connection counts.
 */
export function clientAddress(socketAddress: string, forwardedFor: string | undefined, trustedHops: number): string {
  const own = plain(socketAddress);
  if (trustedHops === 0 || forwardedFor === undefined) return own;
  const entries = forwardedFor.split(",");
  if (entries.length < trustedHops) return own;
  const entry = plain((entries[entries.length - trustedHops] ?? "").trim());
  return isIP(entry) === 0 ? own : entry;
}

export function addressOf({ socket, headers }: FastifyRequest, trustedHops: number): string {
  const forwarded = headers["x-forwarded-for"];
  const text = Array.isArray(forwarded) ? forwarded.join(",") : forwarded;
  return clientAddress(socket.remoteAddress ?? "", text, trustedHops);
}

/** Converts an IPv4 address in IPv6 notation to plain IPv4. */
const plain = (address: string): string => address.replace(/^::ffff:(?=\d+\.\d+\.\d+\.\d+$)/i, "");
