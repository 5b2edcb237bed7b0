/**
 * The compiled form of NetworkPolicies, and the decision whether they allow a connection. Pure, and without imports.
 * The cluster compiles the policies (compile.ts), and the module that is preloaded into each pod's Node.js processes
 * decides.
 */

export interface PortRange {
  readonly protocol: string;
  readonly from: number;
  readonly to: number;
}

export interface AddressBlock {
  readonly cidr: string;
  readonly except: readonly string[];
}

/** Allows connections that match both the peers and the ports. */
export interface PolicyRule {
  /** The addresses of pods. If `blocks` is absent too, everybody is allowed. */
  readonly addresses?: readonly string[];
  readonly blocks?: readonly AddressBlock[];
  /** If absent, all ports are allowed. */
  readonly ports?: readonly PortRange[];
}

/**
 * The indexes of the rules that allow connections to or from an isolated pod. If a direction is absent, no policy
 * isolates the pod in it, and everything is allowed.
 */
export interface PodPolicy {
  readonly ingress?: readonly number[];
  readonly egress?: readonly number[];
  /**
   * The rules of each partition fault. Unlike NetworkPolicies, which add up, they only restrict: a connection must be
   * allowed by the pod's policies and by every fault.
   */
  readonly faults?: readonly FaultPolicy[];
}

export interface FaultPolicy extends Pick<PodPolicy, Direction> {
  /** Whether open connections that this fault forbids are reset instead of stalling. */
  readonly resets?: true;
}

/** One table for all pods, because a pod that connects also checks whether the other side would accept. */
export interface PolicyTable {
  readonly rules: readonly PolicyRule[];
  /** By the pod's address. Pods that no policy isolates are omitted. */
  readonly pods: Readonly<Record<string, PodPolicy>>;
  /** The endpoints of each Service, both as `address:port`, since policies apply to pods and not to Services. */
  readonly services?: Readonly<Record<string, readonly string[]>>;
  /** Addresses of nodes. Connections from a node itself (probes, port-forward, Ingress) are always allowed. */
  readonly nodeAddresses?: readonly string[];
  /** Addresses of all pods, isolated or not. */
  readonly podAddresses?: readonly string[];
}

export const noPolicy: PolicyTable = { rules: [], pods: {} };

export type Direction = "ingress" | "egress";

export interface Flow {
  readonly direction: Direction;
  /** The address of the other side. */
  readonly peer: string;
  /** The destination port. */
  readonly port: number;
  readonly protocol: "TCP" | "UDP";
}

/**
 * Whether the policies of both `podAddress` and the peer allow the connection. A Service's address is allowed if any of
 * its endpoints is, or if it has none. The proxy then chooses an endpoint, which checks the client again.
 */
export const permits = (table: PolicyTable, podAddress: string, flow: Flow): boolean =>
  allows(table, podAddress, flow, (pod) => [pod, ...(pod.faults ?? [])]);

/** Whether the connection is forbidden by a partition with `reset`, so that it is reset instead of stalled. */
export const resets = (table: PolicyTable, podAddress: string, flow: Flow): boolean =>
  !allows(table, podAddress, flow, ({ faults = [] }) => faults.filter((fault) => fault.resets));

/** Selects which of a pod's policies must allow the connection. */
type PolicyFilter = (pod: PodPolicy) => readonly FaultPolicy[];

function allows(table: PolicyTable, podAddress: string, flow: Flow, policiesOf: PolicyFilter): boolean {
  const { peer, direction } = flow;
  if (table.nodeAddresses?.includes(peer)) return true;
  const bothSidesAllow = (from: string, to: string): boolean =>
    policiesOf(table.pods[to] ?? {}).every(({ ingress }) => anyRuleAllows(table, ingress, flow, from)) &&
    policiesOf(table.pods[from] ?? {}).every(({ egress }) => anyRuleAllows(table, egress, flow, to));
  if (direction === "ingress") return bothSidesAllow(peer, podAddress);
  const endpoints = table.services?.[`${peer}:${flow.port}`];
  if (endpoints === undefined) return bothSidesAllow(podAddress, peer);
  return (
    endpoints.length === 0 ||
    endpoints.some((endpoint) => allows(table, podAddress, toEndpoint(flow, endpoint), policiesOf))
  );
}

/** Whether one of the rules allows `peer` and the port. If there is no list of rules, everything is allowed. */
const anyRuleAllows = (
  { rules }: PolicyTable,
  indices: readonly number[] | undefined,
  flow: Flow,
  peer: string,
): boolean =>
  !indices ||
  indices.some((index) => {
    const rule = rules[index];
    return rule !== undefined && allowsPort(rule.ports, flow) && matchesPeer(rule, peer);
  });

function toEndpoint(flow: Flow, endpoint: string): Flow {
  const colon = endpoint.lastIndexOf(":");
  return { ...flow, peer: endpoint.slice(0, colon), port: Number(endpoint.slice(colon + 1)) };
}

const allowsPort = (ports: readonly PortRange[] | undefined, { port, protocol }: Flow): boolean =>
  !ports ||
  ports.some((range) => (!range.protocol || range.protocol === protocol) && port >= range.from && port <= range.to);

export function matchesPeer({ addresses, blocks }: PolicyRule, peer: string): boolean {
  if (!addresses && !blocks) return true;
  if (addresses?.includes(peer)) return true;
  return (blocks ?? []).some(
    ({ cidr, except }) => cidrContains(cidr, peer) && !except.some((hole) => cidrContains(hole, peer)),
  );
}

function cidrContains(cidr: string, address: string): boolean {
  const [base = "", bits = "32"] = cidr.split("/");
  const [network, host] = [ipv4ToNumber(base), ipv4ToNumber(address)];
  if (network === undefined || host === undefined) return false;
  const blockSize = 2 ** (32 - Number(bits));
  return Math.floor(network / blockSize) === Math.floor(host / blockSize);
}

/** Converts an IPv4 address to a number. Undefined for anything else; the cluster has no IPv6. */
function ipv4ToNumber(address: string): number | undefined {
  const octets = address.split(".").map(Number);
  if (octets.length !== 4 || octets.some((octet) => !(octet >= 0 && octet <= 255))) return undefined;
  return octets.reduce((sum, octet) => sum * 256 + octet, 0);
}
