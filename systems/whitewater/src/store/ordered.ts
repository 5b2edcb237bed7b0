/**
 * The sorted index of keys, like a B-tree of two levels: a sorted array of runs, each with the slots (ids in
 * `KeyIndex`) of at most `RUN_LENGTH` keys. Finding a key takes two binary searches, and inserting one moves part of a
 * short array. For any number of keys that fits into memory, this is faster than a balanced tree with its pointers.
 */
import type { KeyIndex } from "./key-index.ts";
import type { KeyVersion } from "./version.ts";

const RUN_LENGTH = 512;

export class OrderedKeys {
  readonly #runs: number[][] = [];
  /** Separator keys: `#starts[i]` is greater than all keys of run `i`, and at most the first key of run `i + 1`. */
  readonly #starts: string[] = [];
  readonly #index: Pick<KeyIndex, "at">;

  constructor(index: Pick<KeyIndex, "at">) {
    this.#index = index;
  }

  /** The slot's key must not be here yet. */
  insert(slot: number): void {
    const key = this.#keyOf(slot);
    const runIndex = this.#runOf(key);
    const run = this.#runs[runIndex];
    if (run === undefined) {
      this.#runs.push([slot]);
      return;
    }
    run.splice(this.#firstAtLeast(run, key), 0, slot);
    if (run.length > RUN_LENGTH) this.#split(runIndex, run);
  }

  /** The key must be here, and still in the index. */
  remove(key: string): void {
    const runIndex = this.#runOf(key);
    const run = this.#runs[runIndex]!;
    run.splice(this.#firstAtLeast(run, key), 1);
    if (run.length > 0) return;
    this.#runs.splice(runIndex, 1);
    this.#starts.splice(Math.max(0, runIndex - 1), 1);
  }

  /**
   * Calls `visit` with the newest revision of each key from `from` up to but excluding `end` (undefined: no end), in
   * order, until it returns false.
   */
  walk(from: string, end: string | undefined, visit: (newest: KeyVersion) => boolean): void {
    let runIndex = this.#runOf(from);
    let index = this.#firstAtLeast(this.#runs[runIndex] ?? [], from);
    for (; runIndex < this.#runs.length; runIndex++, index = 0) {
      const run = this.#runs[runIndex]!;
      for (; index < run.length; index++) {
        const newest = this.#index.at(run[index]!)!;
        if (end !== undefined && newest.key >= end) return;
        if (!visit(newest)) return;
      }
    }
  }

  /** An upper bound for the keys that `walk` would visit, found without visiting them. */
  maxKeysIn(from: string, end: string | undefined): number {
    const last = end === undefined ? this.#runs.length - 1 : this.#runOf(end);
    return Math.max(0, last - this.#runOf(from) + 1) * RUN_LENGTH;
  }

  #keyOf(slot: number): string {
    return this.#index.at(slot)!.key;
  }

  /** The run to which `key` belongs. */
  #runOf(key: string): number {
    let low = 0;
    let high = this.#starts.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#starts[middle]! <= key) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #firstAtLeast(run: readonly number[], key: string): number {
    let low = 0;
    let high = run.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#keyOf(run[middle]!) < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** If keys arrive in order, a full run stays full. Otherwise it is split in half. */
  #split(runIndex: number, run: number[]): void {
    const isLast = runIndex === this.#runs.length - 1;
    const upper = run.splice(isLast ? RUN_LENGTH - 1 : RUN_LENGTH >>> 1);
    this.#runs.splice(runIndex + 1, 0, upper);
    this.#starts.splice(runIndex, 0, this.#keyOf(upper[0]!));
  }
}
