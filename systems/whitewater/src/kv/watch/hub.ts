/**
 * All watches of this member. Watches that are up to date are told of changes as they are applied. Those that start in
 * the past, or whose reader was slow, read the store's history in limited steps until they are up to date. Nothing is
 * queued for a slow reader: the history is the queue.
 */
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
/** Events that are collected for all watches from one batch of changes. Further watches read it from the history. */
const MAX_COLLECTED = 1_000_000;
/** So many ranges are tried in the time that one key takes. */
const TRIES_PER_KEY = 32;

type WatchedStore = Pick<Store, "revision" | "compactRevision" | "history" | "isLoading">;

export class WatchHub {
  readonly #store: WatchedStore;
  readonly #all = new Set<WatchState>();
  readonly #current = new WatchesByKey();
  readonly #behind = new Set<WatchState>();
  #isCatchingUp = false;
  #large: WeakRef<LargeRevision> | undefined;
  #keyBytes = 0;
  /** Changes that some watches have not been told of yet. */
  readonly #pendingNotifications: (readonly KeyVersion[])[] = [];

  constructor(store: WatchedStore) {
    this.#store = store;
  }

  get size(): number {
    return this.#all.size;
  }

  get keyBytes(): number {
    return this.#keyBytes;
  }

  watch(options: WatchOptions, sink: WatchSink): Watcher {
    const { startRevision = 0 } = options;
    const { revision } = this.#store;
    const watching = new WatchState(options, startRevision > 0 ? startRevision : revision + 1, sink);
    this.#all.add(watching);
    this.#keyBytes += keyBytesOf(watching);
    if (watching.next <= revision) this.#fallBehind(watching);
    else this.#keepUp(watching);
    return {
      resume: () => {
        if (watching.state === "paused") this.#fallBehind(watching);
      },
      isCurrent: () => watching.state === "current" && this.#pendingNotifications.length === 0,
      cancel: () => this.#end(watching),
    };
  }

