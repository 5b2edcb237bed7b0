import { lstat, mkdir, readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { syncPath } from "@coracle/base/files";
import { BackupError } from "../errors.ts";

/** Runs `fill` on a folder that is absent or empty. Afterwards its content is on the disk, or it is as it was. */
export async function fillFolder<T>(folder: string, fill: () => Promise<T>): Promise<T> {
  const isNew = (await mkdir(folder, { recursive: true, mode: 0o700 })) !== undefined;
  if ((await namesIn(folder)).length > 0)
    throw new BackupError("refused", `The folder ${folder} is not empty. Nothing was changed. Name a new one.`);
  try {
    const result = await fill();
    await syncTree(folder);
    return result;
  } catch (error) {
    for (const name of isNew ? ["."] : await namesIn(folder))
      await rm(join(folder, name), { recursive: true, force: true });
    throw error;
  }
}

/** A new ext4 volume has `lost+found`, which only root may read. */
const namesIn = async (folder: string): Promise<readonly string[]> =>
  (await readdir(folder)).filter((name) => name !== "lost+found");

async function syncTree(path: string): Promise<void> {
  if ((await lstat(path)).isDirectory()) for (const name of await namesIn(path)) await syncTree(join(path, name));
  await syncPath(path);
}
