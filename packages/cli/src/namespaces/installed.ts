/** Recognizes an installation of some manifests in a cluster. */
import { type KubeClient, type KubeObject, nameOf, resources } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { Manifest } from "../objects/manifests.ts";
import { ignoring } from "../objects/objects.ts";

const NUMBER = /-\d+$/;
const namePatternOf = (set: StatefulSet): string => nameOf(set).replace(NUMBER, "-N");
const appOf = ({ spec }: StatefulSet): string | undefined => spec?.selector.matchLabels?.app;
const setsOf = (objects: readonly Manifest[]) => objects.filter(({ kind }) => kind === "StatefulSet") as StatefulSet[];

/** Numbered StatefulSets, such as mezo's validators, come and go. */
export const isNumbered = (name: string): boolean => NUMBER.test(name);

export const isStatefulSetOf = (objects: readonly Manifest[], set: StatefulSet): boolean =>
  setsOf(objects).some((own) => namePatternOf(own) === namePatternOf(set) && appOf(own) === appOf(set));

/** Whether a shard or a validator has made the PVC. Its StatefulSet may be gone, but has left its label `app`. */
export const isClaimOfNumberedSet = (objects: readonly Manifest[], claim: KubeObject): boolean =>
  setsOf(objects).some((set) => {
    const stem =
      isNumbered(nameOf(set)) && nameOf(set) !== appOf(set) ? nameOf(set).replace(NUMBER, "") : `${nameOf(set)}-shard`;
    const [, prefix] = /^(.*)-\d+-\d+$/.exec(nameOf(claim)) ?? [];
    const isNamedSo = set.spec?.volumeClaimTemplates?.some((template) => prefix === `${nameOf(template)}-${stem}`);
    return isNamedSo && claim.metadata?.labels?.app === appOf(set);
  });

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
  const sets = await kube.list(resources.statefulSets, { namespace }).catch(ignoring("forbidden"));
  if (sets?.items.some((set) => isStatefulSetOf(objects, set))) return true;
  const claims = await kube.list(resources.persistentVolumeClaims, { namespace }).catch(ignoring("forbidden"));
  return claims?.items.some((claim) => isClaimOf(objects, nameOf(claim))) ?? false;
}
