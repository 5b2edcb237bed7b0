/** The page of a run with steps. It has counts, and no speeds. */
import { fixed, table } from "../../harness/report.ts";
import { FAULTS, type FaultKind, type Mishap } from "./life.ts";
import { type Action, formatSequence } from "./sequence.ts";

export interface Outcome {
  readonly played: (readonly Action[])[];
  readonly faults: { readonly step: number; readonly kind: FaultKind; readonly text: string }[];
  /** The commands that `status` has advised. */
  readonly advised: string[];
  readonly mishaps: Mishap[];
  /** The numbers of the steps whose mishap has found no command at work. */
  readonly spared: number[];
  readonly acknowledged: number;
  /** How often the archive's newest moment was rebuilt, and found right. */
  readonly rebuilt: number;
  isInterrupted?: boolean;
}

function tally(names: readonly string[]): string {
  const counts = [...new Set(names)].sort().map((name) => `${name} ${names.filter((each) => each === name).length}`);
  return counts.join(", ") || "none";
}

const block = (text: string): string => text.trim().replace(/^(?=.)/gm, "    ");

export function describeOutcome(system: string, options: { seed: number; transcript: string }, outcome: Outcome) {
  const { played, faults, advised, mishaps, spared, acknowledged, rebuilt, isInterrupted } = outcome;
  const actions = played.flat();
  const counts = {
    steps: played.length,
    "with two at once": actions.length - played.length,
    "commands that met a mishap": mishaps.length,
    "mishaps that came too late": spared.length,
    "acknowledged writes": acknowledged,
    "moments rebuilt from the archive": rebuilt,
    faults: faults.length,
  };
  const replay = `npm run bench -- lifetime --system ${system} --seed ${options.seed} --play '${formatSequence(played)}'`;
  const verdict = isInterrupted
    ? "The run was interrupted."
    : "No write was lost that a command had not announced, and nothing was needed but the advice.";
  const findings = faults.flatMap(({ step, kind, text }) => [`**After step ${step}, ${FAULTS[kind]}.**`, block(text)]);
  return [
    table(Object.keys(counts), [Object.values(counts).map((count) => fixed(count))]),
    ...(faults.length > 0
      ? [...findings, `All that commands and pods have printed is in ${options.transcript}.`]
      : [verdict]),
    `- Steps: ${tally(actions.map(({ name }) => name))}.\n- Advised by \`status\`: ${tally(advised)}.`,
    "To play the same steps again:",
    block(replay),
  ];
}
