/** Waits until a system's objects are ready, and reports what is missing. Fails early if a pod can't start. */

import { setTimeout as delay } from "node:timers/promises";
import { ifFound, resources } from "@coracle/kube";
import type { StatefulSet } from "kubernetes-types/apps/v1.js";
import type { Pod, Service } from "kubernetes-types/core/v1.js";
import type { EndpointSlice } from "kubernetes-types/discovery/v1.js";
import { type DeployedObject, getCurrent, ofKind, podsOf, type SystemDeployment } from "../deployment/deployment.ts";
import { CliError } from "../errors.ts";
import { diagnose } from "./diagnose.ts";
import { followJobs, podsOfJobs } from "./jobs.ts";
import {
  CAPACITY_ADVICE,
  containerStates,
  lacksCapacity,
  optionalNote,
  podFatalReason,
  podPending,
  schedulingProblem,
  servicePending,
  statesWithoutProbe,
  workloadPending,
} from "./readiness.ts";
import { sharedSocket, socketTable } from "./shared-socket.ts";

/** The pauses between checks. They get longer, since each check asks for every workload. */
const pollBackoff = { firstMs: 100, growth: 1.15, maxMs: 500 };
/**
 * How long a container without a readiness probe must run until it counts as ready. Kubernetes considers it ready as
 * soon as it starts, even if it ends immediately afterwards. In a user's own manifests this holds for all containers: on
 * the embedded cluster, a program that is not Node.js can listen on every pod's address, and pass the probes of replicas
 * that are about to crash.
 */
const SETTLE_MS = 1_000;
/** How long to wait for optional parts once everything else is serving. This is enough for a small program to start. */
const OPTIONAL_TIMEOUT_MS = 20_000;
/** While nothing changes, `findObstacle` is asked after each such time. */
const OBSTACLE_MS = 15_000;

export interface WaitOptions {
  readonly timeoutMs: number;
  /** Called with what is still missing, whenever that changes. */
  readonly report: (pending: string) => void;
  /** Whether the pods are processes of this machine. */
  readonly isEmbedded?: boolean;
  /** Whether it is enough that most pods of each workload are ready. The others may then fail, too. */
  readonly isMajorityEnough?: boolean;
  /** Resolves with the reason if waiting can't help, although no pod has failed for good. */
  readonly findObstacle?: () => Promise<string | undefined>;
}

/**
 * Resolves with what `inspect` finds while the system serves; it may be called several times. Rejects with CliError,
 * including the pods' events and last log lines, on a timeout or if a pod can't start.
 */
export async function waitUntilServing<T>(
  deployment: SystemDeployment,
  inspect: () => Promise<T>,
  options: WaitOptions,
): Promise<T> {
  const { timeoutMs } = options;
  const deadline = performance.now() + timeoutMs;
  const required = {
    ...deployment,
    items: deployment.items.filter(({ object }) => optionalNote(object) === undefined),
  };
  const fail = async (reason: string): Promise<never> => {
    throw new CliError(`${deployment.system.name} is not up: ${reason}\n${await diagnose(deployment)}`);
  };
  await waitFor(required, deadline, options, fail);
  const optionalDeadline = Math.min(deadline, performance.now() + OPTIONAL_TIMEOUT_MS);
  await waitFor(optionalPart(deployment), optionalDeadline, options, async () => undefined);
  // If a pod is briefly unready, `inspect` finds no address for its Service. So repeat it until the endpoints are the
  // same before and after.
  do {
    if (await firstPending(required, options.isMajorityEnough)) await waitFor(required, deadline, options, fail);
    const before = await endpointsVersion(required);
    const found = await inspect();
    if (before !== undefined && before === (await endpointsVersion(required))) return found;
  } while (performance.now() < deadline);
  return fail("the endpoints of its Services keep changing");
}

/** A text that changes with the endpoints of any Service. Undefined while a Service waits for one. */
async function endpointsVersion(deployment: SystemDeployment): Promise<string | undefined> {
  const slices: EndpointSlice[] = [];
  for (const item of ofKind(deployment, "Service")) {
    const own = await slicesOf(deployment, item);
    if (servicePending(item.object as Service, own)) return undefined;
    slices.push(...own);
  }
  return slices.map(({ metadata }) => metadata?.resourceVersion).join();
}

/** Only the objects that the system does not strictly need. */
const optionalPart = (deployment: SystemDeployment): SystemDeployment => ({
  ...deployment,
  items: deployment.items.filter(({ object }) => optionalNote(object) !== undefined),
});

