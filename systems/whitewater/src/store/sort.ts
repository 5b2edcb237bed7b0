/** A sort that yields to the event loop. `Array.prototype.sort` can't pause, and takes seconds for millions of keys. */
import { STEP_KEYS, type Steps } from "./steps.ts";

/** A stable merge sort. It uses `items` as scratch space. */
export function* sorted<T>(items: T[], order: (a: T, b: T) => number): Steps<T[]> {
  if (items.length <= STEP_KEYS) return items.sort(order);
  for (let start = 0; start < items.length; start += STEP_KEYS) {
    const run = items.slice(start, start + STEP_KEYS).sort(order);
    for (const [index, item] of run.entries()) items[start + index] = item;
    yield STEP_KEYS;
  }
  let [source, target] = [items, items.slice()];
  for (let width = STEP_KEYS; width < items.length; width *= 2) {
    for (let start = 0; start < items.length; start += 2 * width) yield* merge(source, target, start, width, order);
    [source, target] = [target, source];
  }
  return source;
}

/** Merges the two runs of `width` items that begin at `start`. */
function* merge<T>(source: readonly T[], target: T[], start: number, width: number, order: (a: T, b: T) => number) {
  const middle = Math.min(start + width, source.length);
  const end = Math.min(middle + width, source.length);
  let left = start;
  let right = middle;
  for (let index = start; index < end; index++) {
    const isLeft = right === end || (left < middle && order(source[left]!, source[right]!) <= 0);
    target[index] = isLeft ? source[left++]! : source[right++]!;
    if (index % STEP_KEYS === 0) yield STEP_KEYS;
  }
}

/** The order of keys, which have one character for each byte. */
export const byKey = (a: string, b: string): number => (a < b ? -1 : 1);
