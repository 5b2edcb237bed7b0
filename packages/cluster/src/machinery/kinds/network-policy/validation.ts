/** Validation of NetworkPolicies. */
import { items } from "../../defaulting.ts";
import type { ApiObject } from "../../types.ts";
import { INVALID_CIDR, isWithin, parseCidr } from "../../validation/cidr.ts";
import { type FieldError, forbidden, invalid, required } from "../../validation/field-error.ts";
import { each, isSet, oneOf, portReference, protocols } from "../../validation/rules.ts";
import { validateSelector } from "../../validation/selector.ts";

export const validateNetworkPolicy = ({ spec }: ApiObject): FieldError[] => [
  ...validateSelector("spec.podSelector", spec.podSelector),
  ...each("spec.ingress", items(spec.ingress), (path, rule) => validateRule(path, rule, "from")),
  ...each("spec.egress", items(spec.egress), (path, rule) => validateRule(path, rule, "to")),
  ...(spec.policyTypes as unknown[]).flatMap((type, index) =>
    oneOf(`spec.policyTypes[${index}]`, type, ["Egress", "Ingress"]),
  ),
];

const validateRule = (path: string, rule: ApiObject, peers: "from" | "to"): FieldError[] => [
  ...each(`${path}.ports`, items(rule.ports), validatePort),
  ...each(`${path}.${peers}`, items(rule[peers]), validatePeer),
];

const validatePort = (path: string, { protocol, port, endPort }: ApiObject): FieldError[] => [
  ...oneOf(`${path}.protocol`, protocol, protocols),
  ...(port === undefined ? [] : portReference(`${path}.port`, port)),
  ...validateEndPort(`${path}.endPort`, port, endPort),
];

function validateEndPort(field: string, port: unknown, endPort: unknown): FieldError[] {
  if (endPort === undefined) return [];
  if (port === undefined)
    return [required(field.replace("endPort", "port"), "must be specified when `endPort` is set")];
  if (typeof port === "string") return [invalid(field, endPort, "may not be specified when `port` is non-numeric")];
  const isBelow = Number(endPort) < Number(port);
  return [
    ...portReference(field, endPort),
    ...(isBelow ? [invalid(field, endPort, "must be greater than or equal to `port`")] : []),
  ];
}

function validatePeer(path: string, { podSelector, namespaceSelector, ipBlock }: ApiObject): FieldError[] {
  const selectors = [
    ...(podSelector ? validateSelector(`${path}.podSelector`, podSelector) : []),
    ...(namespaceSelector ? validateSelector(`${path}.namespaceSelector`, namespaceSelector) : []),
  ];
  const chosen = [podSelector, namespaceSelector, ipBlock].filter(Boolean).length;
  if (chosen === 0) return [required(path, "must specify a peer")];
  if (ipBlock && chosen > 1) return [...selectors, forbidden(path, "may not specify both ipBlock and another peer")];
  return [...selectors, ...(ipBlock ? validateBlock(`${path}.ipBlock`, ipBlock) : [])];
}

function validateBlock(path: string, { cidr, except }: ApiObject): FieldError[] {
  if (!isSet(cidr)) return [required(`${path}.cidr`)];
  const whole = parseCidr(cidr);
  if (!whole) return [invalid(`${path}.cidr`, cidr, INVALID_CIDR)];
  return ((except as unknown[] | undefined) ?? []).flatMap((text, index) => {
    const field = `${path}.except[${index}]`;
    const part = parseCidr(text);
    if (!part) return [invalid(field, text, INVALID_CIDR)];
    return isWithin(part, whole) ? [] : [invalid(field, text, "must be a strict subset of `cidr`")];
  });
}
