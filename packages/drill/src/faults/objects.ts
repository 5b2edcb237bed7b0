/** Faults that are ordinary changes of Kubernetes objects: deletions, a rolling restart, another number of replicas. */
import { nameOf, resources } from "@coracle/kube";
import { laterStatefulSets } from "@coracle/kube/shards";
import { requireCopies } from "../storage/copies.ts";
import { deleteClaims, findWorkload, type Workload } from "../workloads.ts";
import { planScaling, type Sizes } from "./scaling.ts";
import type { Fault, FaultInput } from "./types.ts";

const deletePod: Fault = {
  endsTerm: true,
  summary: "the leader's pod deleted with its grace period",
  async inject({ context, leader }) {
    await context.kube.delete(resources.pods, leader.name, { namespace: context.namespace });
    return { how: `${leader.name} deleted` };
  },
};

const outage: Fault = {
  endsTerm: true,
  summary: "all pods deleted at once, without grace",
  async inject({ context }) {
    const { namespace, kube } = context;
    const names = context.access.members().map(({ name }) => name);
    await Promise.all(names.map((name) => kube.delete(resources.pods, name, { namespace, gracePeriodSeconds: 0 })));
    return { how: `${names.join(", ")} deleted at once without grace` };
  },
};

const wipe: Fault = {
  endsTerm: true,
  summary: "the leader's pod deleted together with its claims: it comes back with an empty disk",
  async inject(input) {
    const { context, leader, pod, waitFor, data } = input;
    await requireCopies({ ...context, ...input }, pod);
    input.markStart?.();
    const { names, renewed } = await deleteClaims({ ...context, waitFor }, pod);
    data?.expectDamage(leader.name, { canHide: false });
    await context.kube.delete(resources.pods, leader.name, { namespace: context.namespace });
    return { how: `${leader.name} deleted together with ${names.join(", ")}`, completed: renewed };
  },
};

const workloadOf = ({ context, waitFor }: FaultInput): Promise<Workload> =>
  findWorkload({ ...context, waitFor }, context.statefulSet);

async function workloadsOfLaterShards({ context, plugin, waitFor }: FaultInput): Promise<Workload[]> {
  if (!plugin.shards) return [];
  const sets = await laterStatefulSets(context.kube, context.namespace, context.statefulSet);
  return Promise.all([...sets.values()].map((set) => findWorkload({ ...context, waitFor }, nameOf(set))));
}

const restart: Fault = {
  endsTerm: false,
  summary: "a rolling restart, as kubectl rollout restart does it",
  async inject(input) {
    const workloads = [await workloadOf(input), ...(await workloadsOfLaterShards(input))];
    for (const workload of workloads) await workload.restart();
    return {
      how: `${workloads.map(({ title }) => title).join(", ")} restarted pod by pod`,
      completed: async () => {
        for (const workload of workloads) await workload.rolledOut("the rolling restart to end");
      },
    };
  },
};

/** A fault that scales through the replica counts from `sizes`, and then back to the original count. */
const resizing = (summary: string, sizes: Sizes): Fault => ({
  endsTerm: false,
  summary,
  async inject(input) {
    const { before, steps, scaleTo, heal } = await planScaling(input, sizes);
    return {
      how: `${before} to ${steps.join(" to ")} replicas`,
      completed: async () => {
        for (const replicas of steps) await scaleTo(replicas);
      },
      heal,
    };
  },
});

const EXTRA_REPLICAS = 2;
const SCALE_DOWN_REPLICAS = 3;

const scale = resizing("two replicas more, then as many as before", (before) => [before + EXTRA_REPLICAS]);
const resize = resizing(
  "two replicas more, then down to three at once (if there were more than three before), then as many as before",
  (before) =>
    before > SCALE_DOWN_REPLICAS ? [before + EXTRA_REPLICAS, SCALE_DOWN_REPLICAS] : [before + EXTRA_REPLICAS],
);

export const objectFaults = { delete: deletePod, outage, wipe, restart, scale, resize };
