/**
 * Writes transactions to their files in the background, strictly in order: each is on the disk before the next begins.
 * So after any crash the files are as if the process had written them itself and had stopped a little earlier. Stores
 * that must agree with each other share one queue.
 */
export class WriteQueue {
  /** Oldest first. A write that has failed stays in front. */
  readonly #writes: (() => Promise<void>)[] = [];
  #waiting: { readonly count: number; readonly resolve: () => void }[] = [];
  #writtenCount = 0;
  #isRunning = false;
  #failure: { readonly error: unknown } | undefined;

  /** The number of transactions that are not on the disk yet. Writers should slow down when it grows. */
  get length(): number {
    return this.#writes.length;
  }

  /** Whether the last write has failed. The files then lack transactions, even after `settled`. */
  get hasFailed(): boolean {
    return this.#failure !== undefined;
  }

  /** Queues a write. If the last write has failed, instead retries that one and throws its error. */
  add(write: () => Promise<void>): void {
    const failure = this.#failure;
    if (!failure) this.#writes.push(write);
    void this.#run();
    if (failure) throw failure.error;
  }

  /** Resolves when all that was added so far is written, or has failed. Undefined if there is nothing to wait for. */
  settled(): Promise<void> | undefined {
    if (!this.#isRunning) return undefined;
    return new Promise((resolve) => this.#waiting.push({ count: this.#writtenCount + this.length, resolve }));
  }

  /** Resolves when everything that was added so far is on the disk. Rejects if the disk refuses it. */
  async flush(): Promise<void> {
    void this.#run();
    await this.settled();
    if (this.#failure) throw this.#failure.error;
  }

  async #run(): Promise<void> {
    if (this.#isRunning || this.length === 0) return;
    this.#isRunning = true;
    try {
      for (let write = this.#writes[0]; write; write = this.#writes[0]) {
        await write();
        this.#writes.shift();
        this.#failure = undefined;
        this.#wake(++this.#writtenCount);
      }
    } catch (error) {
      this.#failure = { error };
      this.#wake(Number.POSITIVE_INFINITY);
    }
    this.#isRunning = false;
  }

  #wake(written: number): void {
    const all = this.#waiting;
    this.#waiting = all.filter(({ count }) => count > written);
    for (const { count, resolve } of all) if (count <= written) resolve();
  }
}
