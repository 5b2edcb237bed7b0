/** Addresses and node ports of Services: kept from the old object, or allocated if a new one needs them. */

import type { AddressRange } from "../../address-plan.ts";
import { items } from "../../defaulting.ts";
import { jsonEqual } from "../../json.ts";
import type { WriteContext } from "../../resources/kind.ts";
import type { ApiObject } from "../../types.ts";
import { type FieldError, invalid } from "../../validation/field-error.ts";
import { isHeadless, setFamilies } from "./families.ts";
import { allocateHealthPort, preserveHealthPort } from "./health-port.ts";
import { nodePortProblem } from "./node-ports.ts";
import { serviceRange } from "./ranges.ts";

const hasAddress = (spec: ApiObject) => spec.type !== "ExternalName" && !isHeadless(spec);

const isExternal = ({ type }: ApiObject) => type === "NodePort" || type === "LoadBalancer";

/** Whether every port gets a node port. Other load balancers get only those that they request. */
const needsNodePorts = ({ type, allocateLoadBalancerNodePorts }: ApiObject) =>
  type === "NodePort" || (type === "LoadBalancer" && allocateLoadBalancerNodePorts !== false);

export function prepareService(service: ApiObject, _context: WriteContext, old?: ApiObject): void {
  const { spec } = service;
  service.status ??= { loadBalancer: {} };
  if (old) preserveAllocations(spec, old.spec);
  if (spec.type === "ExternalName") dropAddressing(spec);
  else setFamilies(spec);
  syncClusterIPs(spec);
}

/** Only load balancers may have these. */
const balancerFields = ["allocateLoadBalancerNodePorts", "loadBalancerClass"];

/** Keeps what the server allocated, unless the request changes it or the new type has no use for it. */
function preserveAllocations(spec: ApiObject, old: ApiObject): void {
  // A request that changes `clusterIP` but leaves `clusterIPs` as it was, such as a patch, means both.
  if (spec.clusterIP && spec.clusterIP !== old.clusterIP && jsonEqual(spec.clusterIPs, old.clusterIPs))
    spec.clusterIPs = [spec.clusterIP];
  if (hasAddress(spec) && hasAddress(old)) {
    spec.clusterIP ||= old.clusterIP;
    spec.clusterIPs ??= spec.clusterIP === old.clusterIP ? old.clusterIPs : [spec.clusterIP];
  }
  if (spec.type !== "ExternalName" && old.ipFamilies) {
    spec.ipFamilies ??= old.ipFamilies;
    spec.ipFamilyPolicy ??= old.ipFamilyPolicy;
  }
  if (!isExternal(spec) && spec.externalTrafficPolicy === old.externalTrafficPolicy) delete spec.externalTrafficPolicy;
  if (spec.type !== "LoadBalancer" && old.type === "LoadBalancer")
    for (const field of balancerFields) if (spec[field] === old[field]) delete spec[field];
  preserveHealthPort(spec, old);
  if (needsNodePorts(spec) && needsNodePorts(old)) preserveNodePorts(items(spec.ports), items(old.ports));
  else if (!isExternal(spec)) dropOldNodePorts(items(spec.ports), items(old.ports));
}

const portKey = ({ protocol, port }: ApiObject) => `${protocol}/${port}`;

function preserveNodePorts(ports: ApiObject[], oldPorts: ApiObject[]): void {
  const known = new Map(oldPorts.map((port) => [portKey(port), port.nodePort]));
  const requestedPorts = new Set(ports.map(({ nodePort }) => nodePort));
  for (const port of ports) {
    const nodePort = known.get(portKey(port));
    if (!port.nodePort && nodePort !== undefined && !requestedPorts.has(nodePort)) port.nodePort = nodePort;
  }
}

function dropOldNodePorts(ports: ApiObject[], oldPorts: ApiObject[]): void {
  const known = new Set(oldPorts.map(({ nodePort }) => nodePort));
  for (const port of ports) if (known.has(port.nodePort)) delete port.nodePort;
}

function dropAddressing(spec: ApiObject): void {
  for (const field of ["clusterIP", "clusterIPs", "ipFamilies", "ipFamilyPolicy", "internalTrafficPolicy"])
    delete spec[field];
}

