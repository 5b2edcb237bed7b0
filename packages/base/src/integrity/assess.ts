/** Decides from members' reports whether their data is intact and equal. Pure. */
import type { Damage } from "../errors.ts";
import { findLostMajority, type LostMajority } from "./lost-majority.ts";
import type { IntegrityReport } from "./report.ts";
import { judgeDigests, type MemberDigest } from "./verdict.ts";

/** What is known of one member since its check was requested. */
export interface Observation {
  readonly name: string;
  readonly report?: IntegrityReport | undefined;
  /** The first thing that was seen to be wrong. It stays, although the member repairs itself. */
  readonly finding?: Pick<MemberResult, "state" | "detail"> | undefined;
  /** Why it does not count as checked; undefined if its check is complete. */
  readonly pending?: string | undefined;
}

export interface MemberResult {
  readonly name: string;
  readonly group: string;
  readonly state: "intact" | "damaged" | "differs" | "unchecked";
  /** A lower-case phrase. */
  readonly detail: string;
  /** What an operator must do, if it can't repair itself. */
  readonly remedy?: string;
  /** How many repairs its volume has had; undefined if it never answered. */
  readonly repairs: number | undefined;
}

export interface Verification {
  /** `inconclusive`: nothing was found, but not every member could be checked and compared. */
  readonly verdict: "intact" | "damaged" | "inconclusive";
  readonly members: readonly MemberResult[];
  /** Set if the damaged members wait for a leader that the intact ones can't elect. */
  readonly lostMajority?: LostMajority;
}

export const findingOf = (damage: Damage | undefined): Observation["finding"] =>
  damage && { state: "damaged", detail: `${damage.file}: ${damage.problem}` };

/** `repairsBefore` is from the member's first report: a repair may begin and end between two of them. */
export function findingIn(report: IntegrityReport, repairsBefore: number): Observation["finding"] {
  const { problem, repairs, lastRepair } = report;
  if (problem && problem.state !== "diverged") return findingOf(problem);
  return findingOf(repairs > repairsBefore ? lastRepair : undefined);
}

export function assess(observations: readonly Observation[]): Verification {
  const members = observations.map((observation): MemberResult => {
    const { name, report, finding } = observation;
    // A member that never answered may belong to any group.
    const peers = observations.filter((other) => !other.report || other.report.group === report?.group);
    const remedy = report?.problem?.remedy;
    const result = { ...(finding ?? resultOf(observation, peers)), ...(remedy && { remedy }) };
    return { name, group: report?.group ?? "", ...result, repairs: report?.repairs };
  });
  const states = new Set(members.map(({ state }) => state));
  const lostMajority = findLostMajority(
    observations.map(({ name, report }) => ({ member: name, election: report?.election })),
  );
  if (states.has("damaged") || states.has("differs"))
    return { verdict: "damaged", members, ...(lostMajority && { lostMajority }) };
  return { verdict: states.has("unchecked") || members.length === 0 ? "inconclusive" : "intact", members };
}

function resultOf(
  { name, report, pending }: Observation,
  group: readonly Observation[],
): Pick<MemberResult, "state" | "detail"> {
  if (pending !== undefined) return { state: "unchecked", detail: pending };
  const checked = group.filter((member) => member.pending === undefined && !member.finding);
  const digests = newestCommonDigests(checked);
  const verdict = judgeDigests(digests, group.length);
  const at = `at index ${digests[0]?.index}`;
  if (verdict.kind === "undecided") {
    const others = verdict.groups.filter((names) => !names.includes(name)).flat();
    return { state: "differs", detail: `differs from ${others.join(", ")} ${at}, and no majority says who is right` };
  }
  if (verdict.kind === "outvoted" && verdict.members.includes(name))
    return { state: "differs", detail: `differs from the majority ${at}` };
  if (report?.problem) return { state: "differs", detail: report.problem.problem };
  if (checked.length === 1) return { state: "intact", detail: "no other member to compare with" };
  // Members compare under a leader.
  if (report?.election?.hasLeader === false && group.some(({ finding }) => finding))
    return { state: "intact", detail: "its files are intact; without a leader, nothing is compared" };
  const own = digests.find(({ member }) => member === name);
  return own
    ? { state: "intact", detail: `digest ${own.digest.slice(0, 12)} ${at}` }
    : { state: "unchecked", detail: "its files are intact, but the members have no digests at a common index" };
}

/** One for each of `members`, or none. */
function newestCommonDigests(members: readonly Observation[]): MemberDigest[] {
  const names = new Set(members.map(({ name }) => name));
  const byIndex = new Map<number, Map<string, MemberDigest>>();
  for (const digest of members.flatMap(({ report }) => report?.digests ?? []))
    if (names.has(digest.member))
      byIndex.set(digest.index, (byIndex.get(digest.index) ?? new Map()).set(digest.member, digest));
  const [newest] = [...byIndex].filter(([, digests]) => digests.size === names.size).sort(([a], [b]) => b - a);
  return [...(newest?.[1].values() ?? [])];
}
