/** The members' pods, as an operator's machine reaches them through the Kubernetes API server. */
import { type BackupContext, isBackupError, readOutput, waitFor } from "@coracle/backup";
import { isPodReady, nameOf, resources } from "@coracle/kube";
import { memberSelector } from "../archive/members.ts";
import type { ClusterAnswer } from "../cli/text.ts";
import { WhitewaterError } from "../errors.ts";

export interface MemberPod {
  readonly name: string;
  readonly container: string;
  readonly isReady: boolean;
  /** What it says, if it waits for a restore. */
  readonly waiting?: ClusterAnswer;
}

export const listPods = async ({ kube, namespace, installation }: BackupContext) =>
  (await kube.list(resources.pods, { namespace, labelSelector: memberSelector(installation) })).items;

export async function memberPods(context: BackupContext): Promise<MemberPod[]> {
  return (await listPods(context)).map((pod) => ({
    name: nameOf(pod),
    container: "whitewater",
    isReady: isPodReady(pod) && pod.metadata?.deletionTimestamp === undefined,
  }));
}

/**
 * A member that is ready, or else one that waits for a restore. During an election there is neither, so this waits.
 * Undefined if there are no pods, the time is over, or `givesUp` says so. That is asked each time that there is none.
 */
export async function usableMember(
  context: BackupContext,
  givesUp: () => Promise<boolean>,
): Promise<MemberPod | undefined> {
  let found: MemberPod | undefined;
  await waitFor(context, "a ready member", async () => {
    const pods = await memberPods(context);
    found = pods.find(({ isReady }) => isReady) ?? (await waitingMember(context, pods));
    return pods.length === 0 || found !== undefined || givesUp();
  }).catch((error: unknown) => {
    if (!isBackupError(error, "timeout")) throw error;
  });
  return found;
}

/** Only a leader that has replayed its whole log can tell a loss from lagging. */
export const hasLostData = ({ missingData, self }: ClusterAnswer): boolean =>
  missingData !== undefined && self.role === "leader" && self.appliedIndex >= self.lastIndex;

/** A member of a cluster that has a leader, but has lost data. */
export async function waitingMember(
  context: BackupContext,
  pods: readonly MemberPod[],
): Promise<MemberPod | undefined> {
  for (const pod of pods) {
    const status = await statusOf(context, pod);
    if (status && hasLostData(status)) return { ...pod, waiting: status };
  }
  return undefined;
}

/** The member that has applied most, for a cluster without a quorum. Undefined if none answers. */
export async function furthestMember(context: BackupContext): Promise<MemberPod | undefined> {
  const pods = await memberPods(context);
  const applied = await Promise.all(pods.map(async (pod) => (await statusOf(context, pod))?.self.appliedIndex ?? -1));
  return pods[applied.indexOf(Math.max(0, ...applied))];
}

/** Undefined if the member does not say. */
export const statusOf = (context: BackupContext, pod: MemberPod): Promise<ClusterAnswer | undefined> =>
  readOutput(context, pod, ["whitewater", "--json", "status"])
    .then(({ code, stdout }) => (code === 0 ? (JSON.parse(stdout) as ClusterAnswer) : undefined))
    .catch(() => undefined);

export const noMember = (): WhitewaterError =>
  new WhitewaterError("not-found", "No member is ready. See: coracle status whitewater");
