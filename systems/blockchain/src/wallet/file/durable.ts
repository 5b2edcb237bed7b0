/** Replaces a file atomically: after a crash it has either the old content or the new, never a mixture. */

import { randomBytes } from "node:crypto";
import { mkdir, open, readdir, rename, rm } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { isNoSpace } from "@coracle/base";
import { BlockchainError } from "../../errors.ts";

/** Only the owner may read and write the file, since it may contain an unencrypted secret. */
const OWNER_ONLY = 0o600;

/**
 * Resolves once the content and the name are on disk. Creates missing folders, accessible only to the owner. Rejects
 * with `disk-full` if there is no room.
 */
export async function replaceFile(path: string, content: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  const partial = `${path}.${randomBytes(4).toString("hex")}.partial`;
  try {
    await writeDurably(partial, content);
    await rename(partial, path);
  } catch (error) {
    await rm(partial, { force: true });
    throw isNoSpace(error) ? diskFull(path, error) : error;
  }
  await syncFolder(dirname(path));
}

/**
 * Removes what crashes left while they replaced this file. It may contain a secret that has been encrypted since. Nobody
 * else may be replacing the file.
 */
export async function removePartial(path: string): Promise<void> {
  const isPartial = (name: string): boolean =>
    name.startsWith(`${basename(path)}.`) && /^[0-9a-f]{8}\.partial$/.test(name.slice(basename(path).length + 1));
  for (const name of await readdir(dirname(path)))
    if (isPartial(name)) await rm(join(dirname(path), name), { force: true });
}

const diskFull = (path: string, cause: unknown): BlockchainError =>
  new BlockchainError(
    "disk-full",
    `The disk that holds ${basename(path)} has no room. The file is as it was before. Free space or enlarge the volume, then try again.`,
    { cause },
  );

async function writeDurably(path: string, content: string): Promise<void> {
  const file = await open(path, "wx", OWNER_ONLY);
  try {
    await file.writeFile(content);
    await file.sync();
  } finally {
    await file.close();
  }
}

/** A rename survives a power cut only once the folder is synced too. */
async function syncFolder(path: string): Promise<void> {
  const folder = await open(path, "r");
  try {
    await folder.sync();
  } finally {
    await folder.close();
  }
}
