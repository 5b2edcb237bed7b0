/**
 * Says how long the cutover's comparison will take, by timing a part of it. The source may take writes meanwhile.
 * Large keys are counted and timed apart: one of them in a sample would multiply the estimate.
 */

import { KvStoreError } from "../../errors.ts";
import { readExclusions } from "../exclusions.ts";
import { describeKey, type KeyId, keyIdOf } from "../key-id.ts";
import type { SourceSide, StoreSide } from "../sides.ts";
import { type Difference, differencesIn } from "./final.ts";
import { batchesOf, countKeysOn, missingOn, scanKeys } from "./keyspace.ts";
import { type Nodes, nodesOf, readTraits, type Traits, usedDatabases } from "./sides.ts";

export interface Estimate {
  readonly keys: number;
  /** Those whose size was looked at. */
  readonly sampledKeys: number;
  /** Of the keys that were compared, from 0 to 1. */
  readonly differingShare: number;
  /** Includes copying that share of all keys again. */
  readonly durationMs: number;
}

export interface EstimateOptions {
  /** How often the cutover will compare. */
  readonly passes: number;
  copyAgain(ids: readonly KeyId[]): Promise<void>;
}

type Sides = Nodes & Traits & EstimateOptions;

/** For all databases together. Large keys are timed for a third of that. */
const SAMPLE_MS = 15_000;
/** The fastest of them counts, since the first ones run cold code. */
const TIMED_PAGES = 5;

/** Copies the sample's keys that differ. Rejects with `refused` if one can't be read. */
export async function estimateComparison(
  source: SourceSide,
  store: StoreSide,
  options: EstimateOptions,
): Promise<Estimate> {
  const traits = await readTraits(source, await readExclusions(store.first));
  const databases = await usedDatabases(source, store);
  const total = { keys: 0, sampledKeys: 0, durationMs: 0 };
  let differingKeys = 0;
  for (const database of databases) {
    const sides = { ...nodesOf(source, store, database), ...traits, ...options };
    const keys = (await Promise.all(sides.source.map(countKeysOn))).reduce((a, b) => a + b);
    const sample = await takeSample(sides, SAMPLE_MS / databases.length);
    total.keys += keys;
    total.sampledKeys += Math.min(sample.keys, keys);
    total.durationMs += Math.ceil((sample.durationMs * keys) / Math.max(1, sample.keys));
    differingKeys += sample.differingShare * keys;
  }
  return { ...total, differingShare: differingKeys / Math.max(1, total.keys) };
}

/** Resolves with how long it takes to copy and compare the keys again. */
async function timeMending(sides: Sides, differences: readonly Difference[]): Promise<number> {
  const [start, keys] = [sides.now(), differences.map(({ key }) => key)];
  await sides.copyAgain(keys.map((key) => keyIdOf(sides.database, key)));
  // WRONGTYPE and the like only show that a key was replaced while it was read, so the error must come twice.
  const failed = new Set(differences.flatMap(({ key, isUnreadable }) => (isUnreadable ? [key] : [])));
  const left = (await differencesIn(sides, keys, sides.now())).find(
    ({ key, isUnreadable }) => isUnreadable && failed.has(key),
  );
  if (left)
    throw new KvStoreError(
      "refused",
      `No cutover is possible: ${describeKey(keyIdOf(sides.database, left.key))} ${left.reason}`,
    );
  return sides.now() - start;
}

async function takeSample(sides: Sides, maxMs: number): Promise<Omit<Estimate, "sampledKeys">> {
  const [deadline, ours] = [sides.now() + maxMs, scanKeys(sides.store)];
  const small = { keys: 0, timedKeys: 0, msPerKey: [] as number[], differing: [] as Difference[] };
  const large = { keys: 0, timedKeys: 0, timedMs: 0, differing: [] as Difference[] };
  let scannedKeys = 0;
  for await (const scanned of scanKeys(sides.source)) {
    const page = scanned.filter(sides.exclusions.keeps);
    scannedKeys += scanned.length;
    const batches = await batchesOf(sides.source, page);
    const keys = batches.flatMap((batch) => (batch.isLarge ? [] : batch.keys));
    small.keys += keys.length;
    large.keys += page.length - keys.length;
    if (keys.length > 0 && small.msPerKey.length < TIMED_PAGES) {
      const start = sides.now();
      small.differing.push(...(await differencesIn(sides, keys, start)));
      small.timedKeys += keys.length;
      await missingOn(sides.source, (await ours.next()).value ?? []);
      small.msPerKey.push((sides.now() - start) / keys.length);
    }
    // In the order of the scan, which is a fair sample of their sizes.
    const largeKeys = new Set(batches.flatMap((batch) => (batch.isLarge ? batch.keys : [])));
    for (const key of page.filter((each) => largeKeys.has(each))) {
      if (large.timedMs > maxMs / 3) break;
      const start = sides.now();
      large.differing.push(...(await differencesIn(sides, [key], start)));
      large.timedKeys++;
      large.timedMs += sides.now() - start;
    }
    if (sides.now() > deadline) break;
  }
  const smallMs = small.keys && small.keys * Math.min(...small.msPerKey);
  const largeMs = large.keys && (large.keys * large.timedMs) / large.timedKeys;
  let [durationMs, differingKeys] = [sides.passes * (smallMs + largeMs), 0];
  for (const { keys, timedKeys, differing } of [small, large].filter((each) => each.differing.length > 0)) {
    const expected = (differing.length * keys) / timedKeys;
    // The first key alone shows what any request to the follower costs.
    const requestMs = await timeMending(sides, differing.slice(0, 1));
    const restMs = Math.max(0, (await timeMending(sides, differing)) - requestMs);
    durationMs += requestMs + (restMs * expected) / differing.length;
    differingKeys += expected;
  }
  return { keys: scannedKeys, durationMs, differingShare: differingKeys / Math.max(1, small.keys + large.keys) };
}
