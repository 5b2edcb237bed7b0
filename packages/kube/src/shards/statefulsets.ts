/** The StatefulSets of a store that has one for each shard: NAME for shard 0, and copies of it called NAME-shard-N. */

import type { StatefulSet, StatefulSetSpec } from "kubernetes-types/apps/v1.js";
import { type KubeClient, nameOf, resources } from "../index.ts";

/** A label with the name of a pod's StatefulSet, by which the scheduler spreads each shard. */
export const STATEFULSET_LABEL = "coracle.dev/statefulset";

/** A shard may still own slots when Git no longer has it. */
const NO_PRUNING = {
  "argocd.argoproj.io/sync-options": "Prune=false",
  "kustomize.toolkit.fluxcd.io/prune": "disabled",
};

/** Undefined if the name is not that of a shard of the store whose first StatefulSet is `first`. */
export function shardOfStatefulSet(first: string, name: string): number | undefined {
  if (name === first) return 0;
  const [, base, shard] = /^(.+)-shard-([1-9]\d?)$/.exec(name) ?? [];
  return base === first ? Number(shard) : undefined;
}

/** The existing StatefulSets of shard 1 and above, by shard. */
export async function laterStatefulSets(
  kube: KubeClient,
  namespace: string,
  first: string,
): Promise<ReadonlyMap<number, StatefulSet>> {
  const { items } = await kube.list(resources.statefulSets, { namespace });
  return new Map(
    items.flatMap((set) => {
      const shard = shardOfStatefulSet(first, nameOf(set));
      // Another store may itself be called NAME-shard-1.
      return shard && set.spec?.selector.matchLabels?.app === first ? [[shard, set] as const] : [];
    }),
  );
}

/** The manifest for shard 1 or above. It keeps Helm's annotations, so that the next upgrade can adopt it. */
export function statefulSetOfShard(first: StatefulSet, shard: number, replicas: number): StatefulSet {
  const name = `${nameOf(first)}-shard-${shard}`;
  const { namespace, labels = {}, annotations = {} } = first.metadata ?? {};
  const ofHelm = Object.entries(annotations).filter(([key]) => key.startsWith("meta.helm.sh/"));
  const spec: StatefulSetSpec = JSON.parse(JSON.stringify(first.spec), (key, value) =>
    key === STATEFULSET_LABEL ? name : value,
  );
  return {
    apiVersion: "apps/v1",
    kind: "StatefulSet",
    metadata: {
      name,
      ...(namespace && { namespace }),
      labels,
      annotations: { ...Object.fromEntries(ofHelm), ...NO_PRUNING },
    },
    spec: { ...spec, replicas, selector: { matchLabels: { ...spec.selector.matchLabels, [STATEFULSET_LABEL]: name } } },
  };
}
