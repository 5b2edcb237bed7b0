/**
 * A revision with very many changes, such as the deletion of all keys. An event for each change and each watch would
 * take more memory than the store. So all watches share one list of the changes, and events are made as they are sent.
 */
import type { LazyList } from "../../proto/chunked.ts";
import type { Block } from "../../store/history.ts";
import type { Steps } from "../../store/steps.ts";
import type { KeyVersion } from "../../store/version.ts";
import type { WatchEvent } from "../types.ts";
import { Change, type WatchState } from "./watch-state.ts";

/** More changes than this make a revision large. */
export const LARGE_CHANGES = 4096;

interface Part {
  readonly versions: Block;
  /**
   * Each version's `previous`, copied because a compaction removes these links, and events must be the same when read
   * again.
   */
  readonly previous: readonly (KeyVersion | undefined)[];
}

export class LargeRevision {
  readonly revision: number;
  readonly #parts: readonly Part[];

  private constructor(revision: number, parts: readonly Part[]) {
    this.revision = revision;
    this.#parts = parts;
  }

  static *of(revision: number, blocks: readonly Block[]): Steps<LargeRevision> {
    const parts: Part[] = [];
    for (const block of blocks) {
      const versions = block.filter(({ modRevision }) => modRevision === revision);
      parts.push({ versions, previous: versions.map(({ previous }) => previous) });
      yield block.length;
    }
    return new LargeRevision(revision, parts);
  }

  eventsFor(watch: WatchState, compactRevision: number): LazyList<WatchEvent> {
    const parts = this.#parts;
    return {
      *[Symbol.iterator]() {
        for (const { versions, previous } of parts)
          for (const [at, version] of versions.entries())
            yield watch.covers(version.key)
              ? watch.eventOf(new Change(version, previous[at], compactRevision))
              : undefined;
      },
    };
  }
}
