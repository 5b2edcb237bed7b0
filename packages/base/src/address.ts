/** Network addresses as text. */
import { isIPv6 } from "node:net";

/** Returns `host:port`, with an IPv6 address in brackets. */
export const joinHostPort = (host: string, port: number | string): string =>
  isIPv6(host) ? `[${host}]:${port}` : `${host}:${port}`;
