/** What the rest of the node uses of the index of block filters. */
import type { ChainEntry } from "../chain/types.ts";
import type { FilterRow } from "./filter-store.ts";

export interface FilterIndex {
  /** The last block of the active chain whose filter and those before it exist. */
  readonly best: ChainEntry | undefined;
  /** Blocks from this height on must stay: their filters are still to be made, or to be made again after a power cut. */
  readonly neededFrom: number;
  /**
   * Whether the index has reached the tip since the start. From then on it follows each block at once, unless the chain
   * jumps to a snapshot.
   */
  readonly isSynced: boolean;
  /**
   * Waits until the filters up to the current tip exist. Returns false if one of them could not be made, and at once
   * while older ones are still missing.
   */
  caughtUp(): Promise<boolean>;
  /** Undefined if one of the blocks has no filter here. */
  filters(entries: readonly ChainEntry[]): Promise<readonly Buffer[] | undefined>;
  /** Hashes and headers of filters. Undefined if one of the blocks has no filter here. */
  rows(entries: readonly ChainEntry[]): Promise<readonly FilterRow[] | undefined>;
}
