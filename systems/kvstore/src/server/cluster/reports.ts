/** Formats the replies to CLUSTER SLOTS, SHARDS, NODES and INFO, as Redis Cluster does. */
import { hash } from "node:crypto";
import { type Reply, ReplyMap } from "../../reply.ts";
import { countSlots, SLOTS } from "../../shards/slot.ts";
import type { ShardMember } from "../../shards/topology.ts";
import type { Layout, ShardLayout } from "./layout.ts";

/** Redis' ids have 40 hexadecimal digits. A pod keeps its name, and so its id. */
export const nodeIdOf = (member: string): string => hash("sha1", `member ${member}`);
export const shardIdOf = (shard: number): string => hash("sha1", `shard ${shard}`);

export interface ClusterNode {
  readonly id: string;
  readonly member: ShardMember;
  readonly shard: ShardLayout;
  /** The id of its master; undefined for a master. */
  readonly master: string | undefined;
  readonly isUp: boolean;
}

/**
 * The master first. During an election some member stands in for it and is marked as failed, since some clients refuse
 * to start while a slot has no node.
 */
export function nodesOf(shard: ShardLayout): readonly ClusterNode[] {
  const { members, primary } = shard;
  const first = members.find(({ id }) => id === primary) ?? members.find(({ isReady }) => isReady) ?? members[0];
  if (!first) return [];
  const master = nodeIdOf(first.id);
  const replicas = members.filter((member) => member !== first);
  return [
    { id: master, member: first, shard, master: undefined, isUp: primary !== undefined && first.isReady },
    ...replicas.map((member) => ({ id: nodeIdOf(member.id), member, shard, master, isUp: member.isReady })),
  ];
}

const hostnameOf = ({ hostname }: ShardMember): readonly (readonly [string, string])[] =>
  hostname === undefined ? [] : [["hostname", hostname]];

export function slotsReply({ shards }: Layout): Reply {
  const ranges = shards.flatMap((shard) => {
    const nodes = nodesOf(shard)
      .filter(({ master, isUp }) => master === undefined || isUp)
      .map(({ id, member }): Reply => [member.client.host, member.client.port, id, new ReplyMap(hostnameOf(member))]);
    return nodes.length === 0 ? [] : shard.slots.map(([first, last]) => [first, last, ...nodes] as const);
  });
  return ranges.sort(([a], [b]) => a - b);
}

/** `offset` is the position of the member that was asked. It does not know those of the others, and gives 0 for them. */
export function shardsReply(layout: Layout, offset: number): Reply {
  const describe = ({ id, member, master, isUp }: ClusterNode): Reply =>
    new ReplyMap([
      ["id", id],
      ["port", member.client.port],
      ["ip", member.client.host],
      ["endpoint", member.client.host],
      ...hostnameOf(member),
      ["role", master === undefined ? "master" : "replica"],
      ["replication-offset", member.id === layout.id ? offset : 0],
      ["health", isUp ? "online" : "fail"],
    ]);
  return layout.shards.map(
    (shard) =>
      new ReplyMap([
        ["slots", shard.slots.flat()],
        ["nodes", nodesOf(shard).map(describe)],
      ]),
  );
}

/** A line of CLUSTER NODES. The times of the last ping and pong are 0, since there is no gossip. */
export function nodeLine({ id, member, shard, master, isUp }: ClusterNode, myself: string): string {
  const { client, bus, hostname } = member;
  const isMyself = member.id === myself;
  const flags = [isMyself && "myself", master === undefined ? "master" : "slave", !isUp && "fail"].filter(Boolean);
  const slots = master === undefined ? shard.slots : [];
  return [
    id,
    `${client.host}:${client.port}@${bus.port}${hostname === undefined ? "" : `,${hostname}`}`,
    flags.join(","),
    master ?? "-",
    `0 0 ${shard.epoch}`,
    member.isReady || isMyself ? "connected" : "disconnected",
    ...slots.map(([first, last]) => (first === last ? first : `${first}-${last}`)),
  ].join(" ");
}

/**
 * CLUSTER INFO. The state is `ok` once each slot has an owner, even while a shard is down, as in Redis with
 * `cluster-require-full-coverage no`. Clients would not connect otherwise.
 */
export function infoText({ shards, shard: own }: Layout, slotsUnavailable: number): string {
  const assigned = countSlots(shards.flatMap(({ slots }) => slots));
  const available = Math.min(assigned, SLOTS - slotsUnavailable);
  const fields = {
    state: assigned === SLOTS ? "ok" : "fail",
    slots_assigned: assigned,
    slots_ok: available,
    slots_pfail: 0,
    slots_fail: assigned - available,
    known_nodes: shards.reduce((count, { members }) => count + members.length, 0),
    size: shards.filter(({ slots }) => slots.length > 0).length,
    current_epoch: Math.max(0, ...shards.map(({ epoch }) => epoch)),
    my_epoch: shards.find(({ shard }) => shard === own)?.epoch ?? 0,
  };
  return Object.entries(fields)
    .map(([name, value]) => `cluster_${name}:${value}\r\n`)
    .join("");
}
