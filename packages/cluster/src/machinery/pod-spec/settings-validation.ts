/** Validation of the settings of a pod other than containers and volumes: names, DNS, security, placement. */
import { isIP } from "node:net";
import { items } from "../defaulting.ts";
import { qualifiedNameProblems, subdomainProblems } from "../name-formats.ts";
import type { ApiObject } from "../types.ts";
import { duplicate, type FieldError, invalid, required } from "../validation/field-error.ts";
import { validateLabels } from "../validation/metadata.ts";
import {
  each,
  ipAddress,
  isSet,
  labelName,
  labelValue,
  objectName,
  oneOf,
  present,
  qualifiedName,
} from "../validation/rules.ts";
import { validateSelector } from "../validation/selector.ts";
import { validateSysctls } from "./sysctls.ts";

export const validateSettings = (path: string, spec: ApiObject): FieldError[] => [
  ...optionalLabel(`${path}.hostname`, spec.hostname),
  ...optionalLabel(`${path}.subdomain`, spec.subdomain),
  ...optionalName(`${path}.serviceAccountName`, spec.serviceAccountName),
  ...optionalName(`${path}.nodeName`, spec.nodeName),
  ...validateLabels(`${path}.nodeSelector`, spec.nodeSelector ?? {}),
  ...validateDns(path, spec),
  ...validateSecurity(`${path}.securityContext`, spec.securityContext ?? {}),
  ...validateSysctls(path, spec),
  ...each(`${path}.hostAliases`, items(spec.hostAliases), (itemPath, { ip, hostnames = [] }) => [
    ...ipAddress(`${itemPath}.ip`, ip),
    ...(hostnames as unknown[]).flatMap((name, index) => objectName(`${itemPath}.hostnames[${index}]`, name)),
  ]),
  ...each(`${path}.readinessGates`, items(spec.readinessGates), (itemPath, { conditionType = "" }) =>
    qualifiedNameProblems(conditionType).map((problem) => invalid(`${itemPath}.conditionType`, conditionType, problem)),
  ),
  ...each(`${path}.topologySpreadConstraints`, items(spec.topologySpreadConstraints), validateSpread),
  ...validateDistinctSpreads(`${path}.topologySpreadConstraints`, items(spec.topologySpreadConstraints)),
  ...validateAffinity(`${path}.affinity`, spec.affinity ?? {}),
];

const optionalLabel = (field: string, value: unknown): FieldError[] => (isSet(value) ? labelName(field, value) : []);

const optionalName = (field: string, value: unknown): FieldError[] =>
  isSet(value) ? subdomainProblems(String(value)).map((problem) => invalid(field, value, problem)) : [];

function validateDns(path: string, { dnsPolicy, dnsConfig }: ApiObject): FieldError[] {
  if (dnsPolicy === "None" && !dnsConfig)
    return [required(`${path}.dnsConfig`, "must provide `dnsConfig` when `dnsPolicy` is None")];
  const servers: unknown[] = dnsConfig?.nameservers ?? [];
  const field = `${path}.dnsConfig.nameservers`;
  if (dnsPolicy === "None" && servers.length === 0)
    return [required(field, "must provide at least one DNS nameserver when `dnsPolicy` is None")];
  return servers.flatMap((server, index) =>
    isIP(String(server))
      ? []
      : [invalid(`${field}[${index}]`, server, "must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)")],
  );
}

const MAX_ID = 2147483647;

const validateId = (field: string, id: unknown): FieldError[] =>
  id === undefined || (Number(id) >= 0 && Number(id) <= MAX_ID)
    ? []
    : [invalid(field, id, `must be between 0 and ${MAX_ID}, inclusive`)];

const profiles = ["Localhost", "RuntimeDefault", "Unconfined"];

/** The security settings that pods and containers share. */
export const validateUserAndSeccomp = (path: string, context: ApiObject): FieldError[] => [
  ...validateId(`${path}.runAsUser`, context.runAsUser),
  ...validateId(`${path}.runAsGroup`, context.runAsGroup),
  ...(context.seccompProfile ? oneOf(`${path}.seccompProfile.type`, context.seccompProfile.type ?? "", profiles) : []),
  ...(context.seccompProfile?.type === "Localhost"
    ? present(`${path}.seccompProfile.localhostProfile`, context.seccompProfile.localhostProfile, LOCAL_PROFILE)
    : []),
];

const LOCAL_PROFILE = "must be set when seccomp type is Localhost";

const validateSecurity = (path: string, context: ApiObject): FieldError[] => [
  ...validateUserAndSeccomp(path, context),
  ...validateId(`${path}.fsGroup`, context.fsGroup),
  ...((context.supplementalGroups as unknown[] | undefined) ?? []).flatMap((id, index) =>
    validateId(`${path}.supplementalGroups[${index}]`, id),
  ),
  ...oneOf(`${path}.fsGroupChangePolicy`, context.fsGroupChangePolicy, ["Always", "OnRootMismatch"]),
];

const validateSpread = (path: string, constraint: ApiObject): FieldError[] => [
  ...(constraint.maxSkew > 0 ? [] : [invalid(`${path}.maxSkew`, constraint.maxSkew ?? 0, "must be greater than zero")]),
  ...present(`${path}.topologyKey`, constraint.topologyKey, "can not be empty"),
  ...oneOf(`${path}.whenUnsatisfiable`, constraint.whenUnsatisfiable ?? "", ["DoNotSchedule", "ScheduleAnyway"]),
  ...validateSelector(`${path}.labelSelector`, constraint.labelSelector),
];

