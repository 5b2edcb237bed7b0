/** Lists the installations of a built-in system. */
import { type KubeClient, type KubeObject, nameOf, type Resource, resources, SYSTEM_LABEL } from "@coracle/kube";
import { isClaimOf, isStatefulSetOf } from "../namespaces/installed.ts";
import type { Manifest } from "../objects/manifests.ts";
import { ignoring } from "../objects/objects.ts";
import { installationOf } from "./labels.ts";
import { helmReleaseOf, managerOf } from "./manager.ts";

export interface FoundInstallation {
  readonly name: string;
  readonly namespace: string;
  readonly helmRelease?: string | undefined;
  /** Whether it has a StatefulSet. After `coracle down` or `helm uninstall`, only PVCs and Secrets are left. */
  readonly isUp?: boolean;
  /** Whether a chart has labelled its objects. */
  readonly isLabelled?: boolean;
}

/**
 * In one namespace, or with `*` in all. Only labels prove a named installation: a PVC `data-cache-0` could be that of
 * any database. What the user may not list is left out.
 */
export async function listInstallations(
  kube: KubeClient,
  system: string,
  manifests: readonly Manifest[],
  namespace: string,
): Promise<FoundInstallation[]> {
  const list = async <T extends KubeObject>(type: Resource<T>, selection = {}) =>
    (await kube.list(type, { namespace, ...selection }).catch(ignoring("forbidden")))?.items ?? [];
  const [sets, claims, secrets] = await Promise.all([
    list(resources.statefulSets),
    list(resources.persistentVolumeClaims),
    list(resources.secrets, { labelSelector: `${SYSTEM_LABEL}=${system}` }),
  ]);
  const isLabelled = ({ metadata }: KubeObject): boolean => metadata?.labels?.[SYSTEM_LABEL] === system;
  const describe = (object: KubeObject): FoundInstallation => ({
    name: installationOf(object) ?? system,
    namespace: object.metadata?.namespace ?? "",
    helmRelease: helmReleaseOf(object),
    // Pods of the plain manifests may label the Secrets that they generate.
    isLabelled: isLabelled(object) && (installationOf(object) !== system || managerOf(object) !== undefined),
  });
  const ownSets = sets.filter((set) => (installationOf(set) ? isLabelled(set) : isStatefulSetOf(manifests, set)));
  const plainClaims = claims.filter((claim) => !installationOf(claim) && isClaimOf(manifests, nameOf(claim)));
  const found = [
    ...ownSets.map((set) => ({ ...describe(set), isUp: true })),
    ...[...secrets, ...claims.filter(isLabelled), ...plainClaims].map(describe),
  ];
  return found.filter(
    (one) => one === found.find((each) => each.name === one.name && each.namespace === one.namespace),
  );
}
