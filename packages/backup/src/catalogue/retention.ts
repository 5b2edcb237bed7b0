/** Decides what has left the recovery window. */
import type { Gap, Span } from "../format/names.ts";
import { DAY_MS } from "../units.ts";
import { continues } from "./branches.ts";
import { allShards, hasLog, newestMoment } from "./coverage.ts";
import type { Base, Catalogue } from "./types.ts";

export interface RetentionPolicy {
  readonly windowMs: number;
  /** The longest scheduled time between two base backups. */
  readonly periodMs: number;
}

export interface Expired {
  /** Where the window begins, or 0 if the archive is younger. */
  readonly cutoffMs: number;
  readonly bases: readonly Base[];
  readonly spans: readonly Span[];
  readonly gaps: readonly Gap[];
}

export function findExpired(catalogue: Catalogue, policy: RetentionPolicy, nowMs: number): Expired {
  const { bases, branches, gaps } = catalogue;
  const cutoffMs = windowStart(catalogue, policy, nowMs);
  const isOld = (base: Base) => base.facts.timeMs <= cutoffMs;
  const inWindow = bases.filter((base) => !isOld(base));
  const kept = new Set<Base | Span | undefined>(
    hasLog(catalogue)
      ? inWindow
      : [bases.findLast(isOld), ...thinOut(inWindow, windowStart(catalogue, { ...policy, windowMs: DAY_MS }, nowMs))],
  );
  for (const shard of allShards(catalogue)) {
    kept.add(bases.findLast((base) => base.shard === shard));
    kept.add(bases.findLast((base) => base.shard === shard && !base.facts.isEmpty));
  }
  const holders = lastHolders(bases);
  for (const base of holders.values()) kept.add(base);
  // Backups of 0.2.0 don't say which keys they have, so the last of them may be the only one with some.
  if (holders.size > 0) kept.add(bases.findLast(({ facts }) => facts.holds === undefined));
  // The files that are left of a damaged backup may still have its keys.
  const lost = catalogue.unreadableBases.flatMap((base) => base.lost ?? []);
  const isSpent = (base: Base) => isOld(base) && (base.facts.holds ?? []).every((key) => holders.has(key));
  for (const branch of branches.filter(({ tip }) => tip.untilMs >= cutoffMs)) {
    const start = bases.findLast((base) => isOld(base) && continues(branch, base));
    const startIndex = start?.facts.position.index ?? -1;
    const first = branch.spans.findLastIndex(({ after, fromMs }) => after.index <= startIndex && fromMs <= cutoffMs);
    for (const needed of [start, ...branch.spans.slice(Math.max(0, first))]) kept.add(needed);
  }
  const timelines = new Set([...kept].map((each) => each?.timeline));
  return {
    cutoffMs,
    bases: [...bases.filter((base) => !kept.has(base)), ...lost.filter(isSpent)],
    spans: [...new Set(branches.flatMap(({ spans }) => spans))].filter((span) => !kept.has(span)),
    gaps: gaps.filter(({ timeMs, timeline }) => timeMs < cutoffMs && !timelines.has(timeline)),
  };
}

/** For each key or wallet, the newest backup that has it. */
const lastHolders = (bases: readonly Base[]): Map<string, Base> =>
  new Map(bases.flatMap((base) => (base.facts.holds ?? []).map((key) => [key, base] as const)));

/**
 * Backups age only as newer ones succeed. The window ends at the newest restorable moment, and the time between two base
 * backups counts for a day or one period at most. So neither an outage nor a clock that jumps a year ahead expires them all.
 */
function windowStart(catalogue: Catalogue, { windowMs, periodMs }: RetentionPolicy, nowMs: number): number {
  let timeMs = Math.min(nowMs, newestMoment(catalogue) ?? 0);
  let leftMs = windowMs;
  for (const { facts } of catalogue.bases.toReversed()) {
    if (facts.timeMs > timeMs) continue;
    const stepMs = Math.min(timeMs - facts.timeMs, Math.max(DAY_MS, periodMs));
    if (stepMs >= leftMs) return timeMs - leftMs;
    leftMs -= stepMs;
    timeMs = facts.timeMs;
  }
  return 0;
}

/** Keeps the last full copy of each day, and all from `recentMs` on. */
function thinOut(bases: readonly Base[], recentMs: number): Base[] {
  const dayOf = (base: Base | undefined) => base && Math.floor(base.facts.timeMs / DAY_MS);
  return bases.filter((base, at) => base.facts.timeMs >= recentMs || dayOf(base) !== dayOf(bases[at + 1]));
}
