/** Creates the Kubernetes objects that differ per installation, such as keys, and so can't be in a manifest. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import type { KubeClient } from "@coracle/kube";
import { importFromSystem } from "../build-on-demand.ts";
import type { ClusterRef } from "../hints.ts";
import { type Move, moveManifest } from "../namespaces/move.ts";
import type { Manifest } from "../objects/manifests.ts";
import { ignoring } from "../objects/objects.ts";
import { resourceFinder } from "../objects/resources.ts";
import { namespaceOf, type SystemDeployment } from "./deployment.ts";
import type { System } from "./systems.ts";

/**
 * The exports of the module that `coracle.makes` names. `dir` is kept: once the objects were created in it, the same
 * ones are returned every time.
 */
interface ManifestGenerator {
  makeObjects(dir: string): Promise<readonly Manifest[]>;
  /** Runs after those, and before the manifests are applied. Creates objects that depend on what the cluster has. */
  createDependent?(kube: KubeClient, namespace: string): Promise<void>;
}

/**
 * The folder for the objects of a system. Each cluster and namespace has its own, since two chains with the same keys
 * could contradict each other. The names of contexts can contain any characters, including slashes.
 */
export const folderOf = (system: System, { home, context }: ClusterRef, move?: Move): string =>
  join(
    home.dir,
    ...(context === undefined ? [] : ["contexts", encodeURIComponent(context)]),
    ...(move ? ["namespaces", move.to] : []),
    ...(system.installation ? ["installations", system.installation] : []),
    system.name,
  );

/** Creates the objects that are missing. Existing ones are not changed, since running pods may depend on them. */
export async function createMissing(
  deployment: SystemDeployment,
  clusterRef: ClusterRef,
  report: (name: string) => void,
): Promise<void> {
  const { kube, system, move } = deployment;
  const find = resourceFinder(kube);
  for (const generated of await generate(deployment, clusterRef)) {
    const resource = await find(generated);
    const object = move ? moveManifest(generated, move, resource.namespaced) : generated;
    if (!object) continue;
    report(`${object.kind.toLowerCase()}/${object.metadata.name}`);
    await kube.create(resource, object).catch(ignoring("already-exists", "conflict"));
  }
  await (await generatorOf(system))?.createDependent?.(kube, namespaceOf(deployment));
}

/** The objects that were already created on this machine, for `planDeployment`. Does not create new ones. */
export const existingGeneratedObjects = async (
  deployment: SystemDeployment,
  clusterRef: ClusterRef,
): Promise<readonly Manifest[]> =>
  existsSync(folderOf(deployment.system, clusterRef, deployment.move)) ? generate(deployment, clusterRef) : [];

const generatorOf = async ({ name, makes }: System): Promise<ManifestGenerator | undefined> =>
  makes === undefined ? undefined : importFromSystem(name, makes);

const generate = async ({ system, move }: SystemDeployment, clusterRef: ClusterRef): Promise<readonly Manifest[]> =>
  (await generatorOf(system))?.makeObjects(folderOf(system, clusterRef, move)) ?? [];
