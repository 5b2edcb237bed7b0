/** Scheduled backups: what `coracle backup` saves, with the old blocks in ranges. */
import { DivergedError } from "@coracle/backup";
import {
  type BackupSystem,
  type BaseFacts,
  chainBackupSystem,
  fingerprintOf,
  type PartialChain,
} from "@coracle/backup/archive";
import { toHex } from "@coracle/evm";
import { CONTAINER, ROLLUP_FILE } from "../backup/context.ts";
import { checkSealedBlock, completeBackup } from "../backup/sealed-blocks.ts";
import { MojaveError } from "../errors.ts";
import { targetOf } from "../names.ts";
import { recordNames } from "../records/names.ts";
import { openBackup } from "./check.ts";
import { liveStatus } from "./cluster.ts";
import { COPY_COMMAND, saveCustody, sourcePods } from "./save.ts";

export const backupSystem: BackupSystem = chainBackupSystem({
  name: "mojave",
  hasPrivateKeys: true,
  file: ROLLUP_FILE,
  container: CONTAINER,
  command: COPY_COMMAND,
  sources: (context) => sourcePods(context),
  saveFiles: async (context, folder) => void (await saveCustody(context, folder)),
  checkBlock: checkSealedBlock,
  join: completeBackup,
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
export async function checkNextBackup(
  folder: string,
  log: (line: string) => void,
  previous?: BaseFacts,
  part?: PartialChain,
) {
  let formerHash = previous && part?.hashes[previous.position.index];
  const onBlock: Parameters<typeof openBackup>[2] = (block) => {
    if (Number(block.number) === previous?.position.index) formerHash = toHex(block.hash);
  };
  const { height, hash, records, gap } = await openBackup(folder, log, onBlock, part);
  if (formerHash && formerHash !== previous?.digest)
    throw new DivergedError(`The rollup has another block ${previous?.position.index} than its last backup.`);
  const laterKeys = [...records.list("later-key/")].map(([, key]) => key);
  const keys = [records.get(recordNames.key), records.get(recordNames.nextKey), ...laterKeys];
  const holds = keys.flatMap((key) => (key?.length ? fingerprintOf(key) : []));
  return { height, digest: hash, summary: `block ${height}`, holds, gap };
}
