/** `mojave-sequencer backup`, `restore`, `backups` and `export-keys`. */
import { pipeline } from "node:stream/promises";
import type { PartFlags } from "@coracle/backup/member";
import { writeOut } from "@coracle/base/terminal";
import { type Command, Option } from "commander";
import { ASSUME_CURRENT, BITCOIN_OPTIONS } from "../bitcoin/access.ts";
import { MojaveError } from "../errors.ts";
import { readBackup } from "../operator/client.ts";
import { NETWORK } from "../options/common.ts";
import { addOptions } from "../options/table.ts";
import { DATADIR, type SequencerSettings } from "../sequencer/settings.ts";
import { RESTORE_OPTIONS } from "./restore-options.ts";

const ABOUT_BACKUP = `Writes all that the rollup has to standard output, while blocks go on. The sequencers' private key is in it: keep it secret.

  mojave-sequencer backup > rollup`;

const ABOUT_RESTORE = `Fills an empty data folder with what mojave-sequencer backup wrote, from standard input. With --replace, it takes the
place of what is there, once all of it is checked. No sequencer may run on the folder.

The sequencer that then starts on it leads, once there is no Lease any more. Start the others after that, with empty folders: they copy from it.

If Bitcoin has blocks that the backup lacks, --catch-up true adds them. Without it, the sequencer stops. With --catch-up false it
replaces them on Bitcoin, and coins that were withdrawn in them become a shortfall.

  mojave-sequencer restore --catch-up true --bitcoin.url URL < rollup`;

export function addBackupCommands(root: Command): void {
  const backup = root.command("backup").summary("writes a backup to standard output").description(ABOUT_BACKUP);
  backup.addOption(new Option("--after <height>").hideHelp()).addOption(new Option("--blocks <request>").hideHelp());
  addOptions(backup, DATADIR).action(async () => {
    const { datadir, after, blocks } = backup.opts<SequencerSettings & PartFlags>();
    if (process.stdout.isTTY)
      throw new MojaveError("usage", "A backup is not text: send it to a file, with mojave-sequencer backup > FILE");
    await pipeline(readBackup(datadir, { after, blocks }), process.stdout, { end: false });
  });
  const restore = root.command("restore").summary("fills an empty folder from a backup").description(ABOUT_RESTORE);
  addOptions(restore, RESTORE_OPTIONS)
    .option("--id <pod>", "name of the sequencer that will run on the folder", "standalone")
    .option("--replace", "replaces the folder; keeps the old one if it may hold a key that the backup lacks")
    .action(async () => (await import("./restore.ts")).runRestore(restore.opts()));
  // For `coracle restore`, which can't reach the Bitcoin node itself.
  const compare = addOptions(root.command("compare-backup", { hidden: true }), {
    ...NETWORK,
    ...BITCOIN_OPTIONS,
    ...ASSUME_CURRENT,
  });
  compare.action(async () => (await import("./restore.ts")).runComparison(compare.opts()));
  addExportKeys(root);
  addScheduledBackups(root);
}

function addExportKeys(root: Command): void {
  const command = root
    .command("export-keys")
    .description("writes the folder's private keys to standard output, one on each line");
  addOptions(command, DATADIR).action(async () => {
    if (process.stdout.isTTY)
      throw new MojaveError(
        "usage",
        "The keys are secret: send them to a file, with mojave-sequencer export-keys > FILE",
      );
    const { storedKeys } = await import("../backup/stored-keys.ts");
    for (const key of await storedKeys(command.opts<SequencerSettings>().datadir)) writeOut(`${key}\n`);
  });
}

function addScheduledBackups(root: Command): void {
  root
    .command("backups")
    .description("takes, lists, fetches and verifies backups in a folder or an S3 bucket")
    .argument("[arguments...]", "see backups --help")
    .helpOption(false)
    .allowUnknownOption()
    .passThroughOptions()
    .action(async (args: readonly string[]) => {
      const { runBackupsCommand } = await import("@coracle/backup/archive");
      const { backupSystem } = await import("../recovery/system.ts");
      process.exitCode = await runBackupsCommand(backupSystem, args);
    });
}
