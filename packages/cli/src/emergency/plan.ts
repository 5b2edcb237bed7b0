/** Decides which annotations accept a loss or skip an entry. Each plan throws CliError unless members wait for it. Pure. */
import { addFlags, withRemedies } from "@coracle/base";
import { CliError } from "../errors.ts";
import { consentsFor, stuckEntryIn } from "../member-consent.ts";
import { type Group, groupsOf, inSyncIn, isOpening, namesOf, withoutSilent } from "./groups.ts";
import type { Member, Step, Survey } from "./types.ts";

export const refusal = (reason: string): CliError => new CliError(`Nothing was changed. ${reason}`);

/**
 * For members that may hold data which the others lack. It says of each why nothing is known of that. The `foreign`
 * ones refuse to start on their disks, so waiting can't help.
 */
export function silenceRefusal(
  { claims }: Survey,
  steps: readonly Step[],
  silent: readonly string[],
  foreign: readonly string[] = [],
): CliError {
  const opening = silent.filter((name) => steps.some((step) => step.opening?.includes(name)));
  const podless = claims.filter(({ pod }) => silent.includes(pod));
  const explained = [...opening, ...podless.map(({ pod }) => pod), ...foreign];
  const others = silent.filter((name) => !explained.includes(name));
  const sentences = [
    ...opening.map((name) => `${name} still opens its data.`),
    ...podless.map(({ name }) => `The PVC ${name} has no pod.`),
    ...foreign.map((name) => `${name} does not start, since its disk is of another store or member: see its log.`),
    ...(others.length > 0 ? [`No answer from ${others.join(", ")}.`] : []),
  ];
  const doubt = `${sentences.join(" ")} ${silent.length > 1 ? "They" : "It"} may hold data that the others lack.`;
  const flag = "--give-up-silent-members";
  if (foreign.length === silent.length)
    return withRemedies(
      refusal(`${doubt} Take a snapshot if it matters. To give that up too, add ${flag}`),
      addFlags(flag),
    );
  const remedy = podless.length > 0 ? "Scale up as coracle status says" : "Wait";
  const error = refusal(`${doubt} ${remedy}, or to give that up too, add ${flag}`);
  return withRemedies(error, { action: podless.length > 0 ? "follow-status" : "retry" }, addFlags(flag));
}

const inShard = (members: readonly Member[], shard: number | undefined): Member[] =>
  members.filter((each) => shard === undefined || (each.shard ?? 0) === shard);

/** For disks that are empty or old. */
export function planLoss(survey: Survey, shard?: number): Step[] {
  const opening = namesOf(survey.members.filter(isOpening));
  return consentSteps(survey, shard).map((step) => ({
    ...step,
    opening: step.silent.filter((name) => opening.includes(name)),
  }));
}

function consentSteps(survey: Survey, shard: number | undefined): Step[] {
  // A member that is starting reports on its files before it has read its witness.
  const members = survey.members.map((each) => ({ ...each, hasAnswered: each.witness !== undefined }));
  const reports = inShard(members, shard).flatMap(({ name, witness }) => (witness ? { ...witness, member: name } : []));
  return consentsFor(
    reports,
    members.some(({ isReady }) => isReady),
  ).map((consent): Step => {
    const { kind, name, needsRestart } = consent;
    const waiting = members.filter((each) => consent.members.includes(each.name));
    const annotations = Object.fromEntries(consent.words.map(annotationIn));
    const [group] = groupsOf({ ...survey, members }, waiting);
    const emptiedShard = needsRestart && members.some((each) => each.shard) ? consent.shard : undefined;
    if (kind === "lease" && group?.lease === name)
      return { ...leaseStep(group, annotations, lacksOf(group.answering)), needsRestart, emptiedShard };
    if (kind === "lease" || name !== survey.configMap)
      throw refusal(`${consent.members[0]} names ${kind}/${name}, which is not its witness in this installation.`);
    // One that does not wait for the consent is still opening its disk, which may have the data.
    const decided = members.map((each) => ({ ...each, hasAnswered: waiting.includes(each) }));
    return {
      kind,
      name,
      annotations,
      members: consent.members,
      silent: consent.isOwnDataOnly ? [] : silentAmong(decided),
      findings: lacksOf(waiting),
    };
  });
}

