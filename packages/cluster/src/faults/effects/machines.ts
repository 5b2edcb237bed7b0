/** Faults that the kubelet carries out: killing and pausing pods, and stopping nodes. */
import type { Taint } from "kubernetes-types/core/v1.js";
import { OUT_OF_SERVICE } from "../../controllers/node/health.ts";
import { timestamp } from "../../machinery/time.ts";
import { FaultError } from "../errors.ts";
import { labelOf, noneRuns, type PodTarget, podsOf, refOf } from "../targets.ts";
import type { FaultWorld, Injected } from "../types.ts";

/** Throws FaultError if none of the pods is running. */
export function kill(target: PodTarget & { readonly container?: string | undefined }, world: FaultWorld): Injected {
  const hit = podsOf(world.registry, target).filter((pod) => world.machines.killPod(refOf(pod), target.container));
  return { affected: someOf(hit.map(labelOf), target, world) };
}

/** Throws FaultError if none of the pods is running. */
export function pause(target: PodTarget, world: FaultWorld): Injected {
  const { registry, machines } = world;
  const hit = podsOf(registry, target).filter((pod) => machines.freezePod(refOf(pod)));
  return {
    affected: someOf(hit.map(labelOf), target, world),
    undo: () => {
      for (const pod of hit) machines.thawPod(refOf(pod));
    },
  };
}

function someOf(affected: readonly string[], target: PodTarget, { registry }: FaultWorld): readonly string[] {
  if (affected.length > 0) return affected;
  throw new FaultError("no-target", noneRuns(target, registry));
}

interface NodeTarget {
  readonly node: string;
  readonly outOfService?: boolean | undefined;
}

/** Rejects with FaultError if the node does not exist. */
export async function stopNode(target: NodeTarget, { registry, machines, clock }: FaultWorld): Promise<Injected> {
  const { node } = target;
  if (registry.get("nodes", "", node) === undefined)
    throw new FaultError("no-target", `There is no node ${node}. See: kubectl get nodes`);
  await machines.stopNode(node);
  const taint: Taint = {
    key: OUT_OF_SERVICE,
    value: "nodeshutdown",
    effect: "NoExecute",
    timeAdded: timestamp(clock.now()),
  };
  const setTaint = (taints: readonly Taint[]) =>
    registry.modify("nodes", "", node, (draft) => {
      const others = (draft.spec?.taints ?? []).filter(({ key }) => key !== OUT_OF_SERVICE);
      draft.spec = { ...draft.spec, taints: [...others, ...taints] };
    });
  if (target.outOfService) await setTaint([taint]);
  return {
    affected: [node],
    async undo() {
      if (target.outOfService) await setTaint([]);
      await machines.startNode(node);
    },
  };
}
