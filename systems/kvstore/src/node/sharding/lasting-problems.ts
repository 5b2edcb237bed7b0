/**
 * Picks the problems that are worth a warning. While pods start or a shard elects its primary, the report names
 * problems that pass by themselves.
 */

export const LASTING_MS = 10_000;

export class LastingProblems {
  /** When each present problem is due; never, once it was returned. */
  #dueAt = new Map<string, number>();

  /** Returns the problems that have lasted long enough by now, each once for as long as it lasts. */
  update(problems: readonly string[], now: number): readonly string[] {
    this.#dueAt = new Map(problems.map((problem) => [problem, this.#dueAt.get(problem) ?? now + LASTING_MS]));
    const due = problems.filter((problem) => (this.#dueAt.get(problem) as number) <= now);
    for (const problem of due) this.#dueAt.set(problem, Number.POSITIVE_INFINITY);
    return due;
  }
}
