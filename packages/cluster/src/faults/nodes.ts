/** The cluster's virtual nodes. A stopped node is a fault like any other. */
import type { Faults } from "./faults.ts";

export interface Nodes {
  readonly names: readonly string[];
  /**
   * Stops a node without warning. The processes of its pods are killed, and its heartbeats stop. After the grace
   * period it becomes NotReady, and its pods are evicted when their tolerations expire. With `outOfService`, the node
   * also gets that taint. Then all its pods move as soon as it is NotReady, even those of StatefulSets. Resolves when
   * the processes have ended. The node stays stopped until it is started again.
   * @throws FaultError `no-target`
   */
  stop(name: string, options?: { readonly outOfService?: boolean }): Promise<void>;
  /** Starts the node again. Pods that are no longer wanted there are removed, and the others start again. */
  start(name: string): Promise<void>;
}

/** The name of the fault for a stopped node. */
export const nodeFaultName = (node: string): string => `node-stop-${node}`;

export const openNodes = (names: readonly string[], faults: Faults): Nodes => ({
  names,
  async stop(node, { outOfService = false } = {}) {
    const id = nodeFaultName(node);
    const present = faults.list().find((fault) => fault.id === id);
    if (present?.status.phase === "Active") return;
    await faults.clear(id);
    await faults.add({ kind: "node-stop", node, outOfService }, { id });
  },
  start: (node) => faults.clear(nodeFaultName(node)),
});
