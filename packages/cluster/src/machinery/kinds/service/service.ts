/** The Kubernetes kind Service: its defaults, validation and columns in `kubectl get`. */
import type { Service, ServicePort } from "kubernetes-types/core/v1.js";
import { items, setDefaults, specOf } from "../../defaulting.ts";
import { atomic, conditions, listBy } from "../../merge-schema/merge-schema.ts";
import {
  ageColumn,
  column,
  formatIngress,
  formatLabels,
  NONE,
  nameColumn,
  printer,
  wide,
} from "../../print/columns.ts";
import type { Kind } from "../../resources/kind.ts";
import type { ApiObject } from "../../types.ts";
import { ignoredFieldWarnings } from "../../validation/ignored-fields.ts";
import { allocateService, prepareService } from "./addresses.ts";
import { validateService, validateServiceUpdate } from "./validation.ts";

export const service: Kind = {
  apiVersion: "v1",
  kind: "Service",
  plural: "services",
  scope: "Namespaced",
  shortNames: ["svc"],
  categories: ["all"],
  subresources: ["proxy", "status"],
  selectableFields: ["spec.clusterIP", "spec.type"],
  nameRule: "label1035",
  isCreatedByPut: true,
  mergeSchema: {
    spec: { fields: { ports: listBy(["port", "protocol"]), selector: atomic } },
    status: { fields: { conditions } },
  },
  defaults,
  prepare: prepareService,
  validate: validateService,
  validateUpdate: validateServiceUpdate,
  allocate: allocateService,
  warnings,
  printer: printer<Service>(
    nameColumn,
    column("Type", ({ spec }) => spec?.type ?? "ClusterIP"),
    column("Cluster-IP", ({ spec }) => spec?.clusterIP || NONE),
    column("External-IP", externalIpOf),
    column("Port(s)", ({ spec }) => spec?.ports?.map(formatPort).join(",") || NONE),
    ageColumn,
    wide("Selector", ({ spec }) => formatLabels(spec?.selector)),
  ),
};

function defaults(object: ApiObject): void {
  const spec = setDefaults(specOf(object), { type: "ClusterIP", sessionAffinity: "None" });
  if (spec.sessionAffinity === "ClientIP") defaultAffinity(spec);
  for (const port of items(spec.ports)) {
    setDefaults(port, { protocol: "TCP" });
    port.targetPort ||= port.port;
  }
  if (spec.type !== "ExternalName") setDefaults(spec, { internalTrafficPolicy: "Cluster" });
  const isExternal = spec.type === "NodePort" || spec.type === "LoadBalancer";
  if (isExternal || (spec.type === "ClusterIP" && spec.externalIPs?.length > 0))
    setDefaults(spec, { externalTrafficPolicy: "Cluster" });
  if (spec.type === "LoadBalancer") setDefaults(spec, { allocateLoadBalancerNodePorts: true });
}

function defaultAffinity(spec: ApiObject): void {
  spec.sessionAffinityConfig ??= {};
  spec.sessionAffinityConfig.clientIP = setDefaults(spec.sessionAffinityConfig.clientIP ?? {}, {
    timeoutSeconds: 10800,
  });
}

const ignoredFields = ["externalIPs", "loadBalancerSourceRanges", "trafficDistribution"];

function warnings({ spec = {} }: ApiObject): string[] {
  const { type, externalIPs, externalName, clusterIP, loadBalancerIP } = spec;
  const externalAddresses: readonly string[] = Array.isArray(externalIPs) ? externalIPs : [];
  const isHeadless = clusterIP === "None";
  const isExternal = type === "ExternalName";
  return [
    ...(isHeadless && loadBalancerIP ? ["spec.loadBalancerIP is ignored for headless services"] : []),
    ...(isHeadless && externalAddresses.length > 0 ? ["spec.externalIPs is ignored for headless services"] : []),
    ...externalAddresses.flatMap((address, i) => leadingZeroWarning(`spec.externalIPs[${i}]`, String(address))),
    ...(isExternal && externalAddresses.length > 0
      ? ['spec.externalIPs is ignored when spec.type is "ExternalName"']
      : []),
    ...(!isExternal && externalName ? ['spec.externalName is ignored when spec.type is not "ExternalName"'] : []),
    ...ignoredFieldWarnings(ignoredFields, spec, "spec"),
  ];
}

/** Some programs read a leading zero as octal, so `010` is eight. */
function leadingZeroWarning(path: string, address: string): string[] {
  const plain = address.replace(/(^|\.)0+(?=\d)/g, "$1");
  const warning = `non-standard IP address ${JSON.stringify(address)} will be considered invalid in a future Kubernetes release`;
  return plain === address ? [] : [`${path}: ${warning}: use ${JSON.stringify(plain)}`];
}

function externalIpOf({ spec, status }: Service): string {
  const listed = spec?.externalIPs?.join(",") ?? "";
  if (spec?.type === "ExternalName") return spec.externalName ?? "";
  if (spec?.type !== "LoadBalancer") return listed || NONE;
  const all = [formatIngress(status?.loadBalancer), listed].filter(Boolean).join(",");
  return all || "<pending>";
}

const formatPort = ({ port, nodePort, protocol = "TCP" }: ServicePort): string =>
  nodePort ? `${port}:${nodePort}/${protocol}` : `${port}/${protocol}`;
