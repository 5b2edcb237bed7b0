/** Faults that the kubelet carries out: killing and pausing pods, and stopping nodes. */
import type { Taint } from "kubernetes-types/core/v1.js";
import { OUT_OF_SERVICE } from "../../controllers/node/health.ts";
import { timestamp } from "../../machinery/time.ts";
import { FaultError } from "../errors.ts";
import { noRunningPodMessage, type PodTarget, podsOf, qualifiedNameOf, refOf } from "../targets.ts";
import type { ActiveFault, FaultEnvironment } from "../types.ts";

/** Throws FaultError if none of the pods is running. */
export function kill(
  target: PodTarget & { readonly container?: string | undefined; readonly reboot?: boolean | undefined },
  environment: FaultEnvironment,
): ActiveFault | Promise<ActiveFault> {
  if (target.reboot && target.container !== undefined)
    throw new FaultError("refused", "A reboot kills whole pods. Leave out either container or reboot.");
  if (target.reboot) return reboot(target, environment);
  const hit = podsOf(environment.registry, target).filter((pod) =>
    environment.processes.killPod(refOf(pod), target.container),
  );
  return { affected: requireAffected(hit.map(qualifiedNameOf), target, environment) };
}

async function reboot(target: PodTarget, environment: FaultEnvironment): Promise<ActiveFault> {
  const pods = podsOf(environment.registry, target).filter(({ status }) => status?.phase === "Running");
  const affected = requireAffected(pods.map(qualifiedNameOf), target, environment);
  await environment.volumes.exclusively(() => environment.processes.whileStopped(pods.map(refOf), async () => {}));
  return { affected };
}

/** Throws FaultError if none of the pods is running. */
export function pause(target: PodTarget, environment: FaultEnvironment): ActiveFault {
  const { registry, processes } = environment;
  const hit = podsOf(registry, target).filter((pod) => processes.freezePod(refOf(pod)));
  return {
    affected: requireAffected(hit.map(qualifiedNameOf), target, environment),
    undo: () => {
      for (const pod of hit) processes.thawPod(refOf(pod));
    },
  };
}

function requireAffected(
  affected: readonly string[],
  target: PodTarget,
  { registry }: FaultEnvironment,
): readonly string[] {
  if (affected.length > 0) return affected;
  throw new FaultError("no-target", noRunningPodMessage(target, registry));
}

interface NodeTarget {
  readonly node: string;
  readonly outOfService?: boolean | undefined;
}

/** Rejects with FaultError if the node does not exist. */
export async function stopNode(
  target: NodeTarget,
  { registry, processes, clock }: FaultEnvironment,
): Promise<ActiveFault> {
  const { node } = target;
  if (registry.get("nodes", "", node) === undefined)
    throw new FaultError("no-target", `There is no node ${node}. See: kubectl get nodes`);
  await processes.stopNode(node);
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
  const undo = async (): Promise<void> => {
    try {
      if (target.outOfService) await setTaint([]);
    } finally {
      await processes.startNode(node);
    }
  };
  if (target.outOfService)
    await setTaint([taint]).catch(async (error: unknown) => {
      await processes.startNode(node);
      throw error;
    });
  return { affected: [node], undo };
}
