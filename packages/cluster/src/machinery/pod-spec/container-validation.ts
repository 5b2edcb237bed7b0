/** Validation of the containers in a pod's spec. */
import { items } from "../defaulting.ts";
import { qualifiedNameProblems } from "../name-formats.ts";
import { compareQuantities } from "../quantity.ts";
import type { ApiObject } from "../types.ts";
import { configKey } from "../validation/config-data.ts";
import { type FieldError, forbidden, invalid, notFound, required, tooLong } from "../validation/field-error.ts";
import {
  distinct,
  each,
  isSet,
  labelName,
  notNegative,
  notNegativeQuantity,
  objectName,
  oneOf,
  portName,
  portNumber,
  portReference,
  positive,
  present,
  protocols,
} from "../validation/rules.ts";
import { validateUserAndSeccomp } from "./settings-validation.ts";

/** PATH_MAX of Linux. */
const MAX_PATH_BYTES = 4096;

export function validateContainer(path: string, container: ApiObject, volumes: ReadonlySet<unknown>): FieldError[] {
  return [
    ...labelName(`${path}.name`, container.name),
    ...present(`${path}.image`, container.image),
    ...oneOf(`${path}.terminationMessagePolicy`, container.terminationMessagePolicy, ["FallbackToLogsOnError", "File"]),
    ...each(`${path}.ports`, items(container.ports), validatePort),
    ...distinct(`${path}.ports`, items(container.ports), "name"),
    ...each(`${path}.env`, items(container.env), validateVariable),
    ...each(`${path}.envFrom`, items(container.envFrom), validateSource),
    ...validateSecurityContext(`${path}.securityContext`, container.securityContext ?? {}),
    ...validateMounts(`${path}.volumeMounts`, items(container.volumeMounts), volumes),
    ...oneOf(`${path}.imagePullPolicy`, container.imagePullPolicy, ["Always", "IfNotPresent", "Never"]),
    ...validateResources(`${path}.resources`, container.resources ?? {}),
    ...items(container.resizePolicy).flatMap(({ restartPolicy }) =>
      oneOf(`${path}.resizePolicy`, restartPolicy, ["NotRequired", "RestartContainer"]),
    ),
    ...validateProbe(`${path}.livenessProbe`, container.livenessProbe, true),
    ...validateProbe(`${path}.readinessProbe`, container.readinessProbe, false),
    ...validateProbe(`${path}.startupProbe`, container.startupProbe, true),
    ...validateHook(`${path}.lifecycle.postStart`, container.lifecycle?.postStart),
    ...validateHook(`${path}.lifecycle.preStop`, container.lifecycle?.preStop),
    ...oneOf(`${path}.restartPolicy`, container.restartPolicy, ["Always", "OnFailure", "Never"]),
    ...(items(container.restartPolicyRules).length > 0 && !isSet(container.restartPolicy)
      ? [required(`${path}.restartPolicy`, "must specify restartPolicy when restart rules are used")]
      : []),
    ...each(`${path}.restartPolicyRules`, items(container.restartPolicyRules), validateRestartRule),
  ];
}

/** The action RestartAllContainers is not supported: Kubernetes disables it by default. */
const validateRestartRule = (path: string, { action, exitCodes }: ApiObject): FieldError[] => [
  ...(isSet(action) ? oneOf(`${path}.action`, action, ["Restart"]) : [required(`${path}.action`)]),
  ...(exitCodes
    ? [
        ...(isSet(exitCodes.operator) ? [] : [required(`${path}.exitCodes.operator`)]),
        ...oneOf(`${path}.exitCodes.operator`, exitCodes.operator, ["In", "NotIn"]),
      ]
    : [required(`${path}.exitCodes`, "must be specified")]),
];

const validatePort = (path: string, port: ApiObject): FieldError[] => [
  ...(isSet(port.containerPort)
    ? portNumber(`${path}.containerPort`, port.containerPort)
    : [required(`${path}.containerPort`)]),
  ...(port.hostPort ? portNumber(`${path}.hostPort`, port.hostPort) : []),
  ...portName(`${path}.name`, port.name),
  ...oneOf(`${path}.protocol`, port.protocol, protocols),
];

const VARIABLE_PROBLEM =
  "a valid environment variable name must consist only of printable ASCII characters other than '='";

const variableName = (field: string, name: unknown): FieldError[] =>
  /^[ -<>-~]+$/.test(String(name)) ? [] : [invalid(field, name, VARIABLE_PROBLEM)];

/** The fields of its pod that an environment variable can refer to. */
const FIELD_PATH =
  /^(metadata\.(name|namespace|uid|labels|annotations)(\['.*'\])?|spec\.(nodeName|serviceAccountName)|status\.(hostIPs?|podIPs?))$/;

