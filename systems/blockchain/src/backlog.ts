import { inSlices, type Steps, TimeSlicer } from "./time-slices.ts";

/**
 * A queue for events that come by the thousand. Handles them in order, from the event loop's next turn on, and in time
 * slices so that the loop is not blocked.
 */
export class Backlog<T> {
  readonly #handle: (item: T) => void;
  #items: T[] = [];
  #handled = 0;

  /** `handle` must not throw. */
  constructor(handle: (item: T) => void) {
    this.#handle = handle;
  }

  /** The items that are not handled yet. */
  get waiting(): readonly T[] {
    return this.#items.slice(this.#handled);
  }

  add(item: T): void {
    if (this.#items.push(item) === 1) void new TimeSlicer().next().then(() => inSlices(this.#steps()));
  }

  *#steps(): Steps<void> {
    for (; this.#handled < this.#items.length; yield) this.#handle(this.#items[this.#handled++] as T);
    this.#items = [];
    this.#handled = 0;
  }
}
