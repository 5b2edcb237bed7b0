/**
 * Makes a Redis refuse all writes, by requiring more replicas than it can have. Unlike CLIENT PAUSE this never expires,
 * and unlike REPLICAOF it works in a cluster and keeps the replication stream.
 *
 * The fence's value contains the settings that it replaced, so any later process can lift it.
 */
import type { Client } from "../client/client.ts";
import { messageOf } from "../errors.ts";
import { addressOf, atNode, openRedis, type RedisAddress } from "../redis/connection.ts";
import { readConfig, unlessRefused } from "../redis/queries.ts";
import { ReplyError } from "../reply.ts";
import type { SourceSide, StoreSide } from "./sides.ts";
import { majorVersionIn, readSourceInfo } from "./source-info.ts";

export const MIN_REPLICAS = "min-replicas-to-write";
const MAX_LAG = "min-replicas-max-lag";
const FENCE = 1_000_000;
/** A lag of 0 turns the requirement off, so the fence must raise that too. */
const FENCE_WITH_LAG = 2 * FENCE;
const REPLICA_TIMEOUT_MS = 2000;

/** In the first shard's record from before a fence is set until it is lifted. Without it, a fence is another store's. */
export const FENCE_NOTE = "fence";

export const ownsFence = async ({ first }: StoreSide): Promise<boolean> =>
  (await first.status()).record?.notes[FENCE_NOTE] !== undefined;

export const noteFence = async ({ first }: StoreSide, isOwned: boolean): Promise<void> =>
  first.note((await first.status()).record?.id ?? "", FENCE_NOTE, isOwned ? "owned" : "");

export const isFence = (minReplicas: string | undefined): boolean => Number(minReplicas) >= FENCE;

/** Continues "The source". Undefined if it can be fenced. */
export async function whyNoFence(client: Client): Promise<string | undefined> {
  const config = await readConfig(client, MIN_REPLICAS).catch(unlessRefused);
  // A server that allows the setting objects to the value.
  const [reply] = await client.callEach([["CONFIG", "SET", MIN_REPLICAS, "probe"]]);
  if (!config?.[MIN_REPLICAS] || !(reply instanceof ReplyError && reply.message.includes("integer")))
    return "forbids CONFIG";
  // Before that, scripts ignore the setting.
  return majorVersionIn(await readSourceInfo(client, "server")) >= 7
    ? undefined
    : "is not known to be Redis 7 or later";
}

export async function fence(client: Client): Promise<void> {
  const config = await readConfig(client, MIN_REPLICAS, MAX_LAG);
  const count = Number(config[MIN_REPLICAS]);
  if (config[MAX_LAG] === "0")
    await client.call("CONFIG", "SET", MIN_REPLICAS, `${FENCE_WITH_LAG + (count % FENCE)}`, MAX_LAG, "1");
  else if (count < FENCE) await client.call("CONFIG", "SET", MIN_REPLICAS, `${FENCE + count}`);
}

/** The command that restores the settings. Undefined if there is no fence, or CONFIG is forbidden. */
export async function unfenceCommand(client: Client): Promise<readonly string[] | undefined> {
  const value = (await readConfig(client, MIN_REPLICAS).catch(unlessRefused))?.[MIN_REPLICAS];
  if (!isFence(value)) return undefined;
  const lag = Number(value) >= FENCE_WITH_LAG ? [MAX_LAG, "0"] : [];
  return ["CONFIG", "SET", MIN_REPLICAS, `${Number(value) % FENCE}`, ...lag];
}

export async function unfence(client: Client): Promise<void> {
  const command = await unfenceCommand(client);
  if (command) await client.call(...command);
}

/** For each primary, whether it is fenced. Undefined if CONFIG is forbidden. */
export const findFenced = ({ primaries }: SourceSide): Promise<readonly boolean[] | undefined> =>
  Promise.all(
    primaries.map(async ({ client }) => isFence((await readConfig(client, MIN_REPLICAS))[MIN_REPLICAS])),
  ).catch(unlessRefused);

/** Runs `work` on the replicas, which a failover could promote. Resolves with a line for each on which that failed. */
export async function onReplicas(source: SourceSide, work: (client: Client) => Promise<unknown>): Promise<string[]> {
  const infos = await Promise.all(source.primaries.map(({ client }) => readSourceInfo(client, "replication")));
  const replicas = source.isCluster
    ? source.nodes.filter((node) => !source.primaries.some((primary) => addressOf(primary.node) === addressOf(node)))
    : source.primaries.flatMap(({ node }, i) => replicasIn(infos[i] ?? {}, node));
  const runOn = async (node: RedisAddress): Promise<string | undefined> => {
    await using client = await openRedis(node, REPLICA_TIMEOUT_MS);
    const { role, master_replid: replid } = await readSourceInfo(client, "replication");
    // Behind NAT, an announced address may lead to an unrelated server.
    if (role !== "slave" || !infos.some((info) => info.master_replid === replid)) return "no replica of the source";
    await work(client);
    return undefined;
  };
  const failures = await Promise.all(replicas.map((node) => runOn(node).catch(messageOf)));
  return replicas.flatMap((node, i) => (failures[i] === undefined ? [] : [`${addressOf(node)} (${failures[i]})`]));
}

/** Our own follower announces port 0. */
const replicasIn = (info: Readonly<Record<string, string>>, primary: RedisAddress): RedisAddress[] =>
  Object.values(info).flatMap((text) => {
    const [, host, port] = /^ip=(.+?),port=([1-9]\d*),/.exec(text) ?? [];
    return host ? [atNode(primary, { host, port: Number(port) })] : [];
  });
