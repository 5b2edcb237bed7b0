/** Deletes a system's objects, and waits until they are gone. */
import { setTimeout as delay } from "node:timers/promises";
import type { KubeClient } from "@coracle/kube";
import { type DeployedObject, itemName, podsOf, type SystemDeployment } from "../deployment/deployment.ts";
import { CliError } from "../errors.ts";
import { ignoring } from "../objects/objects.ts";

export async function deleteAll(
  kube: KubeClient,
  items: readonly DeployedObject[],
  report: (detail: string) => void,
): Promise<void> {
  for (const item of items) {
    report(itemName(item));
    await kube
      .delete(item.resource, item.object.metadata.name, { namespace: item.namespace, propagation: "Background" })
      .catch(ignoring("not-found"));
  }
}

export async function waitUntilGone(
  deployment: SystemDeployment,
  toDelete: readonly DeployedObject[],
  timeoutMs: number,
  report: (detail: string) => void,
): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  let last = "";
  for (;;) {
    const remainingNames = [
      ...(await podsOf(deployment)).map((pod) => `pod/${pod.metadata?.name}`),
      ...(await remaining(deployment.kube, toDelete)),
    ];
    if (remainingNames.length === 0) return;
    if (remainingNames.join() !== last) report(remainingNames.join(", "));
    last = remainingNames.join();
    if (performance.now() > deadline) throw new CliError(`Not all ended in time; still there: ${last}.`);
    await delay(100);
  }
}

async function remaining(kube: KubeClient, toDelete: readonly DeployedObject[]): Promise<string[]> {
  const slowToDelete = toDelete.filter(({ object }) => ["Namespace", "PersistentVolumeClaim"].includes(object.kind));
  const remainingNames = await Promise.all(
    slowToDelete.map((item) =>
      kube
        .get(item.resource, item.object.metadata.name, { namespace: item.namespace })
        .then(() => itemName(item), ignoring("not-found")),
    ),
  );
  return remainingNames.filter((name) => name !== undefined);
}
