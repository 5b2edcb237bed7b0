/**
 * Tracks the large responses and backups that are still being sent. They pin old revisions in memory after a
 * compaction, for as long as their client takes. If the store needs that memory, they are aborted.
 */

import { openReader } from "@coracle/base/readers";
import { refuse } from "../refusals.ts";
import { type Footprint, minus, plus } from "../store/footprint.ts";
import { footprintWithRestore } from "../store/state.ts";
import type { Store } from "../store/types.ts";
import { type Memory, shareOf } from "./memory.ts";
import type { Kv } from "./types.ts";

type PinnedStore = Pick<Store, "footprint" | "freed" | "stagedRestore">;

interface Pin {
  /** The store's total of freed memory when the pin was taken. */
  readonly freed: Footprint;
  readonly drop: () => void;
}

export class RevisionPins {
  readonly #store: PinnedStore;
  readonly #peak: Memory;
  /** Oldest first. */
  readonly #pins = new Set<Pin>();

  constructor(store: PinnedStore, peak: Memory) {
    this.#store = store;
    this.#peak = peak;
  }

  readonly add: Kv["pinRevisions"] = (drop) => {
    const pin = { freed: this.#store.freed, drop };
    this.#pins.add(pin);
    return () => void this.#pins.delete(pin);
  };

  /** Call this a few times a second. Assumes that a pin refers to everything that was freed since it began. */
  tick(): void {
    for (const pin of this.#pins) {
      const pinned = minus(this.#store.freed, pin.freed);
      if (pinned.heapBytes === 0 || shareOf(plus(footprintWithRestore(this.#store), pinned), this.#peak) <= 1) return;
      this.#pins.delete(pin);
      pin.drop();
    }
  }
}

/** Yields the chunks while their revisions are pinned and the client reads. Throws WhitewaterError `answer-dropped`. */
export const whilePinned = <T>(
  pinRevisions: Kv["pinRevisions"],
  chunks: AsyncIterable<T>,
): AsyncGenerator<T, void, void> => yieldWhilePinned(pinRevisions, { chunks: chunks[Symbol.asyncIterator]() });

/** Only `source` refers to the chunks, so they can be freed while this waits for a reader that does not read. */
async function* yieldWhilePinned<T>(
  pinRevisions: Kv["pinRevisions"],
  source: { chunks: AsyncIterator<T> | undefined },
) {
  const reader = openReader({ owner: "a backup or a long answer" });
  const drop = (): void => {
    source.chunks = undefined;
    reader.close();
    release();
  };
  const release = pinRevisions(drop);
  reader.signal.addEventListener("abort", drop);
  try {
    for (;;) {
      const next = await source.chunks?.next();
      if (next === undefined) throw refuse("answer-dropped");
      if (next.done === true) return;
      reader.progress();
      yield next.value;
    }
  } finally {
    drop();
  }
}
