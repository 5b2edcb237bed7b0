/** Connects the drill's workloads for Redis' protocol to the primary of each round's shard. */
import { type Access, type Dial, type Link, type RedisCall, type RedisReply, redisWorkloads } from "@coracle/drill";
import { formatReply } from "./client/client.ts";
import { movedTo, openPrimary } from "./drill-connect.ts";
import { KvStoreError, messageOf } from "./errors.ts";
import { type Reply, ReplyError } from "./reply.ts";

/** From a replica to its primary, and from there to another shard's. */
const MAX_REDIRECTIONS = 3;
/** The fewest members whose clocks can outvote a wrong one. */
const MIN_CLOCKS = 3;

export const workloads = redisWorkloads({
  open,
  hasPipelines: true,
  // Not ERR or OOM: a script may get them after it has written.
  noEffect: /^(MOVED|CLUSTERDOWN|MASTERDOWN|LOADING|NOREPLICAS|TRYAGAIN|MISCONF) /,
  toleratesWrongClock(access) {
    const members = access.members();
    return members.every(({ shard }) => members.filter((each) => each.shard === shard).length >= MIN_CLOCKS);
  },
});

/** Every second connection begins with any member, so that a deposed primary is asked too. */
async function open(access: Access, { key, turn, timeoutMs, signal }: Dial): Promise<Link<RedisCall>> {
  const members = access.members();
  const leader = members.find(({ name }) => name === access.leader?.());
  let member = (turn % 2 === 0 && leader) || members[Math.floor(turn / 2) % members.length];
  for (let left = MAX_REDIRECTIONS; member; left--) {
    try {
      // The drill has its own limit for each call, which allows for blocking commands.
      const client = await openPrimary(access, member, 2 * timeoutMs);
      const close = (): void => void client[Symbol.asyncDispose]();
      signal.addEventListener("abort", close);
      if (signal.aborted) close();
      await client.call("EXISTS", key);
      return { member: member.name, channel: async (...words) => plainReply(await client.call(...words)) };
    } catch (error) {
      member = movedTo(access, messageOf(error));
      if (!member || left === 0) throw error;
    }
  }
  throw new KvStoreError("connection", "No member has an address.");
}

function plainReply(reply: Reply): RedisReply {
  if (reply === null || typeof reply === "number") return reply;
  if (reply instanceof ReplyError) return new KvStoreError("refused", reply.message);
  return Array.isArray(reply) ? reply.map(plainReply) : formatReply(reply);
}
