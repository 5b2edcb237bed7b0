/** The routes `consensus_state` and `dump_consensus_state` of CometBFT's RPC: the rounds and votes of this height. */
import type { HeightState, ValidatorSet, Vote } from "@coracle/bft";
import type { Environment } from "../environment.ts";
import { blockIdJson } from "../format/block.ts";
import { NO_TIME, timeOf, validatorAddress } from "../format/encodings.ts";
import { inOrder, type Member, validatorJson } from "../format/validators.ts";

/** The numbers that CometBFT uses for steps. */
const STEPS: Readonly<Record<string, number>> = { pause: 1, propose: 3, prevote: 4, precommit: 6, commit: 8 };

const KINDS = { prevote: "SIGNED_MSG_TYPE_PREVOTE(Prevote)", precommit: "SIGNED_MSG_TYPE_PRECOMMIT(Precommit)" };

const firstSixBytes = (hex = ""): string => hex.slice(0, 12).toUpperCase().padEnd(12, "0");

function voteText(members: readonly Member[], votes: readonly Vote[], index: number): string {
  const vote = votes.find(({ validator }) => validator === members[index]?.publicKey);
  if (!vote) return "nil-Vote";
  const { type, height, round, hash, validator, signature } = vote;
  const heightRoundStep = `${height}/${String(round).padStart(2, "0")}/${KINDS[type]}`;
  const signed = firstSixBytes(Buffer.from(signature, "base64").toString("hex"));
  return `Vote{${index}:${firstSixBytes(validatorAddress(validator))} ${heightRoundStep} ${firstSixBytes(hash)} ${signed} ${firstSixBytes()} @ ${NO_TIME}}`;
}

/** Formats who has voted and their power, such as `BA{5:xx_x_} 30/50 = 0.60`. */
function bitArray(members: readonly Member[], votes: readonly Vote[], total: number): string {
  const voters = new Set(votes.map(({ validator }) => validator));
  const power = members.reduce((sum, { publicKey, power }) => sum + (voters.has(publicKey) ? power : 0), 0);
  const bits = members.map(({ publicKey }) => (voters.has(publicKey) ? "x" : "_")).join("");
  return `BA{${members.length}:${bits}} ${power}/${total} = ${(power / total).toFixed(2)}`;
}

const roundsJson = ({ rounds }: HeightState, set: ValidatorSet) => {
  const members = inOrder(set);
  return rounds.map(({ round, prevotes, precommits }) => ({
    round,
    prevotes: members.map((_, index) => voteText(members, prevotes, index)),
    prevotes_bit_array: bitArray(members, prevotes, set.total),
    precommits: members.map((_, index) => voteText(members, precommits, index)),
    precommits_bit_array: bitArray(members, precommits, set.total),
  }));
};

const upper = (hash: string | undefined): string => hash?.toUpperCase() ?? "";
const proposalOf = ({ rounds, round }: HeightState) => rounds.find((known) => known.round === round)?.proposal;

export async function consensusState({ blocks }: Environment) {
  const state = await blocks.query((consensus) => consensus.state());
  const { height, round, step, validators, proposer, locked, valid } = state;
  const index = inOrder(validators).findIndex(({ publicKey }) => publicKey === proposer);
  return {
    round_state: {
      "height/round/step": `${height}/${Math.max(0, round)}/${STEPS[step] ?? 0}`,
      start_time: NO_TIME,
      proposal_block_hash: upper(proposalOf(state)),
      locked_block_hash: upper(locked),
      valid_block_hash: upper(valid),
      height_vote_set: roundsJson(state, validators),
      proposer: { address: validatorAddress(proposer), index },
    },
  };
}

/** Returns the fields that this node's state shares with CometBFT's. Leaves out the blocks themselves. */
export async function dumpConsensusState({ blocks }: Environment) {
  const state = await blocks.query((consensus) => consensus.state());
  const { peers } = await blocks.status();
  const { height, round, step, validators, proposer, locked, valid, time } = state;
  const members = inOrder(validators);
  const proposerMember = members.find(({ publicKey }) => publicKey === proposer);
  return {
    round_state: {
      height: String(height),
      round: Math.max(0, round),
      step: STEPS[step] ?? 0,
      commit_time: timeOf(time),
      validators: {
        validators: members.map(validatorJson),
        ...(proposerMember && { proposer: validatorJson(proposerMember) }),
      },
      proposal_block_id: blockIdJson(proposalOf(state)),
      locked_block_id: blockIdJson(locked),
      valid_block_id: blockIdJson(valid),
      votes: roundsJson(state, validators),
    },
    peers: peers.map(({ id, height: last }) => ({
      node_address: id,
      peer_state: { round_state: { height: String(last + 1) } },
    })),
  };
}
