/** `coracle replace-disk`: gives a member empty volumes, after checking that the others have all that it has. */

import { type BackupContext, type Loss, waitFor } from "@coracle/backup";
import { acceptanceIn, addFlags, isAccepted, needing, withRemedies } from "@coracle/base";
import { findLostQuorum } from "@coracle/base/integrity";
import { writeErr } from "@coracle/base/terminal";
import { ifFound, isPodReady, nameOf, resources } from "@coracle/kube";
import { claimsOfPod, copiesOf, deleteClaims, hasReadyCopy } from "@coracle/kube/members";
import type { Pod } from "kubernetes-types/core/v1.js";
import { scratchFolder } from "../backups/scratch.ts";
import { connect } from "../connection/connect.ts";
import { dataPodsOf } from "../connection/data-pods.ts";
import { isPodRemoved } from "../connection/removed-pods.ts";
import { backupContextOf, backupModuleOf, withLog } from "../deployment/backup-context.ts";
import { podsOf, type SystemDeployment } from "../deployment/deployment.ts";
import { findDeployment } from "../deployment/find-deployment.ts";
import { deleteCommand, podlessClaimsOf, podlessLines } from "../deployment/podless-claims.ts";
import { findSystem } from "../deployment/systems.ts";
import { answersOf } from "../emergency/survey.ts";
import { CliError, usageError } from "../errors.ts";
import { CopyProgress, measureCatchUp, reportOf } from "../integrity/catch-up.ts";
import { witnessesOf } from "../integrity/witnesses.ts";
import { findLosses, lossesText } from "../losses/find.ts";
import { type Kept, keepCopies, keepOptionsOf, keptText } from "../losses/keep.ts";
import { retainVolumes } from "../losses/retain.ts";
import { consentsFor } from "../member-consent.ts";
import { inventoryOf, isClaim } from "../removal/inventory.ts";
import { commandsFor } from "../status/witness.ts";
import { isConfirmed } from "../terminal/confirm.ts";
import { timeoutOption } from "../terminal/options.ts";
import { adviseOnInterrupt, runStep } from "../terminal/progress.ts";
import type { CommandContext } from "./types.ts";

interface Disk {
  readonly deployment: SystemDeployment;
  readonly pod: Pod;
  readonly claims: readonly string[];
}

export async function replaceDisk(call: CommandContext, [name = "", member = ""]: readonly string[]): Promise<void> {
  const { options, output } = call;
  const timeoutMs = timeoutOption(options.timeout, 600);
  using kube = await connect(call);
  const deployment = await findDeployment(kube, await findSystem(name), { isDestructive: true });
  const podless = await podlessClaimsOf(deployment, await podsOf(deployment));
  const own = podless.filter(({ pod }) => pod === member);
  if (own.length > 0)
    throw usageError(
      `${member} was scaled away, and only its disk is left. Nothing was changed. For an empty one at its next start: ${deleteCommand(own, commandsFor(deployment, call).kubectl)}`,
    );
  const disk = await findDisk(deployment, member, options.claim as string | undefined);
  const namespace = disk.pod.metadata?.namespace ?? "";
  const context = { ...(await backupContextOf(call, deployment, { timeoutMs })), namespace };
  const target = `${disk.claims.join(", ")} in namespace ${namespace}`;
  const report = { system: name, namespace, pod: member, claims: disk.claims };
  for (const line of podlessLines(podless)) writeErr(`${line}\n`);
  let losses = await check(call, context, disk);
  if (options.dryRun === true)
    return output.result({ ...report, losses, isDryRun: true }, () => `Would replace ${target}. Nothing was changed.`);
  if (options.yes !== true) {
    if (!(await isConfirmed(`Delete ${target}?`)))
      throw usageError(`Nothing was changed. To delete ${target} without a question, add --yes`);
    // Another member may have failed while the question was open.
    losses = await check(call, context, disk);
  }
  const kept = losses.length === 0 ? [] : await keep(call, context, disk, losses);
  if (kept.length > 0) writeErr(`${keptText(kept)}\n`);
  const advice = `If ${member} has its new disk, it catches up by itself. If coracle status does not show it ready later, run the same command again.`;
  await adviseOnInterrupt(advice, () =>
    runStep(`Replace ${target}`, (log) => replace(call, withLog(context, log), disk)),
  );
  output.result({ ...report, losses, kept }, () => `${member} is ready again, on a new disk.`);
}

