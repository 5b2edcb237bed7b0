/**
 * The plug-in for the fault-injection test `coracle drill whitewater`: a client, its operations, and the register model
 * against which each key's history is checked.
 */
import { joinHostPort } from "@coracle/base/address";
import {
  type Access,
  curlText,
  type DrillClient,
  type DrillPlugin,
  type Leader,
  type Member,
  type Outcome,
  type RegisterInput,
  type RegisterOutput,
  registers,
  timeLimitMs,
  unreachable,
} from "@coracle/drill";
import type { RaftStatus } from "@coracle/raft";
import { requestJson, sendRequest, type Target } from "./cli/client.ts";
import { Session } from "./cli/session.ts";
import { addBallast, heavyWork } from "./drill-heavy.ts";
import { readMembersSecret } from "./drill-secret.ts";
import { ETCD_PORT, workloads } from "./drill-workloads.ts";
import { messageOf, systemCode, type WhitewaterErrorCode } from "./errors.ts";

const PORT = 8090;
const TIMEOUT_MS = 1500;
const HEAVY_TIMEOUT_MS = 120_000;
const SLOW_TIMEOUT_MS = 10_000;
/** Timeout for requests about the members, which are made all the time. */
const STATUS_TIMEOUT_MS = 500;
/** The members with the lowest ordinals vote; see MAX_VOTERS. */
const MAX_VOTERS = 5;

/** Codes which guarantee that nothing was done. With any other, the operation may have taken effect. */
const DEFINITE_FAILURES: ReadonlySet<string> = new Set<WhitewaterErrorCode>([
  "unreachable",
  "not-formed",
  "no-leader",
  "no-space",
  "too-many-requests",
  "overloaded",
  "stopped",
  "not-leader",
  "invalid-auth-token",
  "auth-old-revision",
  "permission-denied",
  "user-empty",
  "auth-failed",
]);

const METHODS = { get: "GET", set: "PUT", delete: "DELETE" } as const;
const pathOf = (key: string): string => `/v1/kv/${encodeURIComponent(key)}`;

export const drill: DrillPlugin<string | null, RegisterInput, RegisterOutput> = {
  port: PORT,
  container: "whitewater",
  leader: newestLeader,
  ...registers,
  commandOf: (key, input) => curlText(METHODS[input.op], pathOf(key), input.op === "set" ? input.value : undefined),
  workloads,
  workloadPort: ETCD_PORT,
  connect: (access) => new RoamingClient(access),
  connectTo: memberClient,
  processId: async (access, member) => (await statusOf(access, member)).pid,
  unsettled: whyNotSettled,
  allowWipe: true,
  allowExits: [{ code: 1, log: "removed from the cluster; starts again" }],
  isCrashSafe: true,
  async handOver(access, leader, to) {
    const request = { method: "POST", path: "/v1/leader", body: JSON.stringify({ to }) };
    await requestJson(await targetOf(access, leader, SLOW_TIMEOUT_MS), request);
  },
  snapshots: {
    logOf: async (access, member) => (await statusOf(access, member)).raft,
    addBallast: (access, leader) =>
      addBallast(async (request) => sendRequest(await targetOf(access, leader, SLOW_TIMEOUT_MS), request)),
  },
  heavy: (access, leader, prefix) =>
    heavyWork(prefix, async (request) => sendRequest(await targetOf(access, leader, HEAVY_TIMEOUT_MS), request)),
};

interface Status {
  readonly pid: number;
  readonly member: string;
  readonly raft?: RaftStatus;
}

type Credentials = Pick<Target, "ca" | "session">;

/** One session for each drill, because each login costs a bcrypt check. */
const credentials = new WeakMap<Access, Promise<Credentials>>();

function credentialsOf(access: Access): Promise<Credentials> {
  const cached = credentials.get(access) ?? readCredentials(access);
  credentials.set(access, cached);
  cached.catch(() => credentials.delete(access));
  return cached;
}

async function readCredentials(access: Access): Promise<Credentials> {
  const { user, ca } = await readMembersSecret(access);
  return user ? { ca, session: new Session(user.name, async () => user.password) } : { ca };
}

async function targetOf(access: Access, { host, port, servesTls }: Member, atLeastMs: number): Promise<Target> {
  const { ca, session } = await credentialsOf(access);
  // A Secret may have a CA for other purposes, such as the port for etcd's clients.
  const isSecured = servesTls ?? ca !== undefined;
  const endpoint = `${isSecured ? "https" : "http"}://${joinHostPort(host, port)}`;
  return { endpoints: [endpoint], timeoutMs: timeLimitMs(access, atLeastMs), session, ...(isSecured && { ca }) };
}

const statusOf = async (access: Access, member: Member): Promise<Status> =>
  requestJson<Status>(await targetOf(access, member, STATUS_TIMEOUT_MS), { path: "/v1/status" });

const statuses = (access: Access): Promise<(Status | undefined)[]> =>
  Promise.all(access.members().map((member) => statusOf(access, member).catch(() => undefined)));

