/**
 * Binary search: the first integer from `low` to below `high` for which `isReached` holds, or else `high`. It must hold
 * for all later ones too.
 */
export function bisect(low: number, high: number, isReached: (n: number) => boolean): number {
  let [from, to] = [low, high];
  while (from < to) {
    const middle = Math.floor((from + to) / 2);
    if (isReached(middle)) to = middle;
    else from = middle + 1;
  }
  return from;
}
