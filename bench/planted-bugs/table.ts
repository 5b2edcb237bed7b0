/** Recorded trials, and the guide's table of them. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "@coracle/testing";
import { BUGS, type Bug } from "./service/bugs.ts";
import { isRight, type Trial } from "./trial.ts";
import { VARIANTS, type VariantName, variantNames } from "./variants.ts";

export const RECORD = join(root, "bench/planted-bugs/results.jsonl");
export const GUIDE = join(root, "docs/guides/default-drill.md");
const HEAD = "| switch | the bug | verdict | right | last fault | longest |\n|---|---|---|---|---|---|\n";

export function readTrials(file: string): Trial[] {
  const lines = existsSync(file) ? readFileSync(file, "utf8").split("\n") : [];
  return lines.filter(Boolean).map((line) => JSON.parse(line));
}

function rowOf(name: VariantName, all: readonly Trial[]): string {
  const trials = all.filter(({ variant }) => variant === name);
  if (trials.length === 0) return "";
  const { isCounter, isSingle } = VARIANTS[name];
  const distinct = (words: readonly string[]) => [...new Set(words)].sort().join(", ");
  const cells = [
    `\`${name}\``,
    `${BUGS[name as Bug] ?? "none"}${isCounter ? " (a counter)" : ""}${isSingle ? " (one replica)" : ""}`,
    distinct(trials.map(({ verdict }) => (/^[\w-]+$/.test(verdict) ? verdict : "no verdict"))),
    `${trials.filter(isRight).length} of ${trials.length}`,
    distinct(trials.map(({ lastFault }) => lastFault)),
    `${Math.max(...trials.map(({ seconds }) => seconds))} s`,
  ];
  return `| ${cells.join(" | ")} |\n`;
}

export const tableOf = (trials: readonly Trial[]): string =>
  HEAD + variantNames.map((name) => rowOf(name, trials)).join("");

export const withTable = (guide: string, trials: readonly Trial[]): string =>
  guide.replace(/^\| switch \|.*\n(\|.*\n)*/m, () => tableOf(trials));
