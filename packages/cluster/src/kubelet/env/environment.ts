/** A container's environment. In order of increasing precedence, as in Kubernetes: Services, envFrom, env. */
import type { ConfigMap, Container, EnvVar, EnvVarSource, Pod, Secret, Service } from "kubernetes-types/core/v1.js";
import { fieldValue, type NodeCapacity, type PodAddresses, resourceValue } from "../downward-api.ts";
import { ContainerError } from "../errors.ts";
import { expand } from "../expand.ts";
import { type EnvFiles, type FileKey, pathOf, valueIn } from "./env-file.ts";
import { serviceVariables } from "./services.ts";

/** The sources of environment variables. */
export interface EnvironmentSources {
  configMap(name: string): ConfigMap | undefined;
  secret(name: string): Secret | undefined;
  /** The Services of the pod's namespace. */
  services(): readonly Service[];
  readonly files: EnvFiles;
  readonly apiServer: { readonly host: string; readonly port: number };
  readonly node: NodeCapacity;
}

const decodeSecret = ({ data = {} }: Secret): Record<string, string> =>
  Object.fromEntries(Object.entries(data).map(([key, value]) => [key, Buffer.from(value, "base64").toString("utf8")]));

/** Throws CreateContainerConfigError if a required reference can't be resolved. */
export function containerEnvironment(
  pod: Pod,
  container: Container,
  addresses: PodAddresses,
  sources: EnvironmentSources,
): Record<string, string> {
  const variables: Record<string, string> = { ...serviceLinks(pod, sources), ...fromReferences(container, sources) };
  for (const variable of container.env ?? []) {
    const value = variableValue(pod, container, variable, variables, addresses, sources);
    if (value !== undefined) variables[variable.name] = value;
  }
  return variables;
}

function serviceLinks(pod: Pod, { services, apiServer: { host, port } }: EnvironmentSources): Record<string, string> {
  const kubernetes: Service = {
    metadata: { name: "kubernetes" },
    spec: { clusterIP: host, ports: [{ name: "https", port, protocol: "TCP" }] },
  };
  const others =
    pod.spec?.enableServiceLinks === false ? [] : services().filter(({ metadata }) => metadata?.name !== "kubernetes");
  return serviceVariables([...others, kubernetes]);
}

function fromReferences(container: Container, sources: EnvironmentSources): Record<string, string> {
  const variables: Record<string, string> = {};
  for (const { prefix = "", configMapRef, secretRef } of container.envFrom ?? []) {
    const entries = configMapRef
      ? (configMapData(configMapRef.name ?? "", configMapRef.optional, sources) ?? {})
      : (secretData(secretRef?.name ?? "", secretRef?.optional, sources) ?? {});
    for (const [key, value] of Object.entries(entries)) variables[`${prefix}${key}`] = value;
  }
  return variables;
}

function variableValue(
  pod: Pod,
  container: Container,
  { value, valueFrom }: EnvVar,
  earlierVariables: Readonly<Record<string, string>>,
  addresses: PodAddresses,
  sources: EnvironmentSources,
): string | undefined {
  if (valueFrom === undefined) return expand(value ?? "", earlierVariables);
  const { fieldRef, resourceFieldRef, configMapKeyRef, secretKeyRef, fileKeyRef } = valueFrom as ValueSource;
  if (fieldRef) return fieldValue(pod, fieldRef.fieldPath, addresses);
  if (resourceFieldRef)
    return resourceValue(containerFor(pod, container, resourceFieldRef.containerName), resourceFieldRef, sources.node);
  if (configMapKeyRef) {
    const { name = "", key, optional } = configMapKeyRef;
    return valueOfKey(configMapData(name, optional, sources), "ConfigMap", pod, name, key, optional);
  }
  if (secretKeyRef) {
    const { name = "", key, optional } = secretKeyRef;
    return valueOfKey(secretData(name, optional, sources), "Secret", pod, name, key, optional);
  }
  if (fileKeyRef) return fileValue(fileKeyRef, sources);
  return undefined;
}

type ValueSource = EnvVarSource & { readonly fileKeyRef?: FileKey };

function fileValue(reference: FileKey, { files }: EnvironmentSources): string | undefined {
  const { volumeName, path, key, optional } = reference;
  const text = required(
    files.get(pathOf(reference)),
    `environment file ${path} not found in volume ${volumeName}`,
    optional,
  );
  const value = text === undefined ? undefined : valueIn(text, key);
  return required(value, `environment variable key "${key}" not found in file ${path}`, optional);
}

const containerFor = (pod: Pod, own: Container, name: string | undefined): Container =>
  (name && [...(pod.spec?.initContainers ?? []), ...(pod.spec?.containers ?? [])].find((each) => each.name === name)) ||
  own;

function configMapData(name: string, optional: boolean | undefined, sources: EnvironmentSources) {
  const map = sources.configMap(name);
  return required(map && (map.data ?? {}), `configmap "${name}" not found`, optional);
}

function secretData(name: string, optional: boolean | undefined, sources: EnvironmentSources) {
  const secret = sources.secret(name);
  return required(secret && decodeSecret(secret), `secret "${name}" not found`, optional);
}

function required<T>(value: T | undefined, message: string, optional: boolean | undefined): T | undefined {
  if (value === undefined && !optional) throw new ContainerError("CreateContainerConfigError", message);
  return value;
}

function valueOfKey(
  data: Readonly<Record<string, string>> | undefined,
  kind: string,
  pod: Pod,
  name: string,
  key: string,
  optional: boolean | undefined,
): string | undefined {
  const value = data?.[key];
  if (value !== undefined || optional) return value;
  const qualifiedName = `${pod.metadata?.namespace}/${name}`;
  throw new ContainerError("CreateContainerConfigError", `couldn't find key ${key} in ${kind} ${qualifiedName}`);
}
