/**
 * Stops and starts the StatefulSets and Deployments of a chain for its restore. A stopped one records its replicas in an
 * annotation, so a restore that was interrupted can be run again.
 */
import { nameOf, type Resource, resources } from "@coracle/kube";
import type { Deployment, StatefulSet } from "kubernetes-types/apps/v1.js";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { LabelSelector } from "kubernetes-types/meta/v1.js";
import type { BackupContext } from "../module.ts";
import { waitFor } from "./wait.ts";

export const REPLICAS_ANNOTATION = "coracle.dev/replicas-before-restore";

export interface Workload<T extends StatefulSet | Deployment = StatefulSet | Deployment> {
  readonly kind: Resource<T>;
  /** As it was before the restore. */
  readonly object: T;
  /** The restore starts its first pod alone, so a replica is no sign that somebody else has started it again. */
  readonly startsAlone?: boolean;
  /** More annotations that it has while it is stopped. Null removes one that an earlier restore has left. */
  readonly marks?: Readonly<Record<string, string | null>>;
}

export const workloadOf = (object: StatefulSet, options: Pick<Workload, "startsAlone" | "marks"> = {}): Workload =>
  ({ kind: resources.statefulSets, object, ...options }) as Workload;

/** Whether an interrupted restore has stopped it, and nobody has started it since. */
export const isInRestore = ({ object, startsAlone = false }: Workload): boolean =>
  object.metadata?.annotations?.[REPLICAS_ANNOTATION] !== undefined && (startsAlone || object.spec?.replicas === 0);

/** How many it has when no restore has stopped it. */
export const replicasOf = (workload: Workload): number =>
  isInRestore(workload)
    ? Number(workload.object.metadata?.annotations?.[REPLICAS_ANNOTATION])
    : (workload.object.spec?.replicas ?? 1);

/** Changes the number of replicas until `resumeWorkload`. */
export const resizeWorkload = (context: BackupContext, workload: Workload, replicas: number): Promise<unknown> =>
  patch(context, workload, replicas, { ...workload.marks, [REPLICAS_ANNOTATION]: String(replicasOf(workload)) });

export function resumeWorkload(
  context: BackupContext,
  workload: Workload,
  replicas = replicasOf(workload),
): Promise<unknown> {
  const names = [...Object.keys(workload.marks ?? {}), REPLICAS_ANNOTATION];
  return patch(context, workload, replicas, Object.fromEntries(names.map((name) => [name, null])));
}

/** Resolves once its pods are gone. Autoscalers leave a workload alone at 0. */
export async function stopWorkload(context: BackupContext, workload: Workload): Promise<void> {
  const name = nameOf(workload.object);
  await resizeWorkload(context, workload, 0);
  context.log(`stopping ${name}`);
  await waitFor(context, `${name} to stop`, async () => (await podsOf(context, workload)).length === 0);
}

/** A StatefulSet's pods go by name, since sets may share labels. A Deployment's include others that it selects. */
export async function podsOf({ kube, namespace }: BackupContext, { kind, object }: Workload): Promise<readonly Pod[]> {
  if (kind.plural === resources.statefulSets.plural) {
    const { items } = await kube.list(resources.pods, { namespace });
    return items.filter((pod) => /^(.+)-\d+$/.exec(nameOf(pod))?.[1] === nameOf(object));
  }
  const labelSelector = selectorText(object.spec?.selector ?? {});
  const { items } = await kube.list(resources.pods, { namespace, labelSelector });
  // An evicted pod of a Deployment stays until somebody deletes it.
  return items.filter(({ metadata, status }) => metadata?.ownerReferences?.length && status?.phase !== "Failed");
}

function selectorText({ matchLabels = {}, matchExpressions = [] }: LabelSelector): string {
  const expressions = matchExpressions.map(({ key, operator, values = [] }) => {
    if (operator === "Exists") return key;
    return operator === "DoesNotExist" ? `!${key}` : `${key} ${operator.toLowerCase()} (${values.join(",")})`;
  });
  return [...Object.entries(matchLabels).map(([key, value]) => `${key}=${value}`), ...expressions].join(",");
}

const patch = (
  { kube, namespace }: BackupContext,
  { kind, object }: Workload,
  replicas: number,
  annotations: Readonly<Record<string, string | null>>,
): Promise<unknown> =>
  kube.patch(kind, nameOf(object), { metadata: { annotations }, spec: { replicas } }, { namespace });
