/** Scheduled backups: the agent saves the rollup as `coracle backup` does. */
import { type BackupSystem, folderBackupSystem } from "@coracle/backup/archive";
import { MojaveError } from "../errors.ts";
import { targetOf } from "../names.ts";
import { openBackup } from "./check.ts";
import { liveStatus } from "./cluster.ts";
import { save } from "./save.ts";

export const backupSystem: BackupSystem = folderBackupSystem({
  name: "mojave",
  hasPrivateKeys: true,
  save,
  async identify(context) {
    const storeId = (await liveStatus(context))?.storeId;
    if (storeId) return storeId;
    throw new MojaveError(
      "unreachable",
      `No sequencer of this release serves a rollup. See: coracle status ${targetOf(context)}`,
    );
  },
  async check(folder, log) {
    const { height, hash } = await openBackup(folder, log);
    return { height, digest: hash, summary: `block ${height}` };
  },
});
