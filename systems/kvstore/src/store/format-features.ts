/** Chooses the oldest format of the data file that can hold the live data and that of a staged restore. */
import { hasShardsFormat, hasSplitStrings } from "./format-mark.ts";
import type { LayeredKeyspace } from "./keyspaces/layered-keyspace.ts";
import type { FormatFeatures } from "./meta-table.ts";

export function featuresOf(live: LayeredKeyspace, next: LayeredKeyspace, isStaged: boolean): FormatFeatures {
  if (hasShardsFormat(live.parts) || (isStaged && hasShardsFormat(next.parts)))
    return hasSplitStrings(live.parts) || (isStaged && hasSplitStrings(next.parts)) ? "splitStrings" : "shards";
  if (live.hasDatabases || next.hasDatabases) return "databases";
  return live.hasCollections || next.hasCollections ? "collections" : "none";
}
