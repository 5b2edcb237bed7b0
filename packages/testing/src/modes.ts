/**
 * Finds files and folders in `dir`, including `dir` itself, that other users of this machine can access. The result
 * should be empty.
 */
import { lstat, readdir } from "node:fs/promises";
import { join } from "node:path";

export async function pathsOpenToOthers(dir: string): Promise<string[]> {
  const names = await readdir(dir, { recursive: true });
  const modes = await Promise.all(
    ["", ...names].map(async (name) => ({ name, mode: (await lstat(join(dir, name))).mode })),
  );
  return modes
    .filter(({ mode }) => (mode & 0o077) !== 0)
    .map(({ name, mode }) => `${name} ${(mode & 0o777).toString(8)}`);
}