async function findDisk(deployment: SystemDeployment, member: string, claim: string | undefined): Promise<Disk> {
  const pods = (await podsOf(deployment)).filter((pod) => claimsOfPod(pod).length > 0);
  const pod = pods.find((each) => nameOf(each) === member);
  if (!pod)
    throw usageError(
      `${deployment.system.name} has no pod ${member} with a disk of its own. It has: ${pods.map(nameOf).join(", ") || "none"}.`,
    );
  const claims = claimsOfPod(pod);
  if (claim !== undefined && !claims.includes(claim))
    throw usageError(`${member} has no PVC ${claim}. It has: ${claims.join(", ")}.`);
  return { deployment, pod, claims: claim === undefined ? claims : [claim] };
}

/** Keys may be on a PVC that stays. Then they are saved all the same, but are no reason to refuse. */
async function check(
  { options }: CommandContext,
  context: BackupContext,
  { deployment, pod, claims }: Disk,
): Promise<Loss[]> {
  const losses = [...(await findLosses(deployment, context, { kind: "delete", pods: [nameOf(pod)] }))];
  if (losses.every(({ kind }) => kind === "keys") && !hasReadyCopy(pod, await podsOf(deployment)))
    losses.push({ kind: "data", text: `No other member with the data of ${nameOf(pod)} is ready.` });
  if (losses.length > 0) writeErr(`${lossesText(losses)}\n`);
  const isPartial = claims.length < claimsOfPod(pod).length;
  const harm = "--delete-last-copy";
  if (isAccepted(acceptanceIn(options), harm) || losses.every(({ kind }) => kind === "keys" && isPartial))
    return losses;
  const acceptance = `To accept this loss, add ${harm}`;
  if (losses.some(({ kind }) => kind !== "data") || !(await hasPeers(deployment, pod)))
    throw needing(new CliError(`Nothing was changed. ${acceptance}`), harm);
  const text = `Nothing was changed. If another member is restarting or catching up, wait for it. ${acceptance}`;
  throw withRemedies(new CliError(text), { action: "retry" }, addFlags(harm));
}

/** Also true while the only peer is between two pods. */
async function hasPeers(deployment: SystemDeployment, pod: Pod): Promise<boolean> {
  if (copiesOf(pod, await podsOf(deployment)).length > 0) return true;
  const { namespace = "", ownerReferences: [owner] = [] } = pod.metadata ?? {};
  const set = owner && (await deployment.kube.get(resources.statefulSets, owner.name, { namespace }).catch(ifFound));
  return (set?.spec?.replicas ?? 1) > 1;
}

async function keep(
  call: CommandContext,
  context: BackupContext,
  { deployment, claims }: Disk,
  losses: readonly Loss[],
): Promise<readonly Kept[]> {
  const options = keepOptionsOf(call.options);
  const keys = await keepCopies(call, deployment, context, losses, { ...options, skipsBackup: true });
  if (options.skipsBackup) return keys;
  const { items } = await inventoryOf(context.kube, context.namespace);
  const stored = items.filter((item) => isClaim(item) && claims.includes(nameOf(item.object)));
  const isLastCopy = losses.some(({ kind }) => kind !== "keys");
  return [...keys, ...(await retainVolumes(call, context.kube, stored, { isLastCopy }))];
}

const ASK_POD_EVERY_MS = 1000;

