/**
 * Reads the environment variables that configure `preload.ts`. Has no imports, since every module makes the start of
 * every Node.js process in a pod slower.
 */
import type { PortMapLocation } from "../../machinery/address-plan.ts";

export interface Settings {
  readonly podIp: string;
  readonly hostname: string;
  /** The `address` or `address:port` of the cluster's DNS server. */
  readonly dns: string;
  readonly search: readonly string[];
  /** Other names from this pod's hosts file, in lower case. */
  readonly hosts: ReadonlyMap<string, string>;
  readonly policyFile: string | undefined;
  readonly faultsFile: string | undefined;
  /** Whether the pod has a network namespace, whose relay applies policies and delays. */
  readonly hasOwnNetwork: boolean;
  /** Only set if the cluster's addresses are virtual and mapped to ports of 127.0.0.1. */
  readonly ports: PortMapLocation | undefined;
}

/** Undefined outside of a pod. The preload then changes nothing. */
export function readSettings(env: Readonly<Record<string, string | undefined>>): Settings | undefined {
  const { CORACLE_POD_IP: podIp, CORACLE_DNS: dns } = env;
  if (!podIp || !dns) return undefined;
  return {
    podIp,
    dns,
    hostname: (env.CORACLE_POD_HOSTNAME ?? "").toLowerCase(),
    search: (env.CORACLE_DNS_SEARCH ?? "").split(" ").filter(Boolean),
    hosts: readHosts(env.CORACLE_HOSTS),
    policyFile: env.CORACLE_NETWORK_POLICY || undefined,
    faultsFile: env.CORACLE_FAULTS || undefined,
    hasOwnNetwork: Boolean(env.CORACLE_OWN_NETWORK),
    ports: env.CORACLE_PORTS ? { dir: env.CORACLE_PORTS, net: Number(dns.split(".")[1]) } : undefined,
  };
}

function readHosts(text: string | undefined): Map<string, string> {
  const hosts: unknown = text ? JSON.parse(text) : {};
  const entries = typeof hosts === "object" && hosts !== null ? Object.entries(hosts) : [];
  return new Map(entries.map(([name, address]) => [name.toLowerCase(), String(address)]));
}

const DOTS = /\./g;
const NDOTS = 5;

/**
 * The names to try one after the other, as a resolver with `options ndots:5` does. A dot at the end means that only
 * this exact name is tried.
 */
export function candidates(name: string, search: readonly string[]): string[] {
  if (name.endsWith(".")) return [name.slice(0, -1)];
  const searched = search.map((domain) => `${name}.${domain}`);
  return (name.match(DOTS)?.length ?? 0) >= NDOTS ? [name, ...searched] : [...searched, name];
}
