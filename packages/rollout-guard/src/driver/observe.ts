/** Reads the guarded objects from the Kubernetes API. */
import { ifFound, type KubeClient, type KubeObject, type KubeWatch, nameOf, resources } from "@coracle/kube";
import { type ShardState, shardStateOf } from "../core/shards.ts";
import type { GuardOptions } from "./options.ts";

/** In this order: older pods could end a hold that the other guard has just begun, and no conflict would tell. */
export async function listObjects(kube: KubeClient, { labelSelector }: GuardOptions) {
  const sets = await kube.list(resources.statefulSets, { labelSelector });
  const pods = await kube.list(resources.pods, { labelSelector });
  return { sets: sets.items, pods: pods.items };
}

export async function readShardState(kube: KubeClient, options: GuardOptions): Promise<ShardState | undefined> {
  if (!options.shardsLease || !options.shardsConfigMap) return undefined;
  const config = await kube.get(resources.configMaps, options.shardsConfigMap).catch(ifFound);
  const lease = await kube.get(resources.leases, options.shardsLease).catch(ifFound);
  return shardStateOf(lease?.metadata?.annotations, config?.data ?? {});
}

/** A copy of a collection, which a watch keeps up and lists correct. */
export class Mirror<T extends KubeObject> {
  #objects: readonly T[] = [];

  /** Another array after each change. */
  get objects(): readonly T[] {
    return this.#objects;
  }

  /** Resolves once the watch has ended. */
  async follow(watch: KubeWatch<T>): Promise<void> {
    for await (const event of watch) {
      if (event.type === "replaced") this.#objects = event.objects;
      else {
        const others = this.#objects.filter((object) => nameOf(object) !== nameOf(event.object));
        this.#objects = event.type === "deleted" ? others : [...others, event.object];
      }
    }
  }

  /** Takes a list that was asked for when it had `before`, unless the watch has spoken since, and may be ahead. */
  correct(before: readonly T[], listed: readonly T[]): void {
    if (this.#objects === before) this.#objects = listed;
  }
}