async function replace(
  { home }: CommandContext,
  context: BackupContext,
  { deployment, pod, claims }: Disk,
): Promise<void> {
  const { kube, namespace } = context;
  const unlessRemoved = (condition: () => boolean | Promise<boolean>) => async () => {
    if (await condition()) return true;
    if (!(await isPodRemoved(kube, nameOf(pod), namespace))) return false;
    throw new CliError(`${nameOf(pod)} was removed meanwhile. If you scale up again, it starts on an empty disk.`);
  };
  const wait = (what: string, condition: () => boolean | Promise<boolean>) =>
    waitFor(context, what, unlessRemoved(condition));
  const { renewed } = await deleteClaims({ kube, namespace, waitFor: wait }, pod, (claim) => claims.includes(claim));
  await kube.delete(resources.pods, nameOf(pod), { namespace }).catch(ifFound);
  await renewed();
  const module = await backupModuleOf(deployment.system);
  await module?.fillDisk?.(context, { pod: nameOf(pod), parent: await scratchFolder(home) });
  const copy = new CopyProgress();
  let askedAtMs = 0;
  const hasCaughtUp = async (): Promise<boolean> => {
    const current = await kube.get(resources.pods, nameOf(pod), { namespace }).catch(ifFound);
    if (current === undefined || current.metadata?.uid === pod.metadata?.uid) return false;
    if (isPodReady(current)) return true;
    if (performance.now() - askedAtMs < ASK_POD_EVERY_MS) return false;
    askedAtMs = performance.now();
    await acceptLoss(deployment, current);
    for (const member of dataPodsOf(deployment.system.integrity, [current])) {
      const report = await reportOf(kube, member);
      copy.update(report);
      if (report.emptyDisk && findLostQuorum((await answersOf(deployment)).reports))
        throw noSourceError(deployment, pod, "most voters have lost theirs, so no leader will admit it");
    }
    return false;
  };
  await waitFor(
    context,
    () => `${nameOf(pod)} to catch up${copy.suffix}`,
    unlessRemoved(hasCaughtUp),
    async () => measureCatchUp(kube, nameOf(pod), dataPodsOf(deployment.system.integrity, await podsOf(deployment))),
  );
}

/** An empty member of a Lease's group would wait for ever, if no other has the data. */
async function requireCopy(deployment: SystemDeployment, pod: Pod): Promise<void> {
  const { pods, witnesses } = await answersOf(deployment);
  const isLost = consentsFor(witnesses, false).some(({ members }) => members.includes(nameOf(pod)));
  const isAnySilent = pods.length > witnesses.length;
  if (isLost && !isAnySilent) throw noSourceError(deployment, pod, "no member has the data to fill it");
}

const noSourceError = ({ system }: SystemDeployment, pod: Pod, why: string): CliError =>
  withRemedies(
    new CliError(
      `${nameOf(pod)} has a new disk, but ${why}. For the ways to recover, see: coracle status ${system.name}`,
    ),
    { action: "follow-status" },
  );

/** No peer brings back what only this member had. `check` lets that go only with --delete-last-copy, or after it was saved. */
async function acceptLoss(deployment: SystemDeployment, pod: Pod): Promise<void> {
  const { kube, system } = deployment;
  const [{ configMap = "", lease, missing = [] } = {}] = await witnessesOf(kube, dataPodsOf(system.integrity, [pod]));
  if (missing.length === 0) return;
  if (lease !== undefined) return requireCopy(deployment, pod);
  const isAlone = copiesOf(pod, await podsOf(deployment)).length === 0;
  const consents = missing.flatMap(({ consent, isOnlyCopy }) =>
    consent && (isOnlyCopy || isAlone) ? [consent.split("=")] : [],
  );
  if (consents.length === 0) return;
  const patch = { metadata: { annotations: Object.fromEntries(consents) } };
  await kube.patch(resources.configMaps, configMap, patch, { namespace: pod.metadata?.namespace ?? "" });
}
