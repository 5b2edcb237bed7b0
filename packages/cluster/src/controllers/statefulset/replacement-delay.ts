/**
 * Delays the replacement of a StatefulSet's pod that is gone. `kubectl delete pod` deletes the pod and then lists it.
 * If a new pod of the same name appears between these two steps, kubectl waits forever. This can also happen in a real
 * cluster, but there it takes longer to replace a pod than kubectl needs. This cluster would be too fast.
 */
import type { Pod } from "kubernetes-types/core/v1.js";
import type { Clock } from "../../machinery/types.ts";
import { controllerOf } from "../harness/owners.ts";
import { keyOf, type Watch, watch } from "../harness/watch.ts";

export interface ReplacementDelay {
  /** Records when pods of StatefulSets are gone. */
  readonly watch: Watch;
  /** Milliseconds until the pod may be replaced; 0 if it may be now. */
  remainingMs(namespace: string, pod: string): number;
}

export function createReplacementDelay(clock: Clock, delayMs: number): ReplacementDelay {
  const deletedAt = new Map<string, number>();
  const leftMs = (at: number): number => Math.max(0, at + delayMs - clock.now());
  /** Drops pods whose delay is over, so that the map stays small. */
  const dropExpired = (): void => {
    for (const [key, at] of deletedAt) if (leftMs(at) === 0) deletedAt.delete(key);
  };
  return {
    watch: watch("pods", ({ type, object }) => {
      if (type !== "DELETED" || controllerOf(object as Pod)?.kind !== "StatefulSet") return [];
      dropExpired();
      deletedAt.set(keyOf(object), clock.now());
      return [];
    }),
    remainingMs: (namespace, pod) => leftMs(deletedAt.get(`${namespace}/${pod}`) ?? -Infinity),
  };
}
