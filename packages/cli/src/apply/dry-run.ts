/** Asks the API server whether it would accept a system's objects, without changing anything. */
import { isKubeError, resources } from "@coracle/kube";
import { type DeployedObject, itemName, objectsOf, type SystemDeployment } from "../deployment/deployment.ts";
import { CliError } from "../errors.ts";
import { definedResource } from "../objects/definitions.ts";
import { tryApply, tryCreateIn } from "./object.ts";

/**
 * Rejects with the first refusal, followed by `outcome`. Resolves with the namespaces that don't exist yet: their
 * objects are valid, but have not met those namespaces' rights and policies. Kinds that the manifests define are skipped.
 */
export async function dryRun(deployment: SystemDeployment, outcome = "Nothing was applied."): Promise<string[]> {
  const missing = await missingNamespaces(deployment);
  for (const item of deployment.items.filter((each) => !hasCrdInManifests(deployment, each))) {
    const attempt = missing.includes(item.namespace) ? validateElsewhere : tryApply;
    await attempt(deployment, item).catch((cause: Error) => {
      if (needsEarlierObject(deployment, item, cause)) return;
      throw new CliError(`${itemName(item)} would be refused: ${cause.message}\n${outcome}`, { cause });
    });
  }
  return missing;
}

export const hasCrdInManifests = (deployment: SystemDeployment, { object }: DeployedObject): boolean =>
  definedResource(objectsOf(deployment), object) !== undefined;

async function missingNamespaces({ kube, items }: SystemDeployment): Promise<string[]> {
  const missing: string[] = [];
  for (const name of new Set(items.map(({ namespace }) => namespace).filter(Boolean)))
    await kube.get(resources.namespaces, name).catch((error) => {
      if (isKubeError(error, "not-found")) missing.push(name);
      else if (!isKubeError(error, "forbidden")) throw error;
    });
  return missing;
}

/** A dry run needs a namespace that exists. What that one's own objects, rights and policies say does not count. */
const validateElsewhere = (deployment: SystemDeployment, item: DeployedObject): Promise<void> =>
  tryCreateIn(deployment, item, "default").catch((error) => {
    if (!isKubeError(error) || error.status === undefined) throw error;
    const isPolicy = /admission webhook|AdmissionPolicy/.test(error.message);
    if (!isPolicy && isKubeError(error, "invalid", "bad-request")) throw error;
  });

/** The server looks up a pod's ServiceAccount and a binding's Role, which a dry run has not created. */
function needsEarlierObject({ items }: SystemDeployment, item: DeployedObject, error: Error): boolean {
  if (!isKubeError(error, "not-found", "forbidden")) return false;
  return items.slice(0, items.indexOf(item)).some(({ object: { kind, metadata } }) => {
    const lacking = kind === "Namespace" ? 'serviceaccount "default"' : `"${metadata.name}"`;
    return error.message.includes(`${lacking} not found`);
  });
}
