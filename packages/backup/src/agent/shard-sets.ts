import { onPresentClock } from "../catalogue/coverage.ts";
import type { Catalogue } from "../catalogue/types.ts";
import { shardSetKey } from "../format/names.ts";
import { noBytes } from "../format/objects.ts";
import type { ArchiveContext, Sighting } from "./context.ts";

/** Records which shards a store had when. */
export class ShardSetWriter {
  readonly #context: ArchiveContext;
  readonly #root: string;
  #recorded: string | undefined;
  #seenAtMs: number;

  constructor(context: ArchiveContext, catalogue: Catalogue) {
    const last = catalogue.shardSets.at(-1);
    this.#context = context;
    this.#root = catalogue.root;
    this.#recorded = last?.shards.join();
    // The set was confirmed before each segment was stored.
    this.#seenAtMs = Math.max(last?.timeMs ?? 0, onPresentClock(catalogue).branches.at(-1)?.tip.untilMs ?? 0);
  }

  async record({ shards, askedAtMs, timeMs }: Sighting): Promise<void> {
    if (shards.join() !== this.#recorded) {
      // A write that fails may still arrive.
      this.#recorded = undefined;
      const key = shardSetKey(this.#root, { shards, timeMs, sinceMs: Math.min(this.#seenAtMs, askedAtMs) });
      await this.#context.destination.put(key, noBytes, this.#context.signal);
      this.#recorded = shards.join();
    }
    this.#seenAtMs = askedAtMs;
  }

  /** Has the set recorded again if the destination's last word is another. */
  reconcile({ shardSets }: Catalogue): void {
    if (shardSets.at(-1)?.shards.join() !== this.#recorded) this.#recorded = undefined;
  }
}
