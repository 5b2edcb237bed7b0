/** What a restore or the deletion of volumes would cost. */
import type { BackupContext, Loss } from "@coracle/backup";
import type { ClusterAnswer } from "../cli/text.ts";
import { FIRST_REVISION } from "../store/keyspace.ts";
import { storeText } from "../store/mass-changes.ts";
import { type MemberPod, memberPods, statusOf, waitingMember } from "./pods.ts";

const dataLoss = (text: string): Loss[] => [{ kind: "data", text }];

/**
 * `fate` follows "would be". `survivor` speaks for a store that has lost its quorum. A store without keys still has its
 * history, unless nobody ever wrote to it.
 */
export async function lossOfStore(context: BackupContext, fate: string, survivor?: MemberPod): Promise<Loss[]> {
  const pods = await memberPods(context);
  const status = survivor
    ? await statusOf(context, survivor)
    : ((await firstStatus(context, pods)) ?? (await waitingMember(context, pods))?.waiting);
  if (!status) return dataLoss(`No ready member says what the store holds. All of it would be ${fate}.`);
  const { keys, revision } = status;
  if (revision === FIRST_REVISION) return [];
  const present = keys === undefined ? `All keys as of revision ${revision}` : storeText({ keys, revision });
  return dataLoss(`${present} would be ${fate}.`);
}

/** Only a majority of the voters is sure to have every write, and only it can take a new disk in. */
export async function lossOfVolumes(context: BackupContext, names: readonly string[]): Promise<Loss[]> {
  const others = (await memberPods(context)).filter(({ name, isReady }) => isReady && !names.includes(name));
  const status = await firstStatus(context, others);
  if (!status) return dataLoss(`No other member is ready and answers, so ${names.join(", ")} may have the last copy.`);
  const voters = status.members.filter(({ role }) => role !== "learner");
  const left = voters.filter(({ name, isActive }) => isActive !== false && others.some((pod) => pod.name === name));
  if (2 * left.length > voters.length) return [];
  return dataLoss(
    `Without ${names.join(", ")}, only ${left.length} of ${voters.length} voters would be ready. ` +
      "That is no majority: the cluster would stop, and acknowledged writes could be lost.",
  );
}

async function firstStatus(context: BackupContext, pods: readonly MemberPod[]): Promise<ClusterAnswer | undefined> {
  for (const pod of pods) {
    const status = pod.isReady && (await statusOf(context, pod));
    if (status) return status;
  }
  return undefined;
}
