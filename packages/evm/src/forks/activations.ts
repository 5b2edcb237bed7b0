/**
 * The activation heights of a chain's rules, kept in the storage of one account. They are part of the state's root, so
 * whoever has the state has them: a node, a snapshot, a backup, or a prover with a witness.
 *
 * 1. A change never reaches a block that exists (`changeActivations`). So the newest state gives the rules of every
 *    earlier block, and an archive needs no history of schedules.
 * 2. What a change writes does not depend on which rules the program knows. So a program that lacks a rule follows the
 *    chain up to that rule's height, and stops there.
 * 3. A block that changes the schedule, or begins a rule, writes a slot. So a program that knows no schedules computes
 *    another root and refuses that block, even if none of its transactions would show the difference.
 *
 *     slot 0        a bit for each rule that has a height
 *     slot 1 + n    the height of rule n
 *     slot 33       the last height at which a rule began
 *
 * With times in the genesis file, as in geth, one forgotten file would fork a node. Halting and swapping the program,
 * as in the Cosmos SDK, would stop the chain, and old blocks would need old programs. Rules begin at a height and not
 * at a time, so that a node knows beforehand which block is the last that it can execute.
 *
 * @format mezo and mojave: The schedule of rules
 * The activation height of each hardfork rule, in the storage of the account `0x7b7c...0014` (mezo) or `0xffff...fffe`
 * (mojave).
 * @since 0.2.0: the schedule. Older releases stop before the first block that changes it.
 */
import { concat, EMPTY } from "../bytes/bytes.ts";
import { toInteger, toWord } from "../bytes/integers.ts";
import type { Address, Bytes, Hash, StateReader } from "../types.ts";

/** `onChainRules` in a genesis file's `config`. */
export interface OnChainRules {
  /** The account that stores the schedule, in hex. */
  readonly address: string;
  /** The rules that this program has, by their number on the chain. Those named like a hardfork are that hardfork. */
  readonly names: readonly string[];
  /** If set, a block changes the schedule by `extraData` of this many bytes followed by `encodeRuleChange`. */
  readonly extraDataOffset?: number;
}

/** The first block of each rule, by the rule's number. */
export type Activations = ReadonlyMap<number, bigint>;

export interface RuleChange {
  /** Bit n stands for rule n. */
  readonly mask: bigint;
  /** The first block with these rules. 0 cancels them. */
  readonly height: bigint;
}

type Slot = { readonly key: Hash; readonly value: Hash };

const MASK_BYTES = 4;
const HEIGHT_BYTES = 6;
const RULE_NUMBERS = Array.from({ length: 8 * MASK_BYTES }, (_, rule) => rule);
const MASK_SLOT = toWord(0);
export const MAX_RULE_HEIGHT = (1n << BigInt(8 * HEIGHT_BYTES)) - 1n;

const rulesIn = (mask: bigint): readonly number[] => RULE_NUMBERS.filter((rule) => (mask >> BigInt(rule)) & 1n);

export const maskOf = (rules: Iterable<number>): bigint =>
  [...rules].reduce((mask, rule) => mask | (1n << BigInt(rule)), 0n);

export function readActivations(state: Pick<StateReader, "storage">, address: Address): Activations {
  const read = (key: Hash) => toInteger(state.storage(address, key) ?? EMPTY);
  return new Map(rulesIn(read(MASK_SLOT)).map((rule) => [rule, read(toWord(rule + 1))]));
}

/** Undefined if the change is malformed, or would alter the rules of a block before `earliest`. */
export function changeActivations(
  before: Activations,
  { mask, height }: RuleChange,
  earliest: bigint,
): Activations | undefined {
  const rules = rulesIn(mask);
  if (mask === 0n || maskOf(rules) !== mask || height > MAX_RULE_HEIGHT) return undefined;
  if (height !== 0n && height < earliest) return undefined;
  if (rules.some((rule) => (before.get(rule) ?? earliest) < earliest)) return undefined;
  const kept = [...before].filter(([rule]) => !rules.includes(rule));
  const added = height === 0n ? [] : rules.map((rule) => [rule, height] as const);
  return new Map([...kept, ...added].sort(([a], [b]) => a - b));
}

/** The writes that turn one stored schedule into another. */
export function activationSlots(before: Activations, after: Activations): readonly Slot[] {
  const changed = RULE_NUMBERS.filter((rule) => before.get(rule) !== after.get(rule));
  if (changed.length === 0) return [];
  const heights = changed.map((rule) => ({ key: toWord(rule + 1), value: toWord(after.get(rule) ?? 0n) }));
  return [{ key: MASK_SLOT, value: toWord(maskOf(after.keys())) }, ...heights];
}

/** The write of a block in which a rule begins. */
export const beginningSlots = (activations: Activations, height: bigint): readonly Slot[] =>
  [...activations.values()].includes(height) ? [{ key: toWord(RULE_NUMBERS.length + 1), value: toWord(height) }] : [];

export const encodeRuleChange = ({ mask, height }: RuleChange): Bytes =>
  concat(toWord(mask).slice(-MASK_BYTES), toWord(height).slice(-HEIGHT_BYTES));

/** Undefined unless exactly one change follows `offset`. */
export function decodeRuleChange(bytes: Bytes, offset = 0): RuleChange | undefined {
  if (bytes.length !== offset + MASK_BYTES + HEIGHT_BYTES) return undefined;
  return { mask: toInteger(bytes.subarray(offset, -HEIGHT_BYTES)), height: toInteger(bytes.subarray(-HEIGHT_BYTES)) };
}
