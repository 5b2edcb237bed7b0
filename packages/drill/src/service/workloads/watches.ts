/** Two clients write, and six watch. Each watch resumes after the last one's revision, at the next member. */
import { setTimeout as delay } from "node:timers/promises";
import type { Change, WatchInput as In, WatchOutput as Out, WatchEvent } from "../../anomalies/watch.ts";
import type { Round, RoundPlan, Script } from "../../client-workload.ts";
import { DrillError } from "../../errors.ts";
import type { EtcdChannel } from "../etcd.ts";
import type { Event, KeyRange, Request } from "../etcd-messages.ts";
import { awaitsAnswer, type EtcdCommands, numberIn } from "./client.ts";
import { COMPACTED, eventsIn, put, rangeOf, requireMended, revisionOf, txn } from "./etcd-requests.ts";

const NAMES = ["x", "y", "z"];
/** Large transactions make a round's history longer than the 1,000 events that a server may send at once. */
const MANY_NAMES = Array.from({ length: 60 }, (_, n) => `k${n}`);
const LARGE_SHARE = 0.15;
/**
 * Some resume often. The others stay, and so are there when a member loses the leader or catches up, or when a watch on
 * another prefix ends.
 */
const WATCHERS = [
  { count: 4 },
  { count: 500 },
  { count: 2000 },
  { count: 2, prefix: "y" },
  { count: 2000, prefix: "z" },
];
const WATCH_MS = 20_000;
/** An event is overdue once so many reads have shown its change. A member that is frozen or slow answers none. */
const OVERDUE_READS = 10;
const READ_EVERY_MS = 500;
const REPLAY_SHARE = 0.1;
const PROGRESS_SHARE = 0.5;
const PROGRESS_EVERY_MS = 100;
const DELETE_SHARE = 0.2;

type Scope = (typeof WATCHERS)[number];

export function planWatches({ random, operations, value }: Round): RoundPlan<In, Out> {
  /** Where replays begin. */
  let first: number | undefined;
  const putOf = (names: readonly string[]): In => ({ op: "put", changes: names.map((name) => [name, value()]) });
  /** Returns the revision of a new write. */
  function* mark(): Script<In, Out, number> {
    for (;;) {
      const outcome = yield putOf(["mark"]);
      if (outcome.kind === "done") return outcome.output.events[0]?.[0] ?? 0;
    }
  }
  /** Returns the revision to resume from; undefined if the service no longer has it, or withholds the last events. */
  function* watch(from: number, end: Scope | { until: number }): Script<In, Out, number | undefined> {
    const asksForProgress = operations.includes("progress") && random.chance(PROGRESS_SHARE);
    const outcome = yield { op: asksForProgress ? "progress" : "watch", from, ...end };
    if (outcome.kind !== "done") return outcome.reason === COMPACTED ? undefined : from;
    if ("until" in end && outcome.output.overdue !== undefined) return undefined;
    return Math.max(from, ...outcome.output.events.map(([revision]) => revision + 1));
  }
  function* writer(): Script<In, Out> {
    for (;;) {
      const few = NAMES.slice(random.int(NAMES.length)).slice(0, 1 + random.int(2));
      const names = random.chance(LARGE_SHARE) ? MANY_NAMES : few;
      yield random.chance(DELETE_SHARE) ? { op: "delete", changes: [[random.pick(NAMES), null]] } : putOf(names);
    }
  }
  function* watcher(scope: Scope): Script<In, Out> {
    for (;;) {
      let from: number | undefined = yield* mark();
      first ??= from;
      while (from !== undefined) from = yield* watch(random.chance(REPLAY_SHARE) ? (first ?? from) : from, scope);
      first = undefined;
    }
  }
  /** Begins where a server passes from its history to new events: at the newest revision, or just after it. */
  function* edgeWatcher(): Script<In, Out> {
    for (;;) yield { op: "watch", from: (yield* mark()) + random.pick([0, 0, 1]), count: 1, isImmediate: true };
  }
  function* finish(): Script<In, Out> {
    const until = yield* mark();
    for (let from = first; from !== undefined && from <= until;) from = yield* watch(from, { until });
  }
  return { clients: [writer(), writer(), ...WATCHERS.map(watcher), edgeWatcher()], finish: finish() };
}

/** Longer than the default plan. */
export const LONG_WATCH_MS = 180_000;
/** One for each member, with up to five. */
const LONG_WATCHERS = [0, 1, 2, 3, 4];

/**
 * Each watch stays at one member until it breaks, and then resumes there. So it is open while that member is cut off,
 * loses the leadership, or catches up from a snapshot.
 */
export function planLongWatches({ random, operations, value }: Round): RoundPlan<In, Out> {
  let newest = 0;
  function* write(): Script<In, Out> {
    const name = random.pick(NAMES);
    const isDeletion = newest > 0 && random.chance(DELETE_SHARE);
    const outcome = yield { op: isDeletion ? "delete" : "put", changes: [[name, isDeletion ? null : value()]] };
    // Some versions of etcd lose a deletion at the revision at which a watch begins.
    if (outcome.kind === "done" && !isDeletion) newest = Math.max(newest, outcome.output.events[0]?.[0] ?? 0);
  }
  function* writer(): Script<In, Out> {
    for (;;) yield* write();
  }
  function* watcher(at: number): Script<In, Out> {
    while (newest === 0) yield* write();
    const scope = at >= NAMES.length && { prefix: random.pick(NAMES) };
    for (let from = newest; ;) {
      const op = operations.includes("progress") && random.chance(PROGRESS_SHARE / 2) ? "progress" : "watch";
      const outcome = yield { op, from, at, ...scope };
      if (outcome.kind === "done") from = Math.max(from, ...outcome.output.events.map(([revision]) => revision + 1));
      else if (outcome.reason === COMPACTED) from = newest;
    }
  }
  return { clients: [writer(), writer(), ...LONG_WATCHERS.map(watcher)] };
}

