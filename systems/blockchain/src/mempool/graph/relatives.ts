/** Finds the ancestors and descendants of entries, and adds up their sizes and fees. */
import type { MempoolEntry, PackageTotals } from "../types.ts";

export type MutablePackageTotals = { -readonly [K in keyof PackageTotals]: PackageTotals[K] };

/** The roots and all that `next` leads to. Undefined if these are more than `limit`. */
export function closure<T>(
  roots: Iterable<T>,
  next: (entry: T) => Iterable<T>,
  limit = Number.POSITIVE_INFINITY,
): Set<T> | undefined {
  const found = new Set(roots);
  // Iterating over a set also visits what is added meanwhile.
  for (const entry of found) {
    if (found.size > limit) return undefined;
    for (const other of next(entry)) found.add(other);
  }
  return found.size > limit ? undefined : found;
}

export const withAncestors = <T extends { readonly parents: Iterable<T> }>(roots: Iterable<T>): Set<T> =>
  closure(roots, (entry) => entry.parents) as Set<T>;

export const withDescendants = <T extends { readonly children: Iterable<T> }>(roots: Iterable<T>): Set<T> =>
  closure(roots, (entry) => entry.children) as Set<T>;

export function addTo(totals: MutablePackageTotals, entry: MempoolEntry, sign: 1 | -1): void {
  totals.count += sign;
  totals.vsize += sign * entry.vsize;
  totals.fees += sign * entry.modifiedFee;
  totals.sigopCost += sign * entry.sigopCost;
}

export function totalOf(entries: Iterable<MempoolEntry>): MutablePackageTotals {
  const totals = { count: 0, vsize: 0, fees: 0, sigopCost: 0 };
  for (const entry of entries) addTo(totals, entry, 1);
  return totals;
}
