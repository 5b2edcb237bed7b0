/** Evaluates the comparisons of a transaction (etcd's `Compare`). */
import { type Compare, compareResults, compareTargets } from "../proto/kv.ts";
import type { Keyspace } from "./keyspace.ts";
import { BYTES_PER_KEY, type Steps } from "./steps.ts";
import type { KeyVersion } from "./version.ts";

type StoredKey = KeyVersion | undefined;
const order = <T extends number | bigint>(a: T, b: T): number => (a < b ? -1 : a > b ? 1 : 0);

/** How the key's state compares with the requested value. A missing key counts as having only zeros. */
const targets: Readonly<Record<(typeof compareTargets)[number], (stored: StoredKey, comparison: Compare) => number>> = {
  version: (stored, comparison) => order(stored?.version ?? 0, comparison.version),
  create: (stored, comparison) => order(stored?.createRevision ?? 0, comparison.createRevision),
  mod: (stored, comparison) => order(stored?.modRevision ?? 0, comparison.modRevision),
  value: (stored, comparison) => (stored === undefined ? 0 : stored.value.compare(comparison.value)),
  lease: (stored, comparison) => order(stored?.lease ?? 0n, comparison.lease),
};

const results: Readonly<Record<(typeof compareResults)[number], (order: number) => boolean>> = {
  equal: (order) => order === 0,
  greater: (order) => order > 0,
  less: (order) => order < 0,
  "not-equal": (order) => order !== 0,
};

/**
 * Whether the condition holds. In a range, every key must satisfy it. An empty range counts as one key with only zeros,
 * but has no value to compare. A range may be huge, so this yields after each piece, to let other work run. It yields
 * the piece's cost in keys, with compared bytes converted to keys.
 */
export function* comparisonHolds(keys: Keyspace, comparison: Compare, revision: number): Steps<boolean> {
  if (comparison.rangeEnd === "") return holdsFor(keys.get(comparison.key, revision), comparison);
  let hasKeys = false;
  for (const { found, scanned } of keys.scan(comparison.key, comparison.rangeEnd, revision)) {
    hasKeys ||= found.length > 0;
    const allHold = found.every((version) => holdsFor(version, comparison));
    yield 1 + scanned + (found.length * comparison.value.length) / BYTES_PER_KEY;
    if (!allHold) return false;
  }
  return hasKeys || holdsFor(undefined, comparison);
}

function holdsFor(stored: StoredKey, comparison: Compare): boolean {
  const target = compareTargets[comparison.target];
  const result = compareResults[comparison.result];
  if (target === undefined || result === undefined) return true;
  return (stored !== undefined || target !== "value") && results[result](targets[target](stored, comparison));
}
