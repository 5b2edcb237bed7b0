/** How long to wait for a fresh value. An idle thread answers much sooner, and clients hardly notice the delay. */
const MAX_WAIT_MS = 50;

/** Reads a value from another thread, and falls back to the last known one if that thread is too busy to answer. */
export class LastKnown<T extends object> {
  readonly #request: () => Promise<T>;
  /** Shared by all readers until the thread has answered, so that requests don't pile up while it is busy. */
  #reading: Promise<T> | undefined;
  /** The fallback. Set it to each value that the thread pushes. Until one is set, readers wait for the answer. */
  value: T | undefined;

  constructor(ask: () => Promise<T>) {
    this.#request = ask;
  }

  read(): Promise<T> {
    this.#reading ??= new Promise((resolve, reject) => {
      const timer = setTimeout(() => this.value && resolve(this.value), MAX_WAIT_MS);
      const end = () => {
        clearTimeout(timer);
        this.#reading = undefined;
      };
      const onAnswer = (value: T) => {
        this.value &&= value;
        resolve(value);
      };
      this.#request().finally(end).then(onAnswer, reject);
    });
    return this.#reading;
  }
}
