/** Debounces warnings about shards, since pod starts and elections cause transient problems. */

export const LASTING_MS = 10_000;

export class LastingProblems {
  /** When each current problem is to be logged; Infinity once it was. */
  #dueAt = new Map<string, number>();

  /** Returns the problems that have lasted long enough by now, each once for as long as it lasts. */
  update(problems: readonly string[], now: number): readonly string[] {
    this.#dueAt = new Map(problems.map((problem) => [problem, this.#dueAt.get(problem) ?? now + LASTING_MS]));
    const due = problems.filter((problem) => (this.#dueAt.get(problem) as number) <= now);
    for (const problem of due) this.#dueAt.set(problem, Number.POSITIVE_INFINITY);
    return due;
  }
}
