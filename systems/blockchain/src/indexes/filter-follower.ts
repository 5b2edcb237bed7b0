/**
 * Builds the block filters (BIP 158) of the active chain, in the background. No progress marker is stored: a filter is
 * written only after its parent block's, so the indexed blocks are a prefix of each branch, and a binary search finds
 * its end. A crash or a reorganisation can only move that end, never corrupt the index.
 */
import type { Pace } from "@coracle/base/integrity";
import type { Logger } from "@coracle/pod";
import type { Chain, ChainEntry, ChainEvent } from "../chain/types.ts";
import { inSlices } from "../time-slices.ts";
import { basicFilter } from "./basic-filter.ts";
import { DURABLE_EVERY, type FilterStore } from "./filter-store.ts";
import type { FilterIndex } from "./types.ts";

/** How many newly connected blocks are cached, so that they needn't be read from disk again. */
const MAX_RECENT_BLOCKS = 4;
/** If more filters than this are missing at the start, the log says so. */
const MANY_MISSING = 1000;

type BlockWithUndo = Pick<ChainEvent, "block" | "spent">;
type Source = Pick<Chain, "tip" | "at" | "isActive" | "block" | "spent" | "subscribe">;

export class FilterFollower implements FilterIndex {
  readonly #chain: Source;
  readonly #store: FilterStore;
  readonly #logger: Logger;
  readonly #recentBlocks = new Map<ChainEntry, BlockWithUndo>();
  readonly #unsubscribe: () => void;
  #best: ChainEntry | undefined;
  #isSynced = false;
  #isStopping = false;
  #mustReopen = false;
  #isRunning = false;
  #run: Promise<void> = Promise.resolve();

  constructor(chain: Source, store: FilterStore, logger: Logger) {
    this.#chain = chain;
    this.#store = store;
    this.#logger = logger;
    this.#best = lastWithFilter(chain, store);
    this.#unsubscribe = chain.subscribe((event) => this.#onEvent(event));
    const missing = chain.tip.height - (this.#best?.height ?? -1);
    if (missing > MANY_MISSING) logger.info("block filters are being made", { missing });
    this.#startIndexing();
  }

  get best(): ChainEntry | undefined {
    this.#rewind();
    return this.#best;
  }

  get neededFrom(): number {
    // A crash may lose the last `DURABLE_EVERY` filters, so their blocks must not be pruned yet.
    return (this.best?.height ?? -1) + 1 - DURABLE_EVERY;
  }

  get isSynced(): boolean {
    return this.#isSynced;
  }

  async caughtUp(): Promise<boolean> {
    this.#startIndexing();
    if (this.#isSynced) await this.#run;
    return this.#isSynced && !this.#mustReopen;
  }

  filters(entries: readonly ChainEntry[]): ReturnType<FilterIndex["filters"]> {
    return this.#store.filters(entries);
  }

  rows(entries: readonly ChainEntry[]): ReturnType<FilterIndex["rows"]> {
    return this.#store.rows(entries);
  }

  scrub(pace: Pace): Promise<void> {
    return this.#store.scrub(pace);
  }

  async close(): Promise<void> {
    this.#isStopping = true;
    this.#unsubscribe();
    await this.#run;
    await this.#store.close();
  }

  #onEvent({ kind, entry, block, spent }: ChainEvent): void {
    if (kind === "connected") this.#recentBlocks.set(entry, { block, spent });
    for (const [oldest] of this.#recentBlocks)
      if (this.#recentBlocks.size > MAX_RECENT_BLOCKS) this.#recentBlocks.delete(oldest);
    this.#startIndexing();
  }

  #startIndexing(): void {
    if (this.#isRunning || this.#isStopping) return;
    this.#isRunning = true;
    this.#run = this.#indexToTip();
  }

  /** Never rejects. After an error, the next block or query leads to another attempt. */
  async #indexToTip(): Promise<void> {
    try {
      if (this.#mustReopen) await this.#store.reopen();
      this.#mustReopen = false;
      for (let next = this.#next(); next && !this.#isStopping; next = this.#next())
        if (!(await this.#indexBlock(next))) {
          // The tip has jumped ahead to a snapshot, whose older blocks are still to come.
          this.#isSynced = false;
          return;
        }
      if (this.#isStopping || this.#isSynced) return;
      this.#isSynced = true;
      this.#logger.info("block filters are complete", { height: this.#best?.height });
    } catch (error) {
      this.#mustReopen = true;
      if (!this.#isStopping) this.#logger.error("a block filter could not be made", { error });
    } finally {
      // Clear this here, not in a callback of the promise: a block that arrived in between would be missed.
      this.#isRunning = false;
    }
  }

  #next(): ChainEntry | undefined {
    this.#rewind();
    return this.#chain.at((this.#best?.height ?? -1) + 1);
  }

  /** After a reorganisation, goes back to the last block that is still on the active chain. */
  #rewind(): void {
    while (this.#best && !this.#chain.isActive(this.#best)) this.#best = this.#best.parent;
  }

  /** Returns false if the block isn't stored here. */
  async #indexBlock(entry: ChainEntry): Promise<boolean> {
    const content = this.#recentBlocks.get(entry) ?? (await this.#read(entry));
    this.#recentBlocks.delete(entry);
    if (!content) return false;
    await this.#store.add(entry, await inSlices(basicFilter(content.block, entry.hash, content.spent)));
    this.#best = entry;
    return true;
  }

  async #read(entry: ChainEntry): Promise<BlockWithUndo | undefined> {
    const [block, spent] = await Promise.all([this.#chain.block(entry), this.#chain.spent(entry)]);
    // Only genesis spends nothing. What a block before a snapshot spent is not known until it is checked.
    return block && (spent || !entry.parent) ? { block, spent: spent ?? [] } : undefined;
  }
}

/** The last block on the active chain that has a filter. All before it have one too. */
function lastWithFilter(chain: Source, store: FilterStore): ChainEntry | undefined {
  let [low, high] = [-1, chain.tip.height];
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    if (store.has(chain.at(middle) as ChainEntry)) low = middle;
    else high = middle - 1;
  }
  return chain.at(low);
}
