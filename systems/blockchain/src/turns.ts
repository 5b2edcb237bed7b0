/**
 * Long calculations on the main thread, in slices: between them, the node serves others.
 *
 *     const turns = new Turns(signal);
 *     for (const item of many) {
 *       work(item);
 *       if (turns.isOver) await turns.next();
 *     }
 */
const SLICE_MS = 10;

/** Each waits for the one before it, so the event loop runs between any two slices, however many calculations there are. */
let lastTurn: Promise<unknown> = Promise.resolve();

export class Turns {
  readonly #signal: AbortSignal | undefined;
  #start = performance.now();

  constructor(signal?: AbortSignal) {
    this.#signal = signal;
  }

  /** Whether this work has had the thread long enough. */
  get isOver(): boolean {
    return performance.now() - this.#start > SLICE_MS;
  }

  /** Resolves after everything else that is due had its turn. Rejects with the signal's reason once it is aborted. */
  async next(): Promise<void> {
    lastTurn = lastTurn.then(() => new Promise((resolve) => setImmediate(resolve)));
    await lastTurn;
    this.#signal?.throwIfAborted();
    this.#start = performance.now();
  }
}

/** A calculation that yields wherever it may be interrupted. */
export type Steps<T> = Generator<undefined, T, undefined>;

/** Rejects with the signal's reason if that aborts before the last slice. */
export async function inSlices<T>(steps: Steps<T>, signal?: AbortSignal): Promise<T> {
  const turns = new Turns(signal);
  for (let step = steps.next(); ; step = steps.next()) {
    if (step.done) return step.value;
    if (turns.isOver) await turns.next();
  }
}

export function atOnce<T>(steps: Steps<T>): T {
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

/** As `filter`, with a step for each item. */
export function* filterSteps<T>(items: Iterable<T>, isWanted: (item: T) => boolean): Steps<T[]> {
  const found: T[] = [];
  for (const item of items) {
    if (isWanted(item)) found.push(item);
    yield;
  }
  return found;
}
