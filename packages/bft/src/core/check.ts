/** Checks what other nodes send: signatures, commits, evidence, and blocks that follow the chain. */
import {
  evidenceText,
  extensionSignBytes,
  hashCommit,
  hashEvidence,
  hashValidators,
  voteSignBytes,
} from "./sign-bytes.ts";
import type { Block, ChainState, Commit, CommitSignature, CoreConfig, Evidence, Header, Vote } from "./types.ts";
import { hasOneThird, hasTwoThirds, powerOf, type ValidatorSet } from "./validators.ts";

export type ValidationConfig = Pick<
  CoreConfig,
  "chainId" | "crypto" | "maxPayloadBytes" | "maxExtensionBytes" | "evidenceHeights"
>;

/** Maximum number of evidence items in one block. Further evidence waits for the next block. */
export const MAX_EVIDENCE = 16;

export const isSigned = ({ chainId, crypto }: ValidationConfig, vote: Vote): boolean =>
  crypto.verify(vote.validator, voteSignBytes(chainId, vote), vote.signature);

/**
 * Returns the vote, without its extension if that is too long or not signed. The vote itself still counts, so that no
 * application can silence its validator.
 */
export function withoutInvalidExtension(rules: ValidationConfig, vote: Vote): Vote {
  if (vote.extension === undefined || hasValidExtension(rules, vote)) return vote;
  return { ...vote, extension: undefined };
}

function hasValidExtension({ chainId, crypto, maxExtensionBytes }: ValidationConfig, vote: Vote): boolean {
  const { extension, type, hash, validator } = vote;
  if (!extension) return true;
  // Base64 makes the data a third longer, and pads it.
  if (type !== "precommit" || hash === undefined || extension.data.length > maxExtensionBytes * 1.4 + 4) return false;
  return crypto.verify(validator, extensionSignBytes(chainId, vote, extension.data), extension.signature);
}

/** Whether more than two thirds of `set` signed. Signatures in `known`, a verified commit, are not checked again. */
export function isCommitted(rules: ValidationConfig, set: ValidatorSet, commit: Commit, known?: Commit): boolean {
  const { height, round, hash, signatures } = commit;
  const isSameDecision = known?.height === height && known.round === round && known.hash === hash;
  const checked = new Map(isSameDecision ? known.signatures.map((signature) => [signature.validator, signature]) : []);
  const validators = new Set(signatures.map(({ validator }) => validator));
  if (validators.size < signatures.length || signatures.length > set.members.length) return false;
  let power = 0;
  for (const signature of signatures) {
    const ownPower = powerOf(set, signature.validator);
    const vote: Vote = { type: "precommit", height, round, hash, ...signature };
    const isKnown = isSameSignature(signature, checked.get(signature.validator));
    if (ownPower === 0 || !(isKnown || (isSigned(rules, vote) && hasValidExtension(rules, vote)))) return false;
    power += ownPower;
  }
  return hasTwoThirds(power, set.total);
}

/**
 * Whether an older validator set vouches for this commit. If less than a third of that set is dishonest, at least one
 * honest member signed. The commit's signatures must have been checked already.
 */
export const isSignedByTrustedThird = (trusted: ValidatorSet, { signatures }: Commit): boolean =>
  hasOneThird(
    signatures.reduce((power, { validator }) => power + powerOf(trusted, validator), 0),
    trusted.total,
  );

const isSameSignature = (a: CommitSignature, b: CommitSignature | undefined): boolean =>
  a === b ||
  (a.signature === b?.signature &&
    a.extension?.data === b.extension?.data &&
    a.extension?.signature === b.extension?.signature);

/** Whether more than two thirds of the power prevoted `hash` in the given round: a "polka" in Tendermint's terms. */
export function isPolka(
  rules: ValidationConfig,
  set: ValidatorSet,
  votes: readonly Vote[],
  at: Pick<Vote, "height" | "round" | "hash">,
): boolean {
  const voters = new Set(votes.map(({ validator }) => validator));
  if (voters.size < votes.length || votes.length > set.members.length) return false;
  const isMatching = (vote: Vote): boolean =>
    vote.type === "prevote" && vote.height === at.height && vote.round === at.round && vote.hash === at.hash;
  if (!votes.every((vote) => isMatching(vote) && isSigned(rules, vote))) return false;
  return hasTwoThirds(
    votes.reduce((power, { validator }) => power + powerOf(set, validator), 0),
    set.total,
  );
}

/** Identifies an offence. It is recorded once, however many votes prove it. */
export const evidenceKey = ({ first }: Evidence): string =>
  `${first.validator} ${first.height} ${first.round} ${first.type}`;

