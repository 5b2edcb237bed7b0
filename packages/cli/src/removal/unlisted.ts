/** The state of a built-in system that neither its manifests nor its chart list: keys, a genesis, a vault, Leases. */
import { type KubeObject, nameOf } from "@coracle/kube";
import { type DeployedObject, itemName, leasesOf, type SystemDeployment } from "../deployment/deployment.ts";
import { namingOf } from "../deployment/named-system.ts";
import { installationOf, isLabelledFor } from "../installations/labels.ts";
import { renameManifest } from "../installations/rename.ts";
import { readManifests } from "../objects/manifests.ts";
import { usedBy } from "./inventory.ts";

/** Made for an installation, but not by its chart, which therefore can't bring it back. */
export const isGenerated = ({ object }: DeployedObject): boolean =>
  ["ConfigMap", "Secret"].includes(object.kind) &&
  installationOf(object) !== undefined &&
  (object as KubeObject).metadata?.annotations?.["coracle.dev/chart"] === undefined;

/** What goes with the data, as `kind/name`, unless one of the `others` needs it. */
export async function unlistedState(
  deployment: SystemDeployment,
  found: readonly DeployedObject[],
  others: readonly DeployedObject[],
): Promise<string[]> {
  const { system } = deployment;
  if (system.folder !== undefined) return [];
  const generated = found.filter((item) => isGenerated(item) && isLabelledFor(system, item.object));
  const needed = new Set(others.flatMap(usedBy));
  return [...generated.map(itemName), ...(await referencedState(deployment))].filter((name) => !needed.has(name));
}

/**
 * A system with a namespace of its own counts on that to remove these. Where the namespace stays, an old Lease would
 * make the next installation wait for members whose disks are gone, and an old vault would take deposits without its keys.
 */
async function referencedState(deployment: SystemDeployment): Promise<string[]> {
  const { system, items, isLabelled } = deployment;
  const leases = leasesOf(deployment).map((name) => `lease/${name}`);
  const manifests = await readManifests(system.manifests);
  if (!manifests.some(({ kind }) => kind === "Namespace")) return isLabelled ? leases : [];
  if (!isLabelled) return [...leases, ...items.flatMap(usedBy).filter((name) => /^(secret|configmap)\//.test(name))];
  // What a chart's pods use beyond the manifests is the user's, and so is any Secret without its labels.
  const used = manifests.flatMap((object) => usedBy({ object: renameManifest(namingOf(system), object) }));
  const listed = [...items.map(itemName), "configmap/kube-root-ca.crt"];
  return [...leases, ...used.filter((name) => name.startsWith("configmap/") && !listed.includes(name))];
}

/** The Secrets that outlast the data: those that its pods use but don't own, and the copies that restores have made. */
export function sparedSecrets(
  { system, installation, items }: SystemDeployment,
  found: readonly DeployedObject[],
  deleted: readonly DeployedObject[],
): string[] {
  if (system.folder !== undefined) return [];
  const prefix = `secret/${installation}-`;
  // A copy may be that of a validator that has left.
  const familyOf = (name: string): string =>
    name.startsWith(prefix) ? prefix + name.slice(prefix.length).replace(/-\d+-/, "-0-") : name;
  const families = new Set([...items.flatMap(usedBy), ...deleted.map(itemName)].map(familyOf));
  return found
    .filter((item) => item.object.kind === "Secret" && !deleted.includes(item))
    .filter((item) => families.has(familyOf(itemName(item).replace(/-(replaced|restored)-\d+$/, ""))))
    .map(({ object }) => nameOf(object));
}