  changed(versions: readonly KeyVersion[]): void {
    if (this.#current.isEmpty && this.#pendingNotifications.length === 0) return;
    this.#pendingNotifications.push(versions);
    if (this.#pendingNotifications.length === 1) void runInSlices(this.#notifyAll());
  }

  /** Call this when the state was replaced. Every watch continues from where it was, or is told that it can't. */
  restored(): void {
    for (const watching of this.#all) if (watching.state !== "paused") this.#fallBehind(watching);
  }

  stop(): void {
    for (const watching of [...this.#all]) this.#end(watching);
  }

  #end(watching: WatchState): void {
    if (watching.state === "current") this.#current.remove(watching);
    watching.state = "ended";
    this.#behind.delete(watching);
    if (this.#all.delete(watching)) this.#keyBytes -= keyBytesOf(watching);
  }

  #keepUp(watching: WatchState): void {
    watching.state = "current";
    this.#current.add(watching);
  }

  #fallBehind(watching: WatchState): void {
    if (watching.state === "current") this.#current.remove(watching);
    watching.state = "behind";
    this.#behind.add(watching);
    if (this.#isCatchingUp) return;
    this.#isCatchingUp = true;
    setImmediate(() => void runInSlices(this.#catchUp()));
  }

  #send(watching: WatchState, events: readonly WatchEvent[]): void {
    if (events.length > 0 && !watching.sink.events(events, this.#store.revision)) this.#pause(watching);
  }

  #pause(watching: WatchState): void {
    if (watching.state === "ended") return;
    if (watching.state === "current") this.#current.remove(watching);
    this.#behind.delete(watching);
    watching.state = "paused";
  }

  /** Does one step for each watch that is behind, again and again until none is. */
  *#catchUp(): Steps<void> {
    // While the store loads a snapshot, watches stay behind. `restored` goes on with them.
    while (this.#behind.size > 0 && !this.#store.isLoading)
      for (const watching of [...this.#behind])
        if (watching.state === "behind" && !this.#store.isLoading) yield* this.#step(watching);
    this.#isCatchingUp = false;
  }

  *#step(watching: WatchState): Steps<void> {
    const { compactRevision, revision } = this.#store;
    if (watching.next < compactRevision) {
      this.#end(watching);
      watching.sink.compacted(compactRevision);
      return yield 1;
    }
    const { found, isWhole, large } = this.#store.history(watching.next, HISTORY_PER_STEP, LARGE_CHANGES);
    if (large !== undefined && found.length === 0) return yield* this.#sendLarge(watching, large);
    const events = eventsFor(watching, found, compactRevision);
    const last = isWhole ? revision : found.at(-1)!.modRevision;
    watching.next = Math.max(watching.next, last + 1);
    if (last >= revision) {
      this.#behind.delete(watching);
      this.#keepUp(watching);
    }
    this.#send(watching, events);
    yield 1 + found.length + bytesOf(events) / BYTES_PER_KEY;
  }

  /** The watch stays behind, and goes on after that revision. */
  *#sendLarge(watching: WatchState, { revision, blocks }: NonNullable<Changes["large"]>): Steps<void> {
    const known = this.#large?.deref();
    const large = known?.revision === revision ? known : yield* LargeRevision.of(revision, blocks);
    this.#large = new WeakRef(large);
    const { sink } = watching;
    const events = large.eventsFor(watching, this.#store.compactRevision);
    // A sink that takes them as they are needs to know only that there is one.
    const first = yield* firstOf(events, sink.manyEvents === undefined ? Number.POSITIVE_INFINITY : 1);
    if (watching.state !== "behind" || watching.next < this.#store.compactRevision) return;
    watching.next = revision + 1;
    if (sink.manyEvents === undefined || first.length === 0) this.#send(watching, first);
    else if (!sink.manyEvents(events, this.#store.revision)) this.#pause(watching);
  }

  /**
   * Reports changes in order, with a limited amount of work in each turn of the event loop. One revision may change
   * very many keys, and very many clients may watch one key.
   */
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
    const touched = new Set<WatchState>();
    let done = 0;
    let room = versions.length > LARGE_CHANGES ? 0 : MAX_COLLECTED;
    for (const version of versions) {
      const change = new Change(version, version.previous, this.#store.compactRevision);
      const tries = this.#current.visit(version.key, (watching) => {
        done++;
        const event = version.modRevision < watching.next ? undefined : watching.eventOf(change);
        if (event === undefined) return;
        if (room-- > 0) {
          watching.collected.push(event);
          touched.add(watching);
        } else {
          watching.collected = [];
          watching.next = Math.max(watching.next, versions[0]!.modRevision);
          this.#fallBehind(watching);
        }
      });
      done += 1 + tries / TRIES_PER_KEY;
      if (done < STEP_KEYS) continue;
      yield done;
      done = 0;
    }
    const next = versions.at(-1)!.modRevision + 1;
    for (const watching of touched) {
      const events = watching.collected;
      watching.collected = [];
      if (watching.state === "current" && watching.next < next) {
        watching.next = next;
        this.#send(watching, events);
      }
      done += Math.max(1, events.length) + bytesOf(events) / BYTES_PER_KEY;
      if (done < STEP_KEYS) continue;
      yield done;
      done = 0;
    }
  }
}

function eventsFor(watching: WatchState, versions: readonly KeyVersion[], compactRevision: number): WatchEvent[] {
  const events: WatchEvent[] = [];
  for (const version of versions) {
    if (!watching.covers(version.key) || version.isDeadAt(compactRevision)) continue;
    const event = watching.eventOf(new Change(version, version.previous, compactRevision));
    if (event !== undefined) events.push(event);
  }
  return events;
}

function* firstOf(events: LazyList<WatchEvent>, count: number): Steps<WatchEvent[]> {
  const first: WatchEvent[] = [];
  let seen = 0;
  for (const event of events) {
    if (event !== undefined && first.push(event) >= count) break;
    if (++seen % STEP_KEYS === 0) yield STEP_KEYS;
  }
  return first;
}

function bytesOf(events: readonly WatchEvent[]): number {
  let bytes = 0;
  for (const { kv } of events) bytes += kv.key.length + kv.value.length;
  return bytes;
}

const keyBytesOf = ({ key, end = "" }: WatchState): number => key.length + end.length;
