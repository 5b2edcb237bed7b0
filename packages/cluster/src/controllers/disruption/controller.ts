import type { Pod } from "kubernetes-types/core/v1.js";
import { isTerminated } from "../../machinery/pod-spec/phase.ts";
import type { Stored } from "../../machinery/types.ts";
import type { Controller, ControllerContext } from "../harness/controller.ts";
import { controllerOf } from "../harness/owners.ts";
import { scaleOf } from "../harness/scale.ts";
import { selects } from "../harness/selectors.ts";
import { type ObjectKey, watchAll, watchSelected, watchSelf } from "../harness/watch.ts";
import { modifyStatus } from "../harness/writes.ts";
import { budgetStatus, DISRUPTION_TIMEOUT_MS } from "./budget.ts";

const NAME = "controllermanager";
const RESOURCE = "poddisruptionbudgets.policy";

/** Maintains the budget's status, which evictions check: how many of the selected pods can be evicted now. */
export function disruptionController({ registry, clock, record }: ControllerContext): Controller {
  /**
   * The total scale of the pods' controllers; each controller counts once. Undefined if a pod has no controller with a
   * scale.
   */
  function expectedScale(namespace: string, pods: readonly Stored<Pod>[]): number | undefined {
    const scales = new Map<string, number>();
    for (const pod of pods) {
      const owner = controllerOf(pod);
      const scale = owner && scaleOf(registry, owner, namespace);
      if (!scale) return undefined;
      scales.set(scale.uid, scale.replicas);
    }
    return [...scales.values()].reduce((sum, replicas) => sum + replicas, 0);
  }

  async function reconcile({ namespace, name: budgetName }: ObjectKey): Promise<number | undefined> {
    const budget = registry.get(RESOURCE, namespace, budgetName);
    if (!budget) return undefined;
    const pods = registry
      .list("pods", { namespace })
      .filter((pod) => !isTerminated(pod) && selects(budget.spec?.selector, pod.metadata.labels));
    const isNew = budget.status?.observedGeneration !== budget.metadata.generation;
    if (pods.length === 0 && isNew) record(budget, "Normal", "NoPods", "No matching pods found", NAME);
    const status = budgetStatus({ budget, pods, expectedScale: expectedScale(namespace, pods), now: clock.now() });
    await modifyStatus(registry, RESOURCE, budget, (draft) => void Object.assign(draft, { status }));
    return status.disruptedPods ? DISRUPTION_TIMEOUT_MS : undefined;
  }

  return {
    name: "disruption-controller",
    watches: [
      watchSelf(RESOURCE),
      watchSelected(RESOURCE, ({ spec }) => spec.selector, "pods"),
      watchAll(RESOURCE, "statefulsets.apps"),
      watchAll(RESOURCE, "deployments.apps"),
      watchAll(RESOURCE, "replicasets.apps"),
    ],
    reconcile,
  };
}
