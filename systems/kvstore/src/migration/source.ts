/** Finds the primaries of the Redis, Valkey or cluster that a migration follows. */
import { createHash } from "node:crypto";
import { type Client, formatReply } from "../client/client.ts";
import { KvStoreError } from "../errors.ts";
import { type ClusterShard, shardsIn } from "../redis/cluster-slots.ts";
import { addressOf, atNode, naming, openRedis, type RedisAddress } from "../redis/connection.ts";
import { ReplyError } from "../reply.ts";
import { SLOTS, type SlotRanges } from "../shards/slot.ts";
import { isPrimary, PROBE_KEY, readSourceInfo } from "./source-info.ts";

export interface SourcePrimary {
  /** The name of its replication stream. It comes from the slots, so a failover keeps it, and a resharding does not. */
  readonly stream: string;
  readonly node: RedisAddress;
  /** Of a single server. It shows a failover that keeps the address, as behind a DNS name or a Service. */
  readonly runId?: string | undefined;
  readonly slots: SlotRanges;
  /** Its replica, if the operator has named that. It supplies the dump, so that the primary does not fork. */
  readonly namedReplica?: RedisAddress | undefined;
}

export interface SourceTopology {
  readonly isCluster: boolean;
  /** In the order of their first slots. */
  readonly primaries: readonly SourcePrimary[];
  /** Whether a slot is open for migration. Some of its keys may then be on a node that is not among the primaries. */
  readonly isResharding: boolean;
  /** The primaries, and the replicas of a cluster. */
  readonly nodes: readonly RedisAddress[];
}

export interface SourceOptions {
  /** Nodes to ask if the first can't be reached. */
  readonly fallbacks?: readonly RedisAddress[] | undefined;
  readonly signal?: AbortSignal | undefined;
}

const ALL_SLOTS: SlotRanges = [[0, SLOTS - 1]];
const MAX_CHAINED_REPLICAS = 4;
const PROBED_SLOTS = 32;

/**
 * A replica leads to its primary, and each primary confirms its role and slots. Rejects with `connection` while one
 * does not, as in a failover.
 */
export async function readSource(seed: RedisAddress, options: SourceOptions = {}): Promise<SourceTopology> {
  const { fallbacks = [], signal } = options;
  let view = await firstView(seed, fallbacks, signal);
  const replica = view.node === seed && (view.upstream || view.replicaOf) ? seed : undefined;
  const { replicaOf } = view;
  for (let hops = 0; view.upstream; hops++) {
    if (hops === MAX_CHAINED_REPLICAS) throw notSettled(seed, "leads only to replicas");
    view = await viewOf(view.upstream, signal);
  }
  const { node, runId, shards } = view;
  if (!shards) {
    const primaries = [{ ...primaryOf(node, ALL_SLOTS, replica), runId }];
    return { isCluster: false, primaries, isResharding: false, nodes: [node] };
  }
  const states = await Promise.all(shards.map((shard) => confirm(shard, signal)));
  return {
    isCluster: true,
    primaries: shards.map(({ primary, slots }, i) =>
      primaryOf(primary, slots, states[i]?.id === replicaOf ? replica : undefined),
    ),
    isResharding: states.some(({ hasOpenSlots }) => hasOpenSlots),
    nodes: shards.flatMap(({ primary, replicas }) => [primary, ...replicas]),
  };
}

/** Runs `work` on a connection of its own. `request` names it in a refusal. */
export async function askSource<T>(
  node: RedisAddress,
  request: string,
  work: (client: Client) => Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  await using client = await openRedis(node, undefined, signal);
  return await work(client).catch((error: unknown) => Promise.reject(naming(node, request, error)));
}

interface View {
  readonly node: RedisAddress;
  readonly runId?: string | undefined;
  readonly shards?: readonly ClusterShard[];
  /** What a standalone replica replicates. */
  readonly upstream?: RedisAddress;
  /** The node ID of what a cluster's replica replicates. */
  readonly replicaOf?: string | undefined;
}

async function firstView(seed: RedisAddress, fallbacks: readonly RedisAddress[], signal?: AbortSignal): Promise<View> {
  try {
    return await viewOf(seed, signal);
  } catch (error) {
    const [next, ...rest] = fallbacks.filter((node) => addressOf(node) !== addressOf(seed));
    if (!next || signal?.aborted) throw error;
    return firstView(next, rest, signal).catch(() => Promise.reject(error));
  }
}

function viewOf(node: RedisAddress, signal?: AbortSignal): Promise<View> {
  const read = async (client: Client): Promise<View> => {
    const info = await readSourceInfo(client);
    if (info.cluster_enabled ? info.cluster_enabled === "1" : await redirects(client)) {
      const lines = isPrimary(info) ? "" : formatReply(await client.call("CLUSTER", "NODES"));
      const replicaOf = / myself,slave\S* (\w+)/.exec(lines)?.[1];
      return { node, shards: shardsIn(await client.call("CLUSTER", "SLOTS"), node), replicaOf };
    }
    if (isPrimary(info)) return { node, runId: info.run_id };
    if (info.master_host)
      return { node, upstream: atNode(node, { host: info.master_host, port: Number(info.master_port) }) };
    const text = `${addressOf(node)} is neither a primary nor a replica. If it is a Sentinel, name its primary instead.`;
    throw new KvStoreError("bad-config", text);
  };
  return askSource(node, "to describe itself", read, signal);
}

/** Whether it is one node of several. Taking it for the whole source would lose the keys of the others. */
async function redirects(client: Client): Promise<boolean> {
  const replies = await client.callEach(Array.from({ length: PROBED_SLOTS }, (_, i) => ["PTTL", `${PROBE_KEY}:${i}`]));
  return replies.some((reply) => reply instanceof ReplyError && /^(MOVED|CLUSTERDOWN) /.test(reply.message));
}

/** Only a node's own line of CLUSTER NODES shows its open slots. */
async function confirm({ primary, slots }: ClusterShard, signal?: AbortSignal) {
  const reply = await askSource(primary, "CLUSTER NODES", (client) => client.call("CLUSTER", "NODES"), signal);
  const line = /^\S+ \S+ myself,master.*$/m.exec(formatReply(reply))?.[0] ?? "";
  const words = line.split(" ").slice(8);
  const owned = words.filter((word) => !word.startsWith("["));
  if (owned.join() !== textOf(slots)) throw notSettled(primary, "does not own the slots that its cluster lists for it");
  return { id: line.split(" ")[0], hasOpenSlots: owned.length < words.length };
}

const textOf = (slots: SlotRanges): string =>
  slots.map(([first, last]) => (first === last ? first : `${first}-${last}`)).join();

function primaryOf(node: RedisAddress, slots: SlotRanges, namedReplica: RedisAddress | undefined): SourcePrimary {
  const digest = slots.length > 1 ? `-${createHash("sha256").update(textOf(slots)).digest("hex").slice(0, 16)}` : "";
  return { stream: `slots-${textOf(slots.slice(0, 1))}${digest}`, node, slots, namedReplica };
}

const notSettled = (node: RedisAddress, why: string): KvStoreError =>
  new KvStoreError("connection", `The Redis at ${addressOf(node)} ${why}. Is a failover under way?`);
