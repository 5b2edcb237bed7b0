/**
 * Spans form a tree, because each names the one that it continues. A path in it is a true history, whatever other agents
 * wrote meanwhile. That takes neither a lock nor conditional writes, which not every destination has.
 */
import { type SegmentName, type Span, spanId } from "../format/names.ts";
import type { Position } from "../source.ts";
import type { Base, Branch, Tip } from "./types.ts";

/** The last span of each writer. The end of any other is in its successor's name. */
export function openSpans(spans: readonly Span[]): Span[] {
  const ids = new Set(spans.map(spanId));
  return spans.filter(({ writer, number }) => !ids.has(spanId({ writer, number: number + 1 })));
}

export function tipOf(span: Span, last: SegmentName | undefined): Tip {
  if (!last) return { position: span.after, untilMs: span.fromMs, writtenMs: span.fromMs, segments: 0 };
  const position = { epoch: span.epoch, index: last.lastIndex };
  return { position, untilMs: last.untilMs, writtenMs: last.writtenMs, segments: last.number + 1 };
}

/** A branch for each tip that no span continues, oldest first. */
export function branchesOf(spans: readonly Span[], tips: readonly (readonly [Span, Tip])[]): Branch[] {
  const byId = new Map(spans.map((span) => [spanId(span), span]));
  const continued = new Set(spans.map(({ parent }) => parent && `${spanId(parent)}-${parent.segments}`));
  const pathTo = (last: Span) => {
    // Iterating a set visits what is added meanwhile, and ends even if the names form a cycle.
    const path = new Set([last]);
    for (const { parent } of path) path.add((parent && byId.get(spanId(parent))) ?? last);
    return [...path].reverse();
  };
  return tips
    .filter(([span, tip]) => !continued.has(`${spanId(span)}-${tip.segments}`))
    .map(([span, tip]) => ({ shard: span.shard, timeline: span.timeline, spans: pathTo(span), tip }))
    .sort((a, b) => a.tip.untilMs - b.tip.untilMs || a.tip.position.index - b.tip.position.index);
}

/** Whether the branch passes through the base's last entry, so that its later entries can be applied to the base. */
export const continues = (branch: Branch, { timeline, facts }: Base): boolean =>
  passesThrough(branch, timeline, facts.position);

export function passesThrough(
  { timeline, spans, tip }: Branch,
  ofTimeline: string,
  { epoch, index }: Position,
): boolean {
  const start = spans[0]?.after ?? tip.position;
  if (timeline !== ofTimeline || index < start.index || index > tip.position.index) return false;
  return (spans.findLast(({ after }) => after.index < index) ?? start).epoch === epoch;
}
