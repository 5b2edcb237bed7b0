/** Kubernetes' warnings about pods that are valid, but have settings without effect or with a surprising one. */
import { lookup } from "@coracle/base";
import { items } from "../defaulting.ts";
import { quantityMilli } from "../quantity.ts";
import type { ApiObject } from "../types.ts";
import { ignoredFieldWarnings } from "../validation/ignored-fields.ts";
import { labelWarning, nodeTermWarnings } from "./label-warnings.ts";

/** `path` prefixes the fields in messages: empty for a pod, or the path of a template with a final dot. */
export const podWarnings = (pod: ApiObject, path = ""): string[] => checks.flatMap((check) => check(pod, path));

type Check = (pod: ApiObject, path: string) => string[];

/** Volume types whose drivers no longer exist. */
const removedVolumeTypes: Readonly<Record<string, string>> = {
  photonPersistentDisk: "deprecated in v1.11, non-functional in v1.16+",
  gitRepo: "deprecated in v1.11, and disabled by default in v1.33+",
  scaleIO: "deprecated in v1.16, non-functional in v1.22+",
  flocker: "deprecated in v1.22, non-functional in v1.25+",
  storageOS: "deprecated in v1.22, non-functional in v1.25+",
  quobyte: "deprecated in v1.22, non-functional in v1.25+",
  glusterfs: "deprecated in v1.25, non-functional in v1.26+",
  cephfs: "deprecated in v1.28, non-functional in v1.31+",
  rbd: "deprecated in v1.28, non-functional in v1.31+",
};

const deprecatedAnnotations: Readonly<Record<string, string>> = {
  "scheduler.alpha.kubernetes.io/critical-pod": 'non-functional in v1.16+; use the "priorityClassName" field instead',
  "security.alpha.kubernetes.io/sysctls": 'non-functional in v1.11+; use the "sysctls" field instead',
  "security.alpha.kubernetes.io/unsafe-sysctls": 'non-functional in v1.11+; use the "sysctls" field instead',
};
const SECCOMP_ANNOTATION = "seccomp.security.alpha.kubernetes.io/pod";

const containersOf = (spec: ApiObject, path: string): [ApiObject, string][] =>
  ["initContainers", "containers"].flatMap((field) =>
    items(spec[field]).map((container, i): [ApiObject, string] => [container, `${path}spec.${field}[${i}]`]),
  );

const checks: readonly Check[] = [
  ({ spec }, path) =>
    Object.keys(spec.nodeSelector ?? {}).flatMap((label) => labelWarning(`${path}spec.nodeSelector[${label}]`, label)),
  ({ spec }, path) => {
    const {
      requiredDuringSchedulingIgnoredDuringExecution: required,
      preferredDuringSchedulingIgnoredDuringExecution,
    } = spec.affinity?.nodeAffinity ?? {};
    const fieldPath = `${path}spec.affinity.nodeAffinity`;
    return [
      ...nodeTermWarnings(
        `${fieldPath}.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms`,
        items(required?.nodeSelectorTerms),
      ),
      ...items(preferredDuringSchedulingIgnoredDuringExecution).flatMap(({ preference }, i) =>
        nodeTermWarnings(`${fieldPath}.preferredDuringSchedulingIgnoredDuringExecution[${i}].preference`, preference),
      ),
    ];
  },
  ({ metadata, spec }, path) => {
    const annotations = Object.keys(metadata?.annotations ?? {});
    const isSeccompSet = spec.securityContext?.seccompProfile !== undefined;
    const fieldPath = (name: string) => `${path}metadata.annotations[${name}]`;
    return [
      ...annotations.flatMap((name) =>
        lookup(deprecatedAnnotations, name) ? [`${fieldPath(name)}: ${deprecatedAnnotations[name]}`] : [],
      ),
      ...(annotations.includes(SECCOMP_ANNOTATION) && !isSeccompSet
        ? [`${fieldPath(SECCOMP_ANNOTATION)}: non-functional in v1.27+; use the "seccompProfile" field instead`]
        : []),
    ];
  },
  ({ spec }, path) =>
    items(spec.volumes).flatMap((volume, i) =>
      Object.entries(removedVolumeTypes).flatMap(([kind, warning]) =>
        volume[kind] ? [`${path}spec.volumes[${i}].${kind}: ${warning}`] : [],
      ),
    ),
  ({ spec }, path) => selectorlessTerms(spec, `${path}spec`),
  ({ spec }, path) => duplicateWarnings(`${path}spec.hostAliases`, items(spec.hostAliases), "ip"),
  ({ spec }, path) => duplicateWarnings(`${path}spec.imagePullSecrets`, items(spec.imagePullSecrets), "name"),
  ({ spec }, path) =>
    containersOf(spec, path).flatMap(([container, fieldPath]) => fractionalByteWarnings(container, fieldPath)),
  ({ spec }, path) =>
    containersOf(spec, path).flatMap(([{ env }, fieldPath]) => hiddenVariables(items(env), fieldPath)),
  ({ spec }, path) => repeatedPorts(containersOf(spec, path)),
  ({ spec }, path) =>
    spec.terminationGracePeriodSeconds < 0
      ? [
          `${path}spec.terminationGracePeriodSeconds: must be >= 0; negative values are invalid and will be treated as 1`,
        ]
      : [],
  ({ spec }, path) => ignoredFieldWarnings(ignoredFields, spec, `${path}spec`),
  ({ spec }, path) => ignoredFieldWarnings(unmountable, spec, `${path}spec`, NEVER_MOUNTED),
];

