/** Evaluates the comparisons of a transaction (etcd's `Compare`). */
import { type Compare, compareResults, compareTargets } from "../proto/kv.ts";
import type { Keyspace } from "./keyspace.ts";
import { BYTES_PER_KEY, type Steps } from "./steps.ts";
import type { KeyVersion } from "./version.ts";

type Side = KeyVersion | undefined;
const order = <T extends number | bigint>(a: T, b: T): number => (a < b ? -1 : a > b ? 1 : 0);

/** How the key's state compares with the requested value. A missing key counts as having only zeros. */
const targets: Readonly<Record<(typeof compareTargets)[number], (side: Side, asked: Compare) => number>> = {
  version: (side, asked) => order(side?.version ?? 0, asked.version),
  create: (side, asked) => order(side?.createRevision ?? 0, asked.createRevision),
  mod: (side, asked) => order(side?.modRevision ?? 0, asked.modRevision),
  value: (side, asked) => (side === undefined ? 0 : side.value.compare(asked.value)),
  lease: (side, asked) => order(side?.lease ?? 0n, asked.lease),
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
export function* comparisonHolds(keys: Keyspace, asked: Compare, revision: number): Steps<boolean> {
  if (asked.rangeEnd === "") return holdsFor(keys.get(asked.key, revision), asked);
  let isAny = false;
  for (const { found, scanned } of keys.pieces(asked.key, asked.rangeEnd, revision)) {
    isAny ||= found.length > 0;
    const isAll = found.every((version) => holdsFor(version, asked));
    yield 1 + scanned + (found.length * asked.value.length) / BYTES_PER_KEY;
    if (!isAll) return false;
  }
  return isAny || holdsFor(undefined, asked);
}

function holdsFor(side: Side, asked: Compare): boolean {
  const target = compareTargets[asked.target];
  const result = compareResults[asked.result];
  if (target === undefined || result === undefined) return true;
  return (side !== undefined || target !== "value") && results[result](targets[target](side, asked));
}
