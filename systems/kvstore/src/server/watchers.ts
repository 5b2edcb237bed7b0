/**
 * Who watches which keys (WATCH). Comparing values at EXEC is not enough: a change that was undone must call the
 * transaction off too, since programs use such changes as signals.
 */

/** What a client has learned of its keys since WATCH. */
export interface Watch {
  hasChanged: boolean;
}

export class Watchers {
  /** By the key as text. */
  readonly #byKey = new Map<string, Set<Watch>>();

  get isEmpty(): boolean {
    return this.#byKey.size === 0;
  }

  add(id: string, watch: Watch): void {
    const watches = this.#byKey.get(id);
    if (watches) watches.add(watch);
    else this.#byKey.set(id, new Set([watch]));
  }

  remove(ids: Iterable<string>, watch: Watch): void {
    for (const id of ids) {
      const watches = this.#byKey.get(id);
      watches?.delete(watch);
      if (watches?.size === 0) this.#byKey.delete(id);
    }
  }

  changed(key: Uint8Array): void {
    if (this.#byKey.size === 0) return;
    for (const watch of this.#byKey.get((key as Buffer).toString("latin1")) ?? []) watch.hasChanged = true;
  }
}
