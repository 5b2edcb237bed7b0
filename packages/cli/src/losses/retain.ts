/** Keeps data of which no backup can be taken: its PersistentVolumes outlive their PVCs. */
import { join } from "node:path";
import { replaceFile } from "@coracle/base/files";
import { type KubeClient, nameOf } from "@coracle/kube";
import type { PersistentVolumeClaim } from "kubernetes-types/core/v1.js";
import type { DeployedObject } from "../deployment.ts";
import { type ClusterRef, kubectlCommand, quoted } from "../hints.ts";
import { ignoring, persistentVolumes } from "../objects.ts";
import type { Kept } from "./keep.ts";
import { createKeptFolder } from "./kept-folder.ts";

/** A released volume binds again once it has forgotten the identity of its former PVC. */
const UNBIND = { spec: { claimRef: { uid: null, resourceVersion: null } } };
const policy = (persistentVolumeReclaimPolicy: string) => ({ spec: { persistentVolumeReclaimPolicy } });

export const volumeOf = ({ object }: DeployedObject): string | undefined =>
  (object as PersistentVolumeClaim).spec?.volumeName;

/**
 * `stored` has the PVCs, and the Secrets and ConfigMaps that their data needs. All are written to a file that brings
 * them back. A user who may not change volumes gets a warning.
 */
export async function retainVolumes(
  clusterRef: ClusterRef,
  kube: KubeClient,
  stored: readonly DeployedObject[],
): Promise<Kept[]> {
  const retained: DeployedObject[] = [];
  for (const item of stored) {
    const volume = volumeOf(item);
    if (volume === undefined) continue;
    if (await kube.patch(persistentVolumes, volume, policy("Retain")).catch(ignoring("forbidden", "not-found")))
      retained.push(item);
    else
      process.stderr.write(
        `The volume of ${nameOf(item.object)} is not retained: it is gone, or you may not patch it.\n`,
      );
  }
  if (!retained[0]) return [];
  const folder = await createKeptFolder(clusterRef.home, `volumes-${retained[0].namespace}`);
  const file = join(folder, "objects.json");
  await replaceFile(file, listOf(stored.filter((item) => volumeOf(item) === undefined || retained.includes(item))));
  const kubectl = kubectlCommand(clusterRef);
  const patch = (change: object): string =>
    `${kubectl} patch pv ${retained.map(volumeOf).join(" ")} --type merge -p ${quoted(JSON.stringify(change))}`;
  const text = [
    `The volumes of ${retained.map(({ object }) => nameOf(object)).join(", ")} are retained, and still use storage.`,
    `  To bring them back, while no PVC has their name: ${patch(UNBIND)} && ${kubectl} apply --server-side --field-manager coracle-undo -f ${quoted(file)}`,
    `  To delete them: ${patch(policy("Delete"))}`,
  ].join("\n");
  await replaceFile(join(folder, "README"), `${text}\n`);
  return [{ kind: "volumes", folder, text }];
}

function listOf(stored: readonly DeployedObject[]): string {
  const namespaces = [...new Set(stored.map(({ namespace }) => namespace))];
  const objects = stored.map(({ object, namespace }) => {
    const { metadata, status: _, ...content } = object as PersistentVolumeClaim;
    return { ...content, metadata: { name: metadata?.name, namespace, labels: metadata?.labels } };
  });
  const items = [...namespaces.map((name) => ({ kind: "Namespace", metadata: { name } })), ...objects];
  return JSON.stringify({
    apiVersion: "v1",
    kind: "List",
    items: items.map((item) => ({ ...item, apiVersion: "v1" })),
  });
}
