/** The identity of a StatefulSet's pod: its ordinal, and the name, host name, labels and claims that result from it. */
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { PersistentVolumeClaim, Pod, PodTemplateSpec, Volume } from "kubernetes-types/core/v1.js";
import type { Stored } from "../../machinery/types.ts";
import { podFromTemplate } from "../harness/pods.ts";

export const POD_NAME_LABEL = "statefulset.kubernetes.io/pod-name";
export const POD_INDEX_LABEL = "apps.kubernetes.io/pod-index";
const REVISION_LABEL = "controller-revision-hash";

export const podNameOf = (set: StatefulSet, ordinal: number) => `${set.metadata?.name}-${ordinal}`;

/** The ordinal in a pod's name. Undefined if this set does not create pods with such a name. */
export function ordinalOf(set: StatefulSet, pod: Pod): number | undefined {
  const prefix = `${set.metadata?.name}-`;
  const name = pod.metadata?.name ?? "";
  const ordinal = name.startsWith(prefix) ? name.slice(prefix.length) : "";
  return /^(0|[1-9]\d*)$/.test(ordinal) ? Number(ordinal) : undefined;
}

/** The first ordinal, and the one after the last. */
export function ordinalRange({ spec }: StatefulSet): { readonly start: number; readonly end: number } {
  const start = spec?.ordinals?.start ?? 0;
  return { start, end: start + (spec?.replicas ?? 1) };
}

const claimNameOf = (set: StatefulSet, template: PersistentVolumeClaim, ordinal: number) =>
  `${template.metadata?.name}-${set.metadata?.name}-${ordinal}`;

/** The claims of one ordinal, made from the templates. */
export const claimsOf = (set: StatefulSet, ordinal: number): PersistentVolumeClaim[] =>
  (set.spec?.volumeClaimTemplates ?? []).map((template) => ({
    apiVersion: "v1",
    kind: "PersistentVolumeClaim",
    metadata: {
      ...template.metadata,
      name: claimNameOf(set, template, ordinal),
      namespace: set.metadata?.namespace,
      labels: { ...template.metadata?.labels, ...set.spec?.selector.matchLabels },
    },
    spec: structuredClone(template.spec ?? {}),
  }));

/** The volumes of the template. Those with the name of a claim template are replaced by the claims of this ordinal. */
function volumesOf(set: StatefulSet, template: PodTemplateSpec, ordinal: number): Volume[] {
  const claimed = (set.spec?.volumeClaimTemplates ?? []).map((claim) => ({
    name: claim.metadata?.name ?? "",
    persistentVolumeClaim: { claimName: claimNameOf(set, claim, ordinal) },
  }));
  const names = new Set(claimed.map(({ name }) => name));
  return [...claimed, ...(template.spec?.volumes ?? []).filter(({ name }) => !names.has(name))];
}

export function newPod(set: Stored<StatefulSet>, template: PodTemplateSpec, ordinal: number, revision: string): Pod {
  const name = podNameOf(set, ordinal);
  const pod = podFromTemplate(set, template, { name });
  const volumes = volumesOf(set, template, ordinal);
  pod.metadata.labels = {
    ...pod.metadata.labels,
    [POD_NAME_LABEL]: name,
    [POD_INDEX_LABEL]: String(ordinal),
    [REVISION_LABEL]: revision,
  };
  Object.assign(pod.spec, { hostname: name, subdomain: set.spec?.serviceName, ...(volumes.length > 0 && { volumes }) });
  return pod;
}

export const revisionOf = (pod: Pod) => pod.metadata?.labels?.[REVISION_LABEL];
