import { mkdir } from "node:fs/promises";
import { diskSpace } from "@coracle/base/disk";
import { NodeChain } from "./chain.ts";
import { asDatabaseError, prunedBeforeError } from "./errors.ts";
import { loadTree } from "./load.ts";
import { type ChainOptions, resolve } from "./options.ts";
import { ChainStore } from "./store/chain-store.ts";
import { openDatabase } from "./store/database.ts";
import { WriteBehind } from "./store/write-behind.ts";

/**
 * Opens the chain in `dir`, creates it if there is none, and moves to the best stored tip. Rejects with `locked`,
 * `damaged`, `bad-config`, `disk-full` or `database`, and then leaves nothing open.
 */
export async function openChain(options: ChainOptions): Promise<NodeChain> {
  const { dir } = options;
  const resolved = resolve(options, await diskBytesOf(dir));
  const { databaseCacheBytes: cacheBytes, clock } = resolved;
  const database = new WriteBehind(
    await (options.open ?? (() => openDatabase({ dir, cacheBytes, ...options.damage })))(),
    clock,
  );
  try {
    const tree = await loadTree(new ChainStore(database), resolved.network, resolved.indexes);
    const chain = new NodeChain(resolved, database, tree);
    if (resolved.prune.kind === "off" && chain.pruning.last > 0) throw prunedBeforeError(dir);
    await chain.snapshot.open();
    await chain.resume();
    return chain;
  } catch (error) {
    await database.close();
    throw asDatabaseError(error, dir);
  }
}

async function diskBytesOf(dir: string): Promise<number> {
  await mkdir(dir, { recursive: true });
  return (await diskSpace(dir)).totalBytes;
}
