/** What the faults `scale` and `resize` act on: one workload, or the StatefulSets of all shards as if they were one. */
import { ifFound, nameOf, resources } from "@coracle/kube";
import { createStatefulSet, laterStatefulSets, readShards, statefulSetOfShard } from "@coracle/kube/shards";
import { DrillError } from "../errors.ts";
import { findWorkload, prepareScaling, type Workload } from "../workloads.ts";
import type { FaultInput } from "./types.ts";

export interface Scaling {
  readonly before: number;
  /** The numbers of replicas to go through. The last one is `before`. */
  readonly steps: readonly number[];
  /** Resolves once that many are ready. */
  scaleTo(replicas: number): Promise<void>;
  heal(): Promise<void>;
}

export type Sizes = (before: number) => readonly number[];

export async function planScaling(input: FaultInput, sizes: Sizes): Promise<Scaling> {
  const { context, plugin, pods, waitFor } = input;
  const report = plugin.shards && (await readShards(context.kube, plugin.shards.rule, pods()));
  if (report?.layout?.statefulSetPerShard) return acrossShards(input, sizes, report.layout.membersPerShard);
  const workload = await findWorkload({ ...context, waitFor }, context.statefulSet);
  const steps = [...sizes(workload.replicas), workload.replicas];
  return {
    before: workload.replicas,
    steps,
    async scaleTo(replicas) {
      await workload.scaleTo(replicas);
      await workload.rolledOut(`${replicas} replicas to be ready`);
    },
    heal: prepareScaling(context, context.statefulSet, workload, steps),
  };
}

/**
 * A shard's size is fixed. So, as in a single StatefulSet, the replicas fill one shard after the other: additional ones
 * form a shard without slots, and the last shards are the first to lose theirs.
 */
async function acrossShards({ context, plugin, waitFor }: FaultInput, sizes: Sizes, members: number): Promise<Scaling> {
  const { kube, namespace, statefulSet } = context;
  const find = (name: string): Promise<Workload> => findWorkload({ ...context, waitFor }, name);
  const shareOf = (shard: number, total: number): number => Math.max(0, Math.min(members, total - shard * members));
  const first = await kube.get(resources.statefulSets, statefulSet, { namespace });
  const sets = new Map([[0, first], ...(await laterStatefulSets(kube, namespace, statefulSet))]);
  const before = [...sets.values()].reduce((sum, { spec }) => sum + (spec?.replicas ?? 1), 0);
  const steps = [...sizes(before), before];
  if (Math.max(...steps) > members * (plugin.shards?.rule.maxShards ?? 0))
    throw new DrillError("impossible", "there is no room for another shard");
  const workloads = new Map<number, Workload>();
  const heals: (() => Promise<unknown>)[] = [];
  for (const [shard, set] of sets) {
    const workload = await find(nameOf(set));
    const shares = steps.map((total) => shareOf(shard, total));
    workloads.set(shard, workload);
    heals.push(prepareScaling(context, nameOf(set), workload, shares));
  }
  const addShard = async (shard: number): Promise<void> => {
    const name = nameOf(await createStatefulSet(context, first, statefulSetOfShard(first, shard, 0)));
    heals.push(() => kube.delete(resources.statefulSets, name, { namespace }).catch(ifFound));
    workloads.set(shard, await find(name));
  };
  return {
    before,
    steps,
    async scaleTo(total) {
      for (let shard = 0; shard * members < total; shard++) if (!workloads.has(shard)) await addShard(shard);
      for (const [shard, { scaleTo }] of workloads) await scaleTo(shareOf(shard, total));
      for (const { rolledOut } of workloads.values()) await rolledOut(`${total} replicas to be ready`);
    },
    async heal() {
      for (const heal of heals) await heal();
    },
  };
}
