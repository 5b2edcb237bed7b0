/**
 * When a client that waits in XREADGROUP with CLAIM is tried again. Entries become idle without any write, so it needs
 * a timer. And an attempt reads all pending entries, which is too much for every write to the stream.
 */
import { hasUnownedEntries, longestIdle } from "../../store/collections/streams/redelivery.ts";
import { readStream } from "../../store/collections/streams/stream.ts";
import type { ReadableKeyspace } from "../../store/keyspace.ts";
import type { Args } from "../command.ts";

const MIN_INTERVAL_MS = 50;
/** XCLAIM can make an entry older. That is noticed after this time. */
const MAX_INTERVAL_MS = 1000;

export class ClaimSchedule {
  retryInMs = MIN_INTERVAL_MS;
  readonly #keys: Args;
  readonly #group: Buffer;
  readonly #minIdleMs: number;
  #dueAt = 0;

  constructor(keys: Args, group: Buffer, minIdleMs: number) {
    this.#keys = keys;
    this.#group = group;
    this.#minIdleMs = minIdleMs;
  }

  /** Whether an attempt may find something now. */
  isDue(space: ReadableKeyspace): boolean {
    const now = space.timeMs;
    const streams = this.#keys.flatMap((key) => readStream(space, key) ?? []);
    if (streams.some((stream) => hasUnownedEntries(stream, this.#group))) return true;
    // The store's time may have been set back.
    if (now >= this.#dueAt || now < this.#dueAt - MAX_INTERVAL_MS) {
      const oldest = streams.reduce(
        (time, stream) => longestIdle(stream, this.#group, time, 1)[0]?.deliveredAt ?? time,
        now,
      );
      this.#dueAt = Math.min(oldest + this.#minIdleMs, now + MAX_INTERVAL_MS);
    }
    this.retryInMs = Math.max(MIN_INTERVAL_MS, this.#dueAt - now);
    return now >= this.#dueAt;
  }
}
