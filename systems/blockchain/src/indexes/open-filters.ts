import { existsSync } from "node:fs";
import { join } from "node:path";
import { renameDurably } from "@coracle/base/files";
import type { Logger } from "@coracle/pod";
import { type DamageOptions, openDatabase } from "../chain/store/database.ts";
import { WriteBehind } from "../chain/store/write-behind.ts";
import type { Chain } from "../chain/types.ts";
import { FilterFollower } from "./filter-follower.ts";
import { FilterStore } from "./filter-store.ts";

const MIB = 2 ** 20;
export const FILTERS_FOLDER = "filters";
/** Earlier versions look here, and would take the checksums of rows for a part of the filters. */
const EARLIER_FOLDER = "block-filters";

/**
 * Opens the index of block filters (BIP 158) in the node's folder `dir`, and makes the missing filters in the
 * background.
 */
export async function openFilters(
  chain: Chain,
  dir: string,
  logger: Logger,
  damage?: DamageOptions,
): Promise<FilterFollower> {
  const [folder, earlier] = [join(dir, FILTERS_FOLDER), join(dir, EARLIER_FOLDER)];
  if (existsSync(earlier) && !existsSync(folder)) await renameDurably(earlier, folder);
  const database = new WriteBehind(await openDatabase({ dir: folder, cacheBytes: 4 * MIB, ...damage }));
  try {
    return new FilterFollower(chain, new FilterStore(database), logger);
  } catch (error) {
    await database.close();
    throw error;
  }
}
