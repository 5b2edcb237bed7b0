/** Computes the Service proxy's table, one row per port, from a Service and its EndpointSlices. Pure. */
import type { Service, ServicePort } from "kubernetes-types/core/v1.js";
import type { EndpointSlice, Endpoint as SliceEndpoint } from "kubernetes-types/discovery/v1.js";
import type { Address } from "../socket-address.ts";
import type { Endpoint, ListenAddress, ProxyRow } from "./messages.ts";

export interface TableContext {
  /** The addresses on which node ports are served, in addition to 127.0.0.1, and the node of each. */
  readonly nodeAddresses: ReadonlyMap<string, string>;
  /** The node of each pod, by the pod's address. */
  readonly nodeOfPod?: ReadonlyMap<string, string>;
  /** See `ProxyRow`. */
  readonly drainingUntil?: ReadonlyMap<string, number>;
  /** Whether LoadBalancer Services are also served on 127.0.0.1 with their own port. */
  readonly loopbackLoadBalancer: boolean;
}

const DEFAULT_AFFINITY_SECONDS = 10_800;

/** One row for each TCP or UDP port. Headless and ExternalName Services have none. */
export function serviceRows(service: Service, slices: readonly EndpointSlice[], context: TableContext): ProxyRow[] {
  const { name, namespace } = service.metadata ?? {};
  const spec = service.spec ?? {};
  if (spec.type === "ExternalName" || !spec.clusterIP || spec.clusterIP === "None") return [];
  return (spec.ports ?? []).flatMap((port): ProxyRow[] => {
    const protocol = port.protocol ?? "TCP";
    if (protocol !== "TCP" && protocol !== "UDP") return [];
    const affinitySeconds = affinityOf(service);
    const nodeOfPod = hasLocalTrafficPolicy(service) ? Object.fromEntries(context.nodeOfPod ?? []) : undefined;
    return [
      {
        id: `${namespace}/${name}/${port.port}/${protocol}`,
        protocol,
        listen: listenAddresses(service, port, context),
        ...backendsOf(service, port, slices),
        ...(affinitySeconds !== undefined && { affinitySeconds }),
        ...(nodeOfPod && { nodeOfPod }),
        ...(context.drainingUntil?.size ? { drainingUntil: Object.fromEntries(context.drainingUntil) } : {}),
      },
    ];
  });
}

/** For how many seconds a client keeps its endpoint. Undefined if the Service has no session affinity. */
export function affinityOf({ spec }: Service): number | undefined {
  if (spec?.sessionAffinity !== "ClientIP") return undefined;
  return spec.sessionAffinityConfig?.clientIP?.timeoutSeconds ?? DEFAULT_AFFINITY_SECONDS;
}

/** For internalTrafficPolicy: Local. */
export const hasLocalTrafficPolicy = ({ spec }: Service): boolean => spec?.internalTrafficPolicy === "Local";

/**
 * For externalTrafficPolicy: Local. Only affects node ports: a load balancer knows which nodes have endpoints, and
 * 127.0.0.1 does not belong to a node.
 */
const hasLocalExternalPolicy = ({ spec }: Service): boolean => spec?.externalTrafficPolicy === "Local";

function listenAddresses(service: Service, port: ServicePort, context: TableContext): ListenAddress[] {
  const { clusterIP, type } = service.spec ?? {};
  const localPolicy = hasLocalTrafficPolicy(service) && ({ usesClientNode: true } as const);
  const clusterAddresses = clusterIP ? [{ address: clusterIP, port: port.port, optional: false, ...localPolicy }] : [];
  return [
    ...clusterAddresses,
    ...nodePorts(service, port, context),
    ...(type === "LoadBalancer" ? loadBalancerAddresses(service, port, context) : []),
  ];
}

function nodePorts(service: Service, { nodePort }: ServicePort, { nodeAddresses }: TableContext): ListenAddress[] {
  if (!nodePort) return [];
  const nodes = [...nodeAddresses].map(([address, node]) => ({
    ...{ address, port: nodePort, optional: false },
    ...(hasLocalExternalPolicy(service) && { node }),
  }));
  return [...nodes, { address: "127.0.0.1", port: nodePort, optional: true }];
}

function loadBalancerAddresses({ status }: Service, { port }: ServicePort, context: TableContext): ListenAddress[] {
  const ingress = (status?.loadBalancer?.ingress ?? []).flatMap(({ ip }) =>
    ip?.startsWith("127.") ? [{ address: ip, port, optional: false }] : [],
  );
  if (!context.loopbackLoadBalancer) return ingress;
  return [...ingress, { address: "127.0.0.1", port, optional: true, yields: true }];
}

/** New connections go to ready endpoints or, if there are none, to terminating ones that still serve (KEP-1669). */
export function backendsOf(
  service: Service,
  port: ServicePort,
  slices: readonly EndpointSlice[],
): { readonly endpoints: Endpoint[]; readonly draining: Address[] } {
  const all = slices.flatMap((slice) => endpointsFor(port, slice));
  const ready = all.filter(({ endpoint }) => service.spec?.publishNotReadyAddresses || isReady(endpoint));
  const chosen = ready.length > 0 ? ready : all.filter(({ endpoint }) => isServingWhileTerminating(endpoint));
  const draining = all.filter((candidate) => !chosen.includes(candidate));
  const isLocal = hasLocalTrafficPolicy(service) || hasLocalExternalPolicy(service);
  const addressWithNode = ({ endpoint: { nodeName: node }, ...each }: Candidate) => ({
    ...addressOf(each),
    ...(node && { node }),
  });
  return { endpoints: chosen.map(isLocal ? addressWithNode : addressOf), draining: draining.map(addressOf) };
}

interface Candidate extends Address {
  readonly endpoint: SliceEndpoint;
}

function endpointsFor(port: ServicePort, slice: EndpointSlice): Candidate[] {
  const target = (slice.ports ?? []).find(
    ({ name, protocol }) => (name ?? "") === (port.name ?? "") && (protocol ?? "TCP") === (port.protocol ?? "TCP"),
  )?.port;
  if (target === undefined) return [];
  return (slice.endpoints ?? []).flatMap((endpoint) =>
    endpoint.addresses.slice(0, 1).map((address) => ({ endpoint, address, port: target })),
  );
}

const addressOf = ({ address, port }: Address): Address => ({ address, port });

const isReady = ({ conditions }: SliceEndpoint): boolean => conditions?.ready !== false;

const isServingWhileTerminating = ({ conditions }: SliceEndpoint): boolean =>
  conditions?.terminating === true && conditions.serving !== false;
