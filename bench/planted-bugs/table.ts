/** Recorded trials, and the guide's table of them. */
import { join } from "node:path";
import { root } from "@coracle/testing";
import { verdictName } from "../harness/drill.ts";
import { guideTable } from "../harness/trials.ts";
import { BUGS, type Bug } from "./service/bugs.ts";
import { isRight, type Trial } from "./trial.ts";
import { VARIANTS, type VariantName, variantNames } from "./variants.ts";

export const RECORD = join(root, "bench/planted-bugs/results.jsonl");
const HEAD = ["switch", "the bug", "verdict", "right", "last fault", "longest"];

function rowsOf(name: VariantName, all: readonly Trial[]): string[][] {
  const trials = all.filter(({ variant }) => variant === name);
  if (trials.length === 0) return [];
  const { isCounter, isSingle } = VARIANTS[name];
  const distinct = (words: readonly string[]) => [...new Set(words)].sort().join(", ");
  const cells = [
    `\`${name}\``,
    `${BUGS[name as Bug] ?? "none"}${isCounter ? " (a counter)" : ""}${isSingle ? " (one replica)" : ""}`,
    distinct(trials.map(({ verdict }) => verdictName(verdict))),
    `${trials.filter(isRight).length} of ${trials.length}`,
    distinct(trials.map(({ lastFault }) => lastFault)),
    `${Math.max(...trials.map(({ seconds }) => seconds))} s`,
  ];
  return [cells];
}

export function tableOf(trials: readonly Trial[]): string {
  const rows = variantNames.flatMap((name) => rowsOf(name, trials));
  return guideTable(HEAD, rows);
}
