import { chmod, mkdir, mkdtemp } from "node:fs/promises";
import { join } from "node:path";
import { syncPath } from "@coracle/base/files";
import type { Home } from "../home.ts";

/** Has the copies of what commands have deleted or replaced. No command removes it, and it is apart from the backups. */
export async function openKeptDir(home: Home): Promise<string> {
  const dir = join(home.dir, "kept");
  await mkdir(dir, { recursive: true, mode: 0o700 });
  await chmod(dir, 0o700);
  await syncPath(home.dir);
  return dir;
}

/** Creates a new folder there, which only its owner can read. */
export async function createKeptFolder(home: Home, name: string): Promise<string> {
  const dir = await openKeptDir(home);
  const folder = await mkdtemp(join(dir, `${name}-${new Date().toISOString().replaceAll(/[-:]|\.\d+/g, "")}-`));
  await syncPath(dir);
  return folder;
}
