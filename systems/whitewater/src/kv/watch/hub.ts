/**
 * Delivers changes to all watches of this member. A watch is `current` (notified as changes are applied), `behind` (it
 * reads the store's history in limited steps to catch up) or `paused` (its client is slow, and nothing is buffered for
 * it). The generators yield a cost, in keys, so that `steps.ts` can spread the work over event-loop turns.
 */
import type { WhitewaterError } from "../../errors.ts";
import type { LazyList } from "../../proto/chunked.ts";
import type { Changes } from "../../store/history.ts";
import { BYTES_PER_KEY, runInSlices, STEP_KEYS, type Steps } from "../../store/steps.ts";
import type { Store } from "../../store/types.ts";
import type { KeyVersion } from "../../store/version.ts";
import type { WatchEvent, Watcher, WatchOptions, WatchSink } from "../types.ts";
import { WatchesByKey } from "./by-key.ts";
import { LARGE_CHANGES, LargeRevision } from "./large-revision.ts";
import { Change, WatchState } from "./watch-state.ts";

/** How many changes are read for one watch before the next one gets its turn. */
const HISTORY_PER_STEP = 1000;
/** Maximum events buffered for all watches from one batch. Beyond it, watches catch up from the history. */
const MAX_PENDING_EVENTS = 1_000_000;
/** Checking this many ranges takes about as long as reading one key. */
const RANGE_CHECKS_PER_KEY = 32;

type WatchedStore = Pick<Store, "revision" | "compactRevision" | "history" | "isLoading">;

export class WatchHub {
  readonly #store: WatchedStore;
  readonly #watches = new Set<WatchState>();
  readonly #currentWatches = new WatchesByKey();
  readonly #laggingWatches = new Set<WatchState>();
  #isCatchingUp = false;
  /** Shares a large revision's index among the watches that catch up on it. */
  #lastLargeRevision: WeakRef<LargeRevision> | undefined;
  #keyBytes = 0;
  /** Changes that not all watches have received yet. */
  readonly #pendingNotifications: (readonly KeyVersion[])[] = [];

  constructor(store: WatchedStore) {
    this.#store = store;
  }

  get size(): number {
    return this.#watches.size;
  }

  get keyBytes(): number {
    return this.#keyBytes;
  }

  watch(options: WatchOptions, sink: WatchSink): Watcher {
    const { startRevision = 0 } = options;
    const { revision } = this.#store;
    const watch = new WatchState(options, startRevision > 0 ? startRevision : revision + 1, sink);
    this.#watches.add(watch);
    this.#keyBytes += keyBytesOf(watch);
    if (watch.nextRevision <= revision) this.#markBehind(watch);
    else this.#markCurrent(watch);
    return {
      resume: () => {
        if (watch.state === "paused") this.#markBehind(watch);
      },
      isCurrent: () => watch.state === "current" && this.#pendingNotifications.length === 0,
      cancel: () => this.#end(watch),
    };
  }

