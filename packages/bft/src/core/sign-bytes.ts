/**
 * The texts that are signed and hashed. They consist of lines, so that there is only one way to write each value: a
 * chain's id has no line break, and everything else is hex, base64 or a number.
 */
import type {
  Block,
  ChainState,
  Commit,
  CommitSignature,
  Crypto,
  Evidence,
  Hash,
  Header,
  Proposal,
  Vote,
} from "./types.ts";
import type { ValidatorSet } from "./validators.ts";

const lines = (...parts: readonly (string | number)[]): string => parts.join("\n");

export const voteSignBytes = (chainId: string, vote: Pick<Vote, "type" | "height" | "round" | "hash">): string =>
  lines(chainId, vote.type, vote.height, vote.round, vote.hash ?? "");

export const extensionSignBytes = (chainId: string, vote: Pick<Vote, "height" | "round">, data: string): string =>
  lines(chainId, "extension", vote.height, vote.round, data);

export const proposalSignBytes = (chainId: string, proposal: Omit<Proposal, "signature">): string =>
  lines(chainId, "proposal", proposal.height, proposal.round, proposal.validRound, proposal.hash);

export const hashValidators = (crypto: Crypto, { members }: ValidatorSet): Hash =>
  crypto.hash(members.map(({ publicKey, power, priority }) => lines(publicKey, power, priority)).join("\n"));

const signatureLines = ({ validator, signature, extension }: CommitSignature): string =>
  lines(validator, signature, extension?.data ?? "", extension?.signature ?? "");

export const hashCommit = (crypto: Crypto, commit: Commit | undefined): Hash =>
  crypto.hash(commit ? lines(commit.height, commit.round, commit.hash, ...commit.signatures.map(signatureLines)) : "");

export const hashEvidence = (crypto: Crypto, evidence: readonly Evidence[]): Hash =>
  crypto.hash(evidence.map(evidenceText).join("\n"));

export const evidenceText = ({ first, second }: Evidence): string =>
  [first, second].map((vote) => lines(voteSignBytes("", vote), vote.validator, vote.signature)).join("\n");

export const hashHeader = (crypto: Crypto, header: Header): Hash =>
  crypto.hash(
    lines(
      header.height,
      header.time,
      header.proposer,
      header.previous,
      header.appHash,
      header.validators,
      header.lastCommit,
      header.evidence,
      header.payload,
    ),
  );

/** Whether the block's body is the one that its header names. */
export const matchesHeader = (crypto: Crypto, { header, lastCommit, evidence, payload }: Block): boolean =>
  header.lastCommit === hashCommit(crypto, lastCommit) &&
  header.evidence === hashEvidence(crypto, evidence) &&
  header.payload === crypto.hash(payload) &&
  // These extensions change no hash, so any peer could have added them. No valid block has them.
  !lastCommit?.signatures.some(({ extension }) => extension?.signature === "") &&
  !evidence.some(({ first, second }) => first.extension || second.extension);

/** Creates a block that follows `chain`. */
export function createBlock(
  crypto: Crypto,
  chain: ChainState,
  parts: Pick<Block, "lastCommit" | "evidence" | "payload"> & { readonly time: number; readonly proposer: string },
): Block {
  const { time, proposer, lastCommit, evidence, payload } = parts;
  const header = {
    height: chain.height + 1,
    time,
    proposer,
    previous: chain.hash,
    appHash: chain.appHash,
    validators: hashValidators(crypto, chain.validators),
    lastCommit: hashCommit(crypto, lastCommit),
    evidence: hashEvidence(crypto, evidence),
    payload: crypto.hash(payload),
  };
  return { header, lastCommit, evidence, payload };
}
