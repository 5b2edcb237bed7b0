/**
 * All watches of this member. Watches that are up to date are told of changes as they are applied. Those that start in
 * the past, or whose reader was slow, read the store's history in limited steps until they are up to date. Nothing is
 * queued for a slow reader: the history is the queue.
 */
import { inTurns, type Steps, stepKeys } from "../../store/steps.ts";
import type { Store } from "../../store/types.ts";
import type { KeyVersion } from "../../store/version.ts";
import type { WatchEvent, Watcher, WatchOptions, WatchSink } from "../types.ts";
import { WatchesByKey } from "./by-key.ts";
import { Change, Watching } from "./watching.ts";

/** How many changes are read for one watch before the next one gets its turn. */
const historyPerStep = 1000;

type Watched = Pick<Store, "revision" | "compactRevision" | "history" | "isLoading">;

export class WatchHub {
  readonly #store: Watched;
  readonly #all = new Set<Watching>();
  readonly #current = new WatchesByKey();
  readonly #behind = new Set<Watching>();
  #isCatchingUp = false;
  /** Changes that some watches have not been told of yet. */
  readonly #untold: (readonly KeyVersion[])[] = [];

  constructor(store: Watched) {
    this.#store = store;
  }

  get size(): number {
    return this.#all.size;
  }

  watch(options: WatchOptions, sink: WatchSink): Watcher {
    const { startRevision = 0 } = options;
    const { revision } = this.#store;
    const watching = new Watching(options, startRevision > 0 ? startRevision : revision + 1, sink);
    this.#all.add(watching);
    if (watching.next <= revision) this.#fallBehind(watching);
    else this.#keepUp(watching);
    return {
      resume: () => {
        if (watching.state === "paused") this.#fallBehind(watching);
      },
      isCurrent: () => watching.state === "current" && this.#untold.length === 0,
      cancel: () => this.#end(watching),
    };
  }

  changed(versions: readonly KeyVersion[]): void {
    if (this.#current.isEmpty && this.#untold.length === 0) return;
    this.#untold.push(versions);
    if (this.#untold.length === 1) void inTurns(this.#tellAll());
  }

  /** Call this when the state was replaced. Every watch continues from where it was, or is told that it can't. */
  restored(): void {
    for (const watching of this.#all) if (watching.state !== "paused") this.#fallBehind(watching);
  }

  stop(): void {
    for (const watching of [...this.#all]) this.#end(watching);
  }

  #end(watching: Watching): void {
    if (watching.state === "current") this.#current.remove(watching);
    watching.state = "ended";
    this.#behind.delete(watching);
    this.#all.delete(watching);
  }

  #keepUp(watching: Watching): void {
    watching.state = "current";
    this.#current.add(watching);
  }

  #fallBehind(watching: Watching): void {
    if (watching.state === "current") this.#current.remove(watching);
    watching.state = "behind";
    this.#behind.add(watching);
    if (this.#isCatchingUp) return;
    this.#isCatchingUp = true;
    setImmediate(() => void inTurns(this.#catchUp()));
  }

  #send(watching: Watching, events: readonly WatchEvent[]): void {
    if (events.length === 0 || watching.sink.events(events, this.#store.revision) || watching.state === "ended") return;
    if (watching.state === "current") this.#current.remove(watching);
    this.#behind.delete(watching);
    watching.state = "paused";
  }

  /** Does one step for each watch that is behind, again and again until none is. */
  *#catchUp(): Steps<void> {
    // While the store loads a snapshot, watches stay behind. `restored` goes on with them.
    while (this.#behind.size > 0 && !this.#store.isLoading)
      for (const watching of [...this.#behind])
        if (watching.state === "behind" && !this.#store.isLoading) yield this.#step(watching);
    this.#isCatchingUp = false;
  }

  /** Returns the number of changes that it checked. */
  #step(watching: Watching): number {
    const { compactRevision, revision } = this.#store;
    if (watching.next < compactRevision) {
      this.#end(watching);
      watching.sink.compacted(compactRevision);
      return 1;
    }
    const { found, isWhole } = this.#store.history(watching.next, historyPerStep);
    const events = eventsFor(watching, found, compactRevision);
    const last = isWhole ? revision : found.at(-1)!.modRevision;
    watching.next = Math.max(watching.next, last + 1);
    if (last >= revision) {
      this.#behind.delete(watching);
      this.#keepUp(watching);
    }
    this.#send(watching, events);
    return 1 + found.length;
  }

  /**
   * Reports changes in order, with a limited amount of work in each turn of the event loop. One revision may change
   * very many keys, and very many clients may watch one key.
   */
  *#tellAll(): Steps<void> {
    for (let versions = this.#untold[0]; versions !== undefined; versions = this.#untold[0]) {
      yield* this.#tell(versions);
      this.#untold.shift();
    }
  }

  *#tell(versions: readonly KeyVersion[]): Steps<void> {
    const touched = new Set<Watching>();
    let done = 0;
    for (const version of versions) {
      done++;
      const change = new Change(version, this.#store.compactRevision);
      this.#current.visit(version.key, (watching) => {
        done++;
        const event = watching.eventOf(change);
        if (event === undefined) return;
        watching.collected.push(event);
        touched.add(watching);
      });
      if (done < stepKeys) continue;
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
      if (++done < stepKeys) continue;
      yield done;
      done = 0;
    }
  }
}

function eventsFor(watching: Watching, versions: readonly KeyVersion[], compactRevision: number): WatchEvent[] {
  const events: WatchEvent[] = [];
  for (const version of versions) {
    if (!watching.covers(version.key) || version.isDeadAt(compactRevision)) continue;
    const event = watching.eventOf(new Change(version, compactRevision));
    if (event !== undefined) events.push(event);
  }
  return events;
}
