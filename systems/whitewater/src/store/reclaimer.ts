/** Frees compacted revisions in the background, a few blocks of history in each turn of the event loop. */
import type { State } from "./state.ts";
import { runInSlices, type Steps } from "./steps.ts";

export class Reclaimer {
  readonly #state: () => State;
  readonly #onDone: () => void;
  #done: Promise<void> | void = undefined;
  #isRunning = false;
  #needsPass = false;

  constructor(state: () => State, onDone: () => void) {
    this.#state = state;
    this.#onDone = onDone;
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  start(): void {
    this.#needsPass = true;
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#done = runInSlices(this.#passes());
  }

  async waitForReclaim(): Promise<void> {
    await this.#done;
  }

  *#passes(): Steps<void> {
    while (this.#needsPass) {
      this.#needsPass = false;
      const { keys } = this.#state();
      for (const cost of keys.reclaim()) {
        yield cost;
        if (this.#needsPass || this.#state().keys !== keys) break;
      }
    }
    this.#isRunning = false;
    this.#onDone();
  }
}
