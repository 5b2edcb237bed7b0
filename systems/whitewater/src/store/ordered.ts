/**
 * Keys in order: a sorted array of runs, each with the slots of at most `runLength` keys. Finding a key takes two binary
 * searches, and inserting one moves part of a short array. For any number of keys that fits into memory, this is faster
 * than a balanced tree with its pointers, and walking is as fast as in an array.
 */
import type { KeyIndex } from "./key-index.ts";
import type { KeyVersion } from "./version.ts";

const runLength = 512;

export class OrderedKeys {
  private readonly runs: number[][] = [];
  private readonly index: Pick<KeyIndex, "at">;

  constructor(index: Pick<KeyIndex, "at">) {
    this.index = index;
  }

  /** The slot's key must not be here yet. */
  insert(slot: number): void {
    const key = this.keyOf(slot);
    const at = Math.max(0, this.runOf(key));
    const run = this.runs[at];
    if (run === undefined) {
      this.runs.push([slot]);
      return;
    }
    run.splice(this.firstAtLeast(run, key), 0, slot);
    if (run.length > runLength) this.split(at, run);
  }

  /** The key must be here, and still in the index. */
  remove(key: string): void {
    const at = this.runOf(key);
    const run = this.runs[at]!;
    run.splice(this.firstAtLeast(run, key), 1);
    if (run.length === 0) this.runs.splice(at, 1);
  }

  /**
   * Calls `visit` with the newest revision of each key from `from` up to but excluding `end` (undefined: no end), in
   * order, until it returns false.
   */
  walk(from: string, end: string | undefined, visit: (newest: KeyVersion) => boolean): void {
    let at = Math.max(0, this.runOf(from));
    let place = this.firstAtLeast(this.runs[at] ?? [], from);
    for (; at < this.runs.length; at++, place = 0) {
      const run = this.runs[at]!;
      for (; place < run.length; place++) {
        const newest = this.index.at(run[place]!)!;
        if (end !== undefined && newest.key >= end) return;
        if (!visit(newest)) return;
      }
    }
  }

  private keyOf(slot: number): string {
    return this.index.at(slot)!.key;
  }

  /** The last run that begins at or before `key`; -1 if all begin after it. */
  private runOf(key: string): number {
    let low = 0;
    let high = this.runs.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.keyOf(this.runs[middle]![0]!) <= key) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  private firstAtLeast(run: readonly number[], key: string): number {
    let low = 0;
    let high = run.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.keyOf(run[middle]!) < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** If keys arrive in order, a full run stays full. Otherwise it is split in half. */
  private split(at: number, run: number[]): void {
    const isLast = at === this.runs.length - 1;
    this.runs.splice(at + 1, 0, run.splice(isLast ? runLength - 1 : runLength >>> 1));
  }
}