  changed(versions: readonly KeyVersion[]): void {
    if (this.#currentWatches.isEmpty && this.#pendingNotifications.length === 0) return;
    this.#pendingNotifications.push(versions);
    // With more than one in the queue, `#notifyAll` is already running.
    if (this.#pendingNotifications.length === 1) void runInSlices(this.#notifyAll());
  }

  /** Call this when the state was replaced. Each watch resumes at its revision, or ends as compacted. */
  restored(): void {
    for (const watch of this.#watches) if (watch.state !== "paused") this.#markBehind(watch);
  }

  /** A watch that is ahead of a restored backup has seen writes that are lost, so its client must read again. */
  endWatchesAhead(): void {
    const { revision } = this.#store;
    for (const watch of this.#watches) {
      if (watch.nextRevision <= revision + 1) continue;
      this.#end(watch);
      watch.sink.compacted(revision);
    }
  }

  refuseAll(error: WhitewaterError): void {
    for (const watch of this.#watches) {
      this.#end(watch);
      watch.sink.refused?.(error);
    }
  }

  stop(): void {
    for (const watch of [...this.#watches]) this.#end(watch);
  }

  #end(watch: WatchState): void {
    if (watch.state === "current") this.#currentWatches.remove(watch);
    watch.state = "ended";
    this.#laggingWatches.delete(watch);
    if (this.#watches.delete(watch)) this.#keyBytes -= keyBytesOf(watch);
  }

  #markCurrent(watch: WatchState): void {
    watch.state = "current";
    this.#currentWatches.add(watch);
  }

  #markBehind(watch: WatchState): void {
    if (watch.state === "current") this.#currentWatches.remove(watch);
    watch.state = "behind";
    this.#laggingWatches.add(watch);
    if (this.#isCatchingUp) return;
    this.#isCatchingUp = true;
    setImmediate(() => void runInSlices(this.#catchUp()));
  }

  #send(watch: WatchState, events: readonly WatchEvent[]): void {
    if (events.length > 0 && !watch.sink.events(events, this.#store.revision)) this.#pause(watch);
  }

  #pause(watch: WatchState): void {
    if (watch.state === "ended") return;
    if (watch.state === "current") this.#currentWatches.remove(watch);
    this.#laggingWatches.delete(watch);
    watch.state = "paused";
  }

  /** Does one step for each watch that is behind, again and again until none is. */
  *#catchUp(): Steps<void> {
    // While the store loads a snapshot, watches stay behind. `restored` goes on with them.
    while (this.#laggingWatches.size > 0 && !this.#store.isLoading)
      for (const watch of [...this.#laggingWatches])
        if (watch.state === "behind" && !this.#store.isLoading) yield* this.#step(watch);
    this.#isCatchingUp = false;
  }

  *#step(watch: WatchState): Steps<void> {
    const { compactRevision, revision } = this.#store;
    if (watch.nextRevision < compactRevision) {
      this.#end(watch);
      watch.sink.compacted(compactRevision);
      return yield 1;
    }
    const { versions, isComplete, large } = this.#store.history(watch.nextRevision, HISTORY_PER_STEP, LARGE_CHANGES);
    if (large !== undefined && versions.length === 0) return yield* this.#sendLarge(watch, large);
    const events = eventsFor(watch, versions, compactRevision);
    const last = isComplete ? revision : versions.at(-1)!.modRevision;
    watch.nextRevision = Math.max(watch.nextRevision, last + 1);
    if (last >= revision) {
      this.#laggingWatches.delete(watch);
      this.#markCurrent(watch);
    }
    this.#send(watch, events);
    yield 1 + versions.length + bytesOf(events) / BYTES_PER_KEY;
  }

  /** Sends one revision with very many changes. The watch stays `behind`, and continues with the next revision. */
  *#sendLarge(watch: WatchState, { revision, blocks }: NonNullable<Changes["large"]>): Steps<void> {
    const cached = this.#lastLargeRevision?.deref();
    const large = cached?.revision === revision ? cached : yield* LargeRevision.of(revision, blocks);
    this.#lastLargeRevision = new WeakRef(large);
    const { sink } = watch;
    const events = large.eventsFor(watch, this.#store.compactRevision);
    // A sink with `manyEvents` reads the list itself, so it is enough to check that the list is not empty.
    const first = yield* takeEvents(events, sink.manyEvents === undefined ? Number.POSITIVE_INFINITY : 1);
    if (watch.state !== "behind" || watch.nextRevision < this.#store.compactRevision) return;
    watch.nextRevision = revision + 1;
    if (sink.manyEvents === undefined || first.length === 0) this.#send(watch, first);
    else if (!sink.manyEvents(events, this.#store.revision)) this.#pause(watch);
  }

  /** Reports changes in order, in slices: a revision may change very many keys, and a key may have many watches. */
  *#notifyAll(): Steps<void> {
    for (
      let versions = this.#pendingNotifications[0];
      versions !== undefined;
      versions = this.#pendingNotifications[0]
    ) {
      yield* this.#notify(versions);
      this.#pendingNotifications.shift();
    }
  }

  *#notify(versions: readonly KeyVersion[]): Steps<void> {
    const watchesWithEvents = new Set<WatchState>();
    let workInKeys = 0;
    // Nothing is buffered for a very large batch: its watches fall behind, and read it from the history.
    let eventsLeft = versions.length > LARGE_CHANGES ? 0 : MAX_PENDING_EVENTS;
    for (const version of versions) {
      const change = new Change(version, version.previous, this.#store.compactRevision);
      const rangeChecks = this.#currentWatches.forEachCovering(version.key, (watch) => {
        workInKeys++;
        const event = version.modRevision < watch.nextRevision ? undefined : watch.eventOf(change);
        if (event === undefined) return;
        if (eventsLeft-- > 0) {
          watch.pendingEvents.push(event);
          watchesWithEvents.add(watch);
        } else {
          watch.pendingEvents = [];
          watch.nextRevision = Math.max(watch.nextRevision, versions[0]!.modRevision);
          this.#markBehind(watch);
        }
      });
      workInKeys += 1 + rangeChecks / RANGE_CHECKS_PER_KEY;
      if (workInKeys < STEP_KEYS) continue;
      yield workInKeys;
      workInKeys = 0;
    }
    const next = versions.at(-1)!.modRevision + 1;
    for (const watch of watchesWithEvents) {
      const events = watch.pendingEvents;
      watch.pendingEvents = [];
      if (watch.state === "current" && watch.nextRevision < next) {
        watch.nextRevision = next;
        this.#send(watch, events);
      }
      workInKeys += Math.max(1, events.length) + bytesOf(events) / BYTES_PER_KEY;
      if (workInKeys < STEP_KEYS) continue;
      yield workInKeys;
      workInKeys = 0;
    }
  }
}

function eventsFor(watch: WatchState, versions: readonly KeyVersion[], compactRevision: number): WatchEvent[] {
  const events: WatchEvent[] = [];
  for (const version of versions) {
    if (!watch.covers(version.key) || version.isDeadAt(compactRevision)) continue;
    const event = watch.eventOf(new Change(version, version.previous, compactRevision));
    if (event !== undefined) events.push(event);
  }
  return events;
}

function* takeEvents(events: LazyList<WatchEvent>, count: number): Steps<WatchEvent[]> {
  const first: WatchEvent[] = [];
  let scanned = 0;
  for (const event of events) {
    if (event !== undefined && first.push(event) >= count) break;
    if (++scanned % STEP_KEYS === 0) yield STEP_KEYS;
  }
  return first;
}

function bytesOf(events: readonly WatchEvent[]): number {
  let bytes = 0;
  for (const { kv } of events) bytes += kv.key.length + kv.value.length;
  return bytes;
}

const keyBytesOf = ({ key, end = "" }: WatchState): number => key.length + end.length;
