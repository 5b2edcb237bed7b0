/** For benchmarks that take hours: a file with a line of JSON for each trial, and tables of them in a page of results. */
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "@coracle/testing";

export const RESULTS_PAGE = join(root, "bench/results/drill.md");

export function readTrials<Trial>(file: string): Trial[] {
  const lines = existsSync(file) ? readFileSync(file, "utf8").split("\n") : [];
  return lines.filter(Boolean).map((line) => JSON.parse(line));
}

export const appendTrial = (file: string, trial: object): void => appendFileSync(file, `${JSON.stringify(trial)}\n`);

/** The names in a list with commas, or all if it is empty. Throws if one is unknown. */
export function choose<Name extends string>(kind: string, list: string, all: readonly Name[]): readonly Name[] {
  const names = list ? (list.split(",") as Name[]) : all;
  const unknown = names.find((name) => !all.includes(name));
  if (unknown !== undefined) throw new TypeError(`There is no ${kind} ${unknown}. Use: ${all.join(", ")}.`);
  return names;
}

/** Ctrl-C also reaches a trial's programs. Its result is void then, but its cluster must still be stopped. */
export function catchInterrupt(): AbortSignal {
  const interrupt = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => interrupt.abort());
  return interrupt.signal;
}

export function guideTable(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const lineOf = (cells: readonly string[]): string => `| ${cells.join(" | ")} |\n`;
  return `${lineOf(head)}|${"---|".repeat(head.length)}\n${rows.map(lineOf).join("")}`;
}

/** Replaces the page's table whose first column has the same heading. Throws if there is none. */
export function withTable(page: string, table: string): string {
  const heading = table.slice(2, table.indexOf(" |"));
  const old = new RegExp(`^\\| ${heading} \\|.*\\n(\\|.*\\n)*`, "m");
  if (!old.test(page)) throw new TypeError(`The page has no table whose first column is "${heading}".`);
  return page.replace(old, () => table);
}
