/** Recorded trials, and the results' tables of them. */
import { join } from "node:path";
import { root } from "@coracle/testing";
import { verdictName } from "../harness/drill.ts";
import { guideTable } from "../harness/trials.ts";
import { MUTANTS, type Mutant, SETS } from "./mutants.ts";
import { hasFound, type Part, STORES, type Trial } from "./trials.ts";

export const RECORD = join(root, "bench/mutants/results.jsonl");

export const keyOf = ({ part, name, round }: Pick<Trial, "part" | "name" | "round">): string =>
  `${part} ${name} ${round}`;

/** A trial replaces earlier ones of the same kind. */
export const latestOf = (trials: readonly Trial[]): Trial[] => [
  ...new Map(trials.map((trial) => [keyOf(trial), trial])).values(),
];

type TrialsByPart = Partial<Record<Part, Trial>>;

export const trialsOf = (trials: readonly Trial[], { name }: Mutant): TrialsByPart =>
  Object.fromEntries(trials.filter((trial) => trial.name === name).map((trial) => [trial.part, trial]));

export function outcomeText(trial: Trial | undefined): string {
  if (!trial) return "not run";
  const verdict = verdictName(trial.verdict);
  if (verdict === "none" || verdict === "no verdict") return verdict;
  if (verdict === "pass") return trial.isReached ? "missed" : "not reached";
  const text = verdict === "fail" ? "found" : `${verdict}, ${trial.seconds} s`;
  if (hasFound(trial)) return text;
  return trial.isReached ? `${text} (not counted)` : `${verdict}, but not reached`;
}

function mutantRow(mutant: Mutant, { tests, simulator, drill, "long-drill": long }: TrialsByPart): string[] {
  const { name, set, source, home, bug, effect } = mutant;
  const drills = [outcomeText(drill), drill && hasFound(drill) ? "–" : outcomeText(long)];
  const link = source ? ` ([${source.replace(/.*\/(.+)\/\w+\/(\d+)$/, "$1#$2")}](${source}))` : "";
  const about = [`\`${name}\`${link}`, set, home.replace(/.*\//, ""), `${bug}: ${effect}`];
  return [...about, ...drills, outcomeText(tests), outcomeText(simulator)];
}

function setRow(set: string, mutants: readonly TrialsByPart[]): string[] {
  const count = (isCounted: (trial: Trial) => boolean, ...parts: Part[]): string => {
    const tried = mutants.map((byPart) => parts.flatMap((part) => byPart[part] ?? []));
    const counted = tried.filter((trials) => trials.some(isCounted)).length;
    const open = tried.filter((trials) => !trials.some(isCounted) && trials.length < parts.length).length;
    if (open === mutants.length) return "not run";
    return `${counted} of ${mutants.length}${open > 0 ? ` (${open} not run)` : ""}`;
  };
  const drills = [count(hasFound, "drill"), count(hasFound, "drill", "long-drill")];
  const tests = [count(hasFound, "tests"), count(hasFound, "simulator")];
  return [set, count(({ isReached }) => isReached, "drill"), ...drills, ...tests];
}

function storeRow(store: string, trials: readonly Trial[]): string[] {
  if (trials.length === 0) return [store, "not run", "–", "–"];
  const others = trials.map(({ verdict }) => verdictName(verdict)).filter((verdict) => verdict !== "pass");
  const longest = Math.max(...trials.map(({ seconds }) => seconds));
  return [store, `${trials.length - others.length} of ${trials.length}`, others.join(", ") || "none", `${longest} s`];
}

/** The totals of each set, the mutants, and the correct stores. */
export function tablesOf(all: readonly Trial[]): string[] {
  const trials = latestOf(all);
  const searches = ["default drill", "ten minutes", "quick tests", "simulator"];
  const sets = SETS.flatMap((set) => {
    const mutants = MUTANTS.filter((mutant) => mutant.set === set).map((mutant) => trialsOf(trials, mutant));
    return mutants.length > 0 ? [setRow(set, mutants)] : [];
  });
  const mutants = MUTANTS.map((mutant) => mutantRow(mutant, trialsOf(trials, mutant)));
  const drillsOf = (store: string) => trials.filter(({ part, name }) => part === "correct" && name === store);
  const stores = STORES.map((store) => storeRow(store, drillsOf(store)));
  return [
    guideTable(["set", "reached by the default drill", ...searches], sets),
    guideTable(["mutant", "set", "package", "the bug, and what a client sees", ...searches], mutants),
    guideTable(["correct store", "passed", "other verdicts", "longest"], stores),
  ];
}
