/** Reads Kubernetes objects and their logs. */
import { text } from "node:stream/consumers";
import {
  isKubeError,
  type KubeClient,
  type KubeErrorCode,
  type KubeObject,
  type LogOptions,
  resource,
} from "@coracle/kube";
import type { StatefulSetSpec } from "kubernetes-types/apps/v1.js";
import type { Node, PersistentVolume, Pod } from "kubernetes-types/core/v1.js";
import type { LabelSelector, LabelSelectorRequirement } from "kubernetes-types/meta/v1.js";

export const nodes = resource<Node>("v1", "nodes", { namespaced: false });
export const persistentVolumes = resource<PersistentVolume>("v1", "persistentvolumes", { namespaced: false });

/** For `catch`: turns the API's errors with these codes into undefined, and throws any other error again. */
export const ignoring =
  (...codes: KubeErrorCode[]) =>
  (error: unknown): undefined => {
    if (!isKubeError(error, ...codes)) throw error;
  };

/** The object's condition of this type, if it is true. */
export const trueCondition = <T extends { readonly type: string; readonly status: string }>(
  { status }: { readonly status?: { readonly conditions?: readonly T[] } },
  type: string,
): T | undefined => status?.conditions?.find((each) => each.type === type && each.status === "True");

/** A selector in the syntax of the API's `labelSelector` parameter. */
export function selectorText({ matchLabels, matchExpressions }: LabelSelector = {}): string {
  const labels = Object.entries(matchLabels ?? {}).map(([key, value]) => `${key}=${value}`);
  return [...labels, ...(matchExpressions ?? []).map(expressionText)].join(",");
}

function expressionText({ key, operator, values }: LabelSelectorRequirement): string {
  if (operator === "Exists") return key;
  if (operator === "DoesNotExist") return `!${key}`;
  return `${key} ${operator.toLowerCase()} (${(values ?? []).join(",")})`;
}

/** The labels by which a workload selects its pods. Keys that an expression names get the pod template's values. */
export function selectedLabels(spec: StatefulSetSpec | undefined): Record<string, string> {
  const keys = new Set(spec?.selector.matchExpressions?.map(({ key }) => key));
  const named = Object.entries(spec?.template?.metadata?.labels ?? {}).filter(([key]) => keys.has(key));
  return { ...Object.fromEntries(named), ...spec?.selector.matchLabels };
}

/** Whether the object is this pod, or its workload. Labels can't tell, since selectors may overlap. */
export function isPodOf({ kind, metadata }: KubeObject, pod: Pod): boolean {
  const { name, labels, ownerReferences = [{ kind: "Pod", name }] } = pod.metadata ?? {};
  const wanted =
    kind === "Deployment"
      ? `ReplicaSet/${metadata?.name}-${labels?.["pod-template-hash"]}`
      : `${kind}/${metadata?.name}`;
  return ownerReferences.some((owner) => `${owner.kind}/${owner.name}` === wanted);
}

export const readLog = async (kube: KubeClient, pod: string, options: LogOptions): Promise<string> =>
  text(await kube.logs(pod, options));
