/** mezo's scheduled backups. */
import { DivergedError } from "@coracle/backup";
import { type BackupSystem, type BaseFacts, fingerprintOf, folderBackupSystem } from "@coracle/backup/archive";
import { toHex } from "@coracle/evm";
import { consensusStartOf } from "../genesis/consensus-start.ts";
import { GENESIS, readConfigMap } from "./context.ts";
import { checkChain, genesisAmong, readSavedObjects } from "./folder.ts";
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
  check: (folder, _log, previous) => checkBackup(folder, previous),
});

/**
 * Validators that have all lost their disks begin another chain from the same genesis, whose backups must not displace the
 * real one's. Blocks are final, so a backup has the last block of the `previous` one, unless a restore has begun a new
 * revision. If that block's header is pruned, only the height can be compared.
 */
export async function checkBackup(folder: string, previous?: BaseFacts) {
  const { configMaps, secrets, spareSecrets = [] } = await readSavedObjects(folder);
  const start = consensusStartOf(genesisAmong(configMaps));
  let hasOtherBlock = false;
  const { height, hash } = await checkChain(folder, configMaps, (block) => {
    if (Number(block.number) === previous?.position.index) hasOtherBlock = toHex(block.hash) !== previous.digest;
  });
  if (previous) {
    const { epoch, index } = previous.position;
    const isRestored = start.revision > epoch && height >= start.height - 1;
    const isContinued = start.revision === epoch && height >= index && !hasOtherBlock;
    if (!isRestored && !isContinued)
      throw new DivergedError(
        `The chain, at block ${height}, does not continue its last backup, of block ${index}. If the validators have lost their disks, stop the sidecar and restore: see docs/guides/mezo-disaster-recovery.md.`,
      );
  }
  const holds = [...secrets, ...spareSecrets].map(({ data = {} }) => fingerprintOf(Object.values(data).sort().join()));
  return {
    epoch: start.revision,
    height,
    digest: hash,
    summary: `block ${height}, ${secrets.length} keystores`,
    holds,
  };
}
