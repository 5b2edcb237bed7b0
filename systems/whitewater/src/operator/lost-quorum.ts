/**
 * Lets a cluster take a restore after most of its voters have lost their disks. The others can never elect a leader
 * again, and only a leader admits an empty disk. Once their disks are empty too, all form a new cluster, which its
 * witness keeps closed until the restore.
 */
import type { BackupContext, Loss, Restart } from "@coracle/backup";
import { type Acceptance, isAccepted, needing } from "@coracle/base";
import { findLostQuorum, INTEGRITY_PATH, type IntegrityReport } from "@coracle/base/integrity";
import { ifFound, isPodReady, nameOf, resources } from "@coracle/kube";
import { askPod, claimsOfPod } from "@coracle/kube/members";
import { MEMBER_PORT } from "../archive/members.ts";
import { WhitewaterError } from "../errors.ts";
import { listPods } from "./pods.ts";

type Pod = Awaited<ReturnType<typeof listPods>>[number];

const HARM = "--delete-old-pvcs";

/** The pods that still have data. None unless the quorum is lost for good. */
export async function survivorsOf(context: BackupContext): Promise<Pod[]> {
  const pods = await listPods(context);
  if (pods.some((pod) => isPodReady(pod) || pod.metadata?.deletionTimestamp)) return [];
  const reports = pods.map(async (pod) => {
    const report = await askPod(context.kube, pod, MEMBER_PORT, INTEGRITY_PATH).catch(() => undefined);
    return { ...(report as IntegrityReport | undefined), member: nameOf(pod) };
  });
  const lost = findLostQuorum(await Promise.all(reports));
  return pods.filter((pod) => lost?.survivors.includes(nameOf(pod)));
}

const lossOf = (survivors: readonly Pod[]): Loss => ({
  kind: "unsafe",
  harm: HARM,
  text:
    `Most voters have lost their disks, so ${survivors.map(nameOf).join(", ")} can never lead again. ` +
    "The restore deletes the remaining volumes, which may have newer writes than the backup.",
});

export async function planRestart(context: BackupContext, acceptance: Acceptance): Promise<Restart | undefined> {
  const survivors = await survivorsOf(context);
  if (survivors.length === 0) return undefined;
  return { losses: [lossOf(survivors)], run: (later) => emptySurvivors(later, acceptance) };
}

/** Does nothing unless the quorum is lost for good. */
export async function emptySurvivors(context: BackupContext, acceptance: Acceptance): Promise<void> {
  const [{ kube, namespace, log }, survivors] = [context, await survivorsOf(context)];
  if (survivors.length === 0) return;
  if (!isAccepted(acceptance, HARM)) {
    const text = `${lossOf(survivors).text} Nothing was changed. To go on anyway, add ${HARM}.`;
    throw needing(new WhitewaterError("refused", text), HARM);
  }
  log(`deleting the PVCs of ${survivors.map(nameOf).join(", ")}`);
  for (const claim of survivors.flatMap(claimsOfPod))
    await kube.delete(resources.persistentVolumeClaims, claim, { namespace }).catch(ifFound);
  for (const pod of survivors) await kube.delete(resources.pods, nameOf(pod), { namespace }).catch(ifFound);
}
