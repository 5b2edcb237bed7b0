/** Scheduled backups: the agent saves the rollup as `coracle backup` does. */
import { DivergedError } from "@coracle/backup";
import { type BackupSystem, type BaseFacts, fingerprintOf, folderBackupSystem } from "@coracle/backup/archive";
import { toHex } from "@coracle/evm";
import { MojaveError } from "../errors.ts";
import { targetOf } from "../names.ts";
import { recordNames } from "../records/names.ts";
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
  check: checkNextBackup,
});

/** Blocks are final, so a backup has the last block of the `previous` one, unless its header is pruned. */
export async function checkNextBackup(folder: string, log: (line: string) => void, previous?: BaseFacts) {
  let hasOtherBlock = false;
  const { height, hash, records } = await openBackup(folder, log, (block) => {
    if (Number(block.number) === previous?.position.index) hasOtherBlock = toHex(block.hash) !== previous.digest;
  });
  if (hasOtherBlock)
    throw new DivergedError(`The rollup has another block ${previous?.position.index} than its last backup.`);
  const laterKeys = [...records.list("later-key/")].map(([, key]) => key);
  const keys = [records.get(recordNames.key), records.get(recordNames.nextKey), ...laterKeys];
  const holds = keys.flatMap((key) => (key?.length ? fingerprintOf(key) : []));
  return { height, digest: hash, summary: `block ${height}`, holds };
}
