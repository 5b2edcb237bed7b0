import { randomUUID } from "node:crypto";
import { mkdir, readdir, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { renameDurably, syncPath } from "@coracle/base/files";

/** Members end a copy that has stalled for five minutes, so a draft that nothing has written to for so long is dead. */
const ABANDONED_MS = 3_600_000;

/**
 * Creates the folder of a backup, completely or not at all, even if the power fails. Only its owner can read it. `fill`
 * writes the files, and returns the `label` that ends the folder's name, such as `block-7`.
 */
export async function saveFolder<T extends { readonly label: string }>(
  parent: string,
  system: string,
  fill: (draft: string) => Promise<T>,
): Promise<Omit<T, "label"> & { readonly folder: string }> {
  const name = `${system}-${new Date().toISOString().replaceAll(/[-:]|\.\d+/g, "")}`;
  const draft = join(parent, `.${name}-${randomUUID().slice(0, 8)}.new`);
  await mkdir(draft, { recursive: true, mode: 0o700 });
  await removeAbandonedDrafts(parent, system);
  try {
    const { label, ...facts } = await fill(draft);
    for (const file of [...(await readdir(draft)), "."]) await syncPath(join(draft, file));
    const folder = join(parent, `${name}-${label}`);
    await renameDurably(draft, folder);
    return { folder, ...facts };
  } catch (error) {
    await rm(draft, { recursive: true, force: true });
    throw error;
  }
}

/** A command that is killed leaves its draft, which is hidden and may be as large as the data. */
async function removeAbandonedDrafts(parent: string, system: string): Promise<void> {
  const isDraft = (name: string): boolean =>
    name.startsWith(`.${system}-`) && /-\d{8}T\d{6}Z-[\da-f]{8}\.new$/.test(name);
  const remove = async (draft: string): Promise<void> => {
    for (const file of [".", ...(await readdir(draft, { recursive: true }))])
      if (Date.now() - (await stat(join(draft, file))).mtimeMs < ABANDONED_MS) return;
    await rm(draft, { recursive: true });
  };
  // A draft may be another user's, or get its final name meanwhile.
  for (const name of (await readdir(parent)).filter(isDraft)) await remove(join(parent, name)).catch(() => {});
}
