import { randomUUID } from "node:crypto";
import { mkdir, readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { renameDurably, syncPath } from "@coracle/base/files";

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
