interface Timer {
  readonly dueMs: number;
  readonly callback: () => void;
}

/** A clock that stands still until a test moves it. Its methods are bound, so they can be passed on alone. */
export class ManualClock {
  #nowMs: number;
  readonly #wallOffsetMs: number;
  readonly #timers = new Set<Timer>();

  /** `now` begins at `startMs`, and `wallMs` at `wallStartMs`. */
  constructor(startMs = Date.UTC(2026, 0, 1), wallStartMs = startMs) {
    this.#nowMs = startMs;
    this.#wallOffsetMs = wallStartMs - startMs;
  }

  now = (): number => this.#nowMs;

  wallMs = (): number => this.#nowMs + this.#wallOffsetMs;

  /** Calls back once `ms` have passed, unless the returned function is called first. */
  after = (ms: number, callback: () => void): (() => void) => {
    const timer = { dueMs: this.#nowMs + ms, callback };
    this.#timers.add(timer);
    return () => void this.#timers.delete(timer);
  };

  /** The number of timers that have neither fired nor been cancelled. */
  get pending(): number {
    return this.#timers.size;
  }

  /** Lets `ms` pass, and fires each timer at the time when it is due, also those that are set meanwhile. */
  advance = (ms: number): void => {
    for (let left: number | undefined = ms; left !== undefined;) left = this.step(left);
  };

  /** Lets `ms` pass and fires nothing, as for a stopped process. */
  jump = (ms: number): void => {
    this.#nowMs += ms;
  };

  /**
   * Moves to the next timer within `ms`, fires it, and returns what is left of `ms`. If there is none, lets all of `ms`
   * pass and returns undefined.
   */
  step = (ms: number): number | undefined => {
    const endMs = this.#nowMs + ms;
    let first: Timer | undefined;
    for (const timer of this.#timers)
      if (timer.dueMs <= endMs && timer.dueMs < (first?.dueMs ?? Infinity)) first = timer;
    this.#nowMs = first ? Math.max(this.#nowMs, first.dueMs) : endMs;
    if (!first) return undefined;
    this.#timers.delete(first);
    first.callback();
    return endMs - this.#nowMs;
  };
}
