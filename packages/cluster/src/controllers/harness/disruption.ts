import type { Pod } from "kubernetes-types/core/v1.js";
import type { Clock, Registry, Stored } from "../../machinery/types.ts";
import { withCondition } from "./conditions.ts";

/**
 * Sets a pod's DisruptionTarget condition: it is about to be deleted through no fault of its own. Whoever replaces it
 * can tell this from a failure, as the podFailurePolicy of a Job does. The reasons and messages are those of
 * Kubernetes. Resolves with the marked pod; undefined if it is gone. `check` gets the newest state of the pod, and may
 * throw.
 */
export async function markDisrupted(
  { registry, clock }: { readonly registry: Registry; readonly clock: Clock },
  { metadata }: Stored<Pod>,
  reason: string,
  message: string,
  fieldManager: string,
  check?: (pod: Stored<Pod>) => void,
): Promise<Stored<Pod> | undefined> {
  const next = { type: "DisruptionTarget", status: "True", reason, message };
  return await registry.modify(
    "pods",
    metadata.namespace ?? "",
    metadata.name,
    (draft) => {
      if (draft.metadata?.uid !== metadata.uid) return false;
      check?.(draft as Stored<Pod>);
      Object.assign(draft, {
        status: { ...draft.status, conditions: withCondition(draft.status?.conditions, next, clock.now()) },
      });
      return undefined;
    },
    { subresource: "status", fieldManager },
  );
}
