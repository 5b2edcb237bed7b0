/** Runs a pod for as long as a command needs a member's volume. */
import { ifFound, type KubeObject, nameOf, type Resource, resources } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { BackupContext } from "../module.ts";
import { untilRunning, waitFor } from "./wait.ts";

/** With 0, the pod would be gone from the API while its process may still write to the volume. */
const GRACE_SECONDS = 1;

/** Resolves once the object is gone. */
export async function removeObject<T extends KubeObject>(
  context: BackupContext,
  kind: Resource<T>,
  name: string,
  options: { readonly gracePeriodSeconds?: number } = {},
): Promise<void> {
  const { kube, namespace } = context;
  await kube.delete(kind, name, { namespace, ...options }).catch(ifFound);
  await waitFor(context, `${name} to be gone`, async () => !(await kube.get(kind, name, { namespace }).catch(ifFound)));
}

const removePod = (context: BackupContext, name: string): Promise<void> =>
  removeObject(context, resources.pods, name, { gracePeriodSeconds: GRACE_SECONDS });

/** Calls `use` with the pod's name once it runs. A pod of that name is replaced: it may have another volume or image. */
export async function withPod<T>(context: BackupContext, pod: Pod, use: (name: string) => Promise<T>): Promise<T> {
  const name = nameOf(pod);
  const { kube, namespace } = context;
  if (await kube.get(resources.pods, name, { namespace }).catch(ifFound)) await removePod(context, name);
  await kube.create(resources.pods, pod, { namespace });
  try {
    await untilRunning(context, name);
    return await use(name);
  } finally {
    await removePod(context, name);
  }
}

/** Removes the pods that an interrupted command has left. They may still write to their volumes. */
export async function removeLeftOverPods(context: BackupContext, isLeftOver: (pod: Pod) => boolean): Promise<void> {
  const { items } = await context.kube.list(resources.pods, { namespace: context.namespace });
  for (const pod of items.filter(isLeftOver)) await removePod(context, nameOf(pod));
}
