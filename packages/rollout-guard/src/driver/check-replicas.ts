/** The check that a chart's hook makes before a change. */
import type { KubeClient } from "@coracle/kube";
import { scaleDownProblem, validatorRemovalProblem } from "../core/scale-down.ts";
import { guardedSets } from "../core/scope.ts";
import { listObjects, readShardState } from "./observe.ts";
import type { GuardOptions } from "./options.ts";

/** The reasons why the store would not survive these replicas, which are by StatefulSet. Changes nothing. */
export async function checkReplicas(
  kube: KubeClient,
  options: GuardOptions,
  wanted: ReadonlyMap<string, number>,
): Promise<string[]> {
  const objects = await listObjects(kube, options);
  const shards = await readShardState(kube, options);
  const { replicated, validators } = guardedSets(options, { ...objects, nowMs: Date.now() });
  return [
    // A shard that the change lacks is kept until its slots have moved.
    ...replicated.map((set) => scaleDownProblem(set, wanted.get(set.name) ?? set.members.length, shards)),
    validatorRemovalProblem(validators, wanted),
  ].filter((problem) => problem !== undefined);
}
