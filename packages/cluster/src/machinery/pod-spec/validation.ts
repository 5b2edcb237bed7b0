/** Validation of pods and pod templates. */
import { items } from "../defaulting.ts";
import { isObject } from "../json.ts";
import type { ApiObject } from "../types.ts";
import { duplicate, type FieldError, forbidden, invalid, required } from "../validation/field-error.ts";
import { validateLabels } from "../validation/metadata.ts";
import { distinct, each, labelName, labelValue, notNegative, oneOf, qualifiedName } from "../validation/rules.ts";
import { localPath, validateContainer } from "./container-validation.ts";
import { validateSettings } from "./settings-validation.ts";

export const validateTemplate = (path: string, template: ApiObject | undefined): FieldError[] => [
  ...validateLabels(`${path}.labels`, template?.metadata?.labels),
  ...validatePodSpec(`${path}.spec`, template?.spec ?? {}),
];

export function validatePodSpec(path: string, spec: ApiObject): FieldError[] {
  const volumes = new Set(items(spec.volumes).map(({ name }) => name));
  const containerNames = new Set(items(spec.containers).map(({ name }) => name));
  const containers = (field: string) =>
    each(`${path}.${field}`, items(spec[field]), (itemPath, container) =>
      validateContainer(itemPath, container, volumes),
    );
  return [
    ...each(`${path}.volumes`, items(spec.volumes), validateVolume),
    ...distinct(`${path}.volumes`, items(spec.volumes), "name"),
    ...(items(spec.containers).length === 0 ? [required(`${path}.containers`)] : []),
    ...containers("containers"),
    ...containers("initContainers"),
    ...distinct(`${path}.containers`, items(spec.containers), "name"),
    ...distinct(`${path}.initContainers`, items(spec.initContainers), "name"),
    ...each(`${path}.initContainers`, items(spec.initContainers), (itemPath, { name }) =>
      name && containerNames.has(name) ? [duplicate(`${itemPath}.name`, name)] : [],
    ),
    ...oneOf(`${path}.restartPolicy`, spec.restartPolicy, ["Always", "OnFailure", "Never"]),
    ...oneOf(`${path}.dnsPolicy`, spec.dnsPolicy, ["ClusterFirstWithHostNet", "ClusterFirst", "Default", "None"]),
    ...notNegative(`${path}.terminationGracePeriodSeconds`, spec.terminationGracePeriodSeconds),
    ...(spec.activeDeadlineSeconds !== undefined && !(spec.activeDeadlineSeconds > 0)
      ? [
          invalid(
            `${path}.activeDeadlineSeconds`,
            spec.activeDeadlineSeconds,
            "must be between 1 and 2147483647, inclusive",
          ),
        ]
      : []),
    ...each(`${path}.containers`, items(spec.containers), (itemPath, container) =>
      validateSleep(itemPath, container, spec),
    ),
    ...each(`${path}.tolerations`, items(spec.tolerations), validateToleration),
    ...validateSettings(path, spec),
  ];
}

/** A hook that sleeps longer than the pod may take to end would never end. */
function validateSleep(
  path: string,
  { lifecycle }: ApiObject,
  { terminationGracePeriodSeconds: grace = 30 }: ApiObject,
) {
  const problem = `must be non-negative and less than terminationGracePeriodSeconds (${grace})`;
  return ["postStart", "preStop"].flatMap((hook) => {
    const seconds = lifecycle?.[hook]?.sleep?.seconds;
    const isValid = seconds === undefined || (seconds >= 0 && seconds <= grace);
    return isValid ? [] : [invalid(`${path}.lifecycle.${hook}.sleep`, seconds, problem)];
  });
}

