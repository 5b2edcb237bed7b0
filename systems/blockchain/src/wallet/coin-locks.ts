/** The coins that the user excluded from spending, by outpoint. */
export class CoinLocks {
  readonly #all: Set<string>;
  /** The locks that are saved in the wallet file, and so survive a restart. */
  readonly #persistent: Set<string>;

  constructor(persistent: Iterable<string>) {
    this.#persistent = new Set(persistent);
    this.#all = new Set(this.#persistent);
  }

  get all(): ReadonlySet<string> {
    return this.#all;
  }

  get persistent(): ReadonlySet<string> {
    return this.#persistent;
  }

  lock(outpoints: Iterable<string>, persistent: boolean): void {
    for (const outpoint of outpoints) {
      this.#all.add(outpoint);
      if (persistent) this.#persistent.add(outpoint);
    }
  }

  unlock(outpoints: Iterable<string>): void {
    for (const outpoint of outpoints) {
      this.#all.delete(outpoint);
      this.#persistent.delete(outpoint);
    }
  }
}
