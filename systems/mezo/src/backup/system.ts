/** mezo's scheduled backups. */
import { type BackupSystem, folderBackupSystem } from "@coracle/backup/archive";
import { resources } from "@coracle/kube";
import { GENESIS } from "./context.ts";
import { checkChain, readSavedObjects } from "./folder.ts";
import { save } from "./save.ts";

export const backupSystem: BackupSystem = folderBackupSystem({
  name: "mezo",
  hasPrivateKeys: true,
  save,
  // Not the hash of the genesis: a new installation may begin another chain from the same one.
  async identify({ kube, namespace }) {
    const { metadata } = await kube.get(resources.configMaps, GENESIS.map, { namespace });
    return String(metadata?.uid).slice(0, 13);
  },
  async check(folder) {
    const { configMaps, secrets } = await readSavedObjects(folder);
    const { height, hash } = await checkChain(folder, configMaps);
    return { height, digest: hash, summary: `block ${height}, ${secrets.length} keystores` };
  },
});
