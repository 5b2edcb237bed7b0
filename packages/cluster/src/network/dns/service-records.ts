/**
 * The DNS records of a Service, according to the Kubernetes DNS specification 1.1.0
 * (https://github.com/kubernetes/dns/blob/master/docs/specification.md). Pure.
 */
import type { Service } from "kubernetes-types/core/v1.js";
import type { Endpoint, EndpointSlice } from "kubernetes-types/discovery/v1.js";
import type { ZoneEntry } from "./zone.ts";

interface NamedPort {
  readonly name: string;
  readonly protocol: string;
  readonly port: number;
}

/** One address behind a headless Service. */
interface Backend {
  readonly address: string;
  /** The name of the backend within the Service: the pod's hostname, or its address with dashes. */
  readonly label: string;
  readonly ports: readonly NamedPort[];
}

/** All records of `service`. `slices` must be exactly the slices of this Service; their ready endpoints are used. */
export function serviceRecords(service: Service, slices: readonly EndpointSlice[], domain: string): ZoneEntry[] {
  const { name, namespace } = service.metadata ?? {};
  const serviceName = `${name}.${namespace}.svc.${domain}`;
  const spec = service.spec ?? {};
  if (spec.type === "ExternalName") return externalName(serviceName, spec.externalName);
  if (spec.clusterIP === "None") return headlessRecords(serviceName, backendsOf(service, slices));
  if (!spec.clusterIP) return [];
  return [
    ...clusterIpRecords(serviceName, spec.clusterIP, portsOf(service)),
    ...podNames(serviceName, backendsOf(service, slices)),
  ];
}

/** The name of the PTR records for an IPv4 address. */
export const reverseName = (address: string): string => `${address.split(".").reverse().join(".")}.in-addr.arpa`;

function externalName(serviceName: string, target: string | undefined): ZoneEntry[] {
  if (!target) return [];
  return [{ name: serviceName, record: { type: "CNAME", data: target.replace(/\.$/, "") } }];
}

function clusterIpRecords(serviceName: string, address: string, ports: readonly NamedPort[]): ZoneEntry[] {
  return [
    { name: serviceName, record: { type: "A", data: address } },
    { name: reverseName(address), record: { type: "PTR", data: serviceName } },
    ...ports.filter((port) => port.name).map((port) => srv(serviceName, port, serviceName, 100)),
  ];
}

/**
 * Each pod of the Service also has a name within the Service. The specification does not require this, but the
 * Kubernetes documentation promises it.
 */
const podNames = (serviceName: string, backends: readonly Backend[]): ZoneEntry[] =>
  backends.map(({ address, label }) => ({ name: `${label}.${serviceName}`, record: { type: "A", data: address } }));

function headlessRecords(serviceName: string, backends: readonly Backend[]): ZoneEntry[] {
  const weight = Math.max(1, Math.floor(100 / Math.max(1, backends.length)));
  return backends.flatMap(({ address, label, ports }): ZoneEntry[] => {
    const backendName = `${label}.${serviceName}`;
    return [
      { name: serviceName, record: { type: "A", data: address } },
      { name: backendName, record: { type: "A", data: address } },
      { name: reverseName(address), record: { type: "PTR", data: backendName } },
      ...ports.filter((port) => port.name).map((port) => srv(serviceName, port, backendName, weight)),
    ];
  });
}

function srv(serviceName: string, { name, protocol, port }: NamedPort, target: string, weight: number): ZoneEntry {
  return {
    name: `_${name}._${protocol.toLowerCase()}.${serviceName}`.toLowerCase(),
    record: { type: "SRV", data: { priority: 0, weight, port, target } },
  };
}

const portsOf = (service: Service): NamedPort[] =>
  (service.spec?.ports ?? []).map(({ name = "", protocol = "TCP", port }) => ({ name, protocol, port }));

/** One backend for each address. A pod can be in several slices, once for each set of ports. */
function backendsOf(service: Service, slices: readonly EndpointSlice[]): Backend[] {
  const byAddress = new Map<string, Backend>();
  for (const slice of slices)
    for (const endpoint of slice.endpoints ?? [])
      for (const address of isPublished(service, endpoint) ? endpoint.addresses : []) {
        const known = byAddress.get(address)?.ports ?? [];
        const label = endpoint.hostname ?? address.replaceAll(".", "-");
        byAddress.set(address, { address, label, ports: [...known, ...slicePorts(slice)] });
      }
  return [...byAddress.values()];
}

const isPublished = (service: Service, endpoint: Endpoint): boolean =>
  service.spec?.publishNotReadyAddresses === true || endpoint.conditions?.ready !== false;

const slicePorts = (slice: EndpointSlice): NamedPort[] =>
  (slice.ports ?? []).flatMap(({ name = "", protocol = "TCP", port }) =>
    port === undefined ? [] : [{ name, protocol, port }],
  );
