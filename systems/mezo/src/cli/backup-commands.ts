/** `mezod backup`, `backups` and `restore`. */
import type { PartFlags } from "@coracle/backup/member";
import { type Command, Option } from "commander";
import type { CommandContext } from "./shared.ts";

const ABOUT_BACKUP = `Writes the chain to standard output: all blocks, receipts and the newest state. The node may run meanwhile.

There is no key and no sign state in it.

  mezod backup > chain`;

const ABOUT_RESTORE = `Replaces the chain by what mezod backup wrote, from standard input. The node must be stopped.

What is here stays until the whole copy is checked. Keys and the sign state are left alone. An archive is moved aside, unless ARCHIVE=false.

  mezod restore < chain`;

export function addBackupCommand(program: Command, { home, note }: CommandContext): void {
  program
    .command("backup")
    .summary("write a copy of the chain to standard output")
    .description(ABOUT_BACKUP)
    .addOption(new Option("--after <height>").hideHelp())
    .addOption(new Option("--blocks <request>").hideHelp())
    .action(async (part: PartFlags) => {
      const { writeCopy } = await import("../node/copies.ts");
      note(JSON.stringify(await writeCopy(home(), process.stdout, part)));
    });
}

/** Only for the help: `runBackups` parses its own flags. */
export function addBackupsCommand(program: Command): void {
  program
    .command("backups")
    .description("take, list, fetch and verify backups in a folder or a bucket")
    .action(() => program.error("backups must be the first word: mezod backups --help"));
}

export async function runBackups(args: readonly string[]): Promise<number> {
  const { runBackupsCommand } = await import("@coracle/backup/archive");
  return runBackupsCommand((await import("../backup/system.ts")).backupSystem, args);
}

export function addRestoreCommand(program: Command, { home, print }: CommandContext): void {
  program
    .command("restore")
    .summary("replace the chain with a copy from standard input")
    .description(ABOUT_RESTORE)
    .action(async () => {
      const { restoreCopy } = await import("../node/copies.ts");
      print(JSON.stringify(await restoreCopy(home(), process.stdin)));
      // Close stdin, because a pipe that stays open would keep the program running.
      process.stdin.destroy();
    });
}
