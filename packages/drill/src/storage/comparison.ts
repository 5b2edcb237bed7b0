/** The comparison of members' data with which a drill ends, and its words in reports. */
import type { MemberResult, Verification } from "@coracle/base/integrity";

export interface Comparison {
  /** `skipped`: the members were not asked. */
  readonly verdict: Verification["verdict"] | "skipped";
  readonly members: readonly MemberResult[];
  /** Why the members were not asked, as a lower-case phrase. */
  readonly reason?: string;
  /** Damage and repairs during the whole drill that no disk fault explains, as sentences. They fail the drill. */
  readonly unexplained: readonly string[];
}

/** The members that are not known to be intact, each with the reason. */
export const doubtsOf = ({ members }: Pick<Verification, "members">): string =>
  members
    .filter(({ state }) => state !== "intact")
    .map(({ name, detail }) => `${name}: ${detail}`)
    .join("; ") || "no member was found";

/** A lower-case phrase. */
export function comparisonText(comparison: Comparison): string {
  const { verdict, members, reason } = comparison;
  if (verdict === "damaged") return `the members' data is damaged or differs (${doubtsOf(comparison)})`;
  if (verdict !== "intact") return `the members' data was not compared (${reason ?? doubtsOf(comparison)})`;
  const alone = members.filter((member) => !members.some((other) => other !== member && other.group === member.group));
  const compared = members.length - alone.length;
  return [
    ...(compared > 0 ? [`the data of ${compared} members is intact and equal`] : []),
    ...(alone.length > 0
      ? [`the data of ${alone.map(({ name }) => name).join(", ")} is intact, with no copy to compare`]
      : []),
  ].join("; ");
}

export const comparisonSentence = (comparison: Comparison): string => `In the end, ${comparisonText(comparison)}.`;

/** What the comparison adds to a report. A drill whose members can't all be checked has no verdict. */
export const comparisonFacts = (comparison: Comparison | undefined) => ({
  ...(comparison && { comparison }),
  ...(comparison?.verdict === "inconclusive" && { noVerdict: comparisonSentence(comparison) }),
});
