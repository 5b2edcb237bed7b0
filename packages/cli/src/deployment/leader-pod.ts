/** Finds the pod in which commands run a system's own program. */
import { isPodReady, type KubeClient, mainContainerName } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { PodCommand } from "../connection/pod-streams.ts";
import { CliError } from "../errors.ts";
import { type ClusterRef, targetFlags } from "../hints.ts";
import { podsOf } from "./deployment.ts";
import { findDeployment } from "./find-deployment.ts";
import { isLeader, rolesOf } from "./roles.ts";
import type { System } from "./systems.ts";

/**
 * The leader's pod, or any ready one if the system has no roles. It must have the `container`, by default its main one.
 * Failing that, a running pod with the container `fallback`, ready or not. Rejects with CliError if there is none.
 */
export async function leaderPod(
  kube: KubeClient,
  system: System,
  clusterRef: ClusterRef,
  container?: string,
  fallback?: string,
): Promise<Omit<PodCommand, "command">> {
  const { name, role } = system;
  const deployment = await findDeployment(kube, system);
  const pods = await podsOf(deployment);
  const roles = await rolesOf(deployment, pods, clusterRef);
  const containerOf = (pod: Pod) =>
    pod.spec?.containers.find((each) => each.name === (container ?? mainContainerName(pod)))?.name;
  const leaders = pods.filter(
    (pod) => containerOf(pod) && (!role || isLeader(role, roles.get(pod.metadata?.name ?? ""))),
  );
  // A deposed leader may keep its label for a while, but is not ready.
  const leader = leaders.find(isPodReady) ?? (role && leaders[0]);
  const runsFallback = ({ status }: Pod) =>
    status?.containerStatuses?.some((each) => each.name === fallback && each.state?.running);
  const pod = leader ?? pods.find(runsFallback);
  if (!pod)
    throw new CliError(
      `${name} has no ${role ? "leader" : "pod that could answer"} now. See: coracle status ${name}${targetFlags(clusterRef)}`,
    );
  return {
    namespace: pod.metadata?.namespace ?? "",
    pod: pod.metadata?.name ?? "",
    container: (leader ? containerOf(leader) : fallback) ?? "",
  };
}
