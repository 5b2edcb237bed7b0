/** Stops and starts the StatefulSets and Deployments whose pods have a copy of the chain. */

import { type BackupContext, waitFor } from "@coracle/backup";
import { selects } from "@coracle/drill";
import { nameOf, type Resource, resources } from "@coracle/kube";
import type { Deployment, StatefulSet } from "kubernetes-types/apps/v1.js";
import type { Pod } from "kubernetes-types/core/v1.js";
import { NODES } from "../backup/context.ts";
import { ownName } from "../names.ts";

export interface Workload<T extends StatefulSet | Deployment = StatefulSet | Deployment> {
  readonly kind: Resource<T>;
  /** As it was before the restore. */
  readonly object: T;
}

/** The annotation that keeps the original replica count during a restore, so that an interrupted one can be rerun. */
const REPLICAS_ANNOTATION = "coracle.dev/replicas-before-restore";

export const isInRestore = ({ object }: Workload): boolean =>
  object.metadata?.annotations?.[REPLICAS_ANNOTATION] !== undefined;

export const replicasOf = ({ object }: Workload): number =>
  Number(object.metadata?.annotations?.[REPLICAS_ANNOTATION] ?? object.spec?.replicas ?? 1);

/** Every workload whose pods serve wallets through the nodes' Service. */
export async function nodeWorkloads(context: BackupContext): Promise<readonly Workload[]> {
  const { kube, namespace } = context;
  const found: Workload[] = [];
  for (const kind of [resources.statefulSets, resources.deployments] as Workload["kind"][])
    for (const object of (await kube.list(kind, { namespace })).items)
      if (object.spec?.template.metadata?.labels?.app === ownName(context, NODES)) found.push({ kind, object });
  return found;
}

function patch(
  { kube, namespace }: BackupContext,
  { kind, object }: Workload,
  replicas: number,
  originalReplicas: string | null,
) {
  const change = { metadata: { annotations: { [REPLICAS_ANNOTATION]: originalReplicas } }, spec: { replicas } };
  return kube.patch(kind, nameOf(object), change, { namespace });
}

/** Changes the number of replicas until `resume`. */
export const resize = (context: BackupContext, workload: Workload, replicas: number): Promise<unknown> =>
  patch(context, workload, replicas, String(replicasOf(workload)));

export const resume = (context: BackupContext, workload: Workload): Promise<unknown> =>
  patch(context, workload, replicasOf(workload), null);

/** The nodes' StatefulSet and Deployment have the same labels, so either returns the pods of both. */
export async function podsOf({ kube, namespace }: BackupContext, { object }: Workload): Promise<readonly Pod[]> {
  const { items } = await kube.list(resources.pods, { namespace });
  const selected = items.filter((pod) => selects(object.spec?.selector ?? {}, pod));
  // An evicted pod of a Deployment stays until somebody deletes it.
  return selected.filter(({ metadata, status }) => metadata?.ownerReferences?.length && status?.phase !== "Failed");
}

export async function stop(context: BackupContext, workload: Workload): Promise<void> {
  const name = nameOf(workload.object);
  await resize(context, workload, 0);
  context.log(`stopping ${name}`);
  await waitFor(context, `${name} to stop`, async () => (await podsOf(context, workload)).length === 0);
}
