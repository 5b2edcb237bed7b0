/** Which moments can be restored: those that a base backup and its log reach in every shard that may have existed. */
import { rangeName } from "../format/block-range.ts";
import { type Hole, type Mismatch, spanId } from "../format/names.ts";
import { rangesOf } from "./block-ranges.ts";
import { continues } from "./branches.ts";
import { ignoringMismatches, mismatchesAfter } from "./mismatches.ts";
import { contains, subtract, type TimeRange, union } from "./ranges.ts";
import type { Base, Branch, Catalogue } from "./types.ts";

/** A way to restore a shard to any moment of the range. */
export interface Route extends TimeRange {
  readonly base: Base;
  readonly branch: Branch | undefined;
  /** In a plan: the entries after it are known to be later than its moment. */
  readonly lastIndex?: number;
}

/** A new shard that is empty this soon is taken to have been empty from its start. */
const NEW_SHARD_MS = 10_000;
const LEAVING_MS = 60_000;
const always: TimeRange = { fromMs: 0, toMs: Number.MAX_SAFE_INTEGER };

export const hasLog = ({ bases }: Catalogue): boolean => bases.some((base) => base.hasLog);

/** Of backups together. A range of blocks counts once, however many name it. */
export function sizeOf(...bases: readonly Base[]): number {
  const ranges = new Map(bases.flatMap(rangesOf).map((range) => [rangeName(range), range]));
  return [...bases.flatMap(({ files }) => files), ...ranges.values()].reduce((sum, each) => sum + each.sizeBytes, 0);
}

/** A backup that lacks an object can't be restored, but it still tells what the store has had. */
export function withLostBases(catalogue: Catalogue): Catalogue {
  const bases = [...catalogue.bases, ...catalogue.unreadableBases.flatMap(({ lost }) => lost ?? [])];
  return { ...catalogue, bases: bases.sort((a, b) => a.facts.timeMs - b.facts.timeMs) };
}

/** Also those that were removed. */
export const allShards = ({ shardSets, bases }: Catalogue): number[] =>
  [...new Set([...shardSets.flatMap(({ shards }) => shards), ...bases.map(({ shard }) => shard)])].sort(
    (a, b) => a - b,
  );

/** The holes that a replay of the branch would meet after the base. */
export const holesAfter = (holes: readonly Hole[], { spans }: Branch, base: Base): Hole[] =>
  holes.filter(
    (hole) => hole.lastIndex > base.facts.position.index && spans.some((span) => spanId(span) === spanId(hole)),
  );

/** What makes a replay fail, or go wrong, after some time. */
export const faultsAfter = ({ holes, mismatches }: Catalogue, branch: Branch | undefined, base: Base) => [
  ...(branch ? holesAfter(holes, branch, base) : []),
  ...mismatchesAfter(mismatches, base),
];

/** The best comes first: the newest base, with the longest log. */
export function routesOf(catalogue: Catalogue, shard: number): Route[] {
  const { bases, branches } = catalogue;
  const from = (base: Base): Route[] => {
    const fromMs = base.facts.timeMs;
    const logs = branches.filter((branch) => continues(branch, base));
    if (logs.length === 0) return [{ base, branch: undefined, fromMs, toMs: fromMs }];
    return logs.map((branch) => {
      const endMs = Math.min(branch.tip.untilMs, ...faultsAfter(catalogue, branch, base).map((fault) => fault.fromMs));
      return { base, branch, fromMs, toMs: Math.max(fromMs, endMs) };
    });
  };
  return bases
    .filter((base) => base.shard === shard)
    .flatMap(from)
    .reverse();
}

/** The mismatch for whose sake the catalogue does not offer this moment. */
export function mismatchAt(catalogue: Catalogue, timeMs: number, only?: number): Mismatch | undefined {
  const routesAt = (each: Catalogue, shard: number) => routesOf(each, shard).filter((route) => contains(route, timeMs));
  return catalogue.mismatches.find(
    (mismatch) =>
      mismatch.shard === (only ?? mismatch.shard) &&
      routesAt(catalogue, mismatch.shard).length === 0 &&
      routesAt(ignoringMismatches(catalogue), mismatch.shard).some(
        ({ base }) => mismatch.fromMs < timeMs && mismatchesAfter([mismatch], base).length > 0,
      ),
  );
}

/** When the shard may have held data. Between two sightings, the shards of both count. */
function lifetimeOf({ shardSets, bases }: Catalogue, shard: number): TimeRange[] {
  if (shardSets.length === 0) return [always];
  return shardSets.flatMap(({ shards, sinceMs }, at) => {
    if (!shards.includes(shard)) return [];
    const toMs = (shardSets[at + 1]?.timeMs ?? always.toMs) - 1;
    if (at === 0) return { fromMs: always.fromMs, toMs };
    const isNew = !shardSets[at - 1]?.shards.includes(shard);
    const first = bases.find((base) => base.shard === shard && base.facts.timeMs > sinceMs);
    const beganEmpty =
      isNew && first?.facts.isEmpty && (first.isOrigin || first.facts.timeMs - sinceMs <= NEW_SHARD_MS);
    return { fromMs: beganEmpty ? first.facts.timeMs : sinceMs + 1, toMs };
  });
}

/** Of the whole store, or of one shard. */
export function restorableRanges(catalogue: Catalogue, only?: number): TimeRange[] {
  if (only !== undefined) return union(routesOf(catalogue, only));
  const shards = allShards(catalogue).map((shard) => ({ shard, routes: routesOf(catalogue, shard) }));
  const holes = shards.flatMap(({ shard, routes }) => subtract(lifetimeOf(catalogue, shard), routes));
  return subtract(
    shards.flatMap(({ routes }) => routes),
    holes,
  );
}

/**
 * The last seconds of a removed shard are never archived, so they are not offered. But it had usually been drained by
 * then. Whether the store can be tried without such a shard; `BackupSystem.rebuild` has the last word.
 */
export function lacksOnlyLeavingShards(catalogue: Catalogue, timeMs: number): boolean {
  const lacking = allShards(catalogue).flatMap((shard) => {
    const lifetime = union(lifetimeOf(catalogue, shard)).filter((range) => contains(range, timeMs));
    return routesOf(catalogue, shard).some((route) => contains(route, timeMs)) ? [] : lifetime;
  });
  return lacking.length > 0 && lacking.every(({ toMs }) => toMs - timeMs <= LEAVING_MS);
}

/** Leaves out the timelines after which the clock went back: they look newer than they are. */
export function onPresentClock(catalogue: Catalogue): Catalogue {
  const ended = new Set(catalogue.gaps.filter(({ cause }) => cause === "clock").map(({ timeline }) => timeline));
  const isPresent = ({ timeline }: Base | Branch) => !ended.has(timeline);
  return { ...catalogue, bases: catalogue.bases.filter(isPresent), branches: catalogue.branches.filter(isPresent) };
}

export const newestMoment = (catalogue: Catalogue, only?: number): number | undefined =>
  restorableRanges(onPresentClock(catalogue), only).at(-1)?.toMs;
