/**
 * Replaces a set of files so that a reader sees either the old or the new set, never a mixture. The layout is that of
 * Kubernetes: the files are in a folder named after the time, `..data` is a link to that folder, and every visible name
 * is a link into `..data`. An update only replaces the link `..data`.
 */
import { createHash } from "node:crypto";
import { chmod, mkdir, readdir, readFile, readlink, rename, rm, symlink, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { ProjectedFile } from "./types.ts";

const DATA = "..data";

/**
 * Returns whether anything changed. `prepare` runs when the new files are complete, before readers see them. If it
 * fails, or the process ends before, the next call writes them again.
 */
export async function writeAtomically(
  folder: string,
  files: ReadonlyMap<string, ProjectedFile>,
  prepare: () => Promise<void> = () => Promise.resolve(),
): Promise<boolean> {
  await mkdir(folder, { recursive: true });
  const current = await readlink(join(folder, DATA)).catch(() => undefined);
  const digest = fingerprint(files);
  if (current !== undefined && (await readFingerprint(folder, current)) === digest) return false;
  const newFolder = `..${new Date().toISOString().replace(/[-:T]/g, "_").replace("Z", "")}.${Math.random().toString(36).slice(2, 8)}`;
  await writeFiles(join(folder, newFolder), files);
  await prepare();
  const newLink = join(folder, `${DATA}_tmp`);
  await rm(newLink, { force: true }); // It exists if the process ended between the next two steps.
  await symlink(newFolder, newLink);
  await rename(newLink, join(folder, DATA));
  await linkVisible(folder, topLevel(files));
  await writeFile(fingerprintFile(folder), `${newFolder} ${digest}`);
  await removeOldFolders(folder, newFolder);
  return true;
}

/** Removes the folders of earlier sets, including those that were never finished. */
async function removeOldFolders(folder: string, current: string): Promise<void> {
  for (const name of await readdir(folder))
    if (name.startsWith("..") && name !== DATA && name !== current)
      await rm(join(folder, name), { recursive: true, force: true });
}

/** Beside the folder, so that the container does not see it. */
const fingerprintFile = (folder: string) => `${folder}.print`;

async function readFingerprint(folder: string, current: string): Promise<string | undefined> {
  const [recordedFolder, digest] = (await readFile(fingerprintFile(folder), "utf8").catch(() => "")).split(" ");
  return recordedFolder === current ? digest : undefined;
}

function fingerprint(files: ReadonlyMap<string, ProjectedFile>): string {
  const hash = createHash("sha256");
  for (const path of [...files.keys()].sort()) {
    const { content, mode } = files.get(path) as ProjectedFile;
    hash.update(`${path}\0${mode}\0${Buffer.byteLength(content)}\0`).update(content);
  }
  return hash.digest("hex");
}

const topLevel = (files: ReadonlyMap<string, ProjectedFile>): Set<string> =>
  new Set([...files.keys()].map((path) => path.split("/")[0] ?? path));

async function writeFiles(folder: string, files: ReadonlyMap<string, ProjectedFile>): Promise<void> {
  await mkdir(folder, { recursive: true });
  for (const [path, { content, mode }] of files) {
    const hostPath = join(folder, path);
    await mkdir(dirname(hostPath), { recursive: true });
    await writeFile(hostPath, content, { mode });
    // Set the mode again, since the umask may have removed some of its bits when the file was created.
    await chmod(hostPath, mode);
  }
}

async function linkVisible(folder: string, names: ReadonlySet<string>): Promise<void> {
  const present = (await readdir(folder)).filter((name) => !name.startsWith(".."));
  for (const name of present.filter((each) => !names.has(each))) await rm(join(folder, name), { force: true });
  for (const name of [...names].filter((each) => !present.includes(each))) {
    await symlink(join(DATA, name), join(folder, name));
  }
}
