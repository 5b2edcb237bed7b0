/**
 * A sorted list of strings ("ids": keys as Latin-1 text) that supports single insertions. In one sorted array of a
 * hundred thousand, each insertion would move many ids; here it only moves those of one short run. None is removed.
 */
const RUN_LENGTH = 512;

export class SortedIds {
  /** No run is empty. */
  readonly #runs: string[][] = [];

  constructor(ids: Iterable<string>) {
    const sorted = [...ids].sort();
    for (let at = 0; at < sorted.length; at += RUN_LENGTH) this.#runs.push(sorted.slice(at, at + RUN_LENGTH));
  }

  /** `id` must not be in the list yet. */
  add(id: string): void {
    const runIndex = Math.min(this.#runFor(id), this.#runs.length - 1);
    const run = this.#runs[runIndex];
    if (!run) {
      this.#runs.push([id]);
      return;
    }
    run.splice(lowerBound(run, id), 0, id);
    if (run.length > 2 * RUN_LENGTH) this.#runs.splice(runIndex + 1, 0, run.splice(RUN_LENGTH));
  }

  /** The ids from `first` on, or from the start, in ascending order. Do not add any before the walk ends. */
  *upwards(first = ""): Generator<string> {
    for (let runIndex = this.#runFor(first); runIndex < this.#runs.length; runIndex++) {
      const run = this.#runs[runIndex] as string[];
      for (let at = lowerBound(run, first); at < run.length; at++) yield run[at] as string;
    }
  }

  /** The ids from `last` on, or from the end, in descending order. Do not add any before the walk ends. */
  *downwards(last?: string): Generator<string> {
    const from = last === undefined ? this.#runs.length - 1 : Math.min(this.#runFor(last), this.#runs.length - 1);
    for (let runIndex = from; runIndex >= 0; runIndex--) {
      const run = this.#runs[runIndex] as string[];
      let at = run.length - 1;
      if (last !== undefined && runIndex === from) for (; at >= 0 && (run[at] as string) > last; at--);
      for (; at >= 0; at--) yield run[at] as string;
    }
  }

  /** The index of the first run whose last id is `id` or greater. */
  #runFor(id: string): number {
    let low = 0;
    let high = this.#runs.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#runs[middle]?.at(-1) as string) < id) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function lowerBound(ids: readonly string[], id: string): number {
  let low = 0;
  let high = ids.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((ids[middle] as string) < id) low = middle + 1;
    else high = middle;
  }
  return low;
}