/** Finds the leader with the newest term, because a leader that was cut off may not know yet that it was replaced. */
async function newestLeader(access: Access): Promise<Leader | undefined> {
  const leaders = (await statuses(access)).flatMap((status) => (status?.raft?.role === "leader" ? [status.raft] : []));
  const [newest] = leaders.sort((a, b) => b.term - a.term);
  const name = newest?.members.find(({ id }) => id === newest.id)?.name;
  return newest && name !== undefined ? { name, term: newest.term } : undefined;
}

/** What the drill still waits for, as the end of "waiting for …"; undefined once the cluster has recovered. */
async function whyNotSettled(access: Access, pods: number): Promise<string | undefined> {
  const found = access.members();
  if (found.length < pods) return `${pods} members to have an address`;
  const podStatuses = await statuses(access);
  const unresponsive = found.find((_, n) => podStatuses[n] === undefined);
  if (unresponsive) throw unreachable(unresponsive.name);
  const notJoined = found.find((_, n) => podStatuses[n]?.raft === undefined);
  if (notJoined) return `${notJoined.name} to take part`;
  const raftStatuses = podStatuses.flatMap((status) => status?.raft ?? []);
  const leader = raftStatuses.filter(({ role }) => role === "leader").sort((a, b) => b.term - a.term)[0];
  if (!leader) return "a leader to answer";
  return raftStatuses.map((raft) => whyNotRecovered(raft, leader, found)).find((reason) => reason !== undefined);
}

/**
 * Returns why a member has not recovered yet, or undefined. It must be a voter if its ordinal is below `MAX_VOTERS`, be
 * within `LAG_ENTRIES` of the commit index, and be in contact with the leader.
 */
function whyNotRecovered(
  { id, appliedIndex }: RaftStatus,
  leader: RaftStatus,
  pods: readonly Member[],
): string | undefined {
  const member = leader.members.find((each) => each.id === id);
  if (!member || !pods.some(({ name }) => name === member.name)) return `${id} to be a member`;
  const ordinal = Number(/\d+$/.exec(member.name)?.[0] ?? 0);
  if (member.isLearner && ordinal < MAX_VOTERS) return `${member.name} to be promoted`;
  if (appliedIndex + LAG_ENTRIES < leader.commitIndex) return `${member.name} to catch up`;
  const progress = leader.progress.find((each) => each.id === id);
  return id === leader.id || progress?.isActive === true ? undefined : `${member.name} to be heard by the leader`;
}

/** How many entries may be committed between the answers of two members. */
const LAG_ENTRIES = 500;

/** Without this, a member that has once been away would have no clients for the rest of the drill. */
const MOVE_ON_SHARE = 0.1;

/** Uses one member for a while or until it fails, and then the next one, because every member serves clients. */
class RoamingClient implements DrillClient<RegisterInput, RegisterOutput> {
  readonly #access: Access;
  #memberIndex = Math.floor(Math.random() * 100);

  constructor(access: Access) {
    this.#access = access;
  }

  async perform(key: string, input: RegisterInput): Promise<Outcome<RegisterOutput>> {
    const members = this.#access.members();
    const member = members[this.#memberIndex % members.length];
    if (!member) return { kind: "refused", reason: "No member has an address." };
    const outcome = await outcomeAt(this.#access, member, key, input);
    if (outcome.kind !== "done" || Math.random() < MOVE_ON_SHARE) this.#memberIndex++;
    return outcome;
  }

  close(): void {
    // Nothing to close: each request has its own connection.
  }
}

/** Every member promises linearizable answers, also a follower and one that is cut off. */
function memberClient(access: Access, name: string): DrillClient<RegisterInput, RegisterOutput> {
  return {
    async perform(key, input) {
      const member = access.members().find((each) => each.name === name);
      return member ? outcomeAt(access, member, key, input) : { kind: "refused", reason: `${name} has no address.` };
    },
    close: () => undefined,
  };
}

async function outcomeAt(
  access: Access,
  at: Member,
  key: string,
  input: RegisterInput,
): Promise<Outcome<RegisterOutput>> {
  const member = at.name;
  try {
    return { kind: "done", output: await perform(access, at, key, input), member };
  } catch (error) {
    if (input.op === "get" && systemCode(error) === "not-found") return { kind: "done", output: null, member };
    const hadNoEffect = DEFINITE_FAILURES.has(systemCode(error) ?? "");
    return { kind: hadNoEffect ? "refused" : "unknown", reason: messageOf(error), member };
  }
}

async function perform(access: Access, member: Member, key: string, input: RegisterInput): Promise<RegisterOutput> {
  const path = pathOf(key);
  const target = await targetOf(access, member, TIMEOUT_MS);
  if (input.op === "get") return (await requestJson<{ value: string }>(target, { path })).value;
  if (input.op === "delete")
    return (await requestJson<{ deleted: number }>(target, { method: "DELETE", path })).deleted;
  await requestJson(target, { method: "PUT", path, body: input.value });
  return "OK";
}
