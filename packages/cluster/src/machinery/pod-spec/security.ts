/** The PodSecurity admission plug-in: a namespace's labels say which pods it allows, and which cause a warning. */

import { jsonEqual } from "../json.ts";
import { forbiddenObject } from "../resources/errors.ts";
import type { WriteContext } from "../resources/kind.ts";
import type { ApiObject } from "../types.ts";
import { type FieldError, invalid } from "../validation/field-error.ts";
import { containersOf } from "./defaults.ts";
import { type Level, type Violation, violationsOf } from "./security-checks.ts";

const PREFIX = "pod-security.kubernetes.io/";
const levels: readonly string[] = ["privileged", "baseline", "restricted"];
const MAX_PODS_CHECKED = 3000;

interface Policy {
  readonly level: Level;
  /** The name used in messages, such as `restricted:latest`. */
  readonly name: string;
}

const isLevel = (text: string | undefined): text is Level => text !== undefined && levels.includes(text);

function policyOf(mode: "enforce" | "warn", namespace: ApiObject | undefined): Policy {
  const labels = namespace?.metadata?.labels ?? {};
  const level = labels[`${PREFIX}${mode}`];
  if (isLevel(level)) return { level, name: `${level}:${labels[`${PREFIX}${mode}-version`] ?? "latest"}` };
  // Warnings default to the enforced level. So authors of pod templates, where nothing is enforced, are warned too.
  return mode === "warn" ? policyOf("enforce", namespace) : { level: "privileged", name: "privileged:latest" };
}

const describe = (violations: readonly Violation[]): string =>
  violations.map(({ reason, detail }) => `${reason} (${detail})`).join(", ");

const namespaceOf = ({ metadata }: ApiObject, context: WriteContext) =>
  context.latest("namespaces", "", metadata?.namespace ?? "");

const imagesOf = ({ spec }: ApiObject) => containersOf(spec ?? {}).map(({ image }) => image);

/**
 * Throws Forbidden if the namespace does not allow the pod. Warns if the pod violates the level for warnings. As in
 * Kubernetes, an update is only checked if it adds a container or changes an image.
 */
export function admitPodSecurity(pod: ApiObject, context: WriteContext, old?: ApiObject): void {
  if (old && jsonEqual(imagesOf(pod), imagesOf(old))) return;
  const namespace = namespaceOf(pod, context);
  const enforced = policyOf("enforce", namespace);
  const violations = violationsOf(pod.spec ?? {}, enforced.level);
  if (violations.length > 0) {
    const why = `violates PodSecurity ${JSON.stringify(enforced.name)}: ${describe(violations)}`;
    throw forbiddenObject({ group: "", plural: "pods" }, pod.metadata?.name ?? "", why);
  }
  warnOf(pod.spec, namespace, context);
}

function warnOf(spec: ApiObject | undefined, namespace: ApiObject | undefined, context: WriteContext): void {
  const { level, name } = policyOf("warn", namespace);
  const violations = violationsOf(spec ?? {}, level);
  if (violations.length > 0) context.warn(`would violate PodSecurity ${JSON.stringify(name)}: ${describe(violations)}`);
}

/** Warns if the pods of a workload would violate the namespace's level. */
export const warnOfTemplate =
  (templateOf: (object: ApiObject) => ApiObject | undefined) =>
  (object: ApiObject, context: WriteContext): void => {
    if (!context.isInternal) warnOf(templateOf(object)?.spec, namespaceOf(object, context), context);
  };

/** Warns about the existing pods that violate a namespace's new enforced level. */
export function admitNamespace(namespace: ApiObject, context: WriteContext, old?: ApiObject): void {
  const { level, name } = policyOf("enforce", namespace);
  if (!old || policyOf("enforce", old).name === name) return;
  const namespaceName = namespace.metadata?.name ?? "";
  const podsByReasons = new Map<string, string[]>();
  for (const { metadata, spec } of context.listLatest("pods", namespaceName).slice(0, MAX_PODS_CHECKED)) {
    const reasons = violationsOf(spec, level).map(({ reason }) => reason);
    if (reasons.length === 0) continue;
    const key = reasons.join(", ");
    podsByReasons.set(key, [...(podsByReasons.get(key) ?? []), metadata.name]);
  }
  if (podsByReasons.size === 0) return;
  context.warn(
    `existing pods in namespace ${JSON.stringify(namespaceName)} violate the new PodSecurity enforce level ${JSON.stringify(name)}`,
  );
  for (const [reasons, pods] of podsByReasons) context.warn(`${podsNamed(pods.sort())}: ${reasons}`);
}

function podsNamed([first, ...others]: readonly string[]): string {
  if (others.length === 0) return first ?? "";
  return `${first} (and ${others.length} other ${others.length === 1 ? "pod" : "pods"})`;
}

export const validatePodSecurityLabels = ({ metadata }: ApiObject): FieldError[] =>
  ["enforce", "audit", "warn"].flatMap((mode) => {
    const value = metadata?.labels?.[`${PREFIX}${mode}`];
    return value === undefined || isLevel(value)
      ? []
      : [invalid(`metadata.labels[${PREFIX}${mode}]`, value, `must be one of ${levels.join(", ")}`)];
  });
