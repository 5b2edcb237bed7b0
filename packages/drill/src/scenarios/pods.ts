/** Faults of single pods. The scenarios of all systems share them, so that a name means the same everywhere. */
import { mainContainerName, nameOf, resources } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { PodFaultContext, ScenarioContext } from "../context.ts";
import { injectFault } from "../faults/fault-objects.ts";
import { hasRestarted, killProgram, type Target } from "../faults/signals.ts";
import { mapStorageFaults } from "../faults/storage.ts";
import { requireCopies } from "../storage/copies.ts";
import { deleteClaims, ifFound } from "../workloads.ts";

const log = (context: PodFaultContext, line: string): void => (context.log ? context.log(line) : context.say(line));

/** A pod's server. */
export const targetOf = (pod: Pod): Target => ({ pod, container: mainContainerName(pod) });

/** Deletes pods and waits for their replacements. Without `gracePeriodSeconds`, each pod has its own grace period. */
export async function replacePods(
  context: PodFaultContext,
  pods: readonly Pod[],
  gracePeriodSeconds?: number,
): Promise<void> {
  const { kube, namespace } = context;
  const names = pods.map(nameOf);
  const known = new Set([...pods, ...(await context.pods())].map(({ metadata }) => metadata?.uid));
  const grace = gracePeriodSeconds !== undefined && { gracePeriodSeconds };
  // If a pod is already gone, still wait for its replacement.
  await Promise.all(names.map((name) => kube.delete(resources.pods, name, { namespace, ...grace }).catch(ifFound)));
  log(context, `${names.join(", ")} deleted ${grace ? "without" : "with"} grace`);
  await context.waitFor("new pods", async () => {
    const fresh = (await context.pods()).filter(({ metadata }) => !known.has(metadata?.uid));
    return pods.every((old) => countWithSameKey(old, fresh) >= countWithSameKey(old, pods));
  });
}

/** What a pod shares with its replacement: in a StatefulSet its name, and in a Deployment only its owner. */
const replacementKeyOf = (pod: Pod): string =>
  pod.metadata?.ownerReferences?.find(({ kind }) => kind === "ReplicaSet")?.uid ?? nameOf(pod);

const countWithSameKey = (pod: Pod, among: readonly Pod[]): number =>
  among.filter((other) => replacementKeyOf(other) === replacementKeyOf(pod)).length;

/**
 * Deletes a pod together with its claims for which `isWiped` returns true, so that it starts again with empty disks.
 * Resolves with the names of those claims. Rejects with `impossible` if no other member has an intact copy.
 * A caller that passes `isWiped` must spare the claims with private keys.
 */
export async function wipePod(
  context: PodFaultContext,
  pod: Pod,
  isWiped?: (claim: string) => boolean,
): Promise<readonly string[]> {
  await requireCopies(context, pod, { sparesKeys: isWiped !== undefined });
  const { names, renewed } = await deleteClaims(context, pod, isWiped);
  context.data?.expectDamage(nameOf(pod), { canHide: false });
  await replacePods(context, [pod], 0);
  await renewed();
  log(context, `${nameOf(pod)} begins anew, without ${names.join(", ")}`);
  return names;
}

/**
 * Sends SIGKILL to the pod's server, and waits until it has started again in the same pod, on the same disk. Rejects
 * with `impossible` where the signal can't be sent.
 */
export async function crashPod(context: PodFaultContext, pod: Pod): Promise<void> {
  const current = async () => (await context.pods()).find((each) => nameOf(each) === nameOf(pod));
  const target = targetOf((await current()) ?? pod);
  context.announceFault?.({ kind: "kill", pods: [nameOf(pod)] });
  await killProgram(context, target);
  log(context, `SIGKILL in ${nameOf(pod)}`);
  await context.waitFor("the container to start again", async () => hasRestarted(target, await current()));
}

const SLOW_SYNC_MS = 400;

/** With a slow disk, the server spends nearly all its time waiting for writes, so the kill interrupts one. */
async function crashWriting(context: ScenarioContext, pod: Pod): Promise<void> {
  const slow = { kind: "fsync-delay", delayMs: SLOW_SYNC_MS, namespace: context.namespace, pods: [nameOf(pod)] };
  const heal = await injectFault(context, "slow-disk", slow, context.holdMs);
  try {
    await context.pause(SLOW_SYNC_MS * (5 + 5 * context.random()));
    await crashPod(context, pod);
  } finally {
    await heal();
  }
}

export type PodFault = (context: ScenarioContext, pod: Pod) => Promise<void>;

/**
 * The scenarios that kill, delete or damage a pod, by name. `whose` describes the pod in summaries, as in "the leader's".
 * `scenarioOf` builds a scenario that chooses the pod, calls `fault`, and checks the outcome. Set `isLeader` if it
 * chooses the leader: `old-volume` then hits a follower.
 */
export const podScenarios = <S>(
  whose: string,
  scenarioOf: (summary: string, fault: PodFault) => S,
  { isLeader = false } = {},
) => ({
  kill: scenarioOf(`SIGKILL to ${whose} process: it starts again on the same disk`, crashPod),
  crash: scenarioOf("another name for kill", crashPod),
  "crash-writing": scenarioOf("a kill while it writes to a slow disk (embedded cluster only)", crashWriting),
  "kill-pod": scenarioOf(`${whose} pod deleted without grace`, (context, pod) => replacePods(context, [pod], 0)),
  delete: scenarioOf(`${whose} pod deleted with its grace period`, (context, pod) => replacePods(context, [pod])),
  ...mapStorageFaults({ whose, isLeader }, (summary, inject) =>
    scenarioOf(summary, async (context, pod) => {
      context.log((await inject(context, pod)).how);
      await context.data?.awaitRepair();
    }),
  ),
});