const lacksOf = (members: readonly Member[]): string[] =>
  members.flatMap(({ name, witness }) => witness?.missing.map(({ reason }) => `${name}: ${reason}`) ?? []);

/** For a member whose disk is gone, and for which the others wait. */
export function planWriteOff(survey: Survey, lost: string, shard?: number): Step[] {
  const answering = survey.members.filter(({ hasAnswered }) => hasAnswered);
  if (namesOf(answering).includes(lost)) throw refusal(`${lost} answers, so it is not lost.`);
  const groups = groupsOf(survey, inShard(answering, shard)).filter(
    ({ silent, podless }) => silent.includes(lost) || podless.some(({ pod }) => pod === lost),
  );
  const waiting = groups.filter(({ ready }) => ready.length === 0);
  if (waiting.length > 1) throw refusal(`The shard of ${lost} is unknown. Name it with --shard`);
  const [group] = [...waiting, ...groups];
  if (!group) throw refusal(`No member that answers shares a Lease with ${lost}.`);
  return [leaseStep(group, {}, [`${namesOf(group.answering).join(", ")}: not ready`])];
}

/** For an entry that has stopped its group. The members themselves make sure that none of them has applied it. */
export function planSkip(survey: Survey, wanted: string | undefined, shard?: number): Step[] {
  const isStuck = ({ problem }: Member): boolean => stuckEntryIn(problem) !== undefined;
  const [group, ...others] = groupsOf(survey, inShard(survey.members, shard).filter(isStuck));
  if (!group) return [];
  if (others.length > 0) throw refusal("Entries have stopped several shards. Choose one with --shard");
  const stuck = group.answering.filter(isStuck);
  const [entry = "", ...more] = new Set(stuck.map(({ problem }) => stuckEntryIn(problem)));
  if (more.length > 0) throw refusal(`The members have stopped at different entries: ${[entry, ...more].join(", ")}.`);
  if (wanted !== undefined && wanted !== entry)
    throw refusal(`The members have stopped at entry ${entry}, not ${wanted}.`);
  if (stuck.some(({ problem }) => problem?.includes("SKIP_ENTRY=")))
    throw refusal(`A server without replication skips it if you start it with SKIP_ENTRY=${entry}`);
  // A primary that can't commit without the others is ready, but never gets to the entry.
  const isBefore = ({ appliedIndex = Infinity }: Member): boolean => appliedIndex < Number(entry.split(":")[1]);
  const lacking = namesOf(group.answering.filter(isBefore));
  const ready = group.ready.filter((name) => !lacking.includes(name));
  const stateOf = (each: Member): string => {
    if (isStuck(each)) return `entry ${entry} can't be applied`;
    return isBefore(each) ? "has not got to that entry" : "not ready";
  };
  const findings = group.answering.map((each) => `${each.name}: ${stateOf(each)}`);
  return [leaseStep({ ...group, ready }, { "coracle.dev/skip-entry": entry }, findings)];
}

function leaseStep(group: Group, changes: Step["annotations"], findings: readonly string[]): Step {
  const { lease, annotations, answering, silent, ready } = group;
  if (ready.length > 0)
    throw refusal(`${ready[0]} is ready, so the others can copy its data. See: coracle replace-disk --help`);
  if (!annotations) throw refusal(`The Lease ${lease} does not exist. Create it, empty, and run this again.`);
  const inSync = inSyncIn(annotations)?.id;
  return {
    kind: "lease",
    name: lease,
    annotations: withoutSilent(group, changes),
    inSync,
    members: namesOf(answering),
    silent,
    findings,
  };
}

/** Includes voters that have no pod. */
function silentAmong(members: readonly Member[]): string[] {
  const voters = members.flatMap(({ election }) => election?.voters ?? []);
  const absent = voters.filter(
    ({ id, name }) => !members.some((each) => each.name === name || each.election?.id === id),
  );
  return [...new Set([...members.filter(({ hasAnswered }) => !hasAnswered), ...absent].map(({ name }) => name))];
}

/** `KEY=VALUE` or `KEY-`, as `kubectl annotate` takes them. */
function annotationIn(word: string): [string, string | null] {
  const [key = "", value] = word.split("=");
  return value === undefined ? [key.slice(0, -1), null] : [key, value];
}
