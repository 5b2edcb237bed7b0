/** The objects of a system that `coracle up` does not apply, but its guide or another variant does. */
import { getCurrent, namespaceOf, planDeployment, type SystemDeployment } from "../deployment/deployment.ts";
import { readManifests } from "../objects/manifests.ts";
import { ignoring } from "../objects/objects.ts";
import { isSame } from "./inventory.ts";

/** Adds those that exist. Only an installation with the manifests' own names can have them. */
export async function withOtherManifests(deployment: SystemDeployment): Promise<SystemDeployment> {
  const { kube, system, items } = deployment;
  const files = [system.otherManifests ?? [], system.rolloutGuard ?? []].flat();
  if (files.length === 0 || deployment.isLabelled || deployment.installation !== system.name) return deployment;
  const others = (await Promise.all(files.map((file) => readManifests(file)))).flat();
  const planned = await planDeployment(kube, system, others, namespaceOf(deployment));
  const added = [];
  for (const item of planned.items.filter((each) => !items.some((own) => isSame(own, each))))
    if (await getCurrent(deployment, item).catch(ignoring("not-found", "forbidden"))) added.push(item);
  return { ...deployment, items: [...items, ...added] };
}
