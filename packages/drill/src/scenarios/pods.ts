/** Operations on pods that the scenarios of all systems share. */
import { isKubeError, resource, resources } from "@coracle/kube";
import type { PersistentVolumeClaim, Pod } from "kubernetes-types/core/v1.js";
import { injectFault } from "../faults/injected.ts";
import type { ScenarioSite } from "./types.ts";

const claims = resource<PersistentVolumeClaim>("v1", "persistentvolumeclaims");

const nameOf = ({ metadata }: Pod): string => metadata?.name ?? "";

/**
 * Deletes pods and waits for their replacements. Each pod has its grace period to stop; with 0 it dies
 * at once, as in a power failure.
 */
export async function replacePods(
  site: ScenarioSite,
  pods: readonly Pod[],
  gracePeriodSeconds?: number,
): Promise<void> {
  const { kube, namespace } = site;
  const names = pods.map(nameOf);
  const uids = pods.map(({ metadata }) => metadata?.uid);
  const grace = gracePeriodSeconds !== undefined && { gracePeriodSeconds };
  await Promise.all(
    names.map((name) =>
      kube.delete(resources.pods, name, { namespace, ...grace }).catch((error: unknown) => {
        // The pod is already gone. Still wait for its replacement.
        if (!isKubeError(error, "not-found")) throw error;
      }),
    ),
  );
  site.say(`${names.join(", ")} deleted ${grace ? "without" : "with"} grace`);
  await site.waitFor("new pods", async () => {
    const now = (await site.pods()).filter(({ metadata }) => !uids.includes(metadata?.uid));
    return pods.every((old) => now.some((pod) => placeOf(pod) === placeOf(old)));
  });
}

/** What a pod shares with its replacement: in a StatefulSet its name, and in a Deployment only its owner. */
const placeOf = (pod: Pod): string =>
  pod.metadata?.ownerReferences?.find(({ kind }) => kind === "ReplicaSet")?.uid ?? nameOf(pod);

/**
 * Deletes a pod together with its claims for which `isWiped` returns true, so that it starts again with empty disks.
 * Resolves with the names of those claims.
 */
export async function wipePod(
  site: ScenarioSite,
  pod: Pod,
  isWiped: (claim: string) => boolean = () => true,
): Promise<readonly string[]> {
  const { kube, namespace } = site;
  const names = (pod.spec?.volumes ?? []).flatMap(({ persistentVolumeClaim: claim }) =>
    claim && isWiped(claim.claimName) ? [claim.claimName] : [],
  );
  const uidOf = async (name: string): Promise<string | undefined> => {
    try {
      return (await kube.get(claims, name, { namespace })).metadata?.uid;
    } catch (error) {
      if (isKubeError(error, "not-found")) return undefined;
      throw error;
    }
  };
  const before = await Promise.all(names.map(uidOf));
  for (const name of names) await kube.delete(claims, name, { namespace });
  await replacePods(site, [pod], 0);
  await site.waitFor("new claims", async () => {
    const now = await Promise.all(names.map(uidOf));
    return now.every((uid, n) => uid !== undefined && uid !== before[n]);
  });
  site.say(`${nameOf(pod)} begins anew, without ${names.join(", ")}`);
  return names;
}

/**
 * Sends SIGKILL to the pod's programs. They start again in the same pod, on the same disk. Works only on the embedded
 * cluster.
 */
export async function crashPod(site: ScenarioSite, pod: Pod): Promise<void> {
  const name = nameOf(pod);
  const restarts = async (): Promise<number> => {
    const now = (await site.pods()).find((each) => nameOf(each) === name);
    return now?.status?.containerStatuses?.[0]?.restartCount ?? 0;
  };
  const before = await restarts();
  const forget = await injectFault(site, "crash", { kind: "kill", namespace: site.namespace, pods: [name] }, undefined);
  try {
    site.say(`SIGKILL in ${name}`);
    await site.waitFor("the container to start again", async () => (await restarts()) > before);
  } finally {
    // Remove the fault now: it would stay listed for a minute, and the next one has the same name.
    await forget();
  }
}
