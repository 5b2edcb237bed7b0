/** An idle thread answers much sooner, and a client that waits this long has still been answered quickly. */
const MAX_WAIT_MS = 50;

/** A value of another thread: the present one if that thread answers in time, and otherwise the last that it sent. */
export class LastKnown<T extends object> {
  readonly #ask: () => Promise<T>;
  /** Shared by all readers until the thread has answered, so that questions don't pile up while it is busy. */
  #reading: Promise<T> | undefined;
  /** Set it to what the thread sends unasked. If it sends nothing, an answer could be very old, so readers wait. */
  value: T | undefined;

  constructor(ask: () => Promise<T>) {
    this.#ask = ask;
  }

  read(): Promise<T> {
    this.#reading ??= new Promise((resolve, reject) => {
      const timer = setTimeout(() => this.value && resolve(this.value), MAX_WAIT_MS);
      const end = () => {
        clearTimeout(timer);
        this.#reading = undefined;
      };
      const take = (value: T) => {
        this.value &&= value;
        resolve(value);
      };
      this.#ask().finally(end).then(take, reject);
    });
    return this.#reading;
  }
}
