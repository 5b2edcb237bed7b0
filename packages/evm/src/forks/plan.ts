/** What an operator's commands need to show a chain's rules, and to schedule or cancel some. */
import { EvmError } from "../errors.ts";
import { MAX_RULE_HEIGHT, maskOf, type RuleChange } from "./activations.ts";
import { includesRule } from "./rules.ts";
import type { BlockPosition, ForkSchedule } from "./schedule.ts";

export interface RuleStatus {
  /** Its bit in a `RuleChange`. */
  readonly number: number;
  readonly name: string;
  /** False for a rule of a newer version. The node stops before its height. */
  readonly isKnown: boolean;
  readonly state: "active" | "scheduled" | "off";
  /** Its first block. Missing if it is off, or if the genesis file sets it. */
  readonly height?: number;
}

/** Lists the rules that this program has, and those that only the chain's schedule has. */
export function listRules(forks: ForkSchedule, head: Pick<BlockPosition, "number" | "timestamp">): RuleStatus[] {
  const names = forks.onChainRules?.names ?? [];
  return [...new Set([...names.keys(), ...forks.activations.keys()])].map((number) => {
    const name = names[number];
    const rule = { number, name: name ?? `rule-${number}`, isKnown: name !== undefined };
    const inGenesis = forks.forks.find((fork) => fork.name === name);
    const height = name === undefined ? forks.activations.get(number) : forks.heightOf(name);
    if (inGenesis && inGenesis.at <= head.timestamp) return { ...rule, state: "active" };
    if (height === undefined) return { ...rule, state: inGenesis ? "scheduled" : "off" };
    return { ...rule, state: height <= head.number ? "active" : "scheduled", height: Number(height) };
  });
}

/** A table for people. `descriptions` has a line of help by the name of each rule. */
export function rulesTable(rules: readonly RuleStatus[], descriptions: Readonly<Record<string, string>>): string {
  const rows = rules.map(({ name, state, height, isKnown }) => [
    name,
    state,
    state === "off" ? "-" : String(height ?? "genesis"),
    isKnown ? (descriptions[name] ?? "") : "this version lacks it, and stops before that block",
  ]);
  const all = [["RULE", "STATE", "FROM", ""], ...rows];
  const widthOf = (column: number) => Math.max(...all.map((row) => row[column]?.length ?? 0)) + 2;
  const line = (row: readonly string[]) => row.map((cell, column) => cell.padEnd(widthOf(column))).join("");
  return all.map((row) => line(row).trimEnd()).join("\n");
}

/** The change takes a few blocks to get into the chain. */
const MIN_NOTICE = 5n;

/** `height` is a number, or `+N` for N blocks after `head`. Throws `malformed` with what to do instead. */
export function planSchedule(
  rules: readonly RuleStatus[],
  names: readonly string[],
  height: string,
  head: bigint,
): RuleChange {
  const known = rules.filter(({ isKnown }) => isKnown);
  const chosen = changeable(known, names);
  const first = /^\+?\d+$/.test(height) ? BigInt(height) + (height.startsWith("+") ? head : 0n) : undefined;
  if (first === undefined || first > MAX_RULE_HEIGHT)
    throw refusal(`"${height}" is not a height. Give a block's number, or +N for N blocks from now.`);
  if (first < head + MIN_NOTICE)
    throw refusal(`The chain is at block ${head}. Choose block ${head + MIN_NOTICE} or a later one.`);
  requireAlone(rules, chosen, Number(first));
  return { mask: maskOf(chosen.map(({ number }) => number)), height: first };
}

/** Throws `malformed` unless all these rules are scheduled. */
export function planCancel(rules: readonly RuleStatus[], names: readonly string[]): RuleChange {
  const chosen = changeable(rules, names);
  const off = chosen.find(({ height }) => height === undefined);
  if (off) throw refusal(`${off.name} is not scheduled on the chain.`);
  requireAlone(rules, chosen, Number.POSITIVE_INFINITY);
  return { mask: maskOf(chosen.map(({ number }) => number)), height: 0n };
}

function changeable(rules: readonly RuleStatus[], names: readonly string[]): readonly RuleStatus[] {
  return (names.length > 0 ? names : [""]).map((name) => {
    const rule = rules.find((rule) => rule.name === name);
    if (!rule) throw refusal(`There is no rule "${name}". There are: ${rules.map((rule) => rule.name).join(", ")}.`);
    if (rule.state === "active") throw refusal(`${name} is active already, and stays so.`);
    return rule;
  });
}

/** A hardfork brings the earlier ones along, so those can't be put off alone. */
function requireAlone(rules: readonly RuleStatus[], chosen: readonly RuleStatus[], until: number): void {
  const sooner = rules.filter((rule) => !chosen.includes(rule) && (rule.height ?? until) < until);
  for (const { name } of chosen) {
    const later = sooner.find((rule) => includesRule(rule.name, name));
    if (later) throw refusal(`${later.name} begins at block ${later.height}, and includes ${name}. Name both.`);
  }
}

const refusal = (message: string) => new EvmError("malformed", message);
