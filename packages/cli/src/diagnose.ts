/** Shows why a deployment does not start: the events and the last log lines of pods that are not ready. */

import { resources } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import { podsOf, type SystemDeployment } from "./deployment.ts";
import { podsOfJobs } from "./jobs.ts";
import { readLog } from "./objects.ts";
import { podPending } from "./readiness.ts";
import { ADDRESS_ADVICE } from "./shared-socket.ts";

const EVENTS_PER_POD = 5;
const LOG_LINES = 8;
const PODS_SHOWN = 3;

export async function diagnose(deployment: SystemDeployment): Promise<string> {
  const all = [...(await podsOf(deployment)), ...(await podsOfJobs(deployment))];
  const pods = all.filter((pod) => podPending(pod) !== undefined);
  if (pods.length === 0) return "No pod is unready. Look at: kubectl get events -A --sort-by=.lastTimestamp";
  const shown = await Promise.all(pods.slice(0, PODS_SHOWN).map((pod) => diagnosePod(deployment, pod)));
  const more = pods.length > PODS_SHOWN ? [`...and ${pods.length - PODS_SHOWN} more pods that are not ready`] : [];
  const advice = shown.some((text) => /address (already )?in use/i.test(text)) ? [ADDRESS_ADVICE] : [];
  return [...shown, ...more, ...advice].join("\n");
}

async function diagnosePod(deployment: SystemDeployment, pod: Pod): Promise<string> {
  const { name = "", namespace = "" } = pod.metadata ?? {};
  const events = await podEvents(deployment, name, namespace);
  const logs = await Promise.all(
    startedContainers(pod).map((container) => tail(deployment, name, namespace, container)),
  );
  return [`Pod ${namespace}/${name} (${pod.status?.phase ?? "no phase"})`, ...events, ...logs.flat()].join("\n");
}

async function podEvents({ kube }: SystemDeployment, name: string, namespace: string): Promise<string[]> {
  const { items } = await kube.list(resources.events, { namespace, fieldSelector: `involvedObject.name=${name}` });
  return items.slice(-EVENTS_PER_POD).map((event) => `  event  ${event.type} ${event.reason}: ${event.message}`);
}

function startedContainers(pod: Pod): string[] {
  const statuses = [...(pod.status?.initContainerStatuses ?? []), ...(pod.status?.containerStatuses ?? [])];
  return statuses.filter(({ state, lastState }) => !state?.waiting || lastState?.terminated).map(({ name }) => name);
}

async function tail({ kube }: SystemDeployment, pod: string, namespace: string, container: string): Promise<string[]> {
  try {
    const lines = (await readLog(kube, pod, { namespace, container, tailLines: LOG_LINES })).trimEnd().split("\n");
    return lines.filter(Boolean).map((line) => `  ${container}  ${line}`);
  } catch (error) {
    return [`  ${container}  (no log: ${(error as Error).message})`];
  }
}
