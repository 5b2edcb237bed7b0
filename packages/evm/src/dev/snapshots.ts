/** The snapshots of `evm_snapshot`. Reverting to one deletes it and all later ones, as in Hardhat and anvil. */
export class Snapshots<T> {
  readonly #taken = new Map<bigint, T>();
  #count = 0n;

  take(state: T): bigint {
    this.#taken.set(++this.#count, state);
    return this.#count;
  }

  /** Returns undefined if there is no such snapshot, or if it was deleted. */
  revert(id: bigint): T | undefined {
    const state = this.#taken.get(id);
    if (state) for (const other of this.#taken.keys()) if (other >= id) this.#taken.delete(other);
    return state;
  }
}
