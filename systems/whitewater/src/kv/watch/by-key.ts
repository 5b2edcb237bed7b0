/**
 * Finds the watches that cover a key without checking each one: by the key itself, and by each watched prefix of it.
 * Only watches of other ranges are checked one by one.
 */
import { prefixEnd } from "../keys.ts";
import type { WatchState } from "./watch-state.ts";

export class WatchesByKey {
  readonly #byExactKey = new Map<string, Set<WatchState>>();
  readonly #byPrefix = new Map<string, Set<WatchState>>();
  /** Number of watched prefixes of each length. */
  readonly #prefixCountByLength = new Map<number, number>();
  readonly #otherRanges = new Set<WatchState>();

  get isEmpty(): boolean {
    return this.#byExactKey.size + this.#byPrefix.size + this.#otherRanges.size === 0;
  }

  add(watch: WatchState): void {
    if (watch.isSingle) getOrCreateGroup(this.#byExactKey, watch.key).add(watch);
    else if (!isPrefix(watch)) this.#otherRanges.add(watch);
    else {
      const { length } = watch.key;
      if (!this.#byPrefix.has(watch.key))
        this.#prefixCountByLength.set(length, (this.#prefixCountByLength.get(length) ?? 0) + 1);
      getOrCreateGroup(this.#byPrefix, watch.key).add(watch);
    }
  }

  remove(watch: WatchState): void {
    this.#otherRanges.delete(watch);
    if (watch.isSingle) removeFromGroup(this.#byExactKey, watch);
    else if (removeFromGroup(this.#byPrefix, watch)) this.#releasePrefixLength(watch.key.length);
  }

  /** Returns how many prefixes and ranges it had to try. */
  forEachCovering(key: string, onWatch: (watch: WatchState) => void): number {
    for (const watch of this.#byExactKey.get(key) ?? []) onWatch(watch);
    for (const length of this.#prefixCountByLength.keys()) {
      if (length > key.length) continue;
      for (const watch of this.#byPrefix.get(key.slice(0, length)) ?? []) onWatch(watch);
    }
    for (const watch of this.#otherRanges) if (watch.covers(key)) onWatch(watch);
    return this.#prefixCountByLength.size + this.#otherRanges.size;
  }

  #releasePrefixLength(length: number): void {
    const left = (this.#prefixCountByLength.get(length) ?? 0) - 1;
    if (left > 0) this.#prefixCountByLength.set(length, left);
    else this.#prefixCountByLength.delete(length);
  }
}

const isPrefix = ({ key, end }: WatchState): boolean => end !== undefined && key !== "" && prefixEnd(key) === end;

function getOrCreateGroup(groups: Map<string, Set<WatchState>>, key: string): Set<WatchState> {
  const watches = groups.get(key);
  if (watches !== undefined) return watches;
  const created = new Set<WatchState>();
  groups.set(key, created);
  return created;
}

/** Returns true if that was the last watch of the key. */
function removeFromGroup(groups: Map<string, Set<WatchState>>, watch: WatchState): boolean {
  const watches = groups.get(watch.key);
  if (watches === undefined || !watches.delete(watch) || watches.size > 0) return false;
  groups.delete(watch.key);
  return true;
}