/** Returns when everything is ready. On a timeout or a fatal problem, calls `giveUp` with the reason instead. */
async function waitFor(
  deployment: SystemDeployment,
  deadline: number,
  { report, isEmbedded, isMajorityEnough, findObstacle }: WaitOptions,
  giveUp: (reason: string) => Promise<void>,
): Promise<void> {
  let last: string | undefined;
  let askAtMs = performance.now() + OBSTACLE_MS;
  // The watched containers' states as one string, and when it last changed. It must hold still for SETTLE_MS.
  let settling = { containers: "", since: 0 };
  const checkJobs = followJobs(deployment, report);
  const isUserManifests = deployment.system.bin === undefined;
  const watchedStatesOf = isUserManifests ? containerStates : statesWithoutProbe;
  for (let pauseMs = pollBackoff.firstMs; ; pauseMs = Math.min(pauseMs * pollBackoff.growth, pollBackoff.maxMs)) {
    const jobs = await checkJobs();
    if (jobs.failure) return giveUp(jobs.failure);
    const unready = (await firstPending(deployment, isMajorityEnough)) ?? jobs.pending;
    const pods = await podsOf(deployment);
    const sharedSocketProblem = isEmbedded && isUserManifests && sharedSocket(pods, await socketTable());
    if (sharedSocketProblem) return giveUp(sharedSocketProblem);
    const containers = pods.flatMap(watchedStatesOf).join();
    if (containers !== settling.containers) settling = { containers, since: performance.now() };
    const isSettled = containers === "" || performance.now() - settling.since >= SETTLE_MS;
    const pending = unready ?? (isSettled ? undefined : "containers to stay up for a second");
    if (pending === undefined) return;
    // Pods briefly lack a node while their volumes are created, so this is left out at first.
    const cause = pauseMs === pollBackoff.maxMs && pods.map(schedulingProblem).find(Boolean);
    const line = cause ? `${pending}; ${cause}` : pending;
    if (line !== last) report(line);
    const isDue = line === last && performance.now() > askAtMs;
    const obstacle = isDue ? await findObstacle?.() : undefined;
    if (isDue || line !== last) askAtMs = performance.now() + OBSTACLE_MS;
    last = line;
    const allPods = [...pods, ...(await podsOfJobs(deployment))];
    const fatal = isMajorityEnough ? undefined : firstFatalReason(allPods);
    const reason = fatal ?? obstacle ?? (performance.now() > deadline ? timeoutReason(pending, allPods) : undefined);
    if (reason) return giveUp(reason);
    await delay(pauseMs);
  }
}

/** A pod without a node comes first, since the others often only wait for it. */
function timeoutReason(pending: string, pods: readonly Pod[]): string {
  const problems = pods.flatMap((pod) => schedulingProblem(pod) ?? []);
  const shortage = problems.find(lacksCapacity);
  const cause = shortage ? `${shortage}\nIt starts once there is room: ${CAPACITY_ADVICE}.` : problems[0];
  return cause ? `${cause}\nStill waiting for ${pending}` : `still waiting for ${pending}`;
}

/** The optional parts that are missing now, each with the consequence from its manifest. */
export async function missingParts(deployment: SystemDeployment): Promise<string[]> {
  const optional = optionalPart(deployment);
  const lines = ofKind(optional, "StatefulSet", "Deployment", "DaemonSet").map(async (item) => {
    const singleWorkload = { ...optional, items: [item] };
    // The operator may have left it out, as the test Bitcoin in production.
    const pending = await firstPending(singleWorkload).catch(ifFound);
    if (pending === undefined) return [];
    return [
      `${firstFatalReason(await podsOf(singleWorkload)) ?? `waiting for ${pending}`}; ${optionalNote(item.object)}`,
    ];
  });
  return (await Promise.all(lines)).flat();
}

async function firstPending(deployment: SystemDeployment, isMajorityEnough = false): Promise<string | undefined> {
  for (const item of ofKind(deployment, "StatefulSet", "Deployment", "DaemonSet")) {
    const pending = workloadPending(await getCurrent<StatefulSet>(deployment, item), isMajorityEnough);
    if (pending) return pending;
  }
  for (const item of ofKind(deployment, "Pod")) {
    const pending = podPending(await getCurrent<Pod>(deployment, item));
    if (pending) return pending;
  }
  for (const item of ofKind(deployment, "Service")) {
    const pending = servicePending(item.object as Service, await slicesOf(deployment, item));
    if (pending) return pending;
  }
  return undefined;
}

async function slicesOf(deployment: SystemDeployment, item: DeployedObject): Promise<readonly EndpointSlice[]> {
  const { items } = await deployment.kube.list(resources.endpointSlices, {
    namespace: item.namespace,
    labelSelector: `kubernetes.io/service-name=${item.object.metadata.name}`,
  });
  return items;
}

const firstFatalReason = (pods: readonly Pod[]): string | undefined => pods.map(podFatalReason).find(Boolean);
