/** Reads the reply of a Redis Cluster to CLUSTER SLOTS. */
import { KvStoreError } from "../errors.ts";
import { itemsOf, type Reply } from "../reply.ts";
import type { SlotRange, SlotRanges } from "../shards/slot.ts";
import { addressOf, atNode, type RedisAddress } from "./connection.ts";

export interface ClusterShard {
  readonly primary: RedisAddress;
  readonly replicas: readonly RedisAddress[];
  readonly slots: SlotRanges;
}

/** In the order of their first slots. `redis` is the node that gave the reply. Throws `refused` if there are none. */
export function shardsIn(reply: Reply, redis: RedisAddress): readonly ClusterShard[] {
  const shards = new Map<string, ClusterShard & { readonly slots: SlotRange[] }>();
  const ranges = itemsOf(reply).map((range) => itemsOf(range));
  for (const [first, last, owner = null, ...others] of ranges.sort(([a], [b]) => Number(a) - Number(b))) {
    const primary = nodeIn(owner, redis);
    const replicas = others.map((node) => nodeIn(node, redis));
    const shard = shards.get(addressOf(primary)) ?? { primary, replicas, slots: [] };
    shard.slots.push([Number(first), Number(last)]);
    shards.set(addressOf(primary), shard);
  }
  if (shards.size === 0) throw new KvStoreError("refused", `The cluster at ${addressOf(redis)} has no slots.`);
  return [...shards.values()];
}

function nodeIn(reply: Reply, redis: RedisAddress): RedisAddress {
  const [host, port] = itemsOf(reply);
  // A node that does not know its address leaves it out.
  return atNode(redis, { host: String(host ?? "") || redis.host, port: Number(port) });
}
