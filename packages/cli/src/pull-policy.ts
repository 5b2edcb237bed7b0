import type { SystemDeployment } from "./deployment/deployment.ts";
import { podSpecOf } from "./doctor/pod-spec.ts";
import { OUR_IMAGES } from "./doctor/public-images.ts";

/**
 * Keeps nodes from asking Docker Hub, where the names are not ours, for a built-in system's images that name no registry.
 * The backup agent, and the pods and Jobs of other commands, copy the policy from these workloads.
 *
 * The manifests can't say `Never` themselves: it would stay when kustomize's `images` name the user's registry.
 */
export function withoutPublicPulls(deployment: SystemDeployment): SystemDeployment {
  if (deployment.system.bin === undefined) return deployment;
  const items = deployment.items.map((item) => {
    const object = structuredClone(item.object);
    const { initContainers = [], containers = [] } = podSpecOf(object) ?? {};
    for (const container of [...initContainers, ...containers])
      if (OUR_IMAGES.test(container.image ?? "")) container.imagePullPolicy = "Never";
    return { ...item, object };
  });
  return { ...deployment, items };
}
