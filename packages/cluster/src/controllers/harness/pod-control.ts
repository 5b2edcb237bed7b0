import type { Pod } from "kubernetes-types/core/v1.js";
import { isNamespaceTerminating, isStatus } from "../../machinery/errors.ts";
import type { Stored } from "../../machinery/types.ts";
import type { ControllerContext } from "./controller.ts";

/** Creates and deletes pods for an owner, and records the same events on the owner as Kubernetes. */
export interface PodControl {
  create(owner: Stored<object>, pod: Pod): Promise<Stored<Pod>>;
  /** Also resolves if the pod is already gone. */
  remove(owner: Stored<object>, pod: Stored<Pod>): Promise<void>;
}

export function podControl({ registry, record }: ControllerContext, component: string): PodControl {
  return {
    async create(owner, pod) {
      try {
        const created = await registry.create("pods", pod);
        record(owner, "Normal", "SuccessfulCreate", `Created pod: ${created.metadata.name}`, component);
        return created;
      } catch (error) {
        // As in Kubernetes, don't record an event: it can't be created in a namespace that is being deleted.
        if (isNamespaceTerminating(error)) throw error;
        record(owner, "Warning", "FailedCreate", `Error creating: ${(error as Error).message}`, component);
        throw error;
      }
    },
    async remove(owner, { metadata: { namespace = "", name, uid } }) {
      try {
        await registry.delete("pods", namespace, name, { preconditions: { uid } });
        record(owner, "Normal", "SuccessfulDelete", `Deleted pod: ${name}`, component);
      } catch (error) {
        if (isStatus(error, "NotFound")) return;
        record(owner, "Warning", "FailedDelete", `Error deleting: ${(error as Error).message}`, component);
        throw error;
      }
    },
  };
}