const eventOf = (key: string, { kv, isDeletion }: Event): WatchEvent => [
  kv.modRevision,
  kv.key.replace(`${key}:`, ""),
  isDeletion ? null : numberIn(kv.value),
];

/** Resolves with a revision that the member has long had, and that is beyond `reached`. Rejects when `signal` aborts. */
async function findOverdue(etcd: EtcdChannel, range: KeyRange, reached: () => number, signal: AbortSignal) {
  let [awaited, reads] = [0, 0];
  while (reads < OVERDUE_READS) {
    await delay(READ_EVERY_MS, undefined, { signal });
    // A serializable read shows what this very member has applied.
    const { kvs } = await etcd.call("KV/Range", { ...range, serializable: true });
    if (awaited > reached()) reads++;
    else [awaited, reads] = [Math.max(0, ...kvs.map(({ modRevision }) => modRevision)), 0];
  }
  return awaited;
}

/** What a watch has delivered counts also if it then breaks. Only whole replies are taken, and so whole revisions. */
async function watchEvents(etcd: EtcdChannel, key: string, input: Extract<In, { from: number }>, timeUp: AbortSignal) {
  const { from, prefix = "", count = Infinity, until = Infinity } = input;
  const range = rangeOf(`${key}:${prefix}`);
  const events: WatchEvent[] = [];
  const reached = (): number => events.at(-1)?.[0] ?? from - 1;
  const end = new AbortController();
  const signal = AbortSignal.any([timeUp, end.signal]);
  const progress: [revision: number, eventsBefore: number][] = [];
  let silence: Out | undefined;
  let timer: NodeJS.Timeout | undefined;
  const askForProgress = (send: (request: Request<"Watch/Watch">) => void): void => {
    if (input.op !== "progress") return;
    send({ progressRequest: {} });
    timer = setInterval(send, PROGRESS_EVERY_MS, { progressRequest: {} });
  };
  const output = (): Out => ({ events, ...(progress.length > 0 && { progress }) });
  const giveUp = (overdue: number): void => {
    silence = { events: [...events], overdue };
    end.abort();
  };
  findOverdue(etcd, range, reached, signal).then(giveUp, () => {});
  try {
    const createRequest = { ...range, startRevision: from };
    for await (const reply of etcd.stream("Watch/Watch", { createRequest }, signal, askForProgress)) {
      events.push(...eventsIn(reply).map((event) => eventOf(key, event)));
      if (events.length >= count || reached() >= until) return output();
      if (reply.created || reply.events.length > 0) continue;
      // Of the notifications between two events, the last one promises the most.
      if (progress.at(-1)?.[1] === events.length) progress.pop();
      progress.push([revisionOf(reply), events.length]);
    }
    throw new DrillError("not-settled", "the watch ended");
  } catch (error) {
    if (silence || events.length > 0) return silence ?? output();
    throw signal.aborted ? new DrillError("not-settled", "the watch delivered nothing") : error;
  } finally {
    clearInterval(timer);
    end.abort();
  }
}

/** Returns the revision of the changes; undefined if there was nothing to delete. */
async function write(etcd: EtcdChannel, key: string, changes: readonly Change[]): Promise<number | undefined> {
  const [[name, value]] = changes as [Change];
  if (changes.length > 1) {
    const puts = changes.map(([each, itsValue]) => put(`${key}:${each}`, String(itsValue)));
    return (await txn(etcd, puts)).revision;
  }
  if (value !== null) return revisionOf(await etcd.call("KV/Put", { key: `${key}:${name}`, value: String(value) }));
  const reply = await etcd.call("KV/DeleteRange", { key: `${key}:${name}` });
  return reply.deleted > 0 ? revisionOf(reply) : undefined;
}

export const etcdWatches: EtcdCommands<In, Out> = {
  operations: { watch: "Watch", progress: "progress notifications", put: "Put", delete: "DeleteRange" },
  waitMs: (input) => ("from" in input ? WATCH_MS : 0),
  movesOnAfter: (input) => "from" in input,
  async perform(etcd, key, input, signal) {
    if (input.op === "progress") await requireMended(etcd, 15220);
    if ("from" in input) return watchEvents(etcd, key, input, signal);
    const revision = await write(etcd, key, input.changes);
    return { events: revision === undefined ? [] : input.changes.map((change): WatchEvent => [revision, ...change]) };
  },
};

export const etcdLongWatches: EtcdCommands<In, Out> = {
  ...etcdWatches,
  waitMs: (input) => ("from" in input ? LONG_WATCH_MS : 0),
  memberOf: (input) => ("from" in input ? input.at : undefined),
  allows: (conduct, input) => awaitsAnswer(conduct) || !("from" in input),
};