/**
 * Fields that this cluster ignores. Settings that only restrict a container get no warning: nearly every manifest has
 * them, and the guide says that they are not applied.
 */
const ignoredFields = [
  "hostPID",
  "hostIPC",
  "shareProcessNamespace",
  "setHostnameAsFQDN",
  "hostnameOverride",
  "securityContext.sysctls",
  "containers[].securityContext.capabilities.add",
  "containers[].volumeDevices",
  "containers[].lifecycle.stopSignal",
  "initContainers[].securityContext.capabilities.add",
  "initContainers[].volumeDevices",
];

const unmountable = [
  "volumes[].csi",
  "volumes[].projected.sources[].clusterTrustBundle",
  "volumes[].projected.sources[].podCertificate",
];
const NEVER_MOUNTED = "this cluster can't mount such a volume, so the pod will not start";

/** Terms about other pods that select none, because they have no selector. An empty selector selects all. */
function selectorlessTerms(spec: ApiObject, path: string): string[] {
  const terms = ["podAffinity", "podAntiAffinity"].flatMap((kind) => {
    const { requiredDuringSchedulingIgnoredDuringExecution: required, ...rest } = spec.affinity?.[kind] ?? {};
    const preferred = items(rest.preferredDuringSchedulingIgnoredDuringExecution);
    const fieldPath = `${path}.affinity.${kind}`;
    return [
      ...withPaths(`${fieldPath}.requiredDuringSchedulingIgnoredDuringExecution`, items(required)),
      ...withPaths(`${fieldPath}.preferredDuringSchedulingIgnoredDuringExecution`, preferred).map(
        ([term, termPath]) => [term.podAffinityTerm ?? {}, `${termPath}.podAffinityTerm`] as const,
      ),
    ];
  });
  return [...terms, ...withPaths(`${path}.topologySpreadConstraints`, items(spec.topologySpreadConstraints))]
    .filter(([term]) => !term.labelSelector)
    .map(([, termPath]) => `${termPath}.labelSelector: a null labelSelector results in matching no pod`);
}

const withPaths = (path: string, list: readonly ApiObject[]): (readonly [ApiObject, string])[] =>
  list.map((item, index) => [item, `${path}[${index}]`] as const);

function duplicateWarnings(path: string, list: readonly ApiObject[], key: string): string[] {
  const seen = new Set<unknown>();
  return list.flatMap(({ [key]: value }, i) => {
    const isSeen = seen.has(value);
    seen.add(value);
    return isSeen ? [`${path}[${i}].${key}: duplicate ${key} ${JSON.stringify(value)}`] : [];
  });
}

function fractionalByteWarnings({ resources = {} }: ApiObject, path: string): string[] {
  return ["limits", "requests"].flatMap((kind) =>
    ["memory", "ephemeral-storage"].flatMap((name) => {
      const amount = resources[kind]?.[name];
      return amount === undefined || Number(quantityMilli(amount)) % 1000 === 0
        ? []
        : [
            `${path}.resources.${kind}[${name}]: fractional byte value ${JSON.stringify(amount)} is invalid, must be an integer`,
          ];
    }),
  );
}

/** A variable may refer to an earlier one of the same name. If it does not, the earlier one is lost. */
function hiddenVariables(env: readonly ApiObject[], path: string): string[] {
  const seen = new Set<unknown>();
  return env.flatMap(({ name, value = "", valueFrom }, i) => {
    const earlier = `$(${name})`;
    const isHiding = seen.has(name) && (valueFrom || value === earlier || !value.includes(earlier));
    seen.add(name);
    const warning = `hides previous definition of ${JSON.stringify(name)}, which may be dropped when using apply`;
    return isHiding ? [`${path}.env[${i}]: ${warning}`] : [];
  });
}

/** Only this many ports are checked for duplicates, since the check is quadratic. */
const MAX_PORTS = 200;

function repeatedPorts(containers: readonly [ApiObject, string][]): string[] {
  const all = containers.flatMap(([{ ports }, path]) =>
    items(ports).map((port, i) => ({ port, fieldPath: `${path}.ports[${i}]` })),
  );
  return all.slice(0, MAX_PORTS).flatMap(({ port, fieldPath }, index) =>
    all.slice(0, index).flatMap((other) => {
      const overlapKind = overlap(port, other.port);
      return overlapKind ? [`${fieldPath}: ${overlapKind} port definition with ${other.fieldPath}`] : [];
    }),
  );
}

function overlap(a: ApiObject, b: ApiObject): string | undefined {
  if (a.containerPort !== b.containerPort || a.protocol !== b.protocol) return undefined;
  const [hostPort, otherPort] = [a.hostPort ?? 0, b.hostPort ?? 0];
  const [address, otherAddress] = [a.hostIP ?? "", b.hostIP ?? ""];
  if (hostPort === otherPort && address === otherAddress) return "duplicate";
  if (hostPort === 0 || otherPort === 0) return "overlapping";
  const isOneWildcard = (address === "") !== (otherAddress === "");
  return hostPort === otherPort && isOneWildcard ? "dangerously ambiguous" : undefined;
}
