/**
 * Protected mode: which addresses may use a store that has no password.
 *
 * The server decides this itself. A load balancer's source ranges cover neither its node port nor the other IP family,
 * and not every cluster enforces NetworkPolicies. It can judge only the address that it sees, so a Service in front of
 * it needs `externalTrafficPolicy: Local`.
 */
import { BlockList, isIP } from "node:net";
import { hostname } from "node:os";

/** Whether a connection's source needs no password. */
export type SourceCheck = (socket: {
  readonly remoteAddress?: string | undefined;
  readonly localAddress?: string | undefined;
}) => boolean;

/** Ranges that the internet does not route. Clusters that run short of addresses take pods' from any of them. */
const PRIVATE_NETWORKS = [
  ...["127.0.0.0/8", "10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "169.254.0.0/16"],
  ...["192.0.0.0/24", "198.18.0.0/15", "240.0.0.0/4", "::1", "fc00::/7", "fe80::/10"],
  // Istio's sidecar connects from here.
  "::6",
];

/** A pod can't ask for its cluster's range. These are the sizes of kubeadm's examples, and of a VPC at AWS. */
const POD_NETWORK_BITS = { ipv4: 16, ipv6: 56 } as const;

/**
 * Trusts private addresses and the `configured` ranges. Without those, a pod with a public address trusts its
 * neighbours. Throws RangeError for a malformed range.
 */
export function trustedNetworks(
  configured?: string,
  env: Readonly<Record<string, string | undefined>> = process.env,
): SourceCheck {
  const trusted = listOf([...PRIVATE_NETWORKS, ...rangesIn(configured ?? "")]);
  // With hostNetwork, a pod has the node's name and address, whose neighbours may be anybody's machines.
  const isInPodNetwork = Boolean(env.KUBERNETES_SERVICE_HOST) && env.POD_NAME === hostname().split(".")[0];
  return ({ remoteAddress = "", localAddress = "" }) => {
    const [remote, local] = [plain(remoteAddress), plain(localAddress)];
    if (has(trusted, remote)) return true;
    if (configured !== undefined || !isInPodNetwork || !isIP(local) || has(trusted, local)) return false;
    return has(listOf([`${local}/${POD_NETWORK_BITS[familyOf(local)]}`]), remote);
  };
}

const rangesIn = (text: string): readonly string[] => (text === "none" ? [] : text.split(/[\s,]+/).filter(Boolean));

const familyOf = (address: string): "ipv4" | "ipv6" => (isIP(address) === 6 ? "ipv6" : "ipv4");

/** Without the prefix that IPv4 has on a socket of both families, and without a zone. */
const plain = (address: string): string => address.replace(/^::ffff:(?=\d+\.)|%.*$/g, "");

type Networks = Readonly<Record<"ipv4" | "ipv6", BlockList>>;

const has = (networks: Networks, address: string): boolean =>
  isIP(address) !== 0 && networks[familyOf(address)].check(address, familyOf(address));

/** The families are kept apart, since in one BlockList `::/0` would cover IPv4 too. */
function listOf(ranges: readonly string[]): Networks {
  const networks = { ipv4: new BlockList(), ipv6: new BlockList() };
  for (const range of ranges) {
    const [, address = "", bits] = /^([^/]+)(?:\/(\d+))?$/.exec(range) ?? [];
    const family = familyOf(address);
    const maxBits = family === "ipv4" ? 32 : 128;
    if (!isIP(address) || Number(bits) > maxBits)
      throw new RangeError(`expected ranges such as 203.0.113.0/24,2001:db8::/48, got "${range}"`);
    networks[family].addSubnet(address, Number(bits ?? maxBits), family);
  }
  return networks;
}
