/** `mojave-sequencer backup` and `restore`. */
import { pipeline } from "node:stream/promises";
import type { Command } from "commander";
import type { RecordedVaults } from "../custody/record.ts";
import { MojaveError } from "../errors.ts";
import { readBackup } from "../operator/client.ts";
import { NETWORK } from "../options/common.ts";
import { addOptions } from "../options/table.ts";
import { DATADIR, type SequencerSettings } from "../sequencer/settings.ts";

const ABOUT_BACKUP = `Writes all that the rollup has to standard output, while blocks go on. The sequencers' private key is in it: keep it secret.

  mojave-sequencer backup > rollup`;

const ABOUT_RESTORE = `Fills an empty data folder with what mojave-sequencer backup wrote, from standard input. With --replace, it takes the
place of what is there, once all of it is checked. No sequencer may run on the folder.

The sequencer that then starts on it leads, once there is no Lease any more. Start the others after that, with empty folders: they copy from it.

  mojave-sequencer restore < rollup`;

interface RestoreSettings extends SequencerSettings {
  readonly id: string;
  readonly replace?: boolean;
}

export function addBackupCommands(root: Command): void {
  const backup = root.command("backup").summary("writes a backup to standard output").description(ABOUT_BACKUP);
  addOptions(backup, DATADIR).action(async () => {
    const dir = backup.opts<SequencerSettings>().datadir;
    if (process.stdout.isTTY)
      throw new MojaveError("usage", "A backup is not text: send it to a file, with mojave-sequencer backup > FILE");
    await pipeline(readBackup(dir), process.stdout, { end: false });
  });
  const restore = root.command("restore").summary("fills an empty folder from a backup").description(ABOUT_RESTORE);
  addOptions(restore, { ...DATADIR, ...NETWORK })
    .option("--id <pod>", "name of the sequencer that will run on the folder", "standalone")
    .option("--replace", "replaces the folder; keeps the old one if it may hold a key that the backup lacks")
    .action(async () => {
      const { datadir, network, id, replace } = restore.opts<RestoreSettings>();
      const { replaceByBackup, restoreBackup } = await import("../backup/copy.ts");
      const { readNetwork } = await import("../network/network.ts");
      // The hash of the backup's newest block, and the bridge's Bitcoin addresses (vaults).
      let restored = {};
      const onRestored = (newest: Uint8Array, vaults: RecordedVaults) => {
        restored = { hash: `0x${Buffer.from(newest).toString("hex")}`, vaults };
      };
      // Old data folders that --replace set aside, because they may hold a private key that the backup lacks.
      const keptIn: string[] = [];
      const onKept = (dir: string) => keptIn.push(dir);
      const options = { dir: datadir, id, network: await readNetwork(network), onRestored, onKept };
      const height = await (replace ? replaceByBackup : restoreBackup)(options, process.stdin);
      process.stdout.write(`${JSON.stringify({ height, ...restored, ...(keptIn.length > 0 && { keptIn }) })}\n`);
      // An open pipe would keep the program from ending.
      process.stdin.destroy();
    });
}
