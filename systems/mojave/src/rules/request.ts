/**
 * How a change of rules gets into a block. The operator's command records a request, and whoever leads puts it into the
 * next header. Only that block makes it count.
 */
import {
  activationSlots,
  type Chain,
  changeActivations,
  concat,
  decodeRuleChange,
  encodeRuleChange,
  maskOf,
  type RuleChange,
  toInteger,
  toWord,
} from "@coracle/evm";
import { recordNames } from "../records/names.ts";
import type { RecordChange, Records } from "../records/records.ts";
import { ON_CHAIN_RULES } from "./rules.ts";

/** A request expires, or one from a restored backup could undo what later blocks on Bitcoin have decided. */
const VALID_BLOCKS = 5n;
const WORD_BYTES = 32;
const OWN_RULES = maskOf(
  ON_CHAIN_RULES.names.flatMap((name, rule) => (name === "prague" || name === "osaka" ? [] : [rule])),
);

type Head = Pick<Chain, "head" | "forks">;

export const ruleRequest = ({ head }: Head, change: RuleChange): RecordChange => [
  recordNames.ruleRequest,
  concat(toWord(head.number + VALID_BLOCKS), encodeRuleChange(change)),
];

/** The change that the next block must carry. A new rollup's first block switches on all of mojave's own rules. */
export function ruleChangeDue({ head, forks }: Head, records: Records): RuleChange | undefined {
  const change = head.number === 0n ? { mask: OWN_RULES, height: 1n } : requestIn(records, head.number);
  const after = change && forks.onChainRules && changeActivations(forks.activations, change, head.number + 1n);
  return after && activationSlots(forks.activations, after).length > 0 ? change : undefined;
}

function requestIn(records: Records, head: bigint): RuleChange | undefined {
  const found = records.get(recordNames.ruleRequest);
  return found && head < toInteger(found.subarray(0, WORD_BYTES)) ? decodeRuleChange(found, WORD_BYTES) : undefined;
}
