/** Asks the cluster and every member for what a plan needs. */

import { pause } from "@coracle/base/async";
import { isDiskCode } from "@coracle/base/integrity";
import { ifFound, isPodReady, mainContainerName, nameOf, resources } from "@coracle/kube";
import { claimsOfPod } from "@coracle/kube/members";
import { shardOfPod } from "@coracle/kube/shards";
import type { Pod } from "kubernetes-types/core/v1.js";
import { MEMBER_VARIABLE } from "../backups/standby-objects.ts";
import { type DataPod, dataPodsOf } from "../connection/data-pods.ts";
import { leasesOf, namespaceOf, podsOf, type SystemDeployment } from "../deployment/deployment.ts";
import { podlessClaimsOf } from "../deployment/podless-claims.ts";
import { type DataStatus, dataStatusOf } from "../integrity/status.ts";
import { witnessesOf } from "../integrity/witnesses.ts";
import type { MemberWitness } from "../member-consent.ts";
import { ignoring } from "../objects/objects.ts";
import { isOpening, leaseOfShard, shardByName } from "./groups.ts";
import type { Annotations, Member, Survey } from "./types.ts";

const FIRST_LOAD = "coracle.dev/start-from-backup";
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

/** Each with its reason. A member with a Lease may wait for a primary for good, so it counts only until its data is open. */
function undecidedIn({ members, lease }: Survey): string[] {
  if (members.some(({ isReady }) => isReady)) return [];
  if (lease !== undefined)
    return members
      .filter((each) => isOpening(each) && !each.witness && members.some(({ witness }) => witness))
      .map(({ name }) => `${name}: it still opens its data`);
  return members.flatMap(({ name, witness }) =>
    (witness?.missing ?? []).flatMap(({ consent, reason }) => (consent === undefined ? `${name}: ${reason}` : [])),
  );
}

/** What the pods with data have answered. `reports` has one entry for each. */
export interface Answers {
  readonly pods: readonly DataPod[];
  readonly reports: readonly DataStatus[];
  readonly witnesses: readonly MemberWitness[];
}

export async function answersOf(deployment: SystemDeployment): Promise<Answers> {
  const { kube, system } = deployment;
  const pods = dataPodsOf(system.integrity, await podsOf(deployment));
  const [reports, witnesses] = await Promise.all([dataStatusOf(kube, pods), witnessesOf(kube, pods)]);
  return { pods, reports, witnesses };
}

export const surveyOf = async (deployment: SystemDeployment): Promise<Survey> =>
  surveyFrom(deployment, await answersOf(deployment));

export async function surveyFrom(deployment: SystemDeployment, { pods, reports, witnesses }: Answers): Promise<Survey> {
  const { kube, installation } = deployment;
  const witnessOf = (pod: Pod) => witnesses.find(({ member }) => member === nameOf(pod));
  const shardOf = (pod: Pod) => witnessOf(pod)?.shard ?? shardOfPod(pod);
  const [lease] = pods.length > 0 ? leasesOf(deployment) : [];
  const leases = new Map<string, Annotations>();
  const options = { namespace: namespaceOf(deployment) };
  const names = lease === undefined ? [] : [lease, ...pods.map(({ pod }) => leaseOfShard(lease, shardOf(pod)))];
  for (const name of new Set(names)) {
    const found = await kube.get(resources.leases, name, options).catch(ifFound).catch(ignoring("forbidden"));
    if (found) leases.set(name, found.metadata?.annotations ?? {});
  }
  const layout = leases.get(lease ?? "");
  const members = pods.map(({ pod }, n): Member => {
    const { repairs, problem, election, appliedIndex } = reports[n] ?? {};
    return {
      name: nameOf(pod),
      container: mainContainerName(pod),
      shard: shardOf(pod),
      namedShard: shardByName(installation, nameOf(pod), layout),
      claims: claimsOfPod(pod),
      isReady: isPodReady(pod),
      hasAnswered: repairs !== undefined,
      problem: problem?.problem,
      problemCode: isDiskCode(problem?.code) ? problem.code : undefined,
      appliedIndex,
      election,
      witness: witnessOf(pod),
    };
  });
  const running = pods.map(({ pod }) => pod);
  const podless = running.length > 0 ? await podlessClaimsOf(deployment, running) : [];
  const claims = podless.map((claim) => ({ ...claim, shard: shardByName(installation, claim.pod, layout) }));
  const variables = pods.flatMap(({ pod }) => pod.spec?.containers ?? []).flatMap(({ env = [] }) => env);
  const configMap = variables.find(({ name }) => name === "WITNESS")?.value ?? `${installation}-witness`;
  // The variable stays after a promotion, and the annotation is also that of START_FROM_BACKUP.
  const hasSetting = variables.some(({ name, value }) => name === MEMBER_VARIABLE && value === "true");
  const isStandby = hasSetting && ["awaited", "interrupted"].includes(layout?.[FIRST_LOAD] ?? "");
  return { members, claims, configMap, lease, leases, isStandby };
}
