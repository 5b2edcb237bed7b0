import { join } from "node:path";
import type { Logger } from "@coracle/pod";
import { openDatabase } from "../chain/store/database.ts";
import { WriteBehind } from "../chain/store/write-behind.ts";
import type { Chain } from "../chain/types.ts";
import { FilterFollower } from "./filter-follower.ts";
import { FilterStore } from "./filter-store.ts";

const MIB = 2 ** 20;

/**
 * Opens the index of block filters (BIP 158) in the node's folder `dir`, and makes the missing filters in the
 * background.
 */
export async function openFilters(chain: Chain, dir: string, logger: Logger): Promise<FilterFollower> {
  const database = new WriteBehind(await openDatabase({ dir: join(dir, "block-filters"), cacheBytes: 4 * MIB }));
  try {
    return new FilterFollower(chain, new FilterStore(database), logger);
  } catch (error) {
    await database.close();
    throw error;
  }
}
