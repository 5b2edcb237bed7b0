/** Tells a pod that was scaled away from one that restarts. A command that follows the former would wait in vain. */
import { ifFound, type KubeClient, resources } from "@coracle/kube";

/** False while the API server does not say so. */
export async function isPodRemoved(kube: KubeClient, name: string, namespace: string): Promise<boolean> {
  const [, setName = name, ordinal = 0] = /^(.+)-(\d+)$/.exec(name) ?? [];
  try {
    if (await kube.get(resources.pods, name, { namespace }).catch(ifFound)) return false;
    const set = await kube.get(resources.statefulSets, setName, { namespace }).catch(ifFound);
    return !set || Number(ordinal) >= (set.spec?.ordinals?.start ?? 0) + (set.spec?.replicas ?? 1);
  } catch {
    return false;
  }
}
