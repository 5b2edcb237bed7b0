/** Warnings of `coracle status` about what an earlier installation has left in the namespace. */
import { nameOf, resources } from "@coracle/kube";
import type { Lease } from "kubernetes-types/coordination/v1.js";
import type { PersistentVolumeClaim, Pod } from "kubernetes-types/core/v1.js";
import { leasesOf, namespaceOf, refOf, type SystemDeployment } from "../deployment/deployment.ts";
import { type ClusterRef, kubectlCommand, targetFlags } from "../hints.ts";
import { isClaimOf } from "../namespaces/installed.ts";
import { readManifests } from "../objects/manifests.ts";
import { ignoring } from "../objects/objects.ts";

const IN_SYNC_ANNOTATION = "coracle.dev/in-sync";
const UID_ANNOTATION = "coracle.dev/lease-uid";

const claimsIn = async (deployment: SystemDeployment): Promise<readonly PersistentVolumeClaim[]> => {
  const selection = { namespace: namespaceOf(deployment) };
  const found = await deployment.kube.list(resources.persistentVolumeClaims, selection).catch(ignoring("forbidden"));
  return found?.items ?? [];
};

/** A chart that is rendered without the cluster can't see that its release once had the system's own name. */
export async function unusedClaimWarnings(deployment: SystemDeployment): Promise<string[]> {
  const { system, installation, neighbours = [] } = deployment;
  if (!neighbours.some(({ name, isUp }) => name === system.name && !isUp)) return [];
  const manifests = await readManifests(system.manifests);
  const unused = (await claimsIn(deployment)).map(nameOf).filter((name) => isClaimOf(manifests, name));
  if (unused.length === 0) return [];
  return [
    `The PVCs ${unused.join(", ")} are unused: they are those of an installation named ${system.name}, and ${installation} has its own.`,
    `If it was meant to go on with their data, set the chart's value fullnameOverride: ${system.name}`,
  ];
}

/** For a system without a leader. Its members wait for the data that the Lease names, and never give that up. */
export async function staleLeaseWarnings(
  deployment: SystemDeployment,
  pods: readonly Pod[],
  clusterRef: ClusterRef,
): Promise<string[]> {
  const namespace = namespaceOf(deployment);
  const names = leasesOf(deployment);
  if (names.length === 0) return [];
  const listed = await deployment.kube.list(resources.leases, { namespace }).catch(ignoring("forbidden"));
  const leases = (listed?.items ?? []).filter((lease) => names.includes(nameOf(lease)));
  const mounted = pods.flatMap(({ spec }) => spec?.volumes ?? []).map((each) => each.persistentVolumeClaim?.claimName);
  const claims = (await claimsIn(deployment)).filter((claim) => mounted.includes(nameOf(claim)));
  const stale = leases.find((lease) => hasOutlived(lease, claims));
  if (!stale) return [];
  const kubectl = `${kubectlCommand(clusterRef)} delete -n ${namespace}`;
  return [
    `The Lease ${nameOf(stale)} has outlived its PVCs: the members wait for data that was on earlier volumes.`,
    `Bring those volumes back, or restore a backup: coracle restore ${deployment.system.name}${targetFlags(refOf(clusterRef, deployment))}`,
    `To start empty instead: ${kubectl} lease ${leases.map(nameOf).join(" ")} && ${kubectl} pod ${pods.map(nameOf).join(" ")}`,
  ];
}

/** Whether nobody has held it since the PVCs were made. Their times have whole seconds. */
function hasOutlived({ metadata, spec }: Lease, claims: readonly PersistentVolumeClaim[]): boolean {
  // A copy was restored with its PVCs. Only the members can tell what those hold.
  if ((metadata?.annotations?.[UID_ANNOTATION] ?? metadata?.uid) !== metadata?.uid) return false;
  const secondOf = (time = ""): number => Math.floor(Date.parse(time) / 1000);
  const heldAt = secondOf(spec?.renewTime ?? metadata?.creationTimestamp);
  const isNewer = (claim: PersistentVolumeClaim): boolean => secondOf(claim.metadata?.creationTimestamp) >= heldAt;
  return metadata?.annotations?.[IN_SYNC_ANNOTATION] !== undefined && claims.length > 0 && claims.every(isNewer);
}