const unknownFieldPath = (path: string, value: unknown): FieldError[] =>
  isSet(value) && !FIELD_PATH.test(String(value))
    ? [invalid(`${path}.fieldPath`, value, `error converting fieldPath: field label not supported: ${value}`)]
    : present(`${path}.fieldPath`, value);

const sources = ["fieldRef", "resourceFieldRef", "configMapKeyRef", "secretKeyRef", "fileKeyRef"];

function validateVariable(path: string, { name, value, valueFrom }: ApiObject): FieldError[] {
  const errors = isSet(name) ? variableName(`${path}.name`, name) : [required(`${path}.name`)];
  if (!valueFrom) return errors;
  if (valueFrom.fieldRef) errors.push(...unknownFieldPath(`${path}.valueFrom.fieldRef`, valueFrom.fieldRef.fieldPath));
  const setSources = sources.filter((source) => valueFrom[source] !== undefined);
  const field = `${path}.valueFrom`;
  if (setSources.length === 0)
    errors.push(
      invalid(
        field,
        "",
        "must specify one of: `fieldRef`, `resourceFieldRef`, `configMapKeyRef`, `secretKeyRef` or `fileKeyRef`",
      ),
    );
  if (setSources.length > 1) errors.push(invalid(field, "", "may not have more than one field specified at a time"));
  if (value) errors.push(invalid(field, "", "may not be specified when `value` is not empty"));
  for (const source of ["configMapKeyRef", "secretKeyRef"])
    if (valueFrom[source]) errors.push(...validateKeyReference(`${field}.${source}`, valueFrom[source]));
  if (valueFrom.fileKeyRef) errors.push(...validateFileKey(`${field}.fileKeyRef`, valueFrom.fileKeyRef));
  return errors;
}

const validateKeyReference = (path: string, { name, key }: ApiObject): FieldError[] => [
  ...objectName(`${path}.name`, name),
  ...configKey(`${path}.key`, key),
];

const validateFileKey = (path: string, { volumeName, path: file, key }: ApiObject): FieldError[] => [
  ...present(`${path}.volumeName`, volumeName),
  ...(isSet(file) ? localPath(`${path}.path`, String(file)) : [required(`${path}.path`)]),
  ...(isSet(key) ? variableName(`${path}.key`, key) : [required(`${path}.key`)]),
];

function validateSource(path: string, { configMapRef, secretRef }: ApiObject): FieldError[] {
  if (configMapRef && secretRef) return [invalid(path, "", "may not have more than one field specified at a time")];
  if (configMapRef) return requiredName(`${path}.configMapRef.name`, configMapRef.name);
  if (secretRef) return requiredName(`${path}.secretRef.name`, secretRef.name);
  return [invalid(path, "", "must specify one of: `configMapRef` or `secretRef`")];
}

const requiredName = (field: string, name: unknown): FieldError[] =>
  isSet(name) ? objectName(field, name) : [required(field)];

function validateSecurityContext(path: string, context: ApiObject): FieldError[] {
  const { allowPrivilegeEscalation, privileged, capabilities } = context;
  const contradicts = (setting: string) =>
    invalid(path, context, `cannot set \`allowPrivilegeEscalation\` to false and ${setting}`);
  const adds: string[] = capabilities?.add ?? [];
  const forbidsEscalation = allowPrivilegeEscalation === false;
  return [
    ...validateUserAndSeccomp(path, context),
    ...(forbidsEscalation && privileged ? [contradicts("`privileged` to true")] : []),
    ...(forbidsEscalation && adds.includes("CAP_SYS_ADMIN") ? [contradicts("`capabilities.Add` CAP_SYS_ADMIN")] : []),
  ];
}

function validateMounts(field: string, mounts: readonly ApiObject[], volumes: ReadonlySet<unknown>): FieldError[] {
  const seen = new Set<unknown>();
  return each(field, mounts, (path, { name, mountPath, subPath, subPathExpr }) => {
    const errors = isSet(name)
      ? volumes.has(name)
        ? []
        : [notFound(`${path}.name`, name)]
      : [required(`${path}.name`)];
    errors.push(...present(`${path}.mountPath`, mountPath));
    if (String(mountPath ?? "").length > MAX_PATH_BYTES) errors.push(tooLong(`${path}.mountPath`, MAX_PATH_BYTES));
    if (seen.has(mountPath)) errors.push(invalid(`${path}.mountPath`, mountPath, "must be unique"));
    seen.add(mountPath);
    if (isSet(subPath) && isSet(subPathExpr))
      errors.push(invalid(`${path}.subPathExpr`, subPathExpr, "subPathExpr and subPath are mutually exclusive"));
    return [...errors, ...(isSet(subPath) ? localPath(`${path}.subPath`, String(subPath)) : [])];
  });
}

