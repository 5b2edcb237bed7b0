/**
 * `dns.lookup` for pods. In Node.js this function uses the C library, which reads the host's files and does not know
 * the cluster. This version asks the cluster's DNS server, and follows the pod's own resolv.conf and hosts file.
 */
import type dns from "node:dns";
import net from "node:net";
import { SystemError } from "../errors.ts";
import { HOST } from "./host.ts";
import { candidates, type Settings } from "./settings.ts";

export interface LookupOptions {
  readonly family?: number | "IPv4" | "IPv6" | undefined;
  readonly all?: boolean | undefined;
}

export interface LookupAddress {
  readonly address: string;
  readonly family: 4 | 6;
}

export type Lookup = (hostname: string, options: LookupOptions) => Promise<LookupAddress[]>;

type Family = 0 | 4 | 6;

/**
 * Errors that mean that the name does not exist, so the next candidate is tried. REFUSED is the answer for names
 * outside the cluster if the host has no resolvers. Other errors say nothing about the name.
 */
const notFoundCodes = new Set(["ENOTFOUND", "ENODATA", "EREFUSED"]);

/**
 * Resolves with at least one address. Rejects with ENOTFOUND, or with EAI_AGAIN if the cluster's DNS server does not
 * answer.
 */
export function createLookup(settings: Settings, resolver: () => dns.promises.Resolver): Lookup {
  return async (hostname, options) => {
    const family = familyOf(options.family);
    const literal = net.isIP(hostname);
    if (literal !== 0) return [{ address: hostname, family: literal === 6 ? 6 : 4 }];
    const known = hostsFileAddress(settings, hostname.toLowerCase());
    if (known && family !== 6) return [{ address: known, family: 4 }];
    for (const name of known ? [] : candidates(hostname, settings.search)) {
      const addresses = await query(resolver(), name, family, hostname);
      if (addresses.length > 0) return addresses;
    }
    throw lookupError("ENOTFOUND", hostname);
  };
}

function hostsFileAddress({ podIp, hostname, hosts }: Settings, name: string): string | undefined {
  if (name === "localhost" || name.endsWith(".localhost") || name === hostname) return podIp;
  return hosts.get(name) ?? (name === HOST.name ? HOST.address : undefined);
}

const familyOf = (family: LookupOptions["family"]): Family =>
  family === 4 || family === "IPv4" ? 4 : family === 6 || family === "IPv6" ? 6 : 0;

/** Asks for IPv4 first, as the cluster has nothing else; for IPv6 if requested, or if there is no IPv4 address. */
async function query(
  resolver: dns.promises.Resolver,
  name: string,
  family: Family,
  hostname: string,
): Promise<LookupAddress[]> {
  const ipv4Addresses = family === 6 ? [] : await emptyIfNotFound(resolver.resolve4(name), hostname);
  if (ipv4Addresses.length > 0 || family === 4) return ipv4Addresses.map((address) => ({ address, family: 4 }));
  return (await emptyIfNotFound(resolver.resolve6(name), hostname)).map((address) => ({ address, family: 6 }));
}

async function emptyIfNotFound(answer: Promise<string[]>, hostname: string): Promise<string[]> {
  try {
    return await answer;
  } catch (error) {
    if (error instanceof Error && "code" in error && notFoundCodes.has(String(error.code))) return [];
    throw lookupError("EAI_AGAIN", hostname, error);
  }
}

/** The same error as that of Node's own lookup. The numbers are libuv's UV_EAI_NONAME and UV_EAI_AGAIN. */
const lookupError = (code: "ENOTFOUND" | "EAI_AGAIN", hostname: string, cause?: unknown): SystemError =>
  new SystemError("getaddrinfo", code, code === "ENOTFOUND" ? -3008 : -3001, hostname, cause);
