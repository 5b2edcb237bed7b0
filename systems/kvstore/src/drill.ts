/**
 * kvstore's workload for fault-injection runs (`coracle drill kvstore`): a client, its operations, and the model of a
 * key as a register, for the linearizability check.
 */
import {
  type Access,
  type DrillClient,
  type DrillPlugin,
  type Member,
  type RegisterInput,
  type RegisterOutput,
  redisText,
  registers,
  unreachable,
} from "@coracle/drill";
import { callOnce, followRedirects, formatReply } from "./client/client.ts";
import { MemberClient, RoutingClient } from "./drill-client.ts";
import { statusOf, targetOf } from "./drill-connect.ts";
import { heavyWork } from "./drill-heavy.ts";
import { SLOT_0_TAG, shards } from "./drill-shards.ts";
import { workloads } from "./drill-workloads.ts";
import type { Reply } from "./reply.ts";
import type { ReshardProgress } from "./shards/types.ts";

const PORT = 5555;
const HEAVY_MS = 120_000;
const BALLAST_BYTES = 4 << 20;
/** An empty member gets a snapshot if the log is larger than the data, or has been cut, which it is after 256 MiB. */
const ballastFor = (dataBytes: number): number => Math.min(1.25 * dataBytes, 320 << 20);
const SLOW_COMMAND_MS = 10_000;

export const drill: DrillPlugin<string | null, RegisterInput, RegisterOutput> = {
  port: PORT,
  container: "kvstore",
  leader: "kvstore-leader",
  ...registers,
  commandOf: (key, input) => redisText(wordsOf(key, input)),
  shards,
  snapshots: {
    // A replica that is only away would have to miss 256 MiB.
    needsEmptyDisk: true,
    async logOf(access, member) {
      const { firstIndex, last } = await statusOf(access, member);
      return firstIndex === undefined ? undefined : { firstIndex, lastIndex: last.index };
    },
    // The key does not exist, so only the log gets the value.
    async addBallast(access, leader) {
      const words = ["SET", `drill:ballast${SLOT_0_TAG}`, "b".repeat(BALLAST_BYTES), "XX"];
      const target = await targetOf(access, leader, SLOW_COMMAND_MS);
      const { usedBytes = 0 } = await statusOf(access, leader);
      let addedBytes = 0;
      for (; addedBytes <= ballastFor(usedBytes); addedBytes += BALLAST_BYTES) await callOnce(target, ...words);
      return addedBytes;
    },
  },
  workloads,
  allowWipe: true,
  allowExits: [
    { code: 0, log: "the store has shards now" },
    { code: 0, log: "EPHEMERAL_DATA is set: restarting" },
  ],
  isCrashSafe: true,
  handOver: async (access, leader, to) =>
    callOnce(await targetOf(access, leader, SLOW_COMMAND_MS), "FAILOVER", "TO", to),
  async admittedLosses(access) {
    const statuses = await Promise.all(
      access.members().map((member) => statusOf(access, member).catch(() => undefined)),
    );
    return statuses.flatMap((status) =>
      status?.lastLoss ? [`${status.id} became the primary without an acknowledged write: ${status.lastLoss}.`] : [],
    );
  },
  connect: (access) => registersAt(new RoutingClient(access)),
  connectTo: (access, member) => registersAt(new MemberClient(access, member)),
  processId: async (access, member) => (await statusOf(access, member)).pid,
  heavy: (access, leader, prefix) =>
    heavyWork(leader.shard === undefined ? prefix : prefix + SLOT_0_TAG, async (work) =>
      followRedirects(await targetOf(access, leader, HEAVY_MS), work),
    ),
  async unsettled(access, members) {
    const found = access.members();
    if (found.length < members) return `${members} members to have an address`;
    const groups = [...new Set(found.map(({ shard }) => shard))].map((shard) =>
      found.filter((each) => each.shard === shard),
    );
    const reasons = await Promise.all(groups.map((group) => unsettledIn(access, group)));
    return reasons.find((why) => why !== undefined) ?? unservedSlots(access);
  },
};

/** Checks that all slots are served. Checking the members would miss a shard whose pods are all gone. */
async function unservedSlots(access: Access): Promise<string | undefined> {
  const member = access.members().find(({ shard }) => shard === 0);
  if (!member) return undefined;
  const reply = await callOnce(await targetOf(access, member), "CLUSTER", "PROGRESS").catch((cause: unknown) => {
    throw unreachable(member.name, cause);
  });
  const { slotsUnavailable }: ReshardProgress = JSON.parse(formatReply(reply));
  return slotsUnavailable > 0 ? `${slotsUnavailable} slots to be served` : undefined;
}

async function unsettledIn(access: Access, group: readonly Member[]): Promise<string | undefined> {
  const all = await Promise.all(group.map((member) => statusOf(access, member).catch(() => undefined)));
  const primary = all.find((status) => status?.role === "primary");
  const silent = group.find((_, n) => all[n] === undefined);
  if (!primary && silent) throw unreachable(silent.name);
  if (!primary) return "a member to be the primary";
  if (primary.blocked !== undefined) return `writes to be taken again: ${primary.blocked}`;
  return primary.inSync.length < group.length
    ? `all members to be in sync (now ${primary.inSync.join(", ")})`
    : undefined;
}

function registersAt(client: MemberClient | RoutingClient): DrillClient<RegisterInput, RegisterOutput> {
  return {
    async perform(key, input) {
      const outcome = await client.send(wordsOf(key, input));
      return outcome.kind === "done" ? { ...outcome, output: outputOf(input, outcome.output) } : outcome;
    },
    close: () => client.close(),
  };
}

function wordsOf(key: string, input: RegisterInput): readonly string[] {
  if (input.op === "set") return ["SET", key, input.value];
  return [input.op === "get" ? "GET" : "DEL", key];
}

function outputOf(input: RegisterInput, reply: Reply): RegisterOutput {
  if (input.op === "delete") return Number(reply);
  return reply === null ? null : formatReply(reply);
}
