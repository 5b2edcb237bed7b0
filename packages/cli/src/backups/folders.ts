/** Backups that a system's `BackupModule` has saved as folders on this machine. */
import { existsSync } from "node:fs";
import { readdir, readFile } from "node:fs/promises";
import { basename, join, resolve } from "node:path";
import { columns } from "@coracle/base/cli";
import { installationIn, ORIGIN_FILE } from "../deployment/backup-context.ts";
import type { System } from "../deployment/systems.ts";
import { CliError } from "../errors.ts";
import type { Home } from "../home.ts";

export interface LocalBackup {
  readonly folder: string;
  /** Where it was taken. Empty if that is not recorded. */
  readonly origin: string;
}

/** A copy of disks that are known to be old. It is restored only by its name. */
export const isStale = ({ folder }: LocalBackup): boolean => folder.endsWith("-stale");

export const backupsDir = ({ dir }: Home): string => join(dir, "backups");

/** The names begin with the system and the time, so the last one is the newest. */
export async function backupsIn(parent: string, system: System): Promise<LocalBackup[]> {
  const prefix = `${basename(system.folder ?? system.name)}-`;
  const backups: LocalBackup[] = [];
  for (const name of (await readdir(parent).catch(() => [])).sort()) {
    if (!name.startsWith(prefix) || !/^\d{4}/.test(name.slice(prefix.length))) continue;
    const folder = join(parent, name);
    backups.push({ folder, origin: (await readFile(join(folder, ORIGIN_FILE), "utf8").catch(() => "")).trim() });
  }
  return backups;
}

/** The file or folder that `--from` names, if it exists. A bare name is first looked for in the home folder. */
export function existingPath(home: Home, from: string): string | undefined {
  if (from === "latest") return undefined;
  const isName = /^[^./][^/]*$/.test(from);
  return [...(isName ? [join(backupsDir(home), from)] : []), resolve(from)].find(existsSync);
}

/**
 * `latest` rejects if the newest backup with this installation's name is from another cluster or namespace. It does not
 * fall back to an older one: the newest may be from this same cluster under another address.
 */
export async function findLocalBackup(home: Home, system: System, from: string, origin: string): Promise<string> {
  const named = existingPath(home, from);
  if (named !== undefined) return named;
  if (from.includes("/")) throw new CliError(`${resolve(from)} does not exist. Nothing was changed.`);
  const backups = await backupsIn(backupsDir(home), system);
  const rows = backups.map((each) => [basename(each.folder), each.origin]);
  const usable = backups.filter((each) => !isStale(each));
  const latest = usable.findLast((each) => installationIn(each.origin) === system.installation) ?? usable.at(-1);
  if (from !== "latest" || !latest) {
    const names = rows.map(([name]) => name).join(", ");
    throw new CliError(`There is no backup ${from} in ${backupsDir(home)}. There are: ${names || "none"}.`);
  }
  if (latest.origin ? latest.origin === origin : system.installation === undefined) return latest.folder;
  throw new CliError(
    `The newest backup was not taken in ${origin}. Nothing was changed. Choose one with --from NAME:\n${columns(rows)}`,
  );
}
