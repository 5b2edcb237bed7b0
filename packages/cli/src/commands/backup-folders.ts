/** Backup and restore through a system's own `BackupModule`. Each backup is a folder on this machine. */
import { readdir, readFile } from "node:fs/promises";
import { basename, isAbsolute, join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { columns } from "@coracle/base/cli";
import { replaceFile } from "@coracle/base/files";
import type { BackupModule } from "@coracle/drill";
import { CliError } from "../errors.ts";
import type { Home } from "../home.ts";
import type { System } from "../systems.ts";
import type { Backups } from "./backup.ts";
import type { OptionValues } from "./types.ts";

/** Records a backup's cluster and namespace, since all clusters share one folder. Older backups lack it. */
const ORIGIN_FILE = "coracle-origin";

export async function folderBackups(system: System, home: Home, options: OptionValues): Promise<Backups> {
  const module = (await import(pathToFileURL(system.backup as string).href)) as BackupModule;
  const parent = typeof options.out === "string" ? resolve(options.out) : join(home.dir, "backups");
  return {
    async save(context, origin) {
      const saved = await module.save(context, { parent, withKeys: options.keys !== false });
      if ("folder" in saved && typeof saved.folder === "string")
        await replaceFile(resolve(parent, saved.folder, ORIGIN_FILE), (file) => file.writeFile(`${origin}\n`));
      return saved;
    },
    async find(from, origin) {
      const folder = isAbsolute(from)
        ? from
        : await findBackup(parent, basename(system.folder ?? system.name), from, origin);
      const only = options.only as string | undefined;
      return { name: folder, restore: (context) => module.restore(context, { folder, only }) };
    },
  };
}

/** The names begin with the system and the time, so the last one is the newest. */
async function findBackup(parent: string, system: string, from: string, origin: string): Promise<string> {
  const names = (await readdir(parent).catch(() => [])).filter((name) => name.startsWith(`${system}-`)).sort();
  const isDated = (name: string): boolean => /^-\d{4}/.test(name.slice(system.length));
  const name =
    from === "latest" ? await latestOf(parent, names.filter(isDated), origin) : names.find((each) => each === from);
  if (name !== undefined) return join(parent, name);
  throw new CliError(`There is no backup ${from} in ${parent}. There are: ${names.join(", ") || "none"}.`);
}

/**
 * The newest backup. Throws if it is from another cluster or namespace. It does not fall back to an older one: the
 * newest may be from this same cluster under another address.
 */
async function latestOf(parent: string, names: readonly string[], origin: string): Promise<string | undefined> {
  const rows: string[][] = [];
  for (const name of names)
    rows.push([name, (await readFile(join(parent, name, ORIGIN_FILE), "utf8").catch(() => "")).trim()]);
  const [latest, takenIn] = rows.at(-1) ?? [];
  if (!takenIn || takenIn === origin) return latest;
  throw new CliError(
    `The newest backup was not taken in ${origin}. Nothing was changed. Choose one with --from NAME:\n${columns(rows)}`,
  );
}
