/** Remembers the folders of manifests that the user has run commands on, for `status` and the dashboard. */
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { isAbsolute, join } from "node:path";
import type { Home } from "../home.ts";
import type { System } from "./systems.ts";

/** Has one file per remembered folder, so that concurrent commands need no lock. */
const listDir = ({ dir }: Home): string => join(dir, "folders");

/** Does nothing for a system without a folder. Ignores write errors. */
export async function rememberFolder(home: Home, { folder }: System): Promise<void> {
  if (folder === undefined || !isAbsolute(folder)) return;
  const file = join(listDir(home), createHash("sha256").update(folder).digest("hex").slice(0, 16));
  if (existsSync(file)) return;
  await mkdir(listDir(home), { recursive: true, mode: 0o700 })
    .then(() => writeFile(file, folder))
    .catch(() => undefined);
}

/** Their absolute paths, sorted. Those that no longer exist are left out. */
export async function knownFolders(home: Home): Promise<readonly string[]> {
  const names = await readdir(listDir(home)).catch(() => []);
  const paths = await Promise.all(names.map((name) => readFile(join(listDir(home), name), "utf8").catch(() => "")));
  return paths.filter((path) => existsSync(path)).sort();
}