function validateVolume(path: string, volume: ApiObject): FieldError[] {
  const sources = Object.keys(volume).filter((key) => key !== "name" && isObject(volume[key]));
  const surplus = sources
    .slice(1)
    .map((source) => forbidden(`${path}.${source}`, "may not specify more than 1 volume type"));
  const [source] = sources;
  return [
    ...labelName(`${path}.name`, volume.name),
    ...surplus,
    ...(source ? validateSource(path, source, volume[source]) : []),
  ];
}

const requiredOfSource: Readonly<Record<string, string>> = {
  secret: "secretName",
  configMap: "name",
  persistentVolumeClaim: "claimName",
  hostPath: "path",
};

function validateSource(path: string, kind: string, source: ApiObject): FieldError[] {
  const field = requiredOfSource[kind];
  const missing = field && !source[field] ? [required(`${path}.${kind}.${field}`)] : [];
  const paths = each(`${path}.${kind}.items`, items(source.items), (itemPath, item) => [
    ...(kind === "downwardAPI" || item.key ? [] : [required(`${itemPath}.key`)]),
    ...(item.path ? localPath(`${itemPath}.path`, String(item.path)) : [required(`${itemPath}.path`)]),
    ...fileMode(`${itemPath}.mode`, item.mode),
  ]);
  if (kind === "hostPath") missing.push(...oneOf(`${path}.hostPath.type`, source.type, hostPathTypes));
  if (kind === "projected")
    paths.push(
      ...each(`${path}.projected.sources`, items(source.sources), (itemPath, item) =>
        validateToken(path, itemPath, item),
      ),
    );
  return [...missing, ...fileMode(`${path}.${kind}.defaultMode`, source.defaultMode), ...paths];
}

const hostPathTypes = [
  "",
  "BlockDevice",
  "CharDevice",
  "Directory",
  "DirectoryOrCreate",
  "File",
  "FileOrCreate",
  "Socket",
];

const MIN_TOKEN_SECONDS = 600;

function validateToken(volume: string, path: string, { serviceAccountToken: token }: ApiObject): FieldError[] {
  if (!token) return [];
  const field = `${path}.serviceAccountToken.expirationSeconds`;
  return [
    ...(token.path ? [] : [required(`${volume}.projected.path`)]),
    ...(token.expirationSeconds < MIN_TOKEN_SECONDS
      ? [invalid(field, token.expirationSeconds, "may not specify a duration less than 10 minutes")]
      : []),
  ];
}

const fileMode = (field: string, mode: unknown): FieldError[] =>
  mode === undefined || (Number(mode) >= 0 && Number(mode) <= 0o777)
    ? []
    : [invalid(field, mode, "must be a number between 0 and 0777 (octal), both inclusive")];

const EMPTY_KEY_MESSAGE = 'operator must be Exists when `key` is empty, which means "match all values and all keys"';

const validateToleration = (path: string, toleration: ApiObject): FieldError[] => {
  const { key, operator, value, effect, tolerationSeconds } = toleration;
  return [
    ...(key ? qualifiedName(`${path}.key`, key) : []),
    ...(!key && operator !== "Exists" ? [invalid(`${path}.operator`, operator ?? "", EMPTY_KEY_MESSAGE)] : []),
    ...(tolerationSeconds !== undefined && effect !== "NoExecute"
      ? [invalid(`${path}.effect`, effect ?? "", "effect must be 'NoExecute' when `tolerationSeconds` is set")]
      : []),
    ...(operator === "Exists" && value
      ? [invalid(`${path}.operator`, toleration, "value must be empty when `operator` is 'Exists'")]
      : []),
    ...(operator === "Exists" ? [] : labelValue(`${path}.operator`, value)),
    ...validateOperatorAndEffect(path, toleration),
  ];
};

const validateOperatorAndEffect = (path: string, { operator, effect }: ApiObject): FieldError[] => [
  ...oneOf(`${path}.operator`, operator || "Equal", ["Equal", "Exists"]),
  ...oneOf(`${path}.effect`, effect || undefined, ["NoSchedule", "PreferNoSchedule", "NoExecute"]),
];