/** Keeps `clusterIP` equal to the first of `clusterIPs`. */
function syncClusterIPs(spec: ApiObject): void {
  if (spec.clusterIP === "") delete spec.clusterIP;
  if (spec.clusterIP && !spec.clusterIPs?.length) spec.clusterIPs = [spec.clusterIP];
  if (!spec.clusterIP && spec.clusterIPs?.[0]) spec.clusterIP = spec.clusterIPs[0];
}

export function allocateService(service: ApiObject, context: WriteContext): FieldError[] {
  const { spec } = service;
  const owner = service.metadata?.uid ?? "";
  if (isExternal(spec)) reserveRequestedPorts(owner, spec, context);
  const errors = [
    ...(hasAddress(spec) ? allocateAddress(owner, spec, context) : []),
    ...(isExternal(spec) ? allocateNodePorts(owner, spec, context) : []),
  ];
  if (errors.length === 0) allocateHealthPort(owner, spec, context.allocations);
  return errors;
}

const MANAGED_BY = "ipaddress.kubernetes.io/managed-by";

/** The labels of IPAddresses that the server itself writes for Services. */
export const ownAddressLabels = { "ipaddress.kubernetes.io/ip-family": "IPv4", [MANAGED_BY]: "ipallocator.k8s.io" };

export const isOwnAddress = ({ metadata }: ApiObject): boolean =>
  metadata?.labels?.[MANAGED_BY] === ownAddressLabels[MANAGED_BY];

/** The cluster's own range, and those of the ServiceCIDRs that users have added. */
const rangesOf = ({ list, plan }: WriteContext): readonly AddressRange[] => [
  plan.services,
  ...list("servicecidrs.networking.k8s.io")
    .filter(({ metadata }) => metadata.name !== "kubernetes" && metadata.deletionTimestamp === undefined)
    .flatMap(({ spec }) => (spec.cidrs as string[]).flatMap((cidr) => serviceRange(plan, cidr) ?? [])),
];

function allocateAddress(owner: string, spec: ApiObject, context: WriteContext): FieldError[] {
  const { allocations, latest } = context;
  const wanted: string | undefined = spec.clusterIP;
  // A Service keeps its address even if the range is being deleted.
  if (wanted && allocations.hasAddress(owner, wanted)) {
    spec.clusterIPs = [wanted];
    return [];
  }
  const ranges = rangesOf(context);
  const refuse = (why: string) => [
    invalid("spec.clusterIPs", spec.clusterIPs ?? [], `failed to allocate IP ${wanted}: ${why}`),
  ];
  if (wanted && !ranges.some((range) => range.contains(wanted))) {
    const valid = ranges.map(({ at, size }) => `${at(0)}-${at(size - 1)}`).join(", ");
    return refuse(`the provided IP (${wanted}) is not in the valid range. The range of valid IPs is ${valid}`);
  }
  // Whoever creates an IPAddress reserves that address.
  const isReserved = (address: string) => {
    const ipAddress = latest("ipaddresses.networking.k8s.io", "", address);
    return ipAddress !== undefined && !isOwnAddress(ipAddress);
  };
  const address = allocations.takeAddress(owner, ranges, isReserved, wanted);
  if (!address) return refuse(wanted ? "provided IP is already allocated" : "range is full");
  spec.clusterIP = address;
  spec.clusterIPs = [address];
  return [];
}

/** Reserves the requested ports first, so that no random one collides with them. Taken ones are refused later. */
function reserveRequestedPorts(owner: string, spec: ApiObject, { allocations }: WriteContext): void {
  if (spec.healthCheckNodePort) allocations.takeNodePort(owner, "TCP", spec.healthCheckNodePort);
  for (const { protocol, nodePort } of items(spec.ports))
    if (nodePort) allocations.takeNodePort(owner, protocol, nodePort);
}

/** Stops at the first port that it can't allocate, since the others would mostly fail for the same reason. */
function allocateNodePorts(owner: string, spec: ApiObject, context: WriteContext): FieldError[] {
  for (const [index, port] of items(spec.ports).entries()) {
    if (!port.nodePort && !needsNodePorts(spec)) continue;
    const refuse = (why: string) => [invalid(`spec.ports[${index}].nodePort`, port.nodePort ?? 0, why)];
    const problem = port.nodePort && nodePortProblem(port.nodePort);
    if (problem) return refuse(problem);
    const taken = context.allocations.takeNodePort(owner, port.protocol, port.nodePort || undefined);
    if (taken === undefined) return refuse(port.nodePort ? "provided port is already allocated" : "range is full");
    port.nodePort = taken;
  }
  return [];
}
