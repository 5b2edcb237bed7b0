/**
 * Formats blocks like CometBFT's. CometBFT hashes and signs different data, so its light clients can't verify these
 * blocks. They can tell from `version.block`, which is 0. Fields that do not exist here are empty.
 */
import type { Commit, Evidence, Header, ValidatorSet, Vote } from "@coracle/bft";
import type { DecidedSummary } from "../source.ts";
import { NO_TIME, timeOf, validatorAddress } from "./encodings.ts";
import { inOrder } from "./validators.ts";

const NOTHING = { hash: "", parts: { total: 0, hash: "" } };

/** Blocks are not split here, so the only part has the hash of the block. */
export const blockIdJson = (hash: string | undefined) =>
  hash ? { hash: hash.toUpperCase(), parts: { total: 1, hash: hash.toUpperCase() } } : NOTHING;

export const headerJson = (header: Header, chainId: string) => ({
  version: { block: "0", app: "0" },
  chain_id: chainId,
  height: String(header.height),
  time: timeOf(header.time),
  last_block_id: blockIdJson(header.previous),
  last_commit_hash: header.lastCommit.toUpperCase(),
  data_hash: header.payload.toUpperCase(),
  validators_hash: header.validators.toUpperCase(),
  next_validators_hash: "",
  consensus_hash: "",
  app_hash: header.appHash.toUpperCase(),
  last_results_hash: "",
  evidence_hash: header.evidence.toUpperCase(),
  proposer_address: validatorAddress(header.proposer),
});

const ABSENT = { block_id_flag: 1, validator_address: "", timestamp: NO_TIME, signature: null };

/**
 * Returns one entry for each validator in the order of the set: its signature, or that it is absent. Votes have no
 * timestamps here.
 */
export function commitJson(commit: Commit | undefined, set: ValidatorSet) {
  const signatures = new Map(commit?.signatures.map(({ validator, signature }) => [validator, signature]));
  return {
    height: String(commit?.height ?? 0),
    round: commit?.round ?? 0,
    block_id: blockIdJson(commit?.hash),
    signatures: !commit
      ? []
      : inOrder(set).map(({ publicKey, address }) => {
          const signature = signatures.get(publicKey);
          return signature ? { block_id_flag: 2, validator_address: address, timestamp: NO_TIME, signature } : ABSENT;
        }),
  };
}

export const blockJson = (
  { header, lastCommit, lastValidators, validators, evidence }: DecidedSummary,
  transactions: readonly string[],
  chainId: string,
) => ({
  header: headerJson(header, chainId),
  data: { txs: transactions },
  evidence: { evidence: evidence.map((item) => evidenceJson(item, validators)) },
  last_commit: commitJson(lastCommit, lastValidators),
});

export const metaJson = (
  { header, commit, payloadBytes }: DecidedSummary,
  transactionCount: number,
  chainId: string,
) => ({
  block_id: blockIdJson(commit.hash),
  block_size: String(payloadBytes),
  header: headerJson(header, chainId),
  num_txs: String(transactionCount),
});

function evidenceJson({ first, second }: Evidence, set: ValidatorSet) {
  const index = inOrder(set).findIndex(({ publicKey }) => publicKey === first.validator);
  return {
    type: "tendermint/DuplicateVoteEvidence",
    value: {
      vote_a: voteJson(first, index),
      vote_b: voteJson(second, index),
      TotalVotingPower: String(set.total),
      ValidatorPower: String(set.members.find(({ publicKey }) => publicKey === first.validator)?.power ?? 0),
      Timestamp: NO_TIME,
    },
  };
}

const voteJson = ({ type, height, round, hash, validator, signature }: Vote, index: number) => ({
  type: type === "prevote" ? 1 : 2,
  height: String(height),
  round,
  block_id: blockIdJson(hash),
  timestamp: NO_TIME,
  validator_address: validatorAddress(validator),
  validator_index: index,
  signature,
});
