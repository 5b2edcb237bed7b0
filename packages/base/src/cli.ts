/** Shared by the command-line programs: the package's version, aligned columns, and "did you mean" suggestions. */
import { readFileSync } from "node:fs";

/** The version in the package.json at `path`, relative to the module whose URL is `from`. */
export const packageVersion = (path: string, from: string): string =>
  JSON.parse(readFileSync(new URL(path, from), "utf8")).version;

/** Formats rows as lines with left-aligned columns, `gap` spaces apart. */
export function columns(rows: readonly (readonly string[])[], { gap = 2, indent = "" } = {}): string {
  const widths = (rows[0] ?? []).map((_, at) => Math.max(...rows.map((cells) => cells[at]?.length ?? 0)));
  const line = (cells: readonly string[]) =>
    cells.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join(" ".repeat(gap));
  return rows.map((cells) => (indent + line(cells)).trimEnd()).join("\n");
}

/** The candidate most similar to `word`, if it is similar enough to be what the user meant. */
export function nearest(word: string, candidates: Iterable<string>): string | undefined {
  let best: string | undefined;
  let bestDistance = Math.max(2, Math.floor(word.length / 3)) + 1;
  for (const candidate of candidates) {
    const distance = editDistance(word.toLowerCase(), candidate.toLowerCase());
    if (distance < bestDistance) [best, bestDistance] = [candidate, distance];
  }
  return best;
}

/** Levenshtein distance, one row at a time. */
export function editDistance(from: string, to: string): number {
  let row = Array.from({ length: to.length + 1 }, (_, index) => index);
  for (let i = 1; i <= from.length; i++) {
    const next = [i];
    for (let j = 1; j <= to.length; j++) {
      const replaced = (row[j - 1] ?? 0) + (from[i - 1] === to[j - 1] ? 0 : 1);
      next.push(Math.min(replaced, (row[j] ?? 0) + 1, (next[j - 1] ?? 0) + 1));
    }
    row = next;
  }
  return row[to.length] ?? 0;
}