/** Each pair of topologyKey and whenUnsatisfiable may occur only once. All but its last occurrence are reported. */
function validateDistinctSpreads(field: string, constraints: readonly ApiObject[]): FieldError[] {
  const pairs = constraints.map(({ topologyKey: key, whenUnsatisfiable: action }) => `{${key}, ${action}}`);
  const last = new Map(pairs.map((pair, index) => [pair, index]));
  return pairs.flatMap((pair, index) =>
    last.get(pair) === index ? [] : [duplicate(`${field}[${index}].{topologyKey, whenUnsatisfiable}`, pair)],
  );
}

const validateTopologyKey = (path: string, key: unknown): FieldError[] =>
  isSet(key)
    ? qualifiedNameProblems(String(key)).map((problem) => invalid(`${path}.topologyKey`, key, problem))
    : [required(`${path}.topologyKey`, "can not be empty")];

const PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution";
const REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution";

function validateAffinity(path: string, affinity: ApiObject): FieldError[] {
  const { nodeAffinity = {}, podAffinity = {}, podAntiAffinity = {} } = affinity;
  return [
    ...(nodeAffinity[REQUIRED] ? validateNodeSelector(`${path}.nodeAffinity.${REQUIRED}`, nodeAffinity[REQUIRED]) : []),
    ...each(`${path}.nodeAffinity.${PREFERRED}`, items(nodeAffinity[PREFERRED]), (itemPath, { weight, preference }) => [
      ...validateWeight(itemPath, weight),
      ...validateNodeTerm(`${itemPath}.preference`, preference ?? {}, true),
    ]),
    ...validatePodTerms(`${path}.podAffinity`, podAffinity),
    ...validatePodTerms(`${path}.podAntiAffinity`, podAntiAffinity),
  ];
}

export const validateNodeSelector = (path: string, { nodeSelectorTerms: terms }: ApiObject): FieldError[] => [
  ...present(`${path}.nodeSelectorTerms`, terms, "must have at least one node selector term"),
  ...each(`${path}.nodeSelectorTerms`, items(terms), validateNodeTerm),
];

const validateWeight = (path: string, weight: unknown): FieldError[] =>
  Number(weight) >= 1 && Number(weight) <= 100
    ? []
    : [invalid(`${path}.weight`, weight ?? 0, "must be in the range 1-100")];

/** As in Kubernetes, a preference may ask for values that no label can have. */
const validateNodeTerm = (
  path: string,
  { matchExpressions, matchFields }: ApiObject,
  isPreference = false,
): FieldError[] => [
  ...each(`${path}.matchExpressions`, items(matchExpressions), (itemPath, requirement) => [
    ...validateNodeRequirement(itemPath, requirement),
    ...(isPreference ? [] : validateLabelValues(`${itemPath}.values`, requirement)),
  ]),
  // The values of fields are names of nodes, which may be longer than those of labels.
  ...each(`${path}.matchFields`, items(matchFields), validateNodeRequirement),
];

/** Only In and NotIn take label values; Gt and Lt take numbers. */
const validateLabelValues = (field: string, { operator, values = [] }: ApiObject): FieldError[] =>
  operator === "In" || operator === "NotIn"
    ? (values as unknown[]).flatMap((value, index) => labelValue(`${field}[${index}]`, value))
    : [];

const validateNodeRequirement = (path: string, { key = "", operator, values = [] }: ApiObject): FieldError[] => [
  ...validateNodeValues(path, operator, values),
  ...qualifiedName(`${path}.key`, key),
];

function validateNodeValues(path: string, operator: unknown, values: readonly unknown[]): FieldError[] {
  const field = `${path}.values`;
  if (operator === "In" || operator === "NotIn")
    return values.length > 0 ? [] : [required(field, "must be specified when `operator` is 'In' or 'NotIn'")];
  if (operator === "Exists" || operator === "DoesNotExist")
    return values.length === 0
      ? []
      : [invalid(field, values, "may not be specified when `operator` is 'Exists' or 'DoesNotExist'")];
  if (operator === "Gt" || operator === "Lt")
    return values.length === 1
      ? []
      : [required(field, "must be specified single value when `operator` is 'Lt' or 'Gt'")];
  return [invalid(`${path}.operator`, operator ?? "", "not a valid selector operator")];
}

const validatePodTerms = (path: string, affinity: ApiObject): FieldError[] => [
  ...each(`${path}.${REQUIRED}`, items(affinity[REQUIRED]), validatePodTerm),
  ...each(`${path}.${PREFERRED}`, items(affinity[PREFERRED]), (itemPath, { weight, podAffinityTerm }) => [
    ...validateWeight(itemPath, weight),
    ...validatePodTerm(`${itemPath}.podAffinityTerm`, podAffinityTerm ?? {}),
  ]),
];

const validatePodTerm = (path: string, term: ApiObject): FieldError[] => [
  ...validateSelector(`${path}.labelSelector`, term.labelSelector),
  ...validateTopologyKey(path, term.topologyKey),
];
