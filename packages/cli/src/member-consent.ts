/** Reads from the members' reports which consent they wait for. `status` offers it, and a command gives it. Pure. */
import type { MissingData, WitnessReport } from "@coracle/base/integrity";

export interface MemberWitness extends WitnessReport {
  readonly member: string;
}

/** Gives up data that no running member has. */
export interface Consent {
  readonly kind: "configmap" | "lease";
  readonly name: string;
  readonly shard?: number | undefined;
  /** The arguments of `kubectl annotate`. */
  readonly words: readonly string[];
  /** Those that wait for the data. */
  readonly members: readonly string[];
  readonly needsRestart: boolean;
  /** Whether it only concerns what no peer ever has, such as wallets. */
  readonly isOwnDataOnly: boolean;
}

/** None while waiting helps. `isAnyReady` covers members that have no witness to report on. */
export function consentsFor(members: readonly MemberWitness[], isAnyReady: boolean): Consent[] {
  if (members.some(({ lease }) => lease !== undefined)) return consentsOfShards(members);
  const isLost = ({ record, isOnlyCopy, consent }: MissingData): boolean =>
    consent !== undefined &&
    (isOnlyCopy || (!isAnyReady && members.every(({ missing }) => missing.some((each) => each.record === record))));
  const waiting = members.filter(({ missing }) => missing.some(isLost));
  const name = waiting[0]?.configMap;
  const lost = waiting.flatMap(({ missing }) => missing.filter(isLost));
  return name === undefined ? [] : [{ kind: "configmap", name, ...termsOf(waiting, lost) }];
}

/** A member with a Lease reports a loss only while it has no primary with the data, so no readiness needs to be asked. */
function consentsOfShards(members: readonly MemberWitness[]): Consent[] {
  return [...new Set(members.flatMap(({ lease }) => lease ?? []))].flatMap((name) => {
    const waiting = members.filter(({ lease }) => lease === name);
    if (!waiting.every(({ missing }) => missing.some(({ consent }) => consent !== undefined))) return [];
    const lost = waiting.flatMap(({ missing }) => missing.filter(({ consent }) => consent !== undefined));
    // Members that have some of the data go on with that. Only if none has any do they begin anew.
    const chosen = [...lost.filter(({ needsRestart }) => !needsRestart), ...lost].slice(0, 1);
    return { kind: "lease" as const, name, shard: waiting[0]?.shard, ...termsOf(waiting, chosen) };
  });
}

const termsOf = (waiting: readonly MemberWitness[], lost: readonly MissingData[]) => ({
  words: [...new Set(lost.flatMap(({ consent }) => consent?.split(" ") ?? []))],
  members: waiting.map(({ member }) => member),
  needsRestart: lost.some(({ needsRestart }) => needsRestart),
  isOwnDataOnly: lost.every(({ isOnlyCopy }) => isOnlyCopy),
});

/** `EPOCH:INDEX`, if that is a member's problem. Earlier releases name the entry only in this sentence. */
export const stuckEntryIn = (problem = ""): string | undefined =>
  /^entry (\d+:\d+) can't be applied/.exec(problem)?.[1];
