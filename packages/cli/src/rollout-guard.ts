/** The rollout guard of the plain manifests. Only `up` and `down` plan with it, so no command takes it for a member. */
import {
  HELD_MIN_READY_SECONDS,
  HELD_PARTITION,
  ifFound,
  isManualRollout,
  mainContainer,
  nameOf,
  resources,
} from "@coracle/kube";
import { shardOfStatefulSet } from "@coracle/kube/shards";
import type { Deployment } from "kubernetes-types/apps/v1.js";
import { namespaceOf, objectsOf, ofKind, planDeployment, type SystemDeployment } from "./deployment/deployment.ts";
import { podSpecOf } from "./doctor/pod-spec.ts";
import { guardName } from "./installations/labels.ts";
import { readManifests } from "./objects/manifests.ts";
import { parseImage } from "./releases.ts";

export async function withRolloutGuard(deployment: SystemDeployment): Promise<SystemDeployment> {
  const { kube, system, items } = deployment;
  if (!system.rolloutGuard) return deployment;
  const planned = await planDeployment(kube, system, await readManifests(system.rolloutGuard), namespaceOf(deployment));
  const added = planned.items.filter(({ object }) => nameOf(object) === guardName(system));
  const members = objectsOf(deployment).flatMap((object) => podSpecOf(object)?.containers ?? []);
  const pullSecrets = objectsOf(deployment)
    .map((object) => podSpecOf(object)?.imagePullSecrets)
    .find(Boolean);
  // The members' Kustomization may name a registry.
  for (const pod of added.flatMap(({ object }) => podSpecOf(object) ?? [])) {
    if (pullSecrets) pod.imagePullSecrets = pullSecrets;
    for (const own of pod.containers) {
      const names = [parseImage(own.image).name, system.program];
      own.image = members.find(({ image }) => names.includes(parseImage(image).name))?.image ?? own.image;
    }
  }
  return { ...deployment, items: [...items, ...added] };
}

/** Kubernetes would delete pods before a new guard runs. So this holds what the guard would, and leaves the rest to it. */
export async function holdForNewGuard(deployment: SystemDeployment): Promise<void> {
  const { kube, system } = deployment;
  const guard = ofKind(deployment, "Deployment").find(({ object }) => nameOf(object) === guardName(system));
  if (!guard || !system.rolloutGuard) return;
  const { namespace, object } = guard;
  if (await kube.get(resources.deployments, nameOf(object), { namespace }).catch(ifFound)) return;
  const variable = (wanted: string) =>
    mainContainer((object as Deployment).spec?.template)?.env?.find(({ name }) => name === wanted)?.value;
  const [replicated = "", validators] = [variable("STATEFULSETS"), variable("VALIDATORS")];
  for (const name of ofKind(deployment, "StatefulSet").map((item) => nameOf(item.object))) {
    const { spec, status } = (await kube.get(resources.statefulSets, name, { namespace }).catch(ifFound)) ?? {};
    if (!spec || isManualRollout(spec)) continue;
    const hold = (change: object) => kube.patch(resources.statefulSets, name, { spec: change }, { namespace });
    if (validators && name.startsWith(`${validators}-`)) await hold({ minReadySeconds: HELD_MIN_READY_SECONDS });
    else if (shardOfStatefulSet(replicated, name) !== undefined && (status?.readyReplicas ?? 0) < (spec.replicas ?? 1))
      await hold({ updateStrategy: { rollingUpdate: { partition: HELD_PARTITION } } });
  }
}
