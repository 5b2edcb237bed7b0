/**
 * What an operator allows certain peers beyond others, by address, in the form of Bitcoin Core's `whitelist`:
 * `permissions@address`, such as `noban,relay@10.0.0.0/8`.
 */
import { BlockList, isIP } from "node:net";
import { P2pError } from "./errors.ts";

const PERMISSIONS = [
  /** It may ask for transactions that are not announced yet, and for filtered blocks. Without effect here. */
  "bloomfilter",
  /** It is never disconnected or discouraged for what it sends. */
  "noban",
  /** What it sends is passed on even if it is in the pool already. It is not told which fees this node wants. */
  "forcerelay",
  /** Its transactions are taken even if this node takes none from others. */
  "relay",
  /** It may ask for the whole mempool. */
  "mempool",
  /** It gets headers even while this node's chain has too little work. Nobody has a limit on old blocks. */
  "download",
  /** It may ask for addresses again and again. Without effect here. */
  "addr",
] as const;
export type Permission = (typeof PERMISSIONS)[number];

/** Includes those that others imply. */
export type Permissions = ReadonlySet<Permission>;

const NONE: Permissions = new Set();
/** What an entry grants that names an address but no permissions. */
const DEFAULT_PERMISSIONS: readonly Permission[] = ["noban", "mempool", "download", "relay"];
const IMPLIED_BY: Readonly<Partial<Record<Permission, readonly Permission[]>>> = {
  noban: ["download"],
  forcerelay: ["relay"],
};

export interface PermissionOptions {
  /** Whether peers without a list of permissions may relay: `whitelistrelay`. Default: true. */
  readonly relays?: boolean | undefined;
  /** Whether they may force it: `whitelistforcerelay`. Default: false. */
  readonly forcesRelay?: boolean | undefined;
  /** The permissions of all inbound peers: entries of `whitebind`, with the node's own address. */
  readonly ofInbound?: readonly string[] | undefined;
}

/** A peer's permissions, by its address and the connection's direction. */
export type PermissionsOf = (host: string, isInbound: boolean) => Permissions;

/** Throws P2pError `unsuitable` for a wrong entry. */
export function permissionsOf(
  entries: readonly string[],
  { relays = true, forcesRelay = false, ofInbound = [] }: PermissionOptions = {},
): PermissionsOf {
  const implicitWithoutForce = DEFAULT_PERMISSIONS.filter(
    (permission) => permission !== "relay" || relays || forcesRelay,
  );
  const implicit: readonly Permission[] = forcesRelay ? [...implicitWithoutForce, "forcerelay"] : implicitWithoutForce;
  const grantedBy = (entry: string): readonly Permission[] =>
    entry.includes("@") ? grantsOf(entry.slice(0, entry.indexOf("@"))) : implicit;
  const rules = entries.map((entry) => ({
    hosts: hostsOf(entry.slice(entry.indexOf("@") + 1)),
    granted: grantedBy(entry),
    directions: directionsOf(entry),
  }));
  const inbound = ofInbound.flatMap(grantedBy);
  return (host, isInbound) => {
    const family = isIP(host) === 6 ? "ipv6" : "ipv4";
    const granted = rules.filter(
      ({ hosts, directions }) =>
        directions.includes(isInbound ? "in" : "out") && isIP(host) !== 0 && hosts.check(host, family),
    );
    const all = [...granted.flatMap((rule) => rule.granted), ...(isInbound ? inbound : [])];
    return all.length === 0 ? NONE : new Set(all);
  };
}

const DIRECTIONS: readonly string[] = ["in", "out"];

/** An entry that names no direction applies to both. In Bitcoin Core it applies to inbound peers only. */
function directionsOf(entry: string): readonly string[] {
  const names = entry.split(/[,@]/).filter((name) => DIRECTIONS.includes(name));
  return names.length > 0 ? names : DIRECTIONS;
}

const grantsOf = (names: string): readonly Permission[] => names.split(",").filter(Boolean).flatMap(grantOf);

function grantOf(name: string): readonly Permission[] {
  if (name === "all") return PERMISSIONS;
  if (DIRECTIONS.includes(name)) return [];
  const permission = PERMISSIONS.find((each) => each === name || (name === "bloom" && each === "bloomfilter"));
  if (permission === undefined) throw new P2pError("unsuitable", `Invalid P2P permission: '${name}'`);
  return [permission, ...(IMPLIED_BY[permission] ?? [])];
}

function hostsOf(subnet: string): BlockList {
  const [address = "", mask = isIP(address) === 6 ? "128" : "32", ...more] = subnet.split("/");
  const family = isIP(address) === 6 ? "ipv6" : "ipv4";
  // An empty length must not count as 0, which would mean everybody.
  const bits = /^\d{1,3}$/.test(mask) && more.length === 0 ? Number(mask) : Number.NaN;
  const hosts = new BlockList();
  try {
    hosts.addSubnet(address, bits, family);
  } catch (cause) {
    throw new P2pError("unsuitable", `Invalid netmask specified in -whitelist: '${subnet}'`, { cause });
  }
  return hosts;
}
