/**
 * LimitRange: defaults for containers without requests or limits, and bounds for those that have them. The messages are
 * those of kube-apiserver's LimitRanger. Pure.
 */

import { items } from "../../defaulting.ts";
import { add, isGreater, type ResourceList } from "../../resource-list.ts";
import type { ApiObject } from "../../types.ts";

const ANNOTATION = "kubernetes.io/limit-ranger";

/** Fills in the requests and limits of a new pod's containers, and records this in an annotation of the pod. */
export function applyLimitDefaults(pod: ApiObject, range: ApiObject): void {
  const defaults = items(range.spec?.limits).filter(({ type }) => type === "Container");
  const limits: ResourceList = Object.assign({}, ...defaults.map((item) => item.default ?? {}));
  const requests: ResourceList = Object.assign({}, ...defaults.map((item) => item.defaultRequest ?? {}));
  const notes = [
    ...items(pod.spec?.containers).flatMap((container) => fillIn(container, "container", requests, limits)),
    ...items(pod.spec?.initContainers).flatMap((container) => fillIn(container, "init container", requests, limits)),
  ];
  if (notes.length === 0) return;
  const metadata = pod.metadata!;
  metadata.annotations = { ...metadata.annotations, [ANNOTATION]: `LimitRanger plugin set: ${notes.join("; ")}` };
}

function fillIn(container: ApiObject, role: string, requests: ResourceList, limits: ResourceList): string[] {
  const resources = container.resources ?? {};
  container.resources = resources;
  const fill = (field: "requests" | "limits", defaults: ResourceList): string[] => {
    const names = Object.keys(defaults).filter((name) => resources[field]?.[name] === undefined);
    if (names.length === 0) return [];
    resources[field] = { ...resources[field], ...Object.fromEntries(names.map((name) => [name, defaults[name]])) };
    return [`${names.sort().join(", ")} ${field.slice(0, -1)} for ${role} ${container.name}`];
  };
  return [...fill("requests", requests), ...fill("limits", limits)];
}

interface Requirements {
  readonly requests: ResourceList;
  readonly limits: ResourceList;
}

/** Why the range refuses a new pod. Empty if the pod is within bounds. */
export function podLimitErrors({ spec }: ApiObject, range: ApiObject): string[] {
  const containers = [...items(spec?.containers), ...items(spec?.initContainers)].map(requirementsOf);
  const podTotal = items(spec?.containers).map(requirementsOf).reduce(sumRequirements, { requests: {}, limits: {} });
  return items(range.spec?.limits).flatMap((item) => {
    if (item.type === "Container") return containers.flatMap((container) => boundErrors(item, container));
    return item.type === "Pod" ? boundErrors(item, podTotal) : [];
  });
}

/** Why the range refuses a new claim. Empty if the claim is within bounds. */
export function claimLimitErrors({ spec }: ApiObject, range: ApiObject): string[] {
  const requirements = requirementsOf({ resources: spec?.resources });
  return items(range.spec?.limits)
    .filter(({ type }) => type === "PersistentVolumeClaim")
    .flatMap((item) => boundErrors(item, requirements));
}

const requirementsOf = ({ resources }: ApiObject): Requirements => ({
  requests: resources?.requests ?? {},
  limits: resources?.limits ?? {},
});

const sumRequirements = (a: Requirements, b: Requirements): Requirements => ({
  requests: add(a.requests, b.requests),
  limits: add(a.limits, b.limits),
});

function boundErrors({ type, min, max }: ApiObject, requirements: Requirements): string[] {
  const minima = Object.entries<string>(min ?? {}).flatMap(([name, low]) =>
    minimumError(type, name, low, requirements),
  );
  const maxima = Object.entries<string>(max ?? {}).flatMap(([name, high]) =>
    maximumError(type, name, high, requirements),
  );
  return [...minima, ...maxima];
}

function minimumError(type: string, name: string, min: string, { requests, limits }: Requirements): string[] {
  const rule = `minimum ${name} usage per ${type} is ${min}`;
  const request = requests[name];
  const limit = limits[name];
  if (request === undefined) return [`${rule}.  No request is specified`];
  if (isGreater(min, request)) return [`${rule}, but request is ${request}`];
  return limit !== undefined && isGreater(min, limit) ? [`${rule}, but limit is ${limit}`] : [];
}

function maximumError(type: string, name: string, max: string, { requests, limits }: Requirements): string[] {
  const rule = `maximum ${name} usage per ${type} is ${max}`;
  const request = requests[name];
  const limit = limits[name];
  // Claims have no limits, so the maximum applies to the request.
  if (type === "PersistentVolumeClaim")
    return request !== undefined && isGreater(request, max) ? [`${rule}, but request is ${request}`] : [];
  if (limit === undefined) return [`${rule}.  No limit is specified`];
  if (isGreater(limit, max)) return [`${rule}, but limit is ${limit}`];
  return request !== undefined && isGreater(request, max) ? [`${rule}, but request is ${request}`] : [];
}