/**
 * Whether both votes sign the same text, as a nil vote and its copy with an empty hash do. A new block with such
 * evidence gets no prevote. `blockProblem` lets it pass, because a chain may have committed one already.
 */
export const isOneVoteTwice = ({ first, second }: Evidence): boolean =>
  voteSignBytes("", first) === voteSignBytes("", second);

function isEvidence(rules: ValidationConfig, chain: ChainState, { first, second }: Evidence): boolean {
  const isContradiction =
    evidenceKey({ first, second }) === evidenceKey({ first: second, second: first }) && first.hash !== second.hash;
  const age = chain.height + 1 - first.height;
  const power = Math.max(powerOf(chain.validators, first.validator), powerOf(chain.lastValidators, first.validator));
  const isRecent = age >= 0 && age <= rules.evidenceHeights;
  return isContradiction && isRecent && power > 0 && isSigned(rules, first) && isSigned(rules, second);
}

/** Returns why the block can't follow `chain`, or undefined if it can. The application judges the payload's content. */
export function blockProblem(rules: ValidationConfig, chain: ChainState, block: Block): string | undefined {
  const { header, lastCommit, evidence, payload } = block;
  const { crypto } = rules;
  const checks: readonly (readonly [problem: string, isValid: () => boolean])[] = [
    ["its height is not the next", () => header.height === chain.height + 1],
    ["it does not follow the last block", () => header.previous === chain.hash],
    ["its application hash differs", () => header.appHash === chain.appHash],
    ["its validators differ", () => header.validators === hashValidators(crypto, chain.validators)],
    ["its proposer is not a validator", () => powerOf(chain.validators, header.proposer) > 0],
    ["its time is not later", () => Number.isSafeInteger(header.time) && header.time > chain.time],
    ["its payload is too long", () => payload.length <= rules.maxPayloadBytes],
    ["its payload is not the one it names", () => header.payload === crypto.hash(payload)],
    ["its commit is not the one it names", () => header.lastCommit === hashCommit(crypto, lastCommit)],
    ["the last block's commit is not valid", () => hasLastCommit(rules, chain, lastCommit)],
    ["its evidence is not the one it names", () => header.evidence === hashEvidence(crypto, evidence)],
    ["its evidence proves nothing", () => hasValidEvidence(rules, chain, evidence)],
  ];
  return checks.find(([, isValid]) => !isValid())?.[0];
}

/** Compares `chain` with the next header, which two thirds have signed. A wrong body would only be the sender's fault. */
export function divergenceFrom({ crypto }: ValidationConfig, chain: ChainState, header: Header): string | undefined {
  const difference = [
    ["block", chain.hash, header.previous],
    ["application hash", chain.appHash, header.appHash],
    ["validator set", hashValidators(crypto, chain.validators), header.validators],
  ].find(([, own, committed]) => own !== committed);
  if (!difference) return undefined;
  const [name, own, committed] = difference;
  return `At height ${chain.height}, this node's ${name} is ${own}, but the validators have committed ${committed}. Give it their genesis and version, and restore it.`;
}

function hasLastCommit(rules: ValidationConfig, chain: ChainState, commit: Commit | undefined): boolean {
  if (!chain.commit || !commit) return chain.commit === commit;
  const isOfLast = commit.height === chain.height && commit.hash === chain.hash;
  return isOfLast && isCommitted(rules, chain.lastValidators, commit, chain.commit);
}

function hasValidEvidence(rules: ValidationConfig, chain: ChainState, evidence: readonly Evidence[]): boolean {
  const hasNoDuplicates = new Set(evidence.map(evidenceKey)).size === evidence.length;
  const isShort = evidence.every(
    (item) => evidenceText(item).length < 2000 && !item.first.extension && !item.second.extension,
  );
  return (
    hasNoDuplicates &&
    isShort &&
    evidence.length <= MAX_EVIDENCE &&
    evidence.every((item) => isEvidence(rules, chain, item))
  );
}

/** Whether a block's time is close to `now`. Without this check a proposer could set the chain's clock. */
export function isTimely(config: CoreConfig, time: Block["header"]["time"], round: number, now: number): boolean {
  const { clockPrecisionMs, messageDelayMs } = config;
  // The allowed delay grows by a tenth each round, so that a slow network still decides a block.
  const delayMs = messageDelayMs * 1.1 ** Math.min(round, 100);
  return time - clockPrecisionMs <= now && now <= time + delayMs + clockPrecisionMs;
}
