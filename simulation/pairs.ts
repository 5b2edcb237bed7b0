/** Counts which kinds of steps have followed each other, to show what a search has left untried. Pure. */

/** A step has two if they overlap. */
const kindsIn = (step: string): string[] => step.split("+").map((action) => action.replace(/[:!].*/, ""));

export class Pairs {
  /** For each kind that was played, those that came next. */
  readonly #followers = new Map<string, Set<string>>();

  /** Takes the steps of one run, as `--play` has them. */
  add(steps: readonly string[]): void {
    for (const [at, step] of steps.entries())
      for (const kind of kindsIn(step)) {
        const followers = this.#followers.getOrInsert(kind, new Set());
        for (const next of steps.slice(at + 1, at + 2).flatMap(kindsIn)) followers.add(next);
      }
  }

  /** `known` are all kinds that a seed may draw. Pairs with a kind that was never played are not listed one by one. */
  report(known: readonly string[]): { readonly summary: string; readonly text: string } {
    const played = [...this.#followers.keys()].sort();
    const rows = played.map((first) => ({
      first,
      missing: played.filter((second) => !this.#followers.get(first)?.has(second)),
    }));
    const count = rows.reduce((sum, { missing }) => sum + missing.length, 0);
    const summary = `${played.length} kinds of steps were played. Of their ${played.length ** 2} pairs, ${count} never occurred.`;
    const unplayed = known.filter((kind) => !this.#followers.has(kind)).sort();
    const lines = [
      summary,
      ...(unplayed.length > 0 ? [`Never played: ${unplayed.join(" ")}`] : []),
      ...rows.flatMap(({ first, missing }) => (missing.length > 0 ? `Never after ${first}: ${missing.join(" ")}` : [])),
    ];
    return { summary, text: lines.join("\n") };
  }
}
