/**
 * Who watches which keys (WATCH). Comparing values at EXEC is not enough: a change that was undone must abort the
 * transaction too, since programs use such changes as signals.
 */
import { keyIdOf } from "./key-id.ts";

/** Whether any of a client's watched keys has changed since WATCH. */
export interface Watch {
  hasChanged: boolean;
}

export class Watchers {
  /** By the key's id. */
  readonly #byKey = new Map<string, Set<Watch>>();

  get isEmpty(): boolean {
    return this.#byKey.size === 0;
  }

  get keyCount(): number {
    return this.#byKey.size;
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

  /** Without a key, all of the database may have changed. */
  changed(database: number, key?: Uint8Array): void {
    if (this.#byKey.size === 0) return;
    const id = keyIdOf(database, key);
    for (const one of key ? [id] : [...this.#byKey.keys()].filter((other) => other.startsWith(id)))
      for (const watch of this.#byKey.get(one) ?? []) watch.hasChanged = true;
  }
}
