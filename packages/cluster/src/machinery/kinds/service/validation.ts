/** Validation of Services. */
import { isIP } from "node:net";
import { items } from "../../defaulting.ts";
import { jsonEqual } from "../../json.ts";
import type { ApiObject } from "../../types.ts";
import { validateCidr } from "../../validation/cidr.ts";
import { duplicate, type FieldError, forbidden, invalid } from "../../validation/field-error.ts";
import { validateLabels } from "../../validation/metadata.ts";
import {
  distinct,
  domainName,
  each,
  isSet,
  labelName,
  listed,
  oneOf,
  portNumber,
  portReference,
  present,
  protocols,
  qualifiedName,
} from "../../validation/rules.ts";
import { validateFamilies } from "./families.ts";
import { validateHealthPort, validateHealthPortUpdate } from "./health-port.ts";

export function validateService({ spec }: ApiObject): FieldError[] {
  const ports = items(spec.ports);
  const needsPorts = spec.type !== "ExternalName" && spec.clusterIP !== "None";
  return [
    ...(needsPorts ? present("spec.ports", ports) : []),
    ...each("spec.ports", ports, (path, port) => validateServicePort(path, port, ports.length > 1)),
    ...distinct("spec.ports", ports, "name"),
    ...validateDistinctPorts(ports),
    ...oneOf("spec.type", spec.type, ["ClusterIP", "ExternalName", "LoadBalancer", "NodePort"]),
    ...oneOf("spec.sessionAffinity", spec.sessionAffinity, ["ClientIP", "None"]),
    ...oneOf("spec.ipFamilyPolicy", spec.ipFamilyPolicy, ["PreferDualStack", "RequireDualStack", "SingleStack"]),
    ...validateFamilies(spec),
    ...oneOf("spec.externalTrafficPolicy", spec.externalTrafficPolicy, ["Cluster", "Local"]),
    ...oneOf("spec.internalTrafficPolicy", spec.internalTrafficPolicy, ["Cluster", "Local"]),
    ...(spec.type === "ExternalName" ? domainName("spec.externalName", spec.externalName) : []),
    ...validateLabels("spec.selector", spec.selector ?? {}),
    ...validateTraffic(spec),
    ...validateHealthPort(spec),
    ...(spec.type === "ClusterIP" ? each("spec.ports", ports, refuseNodePort) : []),
    ...refuseHeadless(spec),
  ];
}

const DAY_IN_SECONDS = 86400;

/** Checks which traffic a service accepts, and how it routes it. */
function validateTraffic({ type, externalIPs, externalTrafficPolicy, loadBalancerSourceRanges, ...spec }: ApiObject) {
  const timeout = spec.sessionAffinityConfig?.clientIP?.timeoutSeconds;
  const isExternal = type === "NodePort" || type === "LoadBalancer" || items(spec.ports).length === 0 || externalIPs;
  const onlyExternal = "may only be set for externally-accessible services";
  return [
    ...(timeout !== undefined && !(timeout > 0 && timeout <= DAY_IN_SECONDS)
      ? [
          invalid(
            "spec.sessionAffinityConfig.clientIP.timeoutSeconds",
            timeout,
            `must be greater than 0 and less than ${DAY_IN_SECONDS}`,
          ),
        ]
      : []),
    ...listed("spec.externalIPs", externalIPs, (field, address) =>
      isIP(address) ? [] : [invalid(field, address, "must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)")],
    ),
    ...listed("spec.loadBalancerSourceRanges", loadBalancerSourceRanges, validateCidr),
    ...(externalTrafficPolicy && !isExternal
      ? [invalid("spec.externalTrafficPolicy", externalTrafficPolicy, onlyExternal)]
      : []),
  ];
}

const validateServicePort = (path: string, port: ApiObject, mustBeNamed: boolean): FieldError[] => [
  ...(isSet(port.name) || mustBeNamed ? labelName(`${path}.name`, port.name) : []),
  ...portNumber(`${path}.port`, port.port),
  ...oneOf(`${path}.protocol`, port.protocol, protocols),
  ...portReference(`${path}.targetPort`, port.targetPort),
  ...(port.appProtocol === undefined ? [] : qualifiedName(`${path}.appProtocol`, port.appProtocol)),
];

function validateDistinctPorts(ports: readonly ApiObject[]): FieldError[] {
  const seen = new Set<string>();
  return ports.flatMap(({ protocol, port }, index) => {
    const key = `${protocol}/${port}`;
    if (seen.has(key)) return [duplicate(`spec.ports[${index}]`, { protocol, port })];
    seen.add(key);
    return [];
  });
}

const refuseNodePort = (path: string, { nodePort }: ApiObject): FieldError[] =>
  nodePort ? [forbidden(`${path}.nodePort`, "may not be used when `type` is 'ClusterIP'")] : [];

const refuseHeadless = ({ type, clusterIP }: ApiObject): FieldError[] =>
  clusterIP === "None" && (type === "NodePort" || type === "LoadBalancer")
    ? [invalid("spec.clusterIPs[0]", clusterIP, `may not be set to 'None' for ${type} services`)]
    : [];

/** A service keeps its address and its health check port, unless its type changes to or from ExternalName. */
export function validateServiceUpdate({ spec }: ApiObject, old: ApiObject): FieldError[] {
  if (spec.type === "ExternalName" || old.spec.type === "ExternalName" || !old.spec.clusterIP) return [];
  return [
    ...(jsonEqual(spec.clusterIPs, old.spec.clusterIPs)
      ? []
      : [invalid("spec.clusterIPs[0]", spec.clusterIPs ?? [], "may not change once set")]),
    ...validateHealthPortUpdate(spec, old.spec),
  ];
}
