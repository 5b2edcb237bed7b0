/** Lists the files of volumes, and selects them by name. */
import type { BigIntStats } from "node:fs";
import { chmod, type FileHandle, lchown, lstat, open, readdir } from "node:fs/promises";
import { join } from "node:path";
import { codeOf } from "@coracle/base";
import { idOf } from "../../network/preload/faults/journal-records.ts";

export interface Volume {
  /** Its name in the pod. */
  readonly name: string;
  readonly hostPath: string;
}

export interface TreeEntry {
  /** As `VOLUME/folder/file`. */
  readonly name: string;
  readonly hostPath: string;
  readonly stats: BigIntStats;
}

/** For `catch`: a running pod deletes files at any time. */
export function ifMissing(error: unknown): undefined {
  if (codeOf(error) !== "ENOENT") throw error;
}

/** Sorted by name, each folder before its content. Symbolic links are not followed, so nothing outside is listed. */
export async function listTree(volumes: readonly Volume[]): Promise<TreeEntry[]> {
  const entries: TreeEntry[] = [];
  const visit = async (name: string, hostPath: string): Promise<void> => {
    const stats = await lstat(hostPath, { bigint: true }).catch(ifMissing);
    if (stats) entries.push({ name, hostPath, stats });
    const children = stats?.isDirectory() ? await readdir(hostPath).catch(ifMissing) : [];
    for (const child of children?.sort() ?? []) await visit(`${name}/${child}`, join(hostPath, child));
  };
  for (const { name, hostPath } of volumes) await visit(name, hostPath);
  return entries;
}

/** The files that may be changed in place: those without a hard link outside of `entries`. */
export function unsharedFiles(entries: readonly TreeEntry[]): TreeEntry[] {
  const links = new Map<string, number>();
  for (const { stats } of entries) links.set(idOf(stats), (links.get(idOf(stats)) ?? 0) + 1);
  return entries.filter(({ stats }) => stats.isFile() && links.get(idOf(stats)) === Number(stats.nlink));
}

export type NameFilter = (name: string) => boolean;

/** A pattern matches whole parts of a name at any depth, and all below them. `*` is any text without a slash. */
export function matcherOf(patterns: readonly string[]): NameFilter {
  const expressions = patterns.map((pattern) => {
    const escaped = pattern.replace(/^[\s/]+|[\s/]+$/g, "").replace(/[.+?^${}()|[\]\\]/g, "\\$&");
    return new RegExp(`/${escaped.replace(/\*+/g, "[^/]*")}/`);
  });
  return (name) => expressions.some((expression) => expression.test(`/${name}/`));
}

/** Also opens a file that its program has made read-only. */
export async function openToChange(path: string): Promise<FileHandle> {
  const { mode } = await lstat(path);
  await chmod(path, mode | 0o600);
  return open(path, "r+").finally(() => chmod(path, mode));
}

type Permissions = Readonly<Record<"mode" | "uid" | "gid", number | bigint>>;

/** Only a cluster that runs as root has pods whose files belong to other users. */
export async function setPermissions(path: string, { mode, uid, gid }: Permissions): Promise<void> {
  if (process.getuid?.() === 0) await lchown(path, Number(uid), Number(gid));
  await chmod(path, Number(mode) & 0o7777);
}
