/** Recognizes an installation of some manifests in a cluster. */
import { type KubeClient, nameOf, resources } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { Manifest } from "../manifests.ts";
import { ignoring } from "../objects.ts";

const NUMBER = /-\d+$/;
const namePatternOf = (set: StatefulSet): string => nameOf(set).replace(NUMBER, "-N");
const appOf = ({ spec }: StatefulSet): string | undefined => spec?.selector.matchLabels?.app;
const setsOf = (objects: readonly Manifest[]) => objects.filter(({ kind }) => kind === "StatefulSet") as StatefulSet[];

/** Numbered StatefulSets, such as mezo's validators, come and go. */
export const isNumbered = (name: string): boolean => NUMBER.test(name);

/** The StatefulSets of these manifests in a namespace, or with `*` in all. None if the user may not list them. */
export async function statefulSetsIn(
  kube: KubeClient,
  objects: readonly Manifest[],
  namespace: string,
): Promise<StatefulSet[]> {
  const found = await kube.list(resources.statefulSets, { namespace }).catch(ignoring("forbidden"));
  return (found?.items ?? []).filter((set) =>
    setsOf(objects).some((own) => namePatternOf(own) === namePatternOf(set) && appOf(own) === appOf(set)),
  );
}

/** Whether one of these StatefulSets makes a PVC of that name. */
export const isClaimOf = (objects: readonly Manifest[], claim: string): boolean =>
  isNumbered(claim) &&
  setsOf(objects).some((set) =>
    set.spec?.volumeClaimTemplates?.some(
      (template) => claim.replace(NUMBER, "") === `${nameOf(template)}-${nameOf(set)}`,
    ),
  );

/** Also true after `coracle down`, which leaves the PVCs. */
export async function isInstalledIn(
  kube: KubeClient,
  objects: readonly Manifest[],
  namespace: string,
): Promise<boolean> {
  if ((await statefulSetsIn(kube, objects, namespace)).length > 0) return true;
  const claims = await kube.list(resources.persistentVolumeClaims, { namespace }).catch(ignoring("forbidden"));
  return claims?.items.some((claim) => isClaimOf(objects, nameOf(claim))) ?? false;
}
