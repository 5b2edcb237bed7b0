/** Evaluates the comparisons of a transaction (etcd's `Compare`). */
import { type Compare, compareResults, compareTargets } from "../proto/kv.ts";
import type { Keyspace } from "./keyspace.ts";
import { BYTES_PER_KEY, type Steps } from "./steps.ts";
import type { KeyVersion } from "./version.ts";

type Side = KeyVersion | undefined;
const order = <T extends number | bigint>(a: T, b: T): number => (a < b ? -1 : a > b ? 1 : 0);

/** How the key's state compares with the requested value. A missing key counts as having only zeros. */
const targets: Readonly<Record<(typeof compareTargets)[number], (side: Side, comparison: Compare) => number>> = {
  version: (side, comparison) => order(side?.version ?? 0, comparison.version),
  create: (side, comparison) => order(side?.createRevision ?? 0, comparison.createRevision),
  mod: (side, comparison) => order(side?.modRevision ?? 0, comparison.modRevision),
  value: (side, comparison) => (side === undefined ? 0 : side.value.compare(comparison.value)),
  lease: (side, comparison) => order(side?.lease ?? 0n, comparison.lease),
};

const results: Readonly<Record<(typeof compareResults)[number], (order: number) => boolean>> = {
  equal: (order) => order === 0,
  greater: (order) => order > 0,
  less: (order) => order < 0,
  "not-equal": (order) => order !== 0,
};

/**
 * Whether the condition holds. In a range, every key must satisfy it. An empty range counts as one key with only zeros,
 * but has no value to compare.
 */
export function* comparisonHolds(keys: Keyspace, comparison: Compare, revision: number): Steps<boolean> {
  if (comparison.rangeEnd === "") return holdsFor(keys.get(comparison.key, revision), comparison);
  let isAny = false;
  for (const { found, scanned } of keys.pieces(comparison.key, comparison.rangeEnd, revision)) {
    isAny ||= found.length > 0;
    const isAll = found.every((version) => holdsFor(version, comparison));
    yield 1 + scanned + (found.length * comparison.value.length) / BYTES_PER_KEY;
    if (!isAll) return false;
  }
  return isAny || holdsFor(undefined, comparison);
}

function holdsFor(side: Side, comparison: Compare): boolean {
  const target = compareTargets[comparison.target];
  const result = compareResults[comparison.result];
  if (target === undefined || result === undefined) return true;
  return (side !== undefined || target !== "value") && results[result](targets[target](side, comparison));
}
