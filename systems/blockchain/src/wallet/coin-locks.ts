/** The coins that the user excluded from spending, by outpoint. */
export class CoinLocks {
  readonly #all: Set<string>;
  /** The locks that are saved in the wallet file, and so survive a restart. */
  readonly #lasting: Set<string>;

  constructor(lasting: Iterable<string>) {
    this.#lasting = new Set(lasting);
    this.#all = new Set(this.#lasting);
  }

  get all(): ReadonlySet<string> {
    return this.#all;
  }

  get lasting(): ReadonlySet<string> {
    return this.#lasting;
  }

  lock(outpoints: Iterable<string>, lasting: boolean): void {
    for (const outpoint of outpoints) {
      this.#all.add(outpoint);
      if (lasting) this.#lasting.add(outpoint);
    }
  }

  unlock(outpoints: Iterable<string>): void {
    for (const outpoint of outpoints) {
      this.#all.delete(outpoint);
      this.#lasting.delete(outpoint);
    }
  }
}
