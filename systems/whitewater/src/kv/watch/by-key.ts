/**
 * Finds the watches that cover a key without checking each one: by the key itself, and by each watched prefix of it.
 * Only watches of other ranges are checked one by one.
 */
import { prefixEnd } from "../keys.ts";
import type { WatchState } from "./watch-state.ts";

export class WatchesByKey {
  readonly #single = new Map<string, Set<WatchState>>();
  readonly #prefixes = new Map<string, Set<WatchState>>();
  /** Number of watched prefixes of each length. */
  readonly #lengths = new Map<number, number>();
  readonly #others = new Set<WatchState>();

  get isEmpty(): boolean {
    return this.#single.size + this.#prefixes.size + this.#others.size === 0;
  }

  add(watching: WatchState): void {
    if (watching.isSingle) group(this.#single, watching.key).add(watching);
    else if (!isPrefix(watching)) this.#others.add(watching);
    else {
      const { length } = watching.key;
      if (!this.#prefixes.has(watching.key)) this.#lengths.set(length, (this.#lengths.get(length) ?? 0) + 1);
      group(this.#prefixes, watching.key).add(watching);
    }
  }

  remove(watching: WatchState): void {
    this.#others.delete(watching);
    if (watching.isSingle) leave(this.#single, watching);
    else if (leave(this.#prefixes, watching)) this.#forget(watching.key.length);
  }

  /** Returns how many prefixes and ranges it had to try. */
  visit(key: string, found: (watching: WatchState) => void): number {
    for (const watching of this.#single.get(key) ?? []) found(watching);
    for (const length of this.#lengths.keys()) {
      if (length > key.length) continue;
      for (const watching of this.#prefixes.get(key.slice(0, length)) ?? []) found(watching);
    }
    for (const watching of this.#others) if (watching.covers(key)) found(watching);
    return this.#lengths.size + this.#others.size;
  }

  #forget(length: number): void {
    const left = (this.#lengths.get(length) ?? 0) - 1;
    if (left > 0) this.#lengths.set(length, left);
    else this.#lengths.delete(length);
  }
}

const isPrefix = ({ key, end }: WatchState): boolean => end !== undefined && key !== "" && prefixEnd(key) === end;

function group(groups: Map<string, Set<WatchState>>, key: string): Set<WatchState> {
  const known = groups.get(key);
  if (known !== undefined) return known;
  const made = new Set<WatchState>();
  groups.set(key, made);
  return made;
}

/** Returns true if that was the last watch of the key. */
function leave(groups: Map<string, Set<WatchState>>, watching: WatchState): boolean {
  const known = groups.get(watching.key);
  if (known === undefined || !known.delete(watching) || known.size > 0) return false;
  groups.delete(watching.key);
  return true;
}
