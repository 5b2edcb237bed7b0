/** Finds the members whose disks can never join the store that serves, such as those from before a restore. */
import { type DiskCode, isDiskCode } from "@coracle/base/integrity";
import { mainContainerName, nameOf } from "@coracle/kube";
import type { Pod } from "kubernetes-types/core/v1.js";
import type { SystemDeployment } from "../deployment/deployment.ts";
import { readLog } from "../objects/objects.ts";
import type { Answers } from "./survey.ts";
import type { Member, Survey } from "./types.ts";

/** Members of 0.4.0 report no codes, only these words. */
const RELEASED_WORDS: readonly (readonly [DiskCode, RegExp])[] = [
  ["other-store", /but its disk has data of another store|its disk has the store |This disk belongs to cluster /],
  ["other-member", /This volume is a copy of the one that /],
  ["other-history", /a leader lacks entries/],
  ["ahead", /that the primary has lost/],
];
const LOG_LINES = 5;

const codeInWords = (text = ""): DiskCode | undefined => RELEASED_WORDS.find(([, words]) => words.test(text))?.[0];

const witnessCodesOf = ({ witness }: Member): (DiskCode | undefined)[] =>
  witness?.missing.map(({ code, reason }) => code ?? codeInWords(reason)) ?? [];

/** What a running member says of its disk. That it has another store, only `foreignMembersOf` can confirm. */
export const ownCodeOf = (member: Member): DiskCode | undefined =>
  [member.problemCode ?? codeInWords(member.problem), ...witnessCodesOf(member)].find(
    (code) => code !== undefined && code !== "other-store",
  );

/** A log line has a code among its fields, or in its error. */
function codeInLine(line: string): DiskCode | undefined {
  try {
    const { code, error } = JSON.parse(line);
    return [code, error?.code, error?.diskCode].find(isDiskCode) ?? codeInWords(line);
  } catch {
    return codeInWords(line);
  }
}

/** The members whose disks are of another store or member. Their `problemCode` says which. */
export async function foreignMembersOf(
  deployment: SystemDeployment,
  { members }: Survey,
  answers: Pick<Answers, "pods">,
): Promise<Member[]> {
  const ready = members.filter(({ isReady }) => isReady);
  // Without a store that runs, nothing says which one is the other.
  if (ready.length === 0) return [];
  // A voter may only be late in reading its witness.
  const voters = ready.flatMap(({ election }) => election?.voters ?? []).map(({ id }) => id);
  const suspects = members.filter(({ isReady, election }) => !isReady && !voters.includes(election?.id ?? ""));
  return foreignAmong(deployment, suspects, answers);
}

/** Those that call their disks foreign. While no member is ready, theirs may be the disks that are wanted. */
export async function foreignAmong(
  deployment: SystemDeployment,
  suspects: readonly Member[],
  { pods }: Pick<Answers, "pods">,
): Promise<Member[]> {
  const ifForeign = async (member: Member): Promise<Member[]> => {
    const pod = pods.find((each) => nameOf(each.pod) === member.name)?.pod;
    const logs = pod && (!member.witness || hasCrashed(pod)) ? await lastWordsOf(deployment, pod) : [];
    const codes = [...witnessCodesOf(member), ...logs.flatMap((log) => log.split("\n")).map(codeInLine)];
    const problemCode = codes.find((code) => code === "other-store" || code === "other-member");
    return problemCode ? [{ ...member, problemCode }] : [];
  };
  return (await Promise.all(suspects.map(ifForeign))).flat();
}

const hasCrashed = ({ status }: Pod): boolean =>
  status?.containerStatuses?.some(({ lastState }) => lastState?.terminated?.exitCode) ?? false;

/** A member that refuses to start on its disk says why only in its log. Its next attempt may not have got that far. */
function lastWordsOf({ kube }: SystemDeployment, pod: Pod): Promise<string[]> {
  const options = { namespace: pod.metadata?.namespace ?? "", container: mainContainerName(pod), tailLines: LOG_LINES };
  const read = (previous: boolean) => readLog(kube, nameOf(pod), { ...options, previous }).catch(() => "");
  return Promise.all([false, true].map(read));
}
