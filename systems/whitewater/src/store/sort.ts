/** A sort that yields to the event loop. `Array.prototype.sort` can't pause, and takes seconds for millions of keys. */
import { STEP_KEYS, type Steps } from "./steps.ts";

/** A stable merge sort. It uses `items` as scratch space. */
export function* sorted<T>(items: T[], order: (a: T, b: T) => number): Steps<T[]> {
  if (items.length <= STEP_KEYS) return items.sort(order);
  for (let start = 0; start < items.length; start += STEP_KEYS) {
    const run = items.slice(start, start + STEP_KEYS).sort(order);
    for (const [at, item] of run.entries()) items[start + at] = item;
    yield STEP_KEYS;
  }
  let [from, to] = [items, items.slice()];
  for (let width = STEP_KEYS; width < items.length; width *= 2) {
    for (let start = 0; start < items.length; start += 2 * width) yield* merge(from, to, start, width, order);
    [from, to] = [to, from];
  }
  return from;
}

/** Merges the two runs of `width` items that begin at `start`. */
function* merge<T>(from: readonly T[], to: T[], start: number, width: number, order: (a: T, b: T) => number) {
  const middle = Math.min(start + width, from.length);
  const end = Math.min(middle + width, from.length);
  let left = start;
  let right = middle;
  for (let at = start; at < end; at++) {
    const isLeft = right === end || (left < middle && order(from[left]!, from[right]!) <= 0);
    to[at] = isLeft ? from[left++]! : from[right++]!;
    if (at % STEP_KEYS === 0) yield STEP_KEYS;
  }
}

/** The order of keys, which have one character for each byte. */
export const byKey = (a: string, b: string): number => (a < b ? -1 : 1);
