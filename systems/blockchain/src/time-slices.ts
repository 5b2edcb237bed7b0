/**
 * Cooperative time slicing: a long calculation on the main thread yields to the event loop after each slice of 10 ms,
 * so that the node keeps serving.
 *
 *     const slicer = new TimeSlicer(signal);
 *     for (const item of many) {
 *       work(item);
 *       if (slicer.isOver) await slicer.next();
 *     }
 */
const SLICE_MS = 10;
/** Cheap items are grouped into steps of this size, since reading the clock costs as much as one of them. */
export const ITEMS_PER_STEP = 128;

/** Yields are chained, so that the event loop runs between any two slices, however many calculations there are. */
let lastYield: Promise<unknown> = Promise.resolve();

export class TimeSlicer {
  readonly #signal: AbortSignal | undefined;
  #start = performance.now();

  constructor(signal?: AbortSignal) {
    this.#signal = signal;
  }

  /** Whether the current slice has used up its time. */
  get isOver(): boolean {
    return performance.now() - this.#start > SLICE_MS;
  }

  /** Resolves after everything else that is due had its turn. Rejects with the signal's reason once it is aborted. */
  async next(): Promise<void> {
    lastYield = lastYield.then(() => new Promise((resolve) => setImmediate(resolve)));
    await lastYield;
    this.#signal?.throwIfAborted();
    this.#start = performance.now();
  }
}

/** A calculation that yields wherever it may be interrupted. */
export type Steps<T> = Generator<undefined, T, undefined>;

/** Rejects with the signal's reason if that aborts before the last slice. */
export async function inSlices<T>(steps: Steps<T>, signal?: AbortSignal): Promise<T> {
  const slicer = new TimeSlicer(signal);
  for (let step = steps.next(); ; step = steps.next()) {
    if (step.done) return step.value;
    if (slicer.isOver) await slicer.next();
  }
}

export function runToEnd<T>(steps: Steps<T>): T {
  for (let step = steps.next(); ; step = steps.next()) if (step.done) return step.value;
}

/** As `map`, with a step for each item. */
export function* mapSteps<T, R>(items: Iterable<T>, view: (item: T, index: number) => R): Steps<R[]> {
  const all: R[] = [];
  for (const item of items) {
    all.push(view(item, all.length));
    yield;
  }
  return all;
}

/** As `mapSteps`, for items that take steps of their own. */
export function* mapNestedSteps<T, R>(items: Iterable<T>, view: (item: T, index: number) => Steps<R>): Steps<R[]> {
  const all: R[] = [];
  for (const item of items) {
    all.push(yield* view(item, all.length));
    yield;
  }
  return all;
}

/** As `filter`, with a step for each item. */
export function* filterSteps<T>(items: Iterable<T>, isWanted: (item: T) => boolean): Steps<T[]> {
  const found: T[] = [];
  for (const item of items) {
    if (isWanted(item)) found.push(item);
    yield;
  }
  return found;
}

/** As `forEach`, for work that is too little for a step of its own. */
export function* eachSteps<T>(items: Iterable<T>, use: (item: T, index: number) => void): Steps<void> {
  let index = 0;
  for (const item of items) {
    use(item, index);
    if (++index % ITEMS_PER_STEP === 0) yield;
  }
}

const MAX_SORTED_PER_STEP = 4_096;

/** As `toSorted`: items that compare as equal keep their order. */
export function* sortSteps<T>(items: readonly T[], compare: (a: T, b: T) => number): Steps<T[]> {
  if (items.length <= MAX_SORTED_PER_STEP) return [...items].sort(compare);
  const left = yield* sortSteps(items.slice(0, items.length >> 1), compare);
  yield;
  const right = yield* sortSteps(items.slice(left.length), compare);
  const all: T[] = [];
  let [l, r] = [0, 0];
  while (l < left.length && r < right.length) {
    const first = compare(left[l] as T, right[r] as T) <= 0 ? left[l++] : right[r++];
    if (all.push(first as T) % MAX_SORTED_PER_STEP === 0) yield;
  }
  return all.concat(left.slice(l), right.slice(r));
}
