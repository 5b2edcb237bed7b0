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

  add(watch: WatchState): void {
    if (watch.isSingle) group(this.#single, watch.key).add(watch);
    else if (!isPrefix(watch)) this.#others.add(watch);
    else {
      const { length } = watch.key;
      if (!this.#prefixes.has(watch.key)) this.#lengths.set(length, (this.#lengths.get(length) ?? 0) + 1);
      group(this.#prefixes, watch.key).add(watch);
    }
  }

  remove(watch: WatchState): void {
    this.#others.delete(watch);
    if (watch.isSingle) removeFromGroup(this.#single, watch);
    else if (removeFromGroup(this.#prefixes, watch)) this.#releasePrefixLength(watch.key.length);
  }

  /** Returns how many prefixes and ranges it had to try. */
  visit(key: string, found: (watch: WatchState) => void): number {
    for (const watch of this.#single.get(key) ?? []) found(watch);
    for (const length of this.#lengths.keys()) {
      if (length > key.length) continue;
      for (const watch of this.#prefixes.get(key.slice(0, length)) ?? []) found(watch);
    }
    for (const watch of this.#others) if (watch.covers(key)) found(watch);
    return this.#lengths.size + this.#others.size;
  }

  #releasePrefixLength(length: number): void {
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
function removeFromGroup(groups: Map<string, Set<WatchState>>, watch: WatchState): boolean {
  const known = groups.get(watch.key);
  if (known === undefined || !known.delete(watch) || known.size > 0) return false;
  groups.delete(watch.key);
  return true;
}
