/** Copies volumes, and later puts the copy in their place, as restoring a volume snapshot does. */
import { constants, copyFile, mkdir, readdir, readlink, rename, rm, rmdir, symlink } from "node:fs/promises";
import { join } from "node:path";
import type { FileDamage } from "../../machinery/fault-spec/api.ts";
import { idOf, stampOf } from "../../network/preload/faults/journal-records.ts";
import { setPermissions, type TreeEntry } from "./tree.ts";

/** Nothing may write to the entries meanwhile. `dir` must be on their file system. */
export async function takeSnapshot(entries: readonly TreeEntry[], dir: string): Promise<void> {
  for (const { name, hostPath, stats } of entries) {
    const copy = join(dir, name);
    if (stats.isDirectory()) await mkdir(copy, { recursive: true, mode: 0o700 });
    if (stats.isSymbolicLink()) await symlink(await readlink(hostPath), copy);
    if (!stats.isFile()) continue;
    await copyFile(hostPath, copy, constants.COPYFILE_FICLONE);
    await setPermissions(copy, stats);
  }
}

/** Replaces the entries `now` by those that were `saved` in `dir`. What neither lists stays, with its folders. */
export async function restoreSnapshot(
  saved: readonly TreeEntry[],
  now: readonly TreeEntry[],
  dir: string,
): Promise<FileDamage[]> {
  const savedFolders = new Set(saved.filter(({ stats }) => stats.isDirectory()).map(({ name }) => name));
  for (const { name, hostPath, stats } of now.toReversed()) {
    if (!stats.isDirectory()) await rm(hostPath);
    else if (!savedFolders.has(name) && (await readdir(hostPath)).length === 0) await rmdir(hostPath);
  }
  for (const { name, hostPath, stats } of saved) {
    if (stats.isFile() || stats.isSymbolicLink()) await rename(join(dir, name), hostPath);
    else if (stats.isDirectory() && (await mkdir(hostPath, { recursive: true }))) await setPermissions(hostPath, stats);
  }
  const [before, after] = [versionsOf(saved), versionsOf(now)];
  return [...new Set([...before.keys(), ...after.keys()])]
    .filter((file) => before.get(file) !== after.get(file))
    .map((file) => ({ file, change: before.has(file) ? "set back" : "removed" }));
}

const versionsOf = (entries: readonly TreeEntry[]): Map<string, string> =>
  new Map(entries.flatMap(({ name, stats }) => (stats.isFile() ? [[name, `${idOf(stats)} ${stampOf(stats)}`]] : [])));
