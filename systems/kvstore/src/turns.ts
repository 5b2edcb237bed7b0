/**
 * Cooperative time slicing for long work on the main thread that touches no data. The work yields to the event loop
 * after each time slice ("turn"), so that other clients are served.
 */
import { setImmediate as immediate } from "node:timers/promises";
import { cpuTime } from "./cpu-time.ts";

/** For results that are nearly always synchronous, where an `await` would cost more than the work. */
export type MaybePromise<T> = T | Promise<T>;

export const andThen = <T, U>(value: MaybePromise<T>, next: (value: T) => U): MaybePromise<U> =>
  value instanceof Promise ? value.then(next) : next(value);

/** Resolves after the event loop's next I/O poll. From an I/O callback, one `setImmediate` would fire before it. */
export const nextTurn = (): Promise<void> => immediate().then(() => immediate());

const TURN_MS = 20;

/** A time slice, measured in this thread's CPU time. With wall-clock time, a busy machine would split short work too. */
export class Turn {
  readonly #clock: { now(): number };
  readonly #endsAt: number;

  constructor(lengthMs = TURN_MS, clock = cpuTime) {
    this.#clock = clock;
    this.#endsAt = clock.now() + lengthMs;
  }

  /** A wall-clock turn, for work that loses nothing by yielding early. */
  static byClock(lengthMs = TURN_MS): Turn {
    return new Turn(lengthMs, performance);
  }

  isOver(): boolean {
    return this.#clock.now() >= this.#endsAt;
  }
}

/** Like `map`, but waits for each result, and for the event loop after each turn. Short work needs no promise. */
export function mapInTurns<T, R>(
  items: readonly T[],
  each: (item: T) => MaybePromise<R>,
  firstTurn = new Turn(),
): MaybePromise<R[]> {
  const results: R[] = [];
  const resume = (turn: Turn): MaybePromise<R[]> => {
    while (results.length < items.length) {
      const result = each(items[results.length] as T);
      if (result instanceof Promise) return result.then((value) => results.push(value)).then(resumeLater);
      if (results.push(result) < items.length && turn.isOver()) return resumeLater();
    }
    return results;
  };
  const resumeLater = (): Promise<R[]> => nextTurn().then(() => resume(Turn.byClock()));
  return resume(firstTurn);
}

/** A generator that yields wherever it may be interrupted. `atOnce` runs it through; `inTurns` in time slices. */
export type Steps<T> = Generator<void, T, void>;

export function atOnce<T>(steps: Steps<T>): T {
  for (;;) {
    const next = steps.next();
    if (next.done) return next.value;
  }
}

export function inTurns<T>(steps: Steps<T>): MaybePromise<T> {
  const turn = Turn.byClock();
  for (;;) {
    const next = steps.next();
    if (next.done) return next.value;
    if (turn.isOver()) return nextTurn().then(() => inTurns(steps));
  }
}

/** Yielding after each item would take longer than the work on it does. */
const ITEMS_PER_STEP = 256;

export function* mapInSteps<T, R>(items: readonly T[], each: (item: T) => R): Steps<R[]> {
  const results: R[] = [];
  while (results.length < items.length) {
    for (const item of items.slice(results.length, results.length + ITEMS_PER_STEP)) results.push(each(item));
    yield;
  }
  return results;
}

/** Runs tasks in order: synchronously, unless an earlier one is pending or the time slice is used up. */
export class TurnQueue {
  #backlog: Promise<void> | undefined;
  /** Begins with the first task in a round of the event loop. */
  #turn: Turn | undefined;

  run<T>(task: () => MaybePromise<T>): MaybePromise<T> {
    const result = this.#backlog ? this.#backlog.then(() => this.#start(task)) : this.#start(task);
    if (result instanceof Promise) {
      const settled = (): void => {
        if (this.#backlog === backlog) this.#backlog = undefined;
      };
      const backlog = result.then(settled, settled);
      this.#backlog = backlog;
    }
    return result;
  }

  #start<T>(task: () => MaybePromise<T>): MaybePromise<T> {
    if (this.#turn) return this.#turn.isOver() ? nextTurn().then(() => this.#start(task)) : task();
    this.#turn = new Turn();
    setImmediate(() => {
      this.#turn = undefined;
    });
    return task();
  }
}
