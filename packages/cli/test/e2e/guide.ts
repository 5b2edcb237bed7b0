/** Runs a guide's commands word for word in a shell. Each is a row of a table. */
import { expect, it } from "vitest";
import type { Installation } from "./installation.ts";
import { withWholeNumbers } from "./transcript.ts";

export interface Row {
  readonly line: string;
  /** The output must match every pattern. A match that begins or ends inside a number does not count. */
  readonly shows: readonly RegExp[];
  /** Expected exit code. Null is for commands that run until they are ended. Default: 0. */
  readonly code?: number | null;
  readonly input?: string;
  readonly env?: Readonly<Record<string, string>>;
  /** Default: 120,000. */
  readonly timeoutMs?: number;
}

export interface Guide {
  check(row: Row): Promise<void>;
  /** Adds one test for each row, in order. */
  rows(title: string, list: readonly Row[]): void;
}

/** `coracle` is called when a row runs, because suites only install it before their first test. */
export function guide(coracle: () => Installation, cwd: () => string): Guide {
  async function check({ line, shows, code = 0, timeoutMs = 120_000, ...how }: Row): Promise<void> {
    const patterns = shows.map(withWholeNumbers);
    const showsAll = (output: string): boolean => patterns.every((pattern) => pattern.test(output));
    const ends = code === null && { endsAt: showsAll };
    const outcome = await coracle().sh(line, { cwd: cwd(), timeoutMs, ...how, ...ends });
    for (const pattern of patterns) expect(outcome.output, line).toMatch(pattern);
    expect(outcome.code, `${line}\n${outcome.output}`).toBe(code);
  }
  return {
    check,
    rows(title, list) {
      for (const row of list) it(`${title}: ${row.line.replaceAll("\n", " ")}`, () => check(row));
    },
  };
}

/** A value for `KUBE_EDITOR` that replaces text, like a user who edits the file. */
export const editor = (from: string, to: string): Record<string, string> => ({
  KUBE_EDITOR: `sed -i -e 's/${from}/${to}/'`,
});
