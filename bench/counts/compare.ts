/** Compares counts with those of a recorded page. */
import { fixed } from "../harness/report.ts";

/**
 * A count has risen if it exceeds the recorded one by this share, and by this much. Those of whitewater's followers vary
 * most, since timing decides which messages they get together.
 */
export const COLUMNS = [
  { name: "commits", digits: 1, share: 0.1, slack: 0.3 },
  { name: "system calls", digits: 1, share: 0.2, slack: 2 },
  { name: "system calls of a follower", digits: 1, share: 0.4, slack: 2 },
  { name: "KiB allocated", digits: 0, share: 0.2, slack: 10 },
  { name: "KiB allocated by a follower", digits: 0, share: 0.4, slack: 10 },
] as const;

/** In the order of `COLUMNS`, by the name of the workload. */
export type Counts = ReadonlyMap<string, readonly number[]>;

export function countsIn(page: string): Counts {
  const rows = [...page.matchAll(/^\| (.+?) \| ([\d.,| ]+) \|$/gm)];
  return new Map(rows.map(([, name = "", cells = ""]) => [name, cells.replaceAll(",", "").split("|").map(Number)]));
}

/** A sentence for each count that has risen, or can't be compared. */
export function regressions(recorded: Counts, measured: Counts, hasAllocations: boolean): string[] {
  return [...measured].flatMap(([workload, counts]) => {
    const known = recorded.get(workload);
    if (!known) return [`${workload}: no counts are recorded.`];
    return COLUMNS.flatMap(({ name, digits, share, slack }, column) => {
      const [before = Number.NaN, now = Number.NaN] = [known[column], counts[column]];
      const isWithin = now <= before + Math.max(share * before, slack);
      if (isWithin || (name.startsWith("KiB") && !hasAllocations)) return [];
      return [`${workload}: ${fixed(now, digits)} ${name}, and ${fixed(before, digits)} are recorded.`];
    });
  });
}
