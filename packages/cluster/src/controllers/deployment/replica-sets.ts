/** A Deployment's ReplicaSets: which one is new, their names and revisions, and how many are kept. */
import type { Deployment, ReplicaSet } from "kubernetes-types/apps/v1.js";
import type { PodTemplateSpec } from "kubernetes-types/core/v1.js";
import { jsonEqual } from "../../machinery/json.ts";
import type { Stored } from "../../machinery/types.ts";
import { contentHash } from "../harness/hash.ts";
import { controllerReference } from "../harness/owners.ts";

export type OwnedSet = Stored<ReplicaSet>;

const HASH_LABEL = "pod-template-hash";
export const REVISION_ANNOTATION = "deployment.kubernetes.io/revision";
const HISTORY_ANNOTATION = "deployment.kubernetes.io/revision-history";
export const DESIRED_ANNOTATION = "deployment.kubernetes.io/desired-replicas";
export const MAX_ANNOTATION = "deployment.kubernetes.io/max-replicas";

/** Annotations that concern only the Deployment itself. They are not copied to its ReplicaSets. */
const ownAnnotations = new Set([
  "kubectl.kubernetes.io/last-applied-configuration",
  REVISION_ANNOTATION,
  HISTORY_ANNOTATION,
  DESIRED_ANNOTATION,
  MAX_ANNOTATION,
]);

export const replicasOf = ({ spec }: ReplicaSet | Deployment) => spec?.replicas ?? 1;
export const availableOf = ({ status }: ReplicaSet) => status?.availableReplicas ?? 0;

/** Revisions are 64-bit numbers. Text that is not a number counts as 0. */
const parseRevision = (text = ""): bigint => (/^\d{1,19}$/.test(text) ? BigInt(text) : 0n);
export const revisionOf = ({ metadata }: ReplicaSet | Deployment): bigint =>
  parseRevision(metadata?.annotations?.[REVISION_ANNOTATION]);

export const byCreation = (a: OwnedSet, b: OwnedSet) =>
  Date.parse(a.metadata.creationTimestamp) - Date.parse(b.metadata.creationTimestamp) ||
  (a.metadata.name < b.metadata.name ? -1 : 1);

function withoutHash(template: PodTemplateSpec | undefined): PodTemplateSpec {
  const { [HASH_LABEL]: _, ...labels } = template?.metadata?.labels ?? {};
  return { ...template, metadata: { ...template?.metadata, labels } };
}

/** The ReplicaSet with the Deployment's current template. If there are several, the oldest. */
export const findNewSet = (deployment: Stored<Deployment>, sets: readonly OwnedSet[]): OwnedSet | undefined =>
  [...sets]
    .sort(byCreation)
    .find(({ spec }) => jsonEqual(withoutHash(spec?.template), withoutHash(deployment.spec?.template)));

export const nextRevision = (sets: readonly OwnedSet[]): bigint =>
  sets.map(revisionOf).reduce((highest, each) => (each > highest ? each : highest), 0n) + 1n;

export interface SetAnnotations {
  readonly revision: bigint;
  readonly desired: number;
  readonly max: number;
}

/** The new set's annotations. After a rollback to an old set, its earlier revisions go to HISTORY_ANNOTATION. */
export function setAnnotations(
  deployment: Stored<Deployment>,
  present: Readonly<Record<string, string>>,
  { revision, desired, max }: SetAnnotations,
): Record<string, string> {
  const inherited = Object.entries(deployment.metadata.annotations ?? {}).filter(([key]) => !ownAnnotations.has(key));
  const before = parseRevision(present[REVISION_ANNOTATION]);
  const isRenumbered = before > 0n && before < revision;
  const history = [present[HISTORY_ANNOTATION], isRenumbered ? before : undefined].filter(Boolean).join(",");
  return {
    ...present,
    ...Object.fromEntries(inherited),
    [REVISION_ANNOTATION]: String(before > revision ? before : revision),
    ...(history && { [HISTORY_ANNOTATION]: history }),
    [DESIRED_ANNOTATION]: String(desired),
    [MAX_ANNOTATION]: String(max),
  };
}

export function newSet(deployment: Stored<Deployment>, replicas: number, annotations: SetAnnotations): ReplicaSet {
  const { name, namespace } = deployment.metadata;
  const { template, selector, minReadySeconds } = deployment.spec!;
  const hash = contentHash(template, deployment.status?.collisionCount ?? 0);
  const labels = { ...template.metadata?.labels, [HASH_LABEL]: hash };
  return {
    apiVersion: "apps/v1",
    kind: "ReplicaSet",
    metadata: {
      name: `${name}-${hash}`,
      namespace,
      labels,
      annotations: setAnnotations(deployment, {}, annotations),
      ownerReferences: [controllerReference(deployment)],
    },
    spec: {
      replicas,
      ...(minReadySeconds && { minReadySeconds }),
      selector: { ...selector, matchLabels: { ...selector.matchLabels, [HASH_LABEL]: hash } },
      template: { ...template, metadata: { ...template.metadata, labels } },
    },
  };
}

/** Old sets without pods that exceed revisionHistoryLimit, oldest revisions first. */
export function setsBeyondHistoryLimit(oldSets: readonly OwnedSet[], limit: number): OwnedSet[] {
  const idle = oldSets.filter((set) => replicasOf(set) === 0 && (set.status?.replicas ?? 0) === 0);
  return idle.sort((a, b) => Number(revisionOf(a) - revisionOf(b))).slice(0, Math.max(0, idle.length - limit));
}
