/**
 * Merges two lists that have no items in common. `ordered` keeps its order. Each of `others` is put before the first
 * ordered item whose `formerIndexOf` is later than its own.
 */
export function interleave<T>(others: readonly T[], ordered: readonly T[], formerIndexOf: (item: T) => number): T[] {
  const result: T[] = [];
  let next = 0;
  for (const item of ordered) {
    while (next < others.length && formerIndexOf(others[next] as T) < formerIndexOf(item))
      result.push(others[next++] as T);
    result.push(item);
  }
  return [...result, ...others.slice(next)];
}
