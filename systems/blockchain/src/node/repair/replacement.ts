/**
 * Moves a chain that was fetched anew into the place of the damaged one.
 *
 * @format blockchain: `repair/`
 * A damaged node downloads the chain and filters into this folder. The new files then replace the damaged ones.
 * @since 0.2.0: the folder, which older releases ignore.
 */
import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { renameDurably } from "@coracle/base/files";
import type { Quarantine } from "@coracle/base/integrity";
import { FILTERS_FOLDER } from "../../indexes/open-filters.ts";

/** Where the new chain and its filters grow. `dir` is the node's folder. */
export const replacementDir = (dir: string): string => join(dir, "repair");

export const discardReplacement = (dir: string): Promise<void> =>
  rm(replacementDir(dir), { recursive: true, force: true });

/**
 * Does nothing unless the repair is approved, and continues after a crash at any point. Without a new chain, only the
 * block filters are set aside, which the node then makes again from its blocks.
 */
export async function installReplacement(dir: string, chainFolder: string, quarantine: Quarantine): Promise<void> {
  const fetched = [chainFolder, FILTERS_FOLDER].filter((name) => existsSync(join(replacementDir(dir), name)));
  await quarantine.setAside(fetched.includes(chainFolder) ? [chainFolder, FILTERS_FOLDER] : [FILTERS_FOLDER]);
  if (quarantine.phase !== "copying") return;
  for (const name of fetched) await renameDurably(join(replacementDir(dir), name), join(dir, name));
  await quarantine.finish();
}
