/**
 * Caches encoded events, so that those sent to many watches are encoded only once. Watches of the same keys are
 * notified one after the other, so it is enough to remember the last events.
 */
import type { WatchEvent } from "../../kv/types.ts";
import { watchResponse } from "../../proto/watch.ts";
import { MAX_SMALL_BYTES, MAX_SMALL_ROWS } from "../large-response.ts";
import { sizeOfEvent } from "./fragments.ts";

export type EventDraft = NonNullable<Parameters<typeof watchResponse.encode>[0]["events"]>[number];

export class SharedEvents {
  readonly #maxBytes: number;
  #last: readonly WatchEvent[] = [];
  #encoded: Buffer | undefined;

  /** `fragmentBytes` is the size above which an answer may have to be split. */
  constructor(fragmentBytes: number) {
    this.#maxBytes = Math.min(MAX_SMALL_BYTES, fragmentBytes);
  }

  /** Encodes a WatchResponse with only the events. Undefined if they are too large to encode at once. */
  encode(events: readonly WatchEvent[]): Buffer | undefined {
    if (this.#encoded !== undefined && isSame(events, this.#last)) return this.#encoded;
    if (!this.#isSmall(events)) return undefined;
    this.#last = events;
    this.#encoded = watchResponse.encode({ events: events.map(eventDraft) });
    return this.#encoded;
  }

  #isSmall(events: readonly WatchEvent[]): boolean {
    if (events.length > MAX_SMALL_ROWS) return false;
    let bytes = 0;
    for (const event of events) {
      bytes += sizeOfEvent(event);
      if (bytes > this.#maxBytes) return false;
    }
    return true;
  }
}

const isSame = (events: readonly WatchEvent[], others: readonly WatchEvent[]): boolean =>
  events.length === others.length && events.every((event, at) => event === others[at]);

export const eventDraft = ({ type, kv, prevKv }: WatchEvent): EventDraft => ({
  type: type === "put" ? 0 : 1,
  kv,
  prevKv,
});
