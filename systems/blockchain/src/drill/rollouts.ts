/** Scenarios of `coracle drill` that restart and scale the nodes' StatefulSets, as an operator or autoscaler does. */
import { isRolledOut, restartWorkloads, type ScenarioContext } from "@coracle/drill";
import { nameOf, resource, resources } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { HorizontalPodAutoscaler } from "kubernetes-types/autoscaling/v2.js";
import { waitForCommonBlock } from "./check.ts";
import { nodesOf } from "./nodes.ts";
import type { FaultStep } from "./scenario.ts";

const autoscalers = resource<HorizontalPodAutoscaler>("autoscaling/v2", "horizontalpodautoscalers");

/** The StatefulSets that own the nodes' pods. */
async function setsOf(context: ScenarioContext): Promise<readonly StatefulSet[]> {
  const owners = (await nodesOf(context)).map(({ pod }) => pod.metadata?.ownerReferences?.[0]?.name);
  const { items } = await context.kube.list(resources.statefulSets, { namespace: context.namespace });
  return items.filter(({ metadata }) => owners.includes(metadata?.name));
}

const patchSet = ({ kube, namespace }: ScenarioContext, set: string, change: object): Promise<unknown> =>
  kube.patch(resources.statefulSets, set, change, { namespace });

const patchAutoscaler = ({ kube, namespace }: ScenarioContext, name: string, spec: object): Promise<unknown> =>
  kube.patch(autoscalers, name, { spec }, { namespace });

const waitForRollout = (
  context: ScenarioContext,
  description: string,
  isSized: (set: StatefulSet) => boolean = () => true,
) =>
  context.waitFor(description, async () => {
    const sets = await setsOf(context);
    return sets.every((set) => isSized(set) && isRolledOut(set));
  });

/** Restarts every pod of every set, one after the other. */
export const restart: FaultStep = async ({ context }) => restartWorkloads(context, (await setsOf(context)).map(nameOf));

/**
 * Adds one replica to each set, then removes it. If a set has an autoscaler, this changes the autoscaler's bounds
 * instead: the autoscaler would undo a direct change.
 */
export const scale: FaultStep = async ({ context }) => {
  const before = await setsOf(context);
  const sizeOf = new Map(before.map((set) => [nameOf(set), set.spec?.replicas ?? 1]));
  const list = (await context.kube.list(autoscalers, { namespace: context.namespace })).items;
  const autoscalerOf = new Map(list.map((autoscaler) => [autoscaler.spec?.scaleTargetRef.name ?? "", autoscaler]));
  const resize = async (extraReplicas: number): Promise<void> => {
    for (const [set, size] of sizeOf) {
      const autoscaler = autoscalerOf.get(set);
      const bounds = { minReplicas: size + extraReplicas, maxReplicas: size + extraReplicas };
      if (autoscaler) await patchAutoscaler(context, nameOf(autoscaler), bounds);
      else await patchSet(context, set, { spec: { replicas: size + extraReplicas } });
    }
    await waitForRollout(
      context,
      `${extraReplicas} replicas more`,
      (set) => set.spec?.replicas === (sizeOf.get(nameOf(set)) ?? 1) + extraReplicas,
    );
  };
  try {
    await resize(1);
    context.log("one replica more of each set");
    const { height } = await waitForCommonBlock(context);
    return { facts: { "agreed with one more of each": `block ${height}` } };
  } finally {
    await resize(0);
    for (const [set, autoscaler] of autoscalerOf) {
      const { minReplicas = 1, maxReplicas } = autoscaler.spec ?? {};
      if (sizeOf.has(set)) await patchAutoscaler(context, nameOf(autoscaler), { minReplicas, maxReplicas });
    }
  }
};
