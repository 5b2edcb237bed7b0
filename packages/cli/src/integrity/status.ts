/** What `coracle status` says about the members' stored data: the results of their background checks. */
import { findLostMajority, INTEGRITY_PATH, type IntegrityReport } from "@coracle/base/integrity";
import { type KubeClient, nameOf } from "@coracle/kube";
import type { DataPod } from "../connection/data-pods.ts";
import { getFromPod } from "../connection/metrics.ts";
import type { ClusterRef } from "../hints.ts";
import { stuckEntryIn } from "../member-consent.ts";
import { lostMajorityLines, salvageCommands } from "./lost-majority.ts";

/** Only `member` is set if the pod did not answer. */
export type DataStatus = Pick<IntegrityReport, "member"> & Partial<Pick<IntegrityReport, (typeof FIELDS)[number]>>;

const FIELDS = [
  ...(["problem", "intactAgoMs", "repairs", "lastRepair", "warnings"] as const),
  ...(["election", "emptyDisk", "cpuWaitShare", "appliedIndex"] as const),
];

export const dataStatusOf = (kube: KubeClient, pods: readonly DataPod[]): Promise<DataStatus[]> =>
  Promise.all(
    pods.map(async ({ pod, port }) => {
      const answer = await getFromPod(kube, pod, port, INTEGRITY_PATH).catch(() => undefined);
      const report = (answer ?? {}) as IntegrityReport;
      return { member: nameOf(pod), ...Object.fromEntries(FIELDS.map((field) => [field, report[field]])) };
    }),
  );

const STATES = { damaged: "is damaged", repairing: "is repairing itself", diverged: "reports that members differ" };

/** Why a running member is not ready, if its data is the cause. */
export function dataReason(members: readonly DataStatus[], pod: DataPod["pod"]): string | undefined {
  const { problem, emptyDisk } = members.find(({ member }) => member === nameOf(pod)) ?? {};
  if (problem) return `${STATES[problem.state]}: ${problem.file}`;
  return emptyDisk && "has an empty disk, and is not a member yet";
}

export const remedyText = (member: string, remedy: string): string => `${member} can't repair itself. ${remedy}.`;

/** What to do if the damaged members wait for a leader that the intact ones can't elect. */
export function dataAdvice(members: readonly DataStatus[], pods: readonly DataPod[], clusterRef: ClusterRef): string[] {
  const lost = findLostMajority(members);
  return lost ? lostMajorityLines(lost, salvageCommands(pods, clusterRef)) : [];
}

export const skipAdvice = (members: readonly DataStatus[], command: string): string[] =>
  members.some(({ problem }) => stuckEntryIn(problem?.problem))
    ? [`If that entry stops all members, this checks them, copies their volumes and skips it: ${command}`]
    : [];

export function dataLines(members: readonly DataStatus[], advice: readonly string[] = []): string[] {
  const details = members.flatMap(({ member, problem, lastRepair }) => {
    if (problem) return `  ${member} ${STATES[problem.state]}: ${problem.file}: ${problem.problem}`;
    return lastRepair
      ? `  ${member} repaired itself at ${lastRepair.finishedAt}: ${lastRepair.file}: ${lastRepair.problem}`
      : [];
  });
  const notes = members.flatMap(({ member, warnings = [] }) => warnings.map((text) => `  ${member}: ${text}`));
  const remedies = members.flatMap(({ member, problem }) =>
    problem?.remedy ? `  ${remedyText(member, problem.remedy)}` : [],
  );
  return [`Data: ${headline(members)}`, ...details, ...remedies, ...notes, ...advice.map((line) => `  ${line}`)];
}

function headline(members: readonly DataStatus[]): string {
  const share = (count: number) => `${count} of ${members.length} members`;
  const problems = members.filter(({ problem }) => problem).length;
  if (problems > 0) return `a problem on ${share(problems)}`;
  const ages = members.flatMap(({ intactAgoMs }) => intactAgoMs ?? []);
  const silent = members.filter(({ repairs }) => repairs === undefined).map(({ member }) => member);
  if (silent.length === members.length) return "no member reports";
  const found =
    ages.length === 0
      ? "not scrubbed yet"
      : `${share(ages.length)} scrubbed within ${ageText(Math.max(...ages))}, no damage found`;
  return silent.length === 0 ? found : `${found}; no report from ${silent.join(", ")}`;
}

export function ageText(ms: number): string {
  if (ms < 120_000) return `${Math.ceil(ms / 1000)} s`;
  return ms < 7_200_000 ? `${Math.ceil(ms / 60_000)} min` : `${Math.ceil(ms / 3_600_000)} h`;
}
