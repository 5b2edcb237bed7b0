/** The state of one watch: its key range, and the next revision to send. */
import { type KeyVersion, toKeyValue } from "../../store/version.ts";
import type { WatchEvent, WatchOptions, WatchSink } from "../types.ts";

/**
 * `current`: told of changes as they happen. `behind`: reads history to catch up. `paused`: its sink wants nothing for
 * now. Invariant: every event that it wants before `nextRevision` has been sent, and no later one, so nothing is lost
 * or repeated when the state changes.
 */
export class WatchState {
  readonly key: string;
  /** End of the range; undefined: to the last key. */
  readonly end: string | undefined;
  readonly isSingle: boolean;
  readonly sink: WatchSink;
  readonly options: WatchOptions;
  state: "current" | "behind" | "paused" | "ended" = "behind";
  nextRevision: number;
  /** Events found in the current batch of changes. */
  pendingEvents: WatchEvent[] = [];

  constructor(options: WatchOptions, nextRevision: number, sink: WatchSink) {
    const { key, rangeEnd = "" } = options;
    this.key = key;
    this.isSingle = rangeEnd === "";
    this.end = rangeEnd === "\0" ? undefined : rangeEnd;
    this.options = options;
    this.nextRevision = nextRevision;
    this.sink = sink;
  }

  covers(key: string): boolean {
    if (this.isSingle) return key === this.key;
    return key >= this.key && (this.end === undefined || key < this.end);
  }

  /** Returns the event for a change, if this watch wants that kind. */
  eventOf(change: Change): WatchEvent | undefined {
    const { version } = change;
    if (version.isTombstone ? this.options.noDelete === true : this.options.noPut === true) return undefined;
    return this.options.prevKv === true ? change.eventWithPrevious() : change.event();
  }
}

/** A change and its events, which are created once and shared by all watches. */
export class Change {
  readonly version: KeyVersion;
  readonly #previous: KeyVersion | undefined;
  readonly #compactRevision: number;
  #event: WatchEvent | undefined;
  #eventWithPrevious: WatchEvent | undefined;

  constructor(version: KeyVersion, previous: KeyVersion | undefined, compactRevision: number) {
    this.version = version;
    this.#previous = previous;
    this.#compactRevision = compactRevision;
  }

  event(): WatchEvent {
    this.#event ??= { type: this.version.isTombstone ? "delete" : "put", kv: toKeyValue(this.version) };
    return this.#event;
  }

  /** Values from before the compacted revision count as unknown, and are left out even if the store still has them. */
  eventWithPrevious(): WatchEvent {
    const previous = this.#previous;
    if (this.version.modRevision - 1 < this.#compactRevision) return this.event();
    this.#eventWithPrevious ??= {
      ...this.event(),
      prevKv: previous?.isTombstone === false ? toKeyValue(previous) : undefined,
    };
    return this.#eventWithPrevious;
  }
}
