/** The agent's part when members without data install a backup themselves. `../install` has theirs. */
import type { InstallSurvey, InstallSystem, Unsuited } from "@coracle/backup/archive";
import { joinHostPort } from "@coracle/base/address";
import { requestJson, type Target } from "../cli/client.ts";
import { nothingChangedError, outlookOf } from "../cli/restore.ts";
import { RetryingClient } from "../cli/retrying-client.ts";
import type { ClusterAnswer } from "../cli/text.ts";
import { WhitewaterError } from "../errors.ts";
import { dialInstaller } from "../http/dial.ts";
import { secretsIn } from "../http/request-proof.ts";
import { replay } from "../install/replay.ts";
import { memoryLimits, shareOf } from "../kv/memory.ts";
import { checkRoom, contentSizeOf } from "../kv/restore-room.ts";
import { FIRST_REVISION } from "../store/keyspace.ts";
import { createStore } from "../store/store.ts";
import { Members } from "./members.ts";

const REQUEST_TIMEOUT_MS = 10_000;
const RETRY_FOR_MS = 60_000;

export const createInstallSystem = (env: NodeJS.ProcessEnv): InstallSystem => ({
  survey: async (_shard, signal) => survey(await allMembers(env, signal)),
  // The copy, and Raft's snapshot of it.
  neededBytes: (_base, storedBytes) => 2 * storedBytes,

  /** The archive does not say what its content takes in memory, or of the quota. */
  async rehearse(context, history) {
    let [heapBytes, bufferBytes] = [0, 0];
    // The members will pass through the same states.
    const onApplied = (): void => {
      heapBytes = Math.max(heapBytes, store.footprint.heapBytes);
      bufferBytes = Math.max(bufferBytes, store.footprint.bufferBytes);
    };
    const store = createStore({ onApplied });
    await replay(context, history, store);
    const outlook = await outlookOf(new RetryingClient(await allMembers(env, context.signal), RETRY_FOR_MS));
    const members = outlook?.members ?? [];
    try {
      const unchecked = checkRoom(members, contentSizeOf(store));
      if (unchecked) return { unsuited: "not every member has said how much room it has" };
    } catch (error) {
      throw nothingChangedError(error);
    }
    const small = members.find(
      ({ room }) => room && shareOf({ heapBytes, bufferBytes }, memoryLimits(room.memory).peak) > 1,
    );
    return small && { unsuited: `${small.name} lacks the memory to replay the archived log` };
  },
});

export async function allMembers(env: NodeJS.ProcessEnv, signal: AbortSignal): Promise<Target> {
  using members = new Members(env);
  return { ...(await members.all(signal)), timeoutMs: REQUEST_TIMEOUT_MS };
}

async function survey(target: Target): Promise<InstallSurvey | Unsuited> {
  const secrets = target.secretFile ? secretsIn(target.secretFile) : [];
  if (secrets.length === 0) return { unsuited: "the members share no secret with the agent" };
  const found = (
    await Promise.all(target.endpoints.map((endpoint) => memberAt(target, endpoint).catch(() => [])))
  ).flat();
  if (found.some(({ status }) => !status.canInstall)) return { unsuited: "a member runs an earlier version" };
  const leader = found.find(({ status }) => status.self.role === "leader")?.status;
  if (!leader) throw new WhitewaterError("no-leader", "no member leads");
  const missing = leader.members.find(({ id }) => !found.some(({ status }) => status.self.id === id));
  // A store with data installs nothing more, so its restore need not wait for anybody.
  if (missing && leader.revision === FIRST_REVISION)
    throw new WhitewaterError("unreachable", `${missing.name} does not answer`);
  return {
    members: leader.members.flatMap(({ id, name }) =>
      found.filter(({ status }) => status.self.id === id).map(({ host, port }) => ({ id: name, host, port, shard: 0 })),
    ),
    secrets,
    store: leader.clusterId,
    connect: ({ host, port }, signal) => dialInstaller(joinHostPort(host, port), target.ca, signal),
    review: ([copy]) => ({ summary: String(copy?.details) }),
  };
}

async function memberAt(target: Target, endpoint: string) {
  const status = await requestJson<ClusterAnswer>({ ...target, endpoints: [endpoint] }, { path: "/v1/cluster" });
  const { hostname, port } = new URL(`tcp://${endpoint.replace(/^https?:\/\//, "")}`);
  return { status, host: hostname.replace(/^\[|\]$/g, ""), port: Number(port) };
}
