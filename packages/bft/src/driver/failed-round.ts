/** Explains why a round ended without a block, so that a person who reads the log can act on it. */
import type { HeightState } from "../core/types.ts";
import { hasTwoThirds, powerOf, type ValidatorSet } from "../core/validators.ts";

export interface FailedRound {
  readonly height: number;
  readonly round: number;
  readonly proposer: string;
  readonly reason: string;
  /** Validators that sent no vote. */
  readonly silent: readonly string[];
}

/** Returns undefined if nothing is known of the round. */
export function failedRound(state: HeightState, round: number, set: ValidatorSet): FailedRound | undefined {
  const past = state.rounds.find((known) => known.round === round);
  if (!past) return undefined;
  const { prevotes, precommits, proposer, proposal } = past;
  const voters = new Set([...prevotes, ...precommits].map(({ validator }) => validator));
  const silent = set.members.map(({ publicKey }) => publicKey).filter((key) => !voters.has(key));
  const nonNilPower = (votes: typeof prevotes) =>
    votes.reduce((power, { hash, validator }) => power + (hash ? powerOf(set, validator) : 0), 0);
  const votingPower = [...voters].reduce((power, validator) => power + powerOf(set, validator), 0);
  const reasons: readonly (readonly [reason: string, applies: boolean])[] = [
    [
      `validators with ${votingPower} of ${set.total} power take part, which is too few`,
      !hasTwoThirds(votingPower, set.total),
    ],
    ["no proposal came in time", proposal === undefined],
    ["too few accepted the proposal in time", !hasTwoThirds(nonNilPower(prevotes), set.total)],
  ];
  const reason = reasons.find(([, applies]) => applies)?.[0] ?? "too few saw in time that the proposal was accepted";
  return { height: state.height, round, proposer, reason, silent };
}
