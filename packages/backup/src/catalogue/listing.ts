/** What `backups list` says of a store. */
import { columns } from "@coracle/base/cli";
import type { Gap } from "../format/names.ts";
import type { EventsRecord } from "../format/records.ts";
import { formatBytes, formatTime } from "../units.ts";
import { allShards, hasLog, newestMoment, restorableRanges, routesOf, sizeOf } from "./coverage.ts";
import { contains, formatRange, type TimeRange } from "./ranges.ts";
import type { Base, Catalogue } from "./types.ts";

export interface BaseSummary {
  readonly shard: number;
  readonly timeline: string;
  readonly index: number;
  readonly timeMs: number;
  readonly sizeBytes: number;
  readonly summary: string;
  readonly isEncrypted: boolean;
}

export interface GapSummary extends TimeRange {
  readonly shard: number;
  readonly reason: string;
}

export interface EventSummary {
  readonly shard: number;
  readonly timeMs: number;
  readonly text: string;
  /** The last restorable moment before it, for `--to-time`. */
  readonly toTime: string | null;
}

export interface StoreListing {
  readonly store: string;
  /** Whether it ever had any. */
  readonly hasData: boolean;
  readonly hasLog: boolean;
  readonly shards: readonly number[];
  /** Of the base backups, without the log. */
  readonly sizeBytes: number;
  readonly restorableAtMs: number | null;
  readonly ranges: readonly TimeRange[];
  readonly gaps: readonly GapSummary[];
  readonly bases: readonly BaseSummary[];
  readonly events: readonly EventSummary[];
}

const gapReasons: Record<Gap["cause"], string> = {
  log: "the members' log no longer continued the archive",
  clock: "the clock went back",
};

export function summarizeBase(base: Base): BaseSummary {
  const { shard, timeline, recipients } = base;
  const { position, timeMs, summary } = base.facts;
  return {
    shard,
    timeline,
    index: position.index,
    timeMs,
    sizeBytes: sizeOf(base),
    summary,
    isEncrypted: recipients.length > 0,
  };
}

export function summarizeStore(catalogue: Catalogue, records: readonly EventsRecord[]): StoreListing {
  const ranges = restorableRanges(catalogue);
  return {
    store: catalogue.store,
    hasData: catalogue.hasData,
    hasLog: hasLog(catalogue),
    shards: catalogue.shardSets.at(-1)?.shards ?? allShards(catalogue),
    sizeBytes: catalogue.bases.reduce((sum, base) => sum + sizeOf(base), 0),
    restorableAtMs: newestMoment(catalogue) ?? null,
    ranges,
    gaps: catalogue.gaps.map((gap) => summarizeGap(catalogue, gap)),
    bases: catalogue.bases.map(summarizeBase),
    events: summarizeEvents(catalogue, ranges, records),
  };
}

function summarizeGap(catalogue: Catalogue, { shard, timeline, timeMs, cause }: Gap): GapSummary {
  const routes = routesOf(catalogue, shard);
  const ends = routes.filter(({ base }) => base.timeline === timeline).map(({ toMs }) => toMs);
  const fromMs = ends.length > 0 ? Math.min(timeMs, Math.max(...ends)) : timeMs;
  const next = routes.findLast((route) => route.base.timeline !== timeline && route.fromMs >= fromMs);
  return { shard, fromMs, toMs: next?.fromMs ?? timeMs, reason: gapReasons[cause] };
}

function summarizeEvents({ bases }: Catalogue, ranges: readonly TimeRange[], records: readonly EventsRecord[]) {
  // Agents that overlap record an event twice.
  const unique = new Map<string, EventSummary>();
  for (const { shard, timeline, events } of records) {
    for (const { index, timeMs, text } of events) {
      // If the clock stepped back, a base backup with an earlier time may contain the event.
      const later = bases.find((base) => base.timeline === timeline && base.facts.position.index >= index);
      const beforeMs = Math.min(timeMs, later?.facts.timeMs ?? timeMs) - 1;
      const range = ranges.findLast(({ fromMs }) => fromMs <= beforeMs);
      const toTime = range ? formatTime(contains(range, beforeMs) ? beforeMs : range.toMs) : null;
      unique.set(`${shard} ${index} ${timeMs}`, { shard, timeMs, text, toTime });
    }
  }
  return beforeAllShards([...unique.values()].sort((a, b) => a.timeMs - b.timeMs));
}

const SAME_EVENT_MS = 10_000;

/** One FLUSHALL reaches the shards one after the other. Only a time before the first of them has all keys. */
export function beforeAllShards(events: readonly EventSummary[]): EventSummary[] {
  let group: EventSummary[] = [];
  return events.map((event) => {
    const isSoon = event.timeMs - (group.at(-1)?.timeMs ?? 0) <= SAME_EVENT_MS;
    group = isSoon && group.every(({ shard }) => shard !== event.shard) ? [...group, event] : [event];
    return { ...event, toTime: group[0]?.toTime ?? event.toTime };
  });
}

export function formatStore(listing: StoreListing): string {
  const { store, hasData, ranges, bases, gaps, events } = listing;
  const isSharded = bases.some(({ shard }) => shard > 0);
  const row = (when: string, shard: number, ...rest: string[]) => [
    when,
    ...(isSharded ? [`shard ${shard}`] : []),
    ...rest,
  ];
  const restorable = listing.hasLog ? ranges.map((range) => [formatRange(range)]) : [];
  const sections = {
    Restorable: ranges.length > 0 ? restorable : [["nothing"]],
    "Base backups": bases.map(({ timeMs, shard, summary, sizeBytes, isEncrypted }) =>
      row(formatTime(timeMs), shard, summary, formatBytes(sizeBytes), isEncrypted ? "encrypted" : ""),
    ),
    Gaps: gaps.map((gap) => row(formatRange(gap), gap.shard, gap.reason)),
    Events: events.map(({ timeMs, shard, text, toTime }) =>
      row(formatTime(timeMs), shard, text, toTime ? `before it: --to-time ${toTime}` : "no backup before it"),
    ),
  };
  const parts = Object.entries(sections)
    .filter(([, rows]) => rows.length > 0)
    .map(([title, rows]) => `  ${title}\n${columns(rows, { indent: "    " })}`);
  return [`Store ${store}${hasData ? "" : " (never held data)"}`, ...parts].join("\n");
}
