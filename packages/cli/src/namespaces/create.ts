import { type KubeClient, resources } from "@coracle/kube";
import type { Namespace } from "kubernetes-types/core/v1.js";
import { type Manifest, readManifests } from "../objects/manifests.ts";
import { ignoring } from "../objects/objects.ts";

/** Marks the namespaces that `up --namespace` has created. `down` may delete those. */
const CREATED_BY = "coracle.dev/created-by";

/** Leaves an existing namespace as it is. A user who may not create one can still have rights inside it. */
export async function createNamespace(
  kube: KubeClient,
  system: { readonly manifests: string; readonly objects?: readonly Manifest[] },
  name: string,
): Promise<void> {
  const objects = system.objects ?? (await readManifests(system.manifests));
  const own = objects.find(({ kind }) => kind === "Namespace") as Namespace | undefined;
  const metadata = { name, labels: { ...own?.metadata?.labels }, annotations: { [CREATED_BY]: "coracle" } };
  await kube.create(resources.namespaces, { metadata }).catch(ignoring("already-exists", "conflict", "forbidden"));
}

export async function isCreatedByUp(kube: KubeClient, name: string): Promise<boolean> {
  const found = await kube.get(resources.namespaces, name).catch(ignoring("not-found", "forbidden"));
  return found?.metadata?.annotations?.[CREATED_BY] !== undefined;
}
