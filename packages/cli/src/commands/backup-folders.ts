/** Backup and restore through a system's own `BackupModule`. Each backup is a folder on this machine. */
import { readdir } from "node:fs/promises";
import { basename, isAbsolute, join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import type { BackupModule } from "@coracle/drill";
import { CliError } from "../errors.ts";
import type { Home } from "../home.ts";
import type { System } from "../systems.ts";
import type { Backups } from "./backup.ts";
import type { OptionValues } from "./types.ts";

export async function folderBackups(system: System, home: Home, options: OptionValues): Promise<Backups> {
  const module = (await import(pathToFileURL(system.backup as string).href)) as BackupModule;
  const parent = typeof options.out === "string" ? resolve(options.out) : join(home.dir, "backups");
  return {
    save: (context) => module.save(context, { parent, withKeys: options.keys !== false }),
    async find(from) {
      const folder = isAbsolute(from) ? from : await findBackup(parent, basename(system.folder ?? system.name), from);
      const only = options.only as string | undefined;
      return { name: folder, restore: (context) => module.restore(context, { folder, only }) };
    },
  };
}

/** The names begin with the system and the time, so the last one is the newest. */
async function findBackup(parent: string, system: string, from: string): Promise<string> {
  const names = (await readdir(parent).catch(() => [])).filter((name) => name.startsWith(`${system}-`)).sort();
  const name = from === "latest" ? names.at(-1) : names.find((each) => each === from);
  if (name !== undefined) return join(parent, name);
  throw new CliError(`There is no backup ${from} in ${parent}. There are: ${names.join(", ") || "none"}.`);
}
