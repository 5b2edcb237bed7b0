/**
 * An ordered set of strings ("ids": keys as Latin-1 text) that sorts only where it is read. Most scans want a few keys
 * of a memtable that has tens of thousands, and sorting them all would hold the thread for a tenth of a second.
 *
 * It is an incremental quicksort. The ids lie in runs with ascending bounds. A walk partitions the run that it enters
 * until that is short, and then sorts it. So the first walk compares each id about twice. None is removed.
 */
const MAX_SORTED_IDS = 256;

interface Run {
  /** No id of this run is less, and all ids of earlier runs are. */
  readonly low: string;
  readonly ids: string[];
  isSorted: boolean;
}

export class SortedIds {
  readonly #runs: Run[];

  /** Takes over the array, whose ids must differ. */
  constructor(ids: string[]) {
    this.#runs = [{ low: "", ids, isSorted: false }];
  }

  /** `id` must not be in the set yet. */
  add(id: string): void {
    const run = this.#runs[this.#indexOfRun((low) => low <= id)] as Run;
    run.isSorted &&= run.ids.length < 2 * MAX_SORTED_IDS;
    if (run.isSorted)
      run.ids.splice(
        countWhile(run.ids, (other) => other < id),
        0,
        id,
      );
    else run.ids.push(id);
  }

  /** The ids from `first` on, or from the start, in ascending order. Do not add any before the walk ends. */
  *upwards(first = ""): Generator<string> {
    // Another walk may partition runs meanwhile, so the next one is found by its bound.
    for (let next: string | undefined = first; next !== undefined;) {
      const from: string = next;
      const index = this.#sortRun((low) => low <= from);
      const { ids } = this.#runs[index] as Run;
      next = this.#runs[index + 1]?.low;
      for (let at = countWhile(ids, (id) => id < from); at < ids.length; at++) yield ids[at] as string;
    }
  }

  /** The ids from `last` on, or from the end, in descending order. Do not add any before the walk ends. */
  *downwards(last?: string): Generator<string> {
    let isAhead = (id: string): boolean => last === undefined || id <= last;
    while (isAhead("")) {
      const { low, ids } = this.#runs[this.#sortRun(isAhead)] as Run;
      for (let at = countWhile(ids, isAhead) - 1; at >= 0; at--) yield ids[at] as string;
      isAhead = (id) => id < low;
    }
  }

  /** The last run whose bound passes the test. */
  #indexOfRun(test: (low: string) => boolean): number {
    return countWhile(this.#runs, ({ low }) => test(low)) - 1;
  }

  /** Like `#indexOfRun`, and that run is then sorted. */
  #sortRun(test: (low: string) => boolean): number {
    for (;;) {
      const index = this.#indexOfRun(test);
      const run = this.#runs[index] as Run;
      if (run.isSorted) return index;
      if (run.ids.length > MAX_SORTED_IDS) this.#runs.splice(index, 1, ...partition(run));
      else {
        run.ids.sort();
        run.isSorted = true;
      }
    }
  }
}

/** The pivot is the median of three ids from different thirds, so neither half is empty. */
function partition({ low, ids }: Run): Run[] {
  const third = Math.floor(ids.length / 3);
  const pivot = [0, 1, 2].map((part) => ids[part * third + Math.floor(Math.random() * third)]).sort()[1] as string;
  const [lower, upper]: [string[], string[]] = [[], []];
  for (const id of ids) (id < pivot ? lower : upper).push(id);
  return [
    { low, ids: lower, isSorted: false },
    { low: pivot, ids: upper, isSorted: false },
  ];
}

/** Binary search: how many items pass a test that only the first ones pass. */
export function countWhile<T>(items: readonly T[], test: (item: T) => boolean): number {
  let low = 0;
  for (let high = items.length; low < high;) {
    const middle = (low + high) >> 1;
    if (test(items[middle] as T)) low = middle + 1;
    else high = middle;
  }
  return low;
}
