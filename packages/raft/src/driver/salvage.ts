/** `ignoreDamage`: cuts a damaged folder down to what is readable. All that it takes away is kept in `salvaged-*`. */
import { existsSync } from "node:fs";
import { copyFile, mkdtemp, readdir, rename, truncate } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { damageIn } from "@coracle/base/integrity";
import { WalError } from "@coracle/wal";
import type { LogSink } from "../options.ts";
import { MARK_FILE } from "./commit-mark.ts";
import { LOG_FOLDER } from "./storage.ts";

/** Each cut may uncover another loss, as a log without its snapshot does. */
const MAX_CUTS = 8;
const FOLDER_PREFIX = "salvaged-";

/** The folders with what was cut off, at this start or an earlier one. */
export const salvagedFolders = async (dir: string): Promise<string[]> =>
  (await readdir(dir)).filter((name) => name.startsWith(FOLDER_PREFIX)).map((name) => join(dir, name));

/** Calls `read` until it finds no more damage. */
export async function salvage<T>(dir: string, logger: LogSink, read: () => Promise<T>): Promise<T> {
  for (let cuts = 0; ; cuts++) {
    try {
      return await read();
    } catch (error) {
      const damage = damageIn(error);
      if (!damage || cuts === MAX_CUTS) throw error;
      const keptIn = await mkdtemp(join(dir, FOLDER_PREFIX));
      logger.error({ ...damage, keptIn }, "ignores damage as told: acknowledged writes may be missing");
      const { cause } = error as Error;
      const offset = cause instanceof WalError ? cause.offset : undefined;
      for (const path of await unreadableFiles(dir, damage.file, offset))
        if (existsSync(path)) await rename(path, join(keptIn, basename(path)));
      if (!offset || !existsSync(damage.file)) continue;
      await copyFile(damage.file, join(keptIn, basename(damage.file)));
      await truncate(damage.file, offset);
    }
  }
}

/** The files that are useless because of damage to `file`, with the marks that promise more than is left. */
async function unreadableFiles(dir: string, file: string, offset: number | undefined): Promise<string[]> {
  const mark = join(dir, MARK_FILE);
  const log = join(dir, LOG_FOLDER);
  if (file === dir) return [mark];
  if (dirname(file) !== log) return [mark, file];
  const isKept = (path: string) => path.endsWith(".wal") && (path < file || (path === file && offset !== 0));
  return [mark, ...(await readdir(log)).map((name) => join(log, name)).filter((path) => !isKept(path))];
}
