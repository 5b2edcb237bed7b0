/** Asks the cluster and every member for what a plan needs. */
import { pause } from "@coracle/base/async";
import { ifFound, isPodReady, mainContainerName, nameOf, resources } from "@coracle/kube";
import { shardOfPod } from "@coracle/kube/shards";
import { dataPodsOf } from "../connection/data-pods.ts";
import { leasesOf, namespaceOf, podsOf, type SystemDeployment } from "../deployment/deployment.ts";
import { dataStatusOf } from "../integrity/status.ts";
import { witnessesOf } from "../status/witness.ts";
import { leaseOfShard } from "./groups.ts";
import type { Annotations, Member, Survey } from "./types.ts";

const SETTLE_MS = 30_000;
const POLL_MS = 250;

/**
 * Asks again while a member can't say yet whether its disk lacks data. That is so at its start, and again whenever
 * empty members form a cluster. After `timeoutMs`, resolves with the survey as it is.
 */
export async function settledSurvey(
  ask: () => Promise<Survey>,
  report: (line: string) => void,
  timeoutMs = SETTLE_MS,
): Promise<Survey> {
  const deadline = performance.now() + timeoutMs;
  for (let isFirst = true; ; isFirst = false) {
    const survey = await ask();
    const [undecided] = undecidedIn(survey);
    if (undecided === undefined || performance.now() >= deadline) return survey;
    if (isFirst) report(`Waiting for ${undecided}`);
    await pause(POLL_MS);
  }
}

/** Each with its reason. Members with a Lease give none, since they may wait for a primary for good. */
function undecidedIn({ members, lease }: Survey): string[] {
  if (lease !== undefined || members.some(({ isReady }) => isReady)) return [];
  return members.flatMap(({ name, witness }) =>
    (witness?.missing ?? []).flatMap(({ consent, reason }) => (consent === undefined ? `${name}: ${reason}` : [])),
  );
}

export async function surveyOf(deployment: SystemDeployment): Promise<Survey> {
  const { kube, system, installation } = deployment;
  const pods = dataPodsOf(system.integrity, await podsOf(deployment));
  const [reports, witnesses] = await Promise.all([dataStatusOf(kube, pods), witnessesOf(kube, pods)]);
  const members = pods.map(({ pod }, n): Member => {
    const witness = witnesses.find(({ member }) => member === nameOf(pod));
    const { repairs, problem, election } = reports[n] ?? {};
    return {
      name: nameOf(pod),
      container: mainContainerName(pod),
      shard: witness?.shard ?? shardOfPod(pod),
      isReady: isPodReady(pod),
      hasAnswered: repairs !== undefined,
      problem: problem?.problem,
      election,
      witness,
    };
  });
  const [lease] = leasesOf(deployment);
  const leases = new Map<string, Annotations>();
  for (const name of new Set(lease === undefined ? [] : members.map(({ shard }) => leaseOfShard(lease, shard)))) {
    const found = await kube.get(resources.leases, name, { namespace: namespaceOf(deployment) }).catch(ifFound);
    if (found) leases.set(name, found.metadata?.annotations ?? {});
  }
  const variables = pods.flatMap(({ pod }) => pod.spec?.containers ?? []).flatMap(({ env = [] }) => env);
  const configMap = variables.find(({ name }) => name === "WITNESS")?.value ?? `${installation}-witness`;
  return { members, configMap, lease, leases };
}
