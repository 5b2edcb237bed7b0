/** Replaces a file atomically: after a crash it has either the old content or the new, never a mixture. */
import { randomBytes } from "node:crypto";
import { mkdir, readdir, readFile, rm } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { isNoSpace } from "@coracle/base";
import { replaceFile as replaceDurably } from "@coracle/base/files";
import { BlockchainError } from "../../errors.ts";

/**
 * Resolves once the content and the name are on disk. Creates missing folders, accessible only to the owner. Rejects
 * with `disk-full` if there is no room.
 */
export async function replaceFile(path: string, content: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  const draft = `${path}.${randomBytes(4).toString("hex")}.partial`;
  await replaceDurably(path, content, { draft }).catch(async (error: unknown) => {
    // If only the folder's sync failed, the file has been replaced.
    const isUnchanged = (await readFile(path, "utf8").catch(() => undefined)) !== content;
    throw isNoSpace(error) && isUnchanged ? diskFull(path, error) : error;
  });
}

/**
 * Removes the temporary files that a crash in `replaceFile` left behind. They may contain a secret that has been
 * encrypted since. Nobody else may be replacing the file.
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
    `The disk that holds ${basename(path)} is full. The file is as it was before. Free space or enlarge the volume, then try again.`,
    { cause },
  );
