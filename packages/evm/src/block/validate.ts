/** Validates a block header against its parent and the rules of its fork. */
import { areEqual } from "../bytes/bytes.ts";
import { EvmError } from "../errors.ts";
import { type ChainRules, GAS_PER_BLOB } from "../forks/rules.ts";
import type { ForkSchedule } from "../forks/schedule.ts";
import { ommersHashOf } from "./block.ts";
import { nextDifficulty } from "./difficulty.ts";
import { nextBaseFee, nextExcessBlobGas } from "./fees.ts";
import { type Header, hashHeader } from "./header.ts";

const MIN_GAS_LIMIT = 5000n;
const MAX_GAS_LIMIT = 2n ** 63n - 1n;
const emptyOmmersHash = ommersHashOf([]);

interface RuleInput {
  readonly header: Header;
  readonly parent: Header;
  readonly rules: ChainRules;
}
/** A rule for headers, with the error text for headers that break it. */
type Rule = readonly [errorText: string, holds: (input: RuleInput) => boolean];

/** Whether a field is present exactly if its fork is active. */
const matchesFork = (value: unknown, isForkActive: boolean): boolean => (value !== undefined) === isForkActive;

const commonRules: readonly Rule[] = [
  ["does not follow its parent", ({ header, parent }) => header.number === parent.number + 1n],
  ["names another parent", ({ header, parent }) => areEqual(header.parentHash, hashHeader(parent))],
  ["is not later than its parent", ({ header, parent }) => header.timestamp > parent.timestamp],
  ["has more than 32 bytes of extra data", ({ header }) => header.extraData.length <= 32],
  ["uses more gas than its limit", ({ header }) => header.gasUsed <= header.gasLimit],
  ["moves the gas limit too far", ({ header, parent, rules }) => isGasLimitNear(header, parent, rules)],
  [
    "has another base fee than its parent leads to",
    ({ header, parent, rules }) => header.baseFeePerGas === (rules.isLondon ? nextBaseFee(parent) : undefined),
  ],
  [
    "lacks withdrawals, or has them too early",
    ({ header, rules }) => matchesFork(header.withdrawalsRoot, rules.isShanghai),
  ],
  [
    "lacks the beacon chain's root, or has it too early",
    ({ header, rules }) => matchesFork(header.parentBeaconBlockRoot, rules.isCancun),
  ],
  [
    "has another excess of blob gas than its parent leads to",
    ({ header, parent, rules }) =>
      header.excessBlobGas === (rules.isCancun ? nextExcessBlobGas(parent, rules) : undefined),
  ],
  ["has blob gas that it can't have", ({ header, rules }) => isBlobGasPossible(header, rules)],
  ["lacks requests, or has them too early", ({ header, rules }) => matchesFork(header.requestsHash, rules.isPrague)],
];

/** The rules for mined blocks. The proof of work is not checked: nobody mines any more, and test chains lack it. */
const proofOfWorkRules: readonly Rule[] = [
  ["is mined, though its parent is not", ({ parent }) => parent.difficulty > 0n],
  [
    "has another difficulty than its parent leads to",
    ({ header, parent, rules }) => header.difficulty === nextDifficulty(parent, header.timestamp, rules),
  ],
];

const proofOfStakeRules: readonly Rule[] = [
  ["has a nonce, though nobody mined it", ({ header }) => header.nonce.every((byte) => byte === 0)],
  ["names ommers, though nobody mined it", ({ header }) => areEqual(header.ommersHash, emptyOmmersHash)],
];

/**
 * Throws `invalid-block` if the header can't follow `parent`. Does not check whether it is from the future; that is for
 * the caller, who has a clock.
 */
export function validateHeader(header: Header, parent: Header, forks: ForkSchedule): void {
  const rules = forks.rulesOf(header);
  const broken = [...commonRules, ...(rules.isMerge ? proofOfStakeRules : proofOfWorkRules)].find(
    ([, holds]) => !holds({ header, parent, rules }),
  );
  if (broken) throw new EvmError("invalid-block", `Block ${header.number} is invalid: it ${broken[0]}.`);
}

/**
 * Whether the gas limit differs from the parent's by less than 1/1024. London's first block starts from twice the
 * parent's limit, because blocks are meant to be half full since then.
 */
function isGasLimitNear({ gasLimit }: Header, parent: Header, { isLondon }: ChainRules): boolean {
  const before = isLondon && parent.baseFeePerGas === undefined ? parent.gasLimit * 2n : parent.gasLimit;
  const distance = gasLimit > before ? gasLimit - before : before - gasLimit;
  return distance < before / 1024n && gasLimit >= MIN_GAS_LIMIT && gasLimit <= MAX_GAS_LIMIT;
}

function isBlobGasPossible({ blobGasUsed }: Header, { isCancun, blobs }: ChainRules): boolean {
  if (!isCancun || blobGasUsed === undefined) return matchesFork(blobGasUsed, isCancun);
  return blobGasUsed % GAS_PER_BLOB === 0n && blobGasUsed <= GAS_PER_BLOB * BigInt(blobs?.max ?? 0);
}
