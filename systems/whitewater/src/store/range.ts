/** etcd's Range: scans, filters, sorts and limits keys. The generators yield the number of keys scanned. */

import { noBytes } from "../proto/fields.ts";
import { type KeyValue, type RangeRequest, sortTargets } from "../proto/kv.ts";
import { Refused } from "../refused.ts";
import type { Keyspace } from "./keyspace.ts";
import type { RangeResult } from "./results.ts";
import { sorted } from "./sort.ts";
import { STEP_KEYS, type Steps } from "./steps.ts";
import { type KeyVersion, toKeyValue } from "./version.ts";

const DESCENDING = 2;

/** Throws Refused. */
export function* range(keyspace: Keyspace, request: RangeRequest, currentRevision: number): Steps<RangeResult> {
  checkRevision(keyspace, request.revision, currentRevision);
  const revision = request.revision > 0 ? request.revision : currentRevision;
  const header = { revision: currentRevision };
  const matches = collector(request);
  if (request.rangeEnd === "") {
    const version = keyspace.get(request.key, revision);
    if (version !== undefined) matches.visit(version);
  } else
    for (const { found, scanned } of keyspace.scan(request.key, request.rangeEnd, revision)) {
      for (const version of found) matches.visit(version);
      yield scanned;
    }
  if (request.countOnly) return { header, kvs: [], more: false, count: matches.count() };
  const found = isKeyOrder(request) ? matches.found : yield* sortAsRequested(matches.found, request);
  const more = request.limit > 0 && found.length > request.limit;
  const kept = more ? found.slice(0, request.limit) : found;
  const count = matches.count();
  if (kept.length <= STEP_KEYS)
    return { header, kvs: kept.map(request.keysOnly ? withoutValue : toKeyValue), more, count };
  // A copy of each row would take more memory than the store needs for it.
  return { header, kvs: kept, more, count, mustOmitValues: request.keysOnly };
}

/** About the size of one part. Only a single larger value makes a larger one. */
const PART_BYTES = 256 * 1024;
/** Counted for each key besides its own bytes. */
const ROW_BYTES = 100;

/** Reads the beginning of a range in the order of its keys, and looks no further. Throws Refused. */
export function* rangePart(keyspace: Keyspace, request: RangeRequest, currentRevision: number): Steps<RangeResult> {
  checkRevision(keyspace, request.revision, currentRevision);
  const { key, limit, keysOnly } = request;
  const revision = request.revision > 0 ? request.revision : currentRevision;
  const max = limit > 0 ? limit : Number.POSITIVE_INFINITY;
  const kept: KeyVersion[] = [];
  let bytes = 0;
  const answer = function* (more: boolean): Steps<RangeResult> {
    return { header: { revision: currentRevision }, kvs: yield* toKeyValues(kept, keysOnly), more, count: kept.length };
  };
  for (const { found, scanned } of keyspace.scan(key, request.rangeEnd || `${key}\0`, revision)) {
    for (const version of found) {
      if (kept.length === max || bytes >= PART_BYTES) return yield* answer(true);
      kept.push(version);
      bytes += ROW_BYTES + version.key.length + (keysOnly ? 0 : version.length);
    }
    yield scanned;
  }
  return yield* answer(false);
}

function* toKeyValues(versions: readonly KeyVersion[], isWithoutValues: boolean): Steps<KeyValue[]> {
  const result: KeyValue[] = [];
  for (const version of versions) {
    result.push(isWithoutValues ? withoutValue(version) : toKeyValue(version));
    if (result.length % STEP_KEYS === 0) yield STEP_KEYS;
  }
  return result;
}

export function checkRevision(keyspace: Keyspace, revision: number, currentRevision: number): void {
  if (revision <= 0) return;
  if (revision > currentRevision) throw new Refused("future-revision");
  if (revision < keyspace.compactRevision) throw new Refused("compacted");
}

/** Counts all keys, and keeps those that may be part of the answer. */
function collector(request: RangeRequest) {
  const found: KeyVersion[] = [];
  let count = 0;
  // As in etcd, a sort target without an order applies the limit first, and sorts only the keys within it.
  const needsAllKeys = (request.sortOrder !== 0 && !isKeyOrder(request)) || hasFilter(request);
  // One more than the limit shows whether there are `more`.
  const max = request.limit > 0 && !needsAllKeys ? request.limit + 1 : Number.POSITIVE_INFINITY;
  const visit = (version: KeyVersion): void => {
    count++;
    if (!request.countOnly && found.length < max && passesFilters(version, request)) found.push(version);
  };
  return { visit, found, count: () => count };
}

const isKeyOrder = ({ sortOrder, sortTarget }: RangeRequest): boolean => sortTarget === 0 && sortOrder !== DESCENDING;

const hasFilter = (request: RangeRequest): boolean =>
  request.minModRevision !== 0 ||
  request.maxModRevision !== 0 ||
  request.minCreateRevision !== 0 ||
  request.maxCreateRevision !== 0;

const within = (value: number, min: number, max: number): boolean =>
  (min === 0 || value >= min) && (max === 0 || value <= max);

const passesFilters = (version: KeyVersion, request: RangeRequest): boolean =>
  within(version.modRevision, request.minModRevision, request.maxModRevision) &&
  within(version.createRevision, request.minCreateRevision, request.maxCreateRevision);

type Order = (a: KeyVersion, b: KeyVersion) => number;

const orders: Readonly<Record<(typeof sortTargets)[number], Order>> = {
  key: (a, b) => (a.key < b.key ? -1 : 1),
  version: (a, b) => a.version - b.version,
  create: (a, b) => a.createRevision - b.createRevision,
  mod: (a, b) => a.modRevision - b.modRevision,
  value: (a, b) => a.slab.compare(b.slab, b.start, b.start + b.length, a.start, a.start + a.length),
};

/** As in etcd, a sort target other than the key sorts even if no order is requested. Equal values stay in key order. */
function sortAsRequested(found: KeyVersion[], request: RangeRequest): Steps<KeyVersion[]> {
  const order = orders[sortTargets[request.sortTarget] ?? "key"];
  return sorted(found, request.sortOrder === DESCENDING ? (a, b) => order(b, a) : order);
}

export const withoutValue = ({ key, createRevision, modRevision, version, lease }: KeyValue): KeyValue => ({
  key,
  createRevision,
  modRevision,
  version,
  lease,
  value: noBytes,
});
