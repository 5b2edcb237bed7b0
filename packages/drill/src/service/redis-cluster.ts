/**
 * Finds one shard of a Redis Cluster, which is then drilled like a primary with its replicas. The other shards stay up,
 * and take part in its elections.
 */
import { DrillError } from "../errors.ts";
import type { Access, Member } from "../plugin.ts";
import { unreachable, type WaitLimits, waitUntilNone } from "../wait.ts";
import type { ProtocolSettings } from "./client.ts";
import { RedisConnection } from "./redis.ts";
import { PROBE_TIMEOUT_MS } from "./session.ts";

/** What a member says of itself. */
export interface ClusterNode {
  readonly member: string;
  /** The id of its primary, which may be its own. */
  readonly shard: string;
  readonly slots: readonly (readonly [first: number, last: number])[];
}

export interface RedisShard {
  readonly members: readonly string[];
  /** A hash tag of one of its slots. */
  readonly tag: string;
}

/** Parses the reply to CLUSTER NODES. A slot that is being moved is in brackets, and left out. */
export function ownNode(member: string, nodes: string): ClusterNode {
  const line = nodes.split("\n").find((each) => each.split(" ")[2]?.includes("myself")) ?? "";
  const [id = "", , , primary = "-", ...rest] = line.trim().split(" ");
  const ranges = rest.slice(4).filter((word) => /^\d/.test(word));
  const slots = ranges
    .map((range) => range.split("-").map(Number))
    .map(([first = 0, last = first]) => [first, last] as const);
  return { member, shard: primary === "-" ? id : primary, slots };
}

/** The shard with the most members, and of those the one with the lowest slot. Pure. */
export function largestShard(nodes: readonly ClusterNode[]) {
  const shards = nodes
    .filter(({ slots }) => slots.length > 0)
    .map(({ shard, slots }) => ({
      slots,
      members: nodes.filter((node) => node.shard === shard).map(({ member }) => member),
    }));
  return shards.sort(
    (a, b) => b.members.length - a.members.length || Number(a.slots[0]?.[0]) - Number(b.slots[0]?.[0]),
  )[0];
}

const SLOTS = 16_384;
/** The numbers below this have a tag of each slot. */
const MAX_TAG = 110_000;

/** CRC-16/XMODEM, as Redis Cluster's specification defines it. */
export function slotOf(tag: string): number {
  let crc = 0;
  for (const byte of Buffer.from(tag)) {
    crc ^= byte << 8;
    for (let bit = 0; bit < 8; bit++) crc = ((crc << 1) ^ (crc & 0x8000 ? 0x1021 : 0)) & 0xffff;
  }
  return crc % SLOTS;
}

function tagIn(slots: ClusterNode["slots"]): string {
  for (let n = 0; n < MAX_TAG; n++) {
    const slot = slotOf(String(n));
    if (slots.some(([first, last]) => slot >= first && slot <= last)) return `{${n}}`;
  }
  throw new DrillError("impossible", "no hash tag was found for the shard's slots");
}

/**
 * Undefined unless a member says `cluster_enabled:1`. Waits until the cluster is formed and all members answer, and
 * rejects with `not-settled` or `unreachable` if they don't.
 */
export async function findRedisShard(settings: ProtocolSettings, access: Access, limits: WaitLimits) {
  const ask = async (member: Member, ...words: string[]): Promise<string> => {
    const connection = new RedisConnection(settings);
    const signal = AbortSignal.timeout(PROBE_TIMEOUT_MS);
    signal.addEventListener("abort", connection.close);
    const target = { ...member, url: "", signal, secret: (name: string, key: string) => access.secret(name, key) };
    return String(await connection.command(target, ...words).finally(connection.close));
  };
  const infos = await Promise.all(access.members().map((member) => ask(member, "INFO", "cluster").catch(() => "")));
  if (!infos.some((info) => /^cluster_enabled:1/m.test(info))) return undefined;
  let found: RedisShard | undefined;
  await waitUntilNone(async () => {
    const nodes: ClusterNode[] = [];
    for (const member of access.members()) {
      const askCluster = (word: string) =>
        ask(member, "CLUSTER", word).catch((cause) => Promise.reject(unreachable(member.name, cause)));
      if (!/^cluster_state:ok/m.test(await askCluster("INFO")))
        return `the Redis Cluster to serve all slots (${member.name} does not say cluster_state:ok)`;
      nodes.push(ownNode(member.name, await askCluster("NODES")));
    }
    const shard = largestShard(nodes);
    found = shard && { members: shard.members.sort(), tag: tagIn(shard.slots) };
    return found ? undefined : "one of the members to have a slot of the Redis Cluster";
  }, limits);
  return found;
}