/** The path must be relative and stay within its folder. */
export function localPath(field: string, path: string): FieldError[] {
  if (path.startsWith("/")) return [invalid(field, path, "must be a relative path")];
  return path.split("/").includes("..") ? [invalid(field, path, "must not contain '..'")] : [];
}

export function validateResources(path: string, { requests = {}, limits = {} }: ApiObject): FieldError[] {
  const amounts = [
    ...Object.entries(limits).map(withResourcePath(`${path}.limits`)),
    ...Object.entries(requests).map(withResourcePath(`${path}.requests`)),
  ];
  const names = [...Object.keys(limits).map(withPath("limits")), ...Object.keys(requests).map(withPath("requests"))];
  const errors = [
    ...names.flatMap(([kind, name]) => resourceName(`${path}.${kind}`, name)),
    ...amounts.flatMap(([field, amount]) => notNegativeQuantity(field, amount)),
  ];
  if (errors.length > 0) return errors;
  return Object.entries(requests as Record<string, string>)
    .filter(([name, amount]) => limits[name] !== undefined && compareQuantities(amount, limits[name]) > 0)
    .map(([name, amount]) =>
      invalid(`${path}.requests`, amount, `must be less than or equal to ${name} limit of ${limits[name]}`),
    );
}

const withPath = (kind: string) => (name: string) => [kind, name] as const;

const STANDARD_RESOURCES = /^(cpu|memory|ephemeral-storage|hugepages-.+)$/;

/** The name is either a standard resource, which every node has, or an extended resource with a domain. */
function resourceName(field: string, name: string): FieldError[] {
  if (STANDARD_RESOURCES.test(name)) return [];
  const problems = qualifiedNameProblems(name);
  if (problems.length === 0 && !name.includes("/"))
    problems.push("must be a standard resource type or fully qualified", "must be a standard resource for containers");
  return problems.map((problem) => invalid(field, name, problem));
}

const withResourcePath =
  (path: string) =>
  ([name, amount]: [string, unknown]) =>
    [`${path}[${name}]`, amount] as const;

const handlers = ["exec", "httpGet", "tcpSocket", "grpc"];
const hooks = ["exec", "httpGet", "tcpSocket", "sleep"];
const timings = ["initialDelaySeconds", "timeoutSeconds", "periodSeconds", "successThreshold", "failureThreshold"];

function validateProbe(path: string, probe: ApiObject | undefined, isLivenessOrStartup: boolean): FieldError[] {
  if (!probe) return [];
  const hasBadSuccessThreshold = isLivenessOrStartup && probe.successThreshold !== 1;
  return [
    ...validateHandler(path, probe, handlers),
    ...timings.flatMap((timing) => notNegative(`${path}.${timing}`, probe[timing])),
    ...(probe.terminationGracePeriodSeconds === undefined || isLivenessOrStartup
      ? positive(`${path}.terminationGracePeriodSeconds`, probe.terminationGracePeriodSeconds)
      : [invalid(`${path}.terminationGracePeriodSeconds`, probe.terminationGracePeriodSeconds, NOT_FOR_READINESS)]),
    ...(hasBadSuccessThreshold ? [invalid(`${path}.successThreshold`, probe.successThreshold, "must be 1")] : []),
  ];
}

const NOT_FOR_READINESS = "must not be set for readinessProbes";

const validateHook = (path: string, hook: ApiObject | undefined): FieldError[] =>
  hook ? validateHandler(path, hook, hooks) : [];

function validateHandler(path: string, handler: ApiObject, kinds: readonly string[]): FieldError[] {
  const [kind, ...others] = kinds.filter((name) => handler[name] !== undefined);
  if (!kind) return [required(path, "must specify a handler type")];
  const surplus = others.map((other) => forbidden(`${path}.${other}`, "may not specify more than 1 handler type"));
  return [...surplus, ...(handlerRules[kind]?.(`${path}.${kind}`, handler[kind]) ?? [])];
}

const handlerRules: Readonly<Record<string, (path: string, handler: ApiObject) => FieldError[]>> = {
  exec: (path, { command }) => present(`${path}.command`, command),
  httpGet: (path, { port, path: urlPath, scheme }) => [
    ...present(`${path}.path`, urlPath),
    ...portReference(`${path}.port`, port),
    ...oneOf(`${path}.scheme`, scheme, ["HTTP", "HTTPS"]),
  ],
  tcpSocket: (path, { port }) => portReference(`${path}.port`, port),
  grpc: (path, { port }) => portNumber(`${path}.port`, port),
};
