/**
 * Merges two lists that have no items in common. `known` keeps its order. Each of `others` is put before the first
 * known item whose `indexOf` is later than its own.
 */
export function interleave<T>(others: readonly T[], known: readonly T[], indexOf: (item: T) => number): T[] {
  const result: T[] = [];
  let next = 0;
  for (const item of known) {
    while (next < others.length && indexOf(others[next] as T) < indexOf(item)) result.push(others[next++] as T);
    result.push(item);
  }
  return [...result, ...others.slice(next)];
}
