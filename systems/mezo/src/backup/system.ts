/** mezo's scheduled backups. */
import { type BackupSystem, folderBackupSystem } from "@coracle/backup/archive";
import { GENESIS, readConfigMap } from "./context.ts";
import { checkChain, readSavedObjects } from "./folder.ts";
import { save } from "./save.ts";

export const backupSystem: BackupSystem = folderBackupSystem({
  name: "mezo",
  hasPrivateKeys: true,
  save,
  // Not the hash of the genesis: a new installation may begin another chain from the same one.
  async identify(context) {
    const { metadata } = await readConfigMap(context, GENESIS.map);
    return String(metadata?.uid).slice(0, 13);
  },
  async check(folder) {
    const { configMaps, secrets } = await readSavedObjects(folder);
    const { height, hash } = await checkChain(folder, configMaps);
    return { height, digest: hash, summary: `block ${height}, ${secrets.length} keystores` };
  },
});
