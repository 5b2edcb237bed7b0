/** What `coracle status` says of held rollouts, and of a rollout guard that does not run. */
import { HELD_MIN_READY_SECONDS, HELD_PARTITION, ifFound, nameOf, resources } from "@coracle/kube";
import { describeHolds } from "@coracle/rollout-guard";
import type { Deployment, StatefulSet } from "kubernetes-types/apps/v1.js";
import type { Pod } from "kubernetes-types/core/v1.js";
import { namespaceOf, ofKind, type SystemDeployment } from "../deployment/deployment.ts";
import { guardName } from "../installations/labels.ts";
import { ignoring } from "../objects/objects.ts";

export async function rolloutWarningsOf(deployment: SystemDeployment, pods: readonly Pod[]): Promise<string[]> {
  const { kube, system } = deployment;
  if (!system.bin) return [];
  const options = { namespace: namespaceOf(deployment) };
  const found = await Promise.all([
    kube.list(resources.statefulSets, options),
    kube.get(resources.deployments, guardName(system), options).catch(ifFound),
  ]).catch(ignoring("forbidden"));
  if (!found) return ["Rollouts were not checked: you may not read StatefulSets and Deployments."];
  const [{ items }, guard] = found;
  const names = ofKind(deployment, "StatefulSet").map(({ object }) => nameOf(object));
  const sets = items.filter((set) => names.includes(nameOf(set)));
  return rolloutWarnings(guard, sets, pods, Date.now());
}

export function rolloutWarnings(
  guard: Deployment | undefined,
  sets: readonly StatefulSet[],
  pods: readonly Pod[],
  nowMs: number,
): string[] {
  const lines = describeHolds({ sets, pods, nowMs });
  const held = sets.filter(isHeld).map(nameOf);
  if (guard && !guard.status?.readyReplicas)
    lines.push(`The rollout guard ${nameOf(guard)} has no ready pod, so no hold begins or ends.`);
  if (!guard && held.length > 0) lines.push(`No rollout guard is installed to end the hold of ${held.join(", ")}.`);
  return lines.length > 0 ? [...lines, "If that lasts, see docs/runbooks/stuck-rollout.md#a-rollout-is-stuck"] : [];
}

const isHeld = ({ spec }: StatefulSet): boolean =>
  spec?.updateStrategy?.rollingUpdate?.partition === HELD_PARTITION || spec?.minReadySeconds === HELD_MIN_READY_SECONDS;
