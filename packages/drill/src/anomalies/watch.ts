/**
 * Checks watches: from its first revision up to the last that it delivered, each has every event once and in order.
 *
 * A watch may lag, so nothing is demanded beyond its last event, unless its client has found one overdue. An event is
 * known if its write was acknowledged with a revision, or if any watch has delivered it.
 */
import type { Finding, WorkloadOperation } from "./anomaly.ts";
import { isAnswered } from "./order.ts";
import { podOf } from "./words.ts";

/** A null value is a deletion. */
export type Change = readonly [name: string, value: number | null];
export type WatchEvent = readonly [revision: number, ...Change];

export type WatchInput =
  | { readonly op: "put" | "delete"; readonly changes: readonly Change[] }
  /** It sees the names that begin with `prefix`, and ends after `count` events, or at the revision `until`. */
  | {
      /** `progress` is a watch that also asks for progress notifications. */
      readonly op: "watch" | "progress";
      readonly from: number;
      readonly prefix?: string;
      readonly count?: number;
      readonly until?: number;
      readonly isImmediate?: boolean;
    };

export interface WatchOutput {
  /** What a write has caused, or a watch has delivered. */
  readonly events: readonly WatchEvent[];
  /** Each progress notification promises that all events up to its revision have come before it. */
  readonly progress?: readonly (readonly [revision: number, eventsBefore: number])[];
  /** A revision that the watch's own member has shown in one read after the other, while the watch did not reach it. */
  readonly overdue?: number;
}

type Operation = WorkloadOperation<WatchInput, WatchOutput>;

const eventText = ([revision, name, value]: WatchEvent): string =>
  `${value === null ? `the deletion of ${name}` : `the put of ${value} to ${name}`} at revision ${revision}`;

export function checkWatches(history: readonly Operation[]): Finding[] {
  const writes = history.filter(({ input }) => "changes" in input);
  const watches = history.filter(({ input }) => "from" in input);
  const known = new Map<string, readonly [WatchEvent, Operation]>();
  for (const write of writes) for (const event of write.output?.events ?? []) known.set(String(event), [event, write]);
  // Each change without an answer explains one more event.
  const unexplained = writes
    .filter((write) => !isAnswered(write) && !write.isRefused)
    .flatMap(({ input }) => ("from" in input ? [] : input.changes.map(String)));
  const invented = watches.flatMap((watch) =>
    (watch.output?.events ?? []).flatMap((event): Finding[] => {
      if (known.has(String(event))) return [];
      const at = unexplained.indexOf(String(event.slice(1)));
      const sentence = `A watch at ${podOf(watch)} delivered ${eventText(event)}, which no write explains.`;
      if (at < 0) return [{ kind: "invented-event", sentence, operations: [watch] }];
      unexplained.splice(at, 1);
      known.set(String(event), [event, watch]);
      return [];
    }),
  );
  const events = [...known.values()];
  return [...invented, ...watches.flatMap((watch) => checkWatch(watch, events))];
}

function checkWatch(watch: Operation, known: readonly (readonly [WatchEvent, Operation])[]): Finding[] {
  if (!("from" in watch.input) || !watch.output) return [];
  const { from, prefix = "" } = watch.input;
  const finding = (kind: string, what: string, ...others: Operation[]): Finding[] => [
    { kind, sentence: `A watch from revision ${from} at ${podOf(watch)} ${what}.`, operations: [...others, watch] },
  ];
  const delivered = new Set<string>();
  let last = 0;
  for (const event of watch.output.events) {
    if (!event[1].startsWith(prefix))
      return finding("invented-event", `delivered ${eventText(event)}, outside its prefix`);
    if (event[0] < from) return finding("duplicate-event", `went back to ${eventText(event)}`);
    if (delivered.has(String(event))) return finding("duplicate-event", `delivered ${eventText(event)} twice`);
    if (event[0] < last) return finding("reordered-events", `delivered ${eventText(event)} after revision ${last}`);
    delivered.add(String(event));
    last = event[0];
  }
  const isDue = ([revision, name]: WatchEvent): boolean =>
    revision >= from && revision <= last && name.startsWith(prefix);
  const missed = known.find(([event]) => isDue(event) && !delivered.has(String(event)));
  if (missed) return finding("missed-event", `reached revision ${last} without ${eventText(missed[0])}`, missed[1]);
  const { events, progress = [], overdue } = watch.output;
  // It has all that is due, in order. So only the event after a notification, or one beyond the last, can be late.
  const undelivered = known.filter(
    ([[revision, name]]) => revision >= from && revision > last && name.startsWith(prefix),
  );
  for (const [revision, eventsBefore] of progress) {
    const [before, after] = [events[eventsBefore - 1], events[eventsBefore]];
    const late = (after ? [after] : undelivered.map(([event]) => event)).find(([at]) => at <= revision);
    if (late) return finding("missed-event", `reported progress up to revision ${revision} without ${eventText(late)}`);
    if (before && before[0] > revision)
      return finding("reordered-events", `reported progress up to revision ${revision} after ${eventText(before)}`);
  }
  if (overdue === undefined) return [];
  const write = known.find(([[revision]]) => revision === overdue)?.slice(1) ?? [];
  const what = `stayed silent for seconds, while that member answered reads with the change of revision ${overdue}`;
  return finding("silent-watch", what, ...(write as Operation[]));
}
